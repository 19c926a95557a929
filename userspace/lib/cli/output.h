/* SPDX-License-Identifier: GPL-2.0 */
/* Standard output that may be lost: a full disk, a reader that is gone. */
#ifndef PBFT_LIB_CLI_OUTPUT_H
#define PBFT_LIB_CLI_OUTPUT_H

#include <stdbool.h>

/* First of all: no file that is opened may take the place of a standard one that is closed. */
void pbft_output_begin(void);
/* Has all that was printed gone well so far? Ask soon after printing: errno says why not. */
bool pbft_output_good(void);
/* Write what is left. Return 0, or the errno by which something was lost, now or earlier. */
int pbft_output_end(void);

#endif /* PBFT_LIB_CLI_OUTPUT_H */
