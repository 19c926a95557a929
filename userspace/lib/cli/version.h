/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_LIB_CLI_VERSION_H
#define PBFT_LIB_CLI_VERSION_H

/* Print the tool's name and the release for --version. The module has the same release. */
void pbft_print_version(const char *tool);

#endif /* PBFT_LIB_CLI_VERSION_H */
