/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Parses and formats numbers and times in the syntax of the cluster file. Replicas also use it to
 * execute a membership change, so what it accepts must never change.
 */
#ifndef PBFT_LIB_UTIL_NUMBER_H
#define PBFT_LIB_UTIL_NUMBER_H

#include <linux/types.h>

/* Parse a decimal or 0x... integer up to @max. Return false if @text is not one. */
bool pbft_number_from_text(u64 *out, const char *text, u64 max);
/* Parse a time such as "500ms", "1.5s" or "0" into ns. The units are ns, us, ms, s and min. */
bool pbft_time_from_text(u64 *ns, const char *text);
#define PBFT_TIME_TEXT_LEN	24
/* Format @ns in the largest unit that represents it exactly. */
void pbft_time_to_text(char text[PBFT_TIME_TEXT_LEN], u64 ns);

#endif /* PBFT_LIB_UTIL_NUMBER_H */
