/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Parses and formats numbers and times. Replicas also use it to execute a membership change, so
 * what it accepts changes only with a cluster version, and what it prints never does.
 */
#ifndef PBFT_LIB_UTIL_NUMBER_H
#define PBFT_LIB_UTIL_NUMBER_H

#include <linux/types.h>

/* Parse a decimal or 0x... integer up to @max. Return false if @text is not one. */
bool pbft_number_from_text(u64 *out, const char *text, u64 max);
/*
 * Parse a time as pbft-options(7) defines it, such as "500ms", "1.5d", "1h30m" or "0", into ns.
 * Fail rather than round.
 */
bool pbft_time_from_text(u64 *ns, const char *text);
/* Accept only one number with ns, us, ms, s or min, as cluster version 6 does in a step. */
bool pbft_plain_time_from_text(u64 *ns, const char *text);
#define PBFT_TIME_TEXT_LEN	24
/* Format @ns in the largest unit that represents it exactly. */
void pbft_time_to_text(char text[PBFT_TIME_TEXT_LEN], u64 ns);

#endif /* PBFT_LIB_UTIL_NUMBER_H */
