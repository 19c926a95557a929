/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_LIB_CLI_VERSION_H
#define PBFT_LIB_CLI_VERSION_H

/* What --version prints: the tool's name and the release, which is the module's, too. */
void pbft_print_version(const char *tool);

#endif /* PBFT_LIB_CLI_VERSION_H */
