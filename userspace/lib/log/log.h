/* SPDX-License-Identifier: GPL-2.0 */
/* Logs to stderr, with syslog priorities if stderr is the systemd journal. */
#ifndef PBFT_LIB_LOG_LOG_H
#define PBFT_LIB_LOG_LOG_H

#include <syslog.h>
#include <stdbool.h>

/*
 * Log one line, with control characters escaped. @level is LOG_ERR to LOG_DEBUG from syslog.h.
 * LOG_DEBUG is printed only in verbose mode.
 */
__attribute__((format(printf, 2, 3)))
void pbft_log(int level, const char *fmt, ...);
void pbft_log_verbose(bool on);

struct pbft_log_entry {
	unsigned long long at;	/* CLOCK_MONOTONIC ns; 0: nothing has been logged */
	bool is_error;
	char text[256];
};

/* Return the last warning or error. A warning does not replace an error of the last minute. */
const struct pbft_log_entry *pbft_log_last(void);

#endif /* PBFT_LIB_LOG_LOG_H */
