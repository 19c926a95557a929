/* SPDX-License-Identifier: GPL-2.0 */
/* Numbers and times as people write them, in the cluster file and on command lines. */
#ifndef PBFT_LIB_UTIL_NUMBER_H
#define PBFT_LIB_UTIL_NUMBER_H

#include <linux/types.h>

/* Parse a decimal or 0x... integer up to @max. Return false if @text is not one. */
bool pbft_number_from_text(u64 *out, const char *text, u64 max);
/* "500ms", "1.5s", "0" to ns: units ns, us, ms, s, min. */
bool pbft_time_from_text(u64 *ns, const char *text);
/* The same on a command line, where "0.5" is a number of seconds; up to @max seconds. */
bool pbft_seconds_from_text(u64 *ns, const char *text, u32 max);
#define PBFT_TIME_TEXT_LEN	24
/* In the largest unit that is exact. */
void pbft_time_to_text(char text[PBFT_TIME_TEXT_LEN], u64 ns);

#endif /* PBFT_LIB_UTIL_NUMBER_H */
