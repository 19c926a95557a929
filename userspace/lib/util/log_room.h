/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_LIB_UTIL_LOG_ROOM_H
#define PBFT_LIB_UTIL_LOG_ROOM_H

#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

/*
 * Return whether standard error takes a line without blocking, because a server must not stop with
 * the reader of its log. Wait briefly for a reader that has kept up so far. *@dropped counts the
 * lines since the last one that was written.
 */
static inline bool pbft_log_has_room(const char *who, unsigned long *dropped)
{
	struct pollfd p = { .fd = STDERR_FILENO, .events = POLLOUT };

	if (*dropped && poll(&p, 1, 0)) {
		fprintf(stderr, "%s: %lu lines are lost, because nobody read this log\n", who, *dropped);
		*dropped = 0;
	}
	if (!*dropped && poll(&p, 1, 100))
		return true;
	++*dropped;
	return false;
}

#endif /* PBFT_LIB_UTIL_LOG_ROOM_H */
