/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_LIB_CLI_NO_COREDUMP_H
#define PBFT_LIB_CLI_NO_COREDUMP_H

/*
 * For programs that read a private key, as the first thing they do: this process and its
 * children leave no core file, and only root may look into their memory.
 */
void pbft_keep_secrets(void);

#endif /* PBFT_LIB_CLI_NO_COREDUMP_H */
