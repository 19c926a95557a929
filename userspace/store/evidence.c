// SPDX-License-Identifier: GPL-2.0
/*
 * Logs are shipped to other systems and read by other people. So the bytes of an operation or a
 * value, which the author of a service needs, go to a private file beside the database.
 */
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "evidence.h"

#define EVIDENCE_MAX	(64 << 10)	/* a larger file begins again */

void pbft_store_note_evidence(const struct pbft_store *st, const char *format, ...)
{
	char path[PATH_MAX];
	va_list args;
	int fd;

	snprintf(path, sizeof(path), "%s/" PBFT_EVIDENCE_FILE, st->opts.dir);
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	va_start(args, format);
	if (lseek(fd, 0, SEEK_END) < EVIDENCE_MAX || !ftruncate(fd, 0))
		vdprintf(fd, format, args);
	va_end(args);
	close(fd);
}
