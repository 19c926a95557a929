/* SPDX-License-Identifier: GPL-2.0 */
/* Detects lost standard output, for example on a full disk or a closed pipe. */
#ifndef PBFT_LIB_CLI_OUTPUT_H
#define PBFT_LIB_CLI_OUTPUT_H

#include <stdbool.h>

/*
 * Call this first in main(). If stdin, stdout or stderr is closed, it opens /dev/null there, so
 * that no file that is opened later gets that descriptor number.
 */
void pbft_output_begin(void);
/* Has all output succeeded so far? Call soon after printing, while errno still has the reason. */
bool pbft_output_ok(void);
/* Flush standard output. Return 0, or the errno of the first failed write. */
int pbft_output_end(void);

#endif /* PBFT_LIB_CLI_OUTPUT_H */
