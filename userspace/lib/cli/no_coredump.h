/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_LIB_CLI_NO_COREDUMP_H
#define PBFT_LIB_CLI_NO_COREDUMP_H

/*
 * Programs that read a private key call this first. The process and its children then leave no core
 * file, and only root can inspect their memory.
 */
void pbft_disable_coredump(void);

#endif /* PBFT_LIB_CLI_NO_COREDUMP_H */
