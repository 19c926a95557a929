// SPDX-License-Identifier: GPL-2.0
/* Logs to stderr with one write per line, so that lines of several processes do not mix. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "lib/util/clock.h"
#include "lib/util/escape.h"
#include "lib/util/log_room.h"
#include "log.h"

#define ERROR_KEPT	(60 * NSEC_PER_SEC)

static bool verbose;
static struct pbft_log_entry last;

const struct pbft_log_entry *pbft_log_last(void)
{
	return &last;
}

static void save_last(int level, const char *text)
{
	const u64 now = now_ns();

	if (level > LOG_WARNING || (level > LOG_ERR && last.is_error && now - last.at < ERROR_KEPT))
		return;
	last.at = now;
	last.is_error = level <= LOG_ERR;
	snprintf(last.text, sizeof(last.text), "%.255s", text);
}

void pbft_log_verbose(bool on)
{
	verbose = on;
}

/*
 * Is standard error the systemd journal? JOURNAL_STREAM may be inherited from a parent with another
 * stderr, so compare the device and inode that it names.
 */
static bool to_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	unsigned long long dev, ino;
	struct stat sb;

	return stream && sscanf(stream, "%llu:%llu", &dev, &ino) == 2 &&
	       !fstat(STDERR_FILENO, &sb) && sb.st_dev == dev && sb.st_ino == ino;
}

void pbft_log(int level, const char *fmt, ...)
{
	static __thread unsigned long dropped;
	char text[1024], line[PBFT_ESCAPED_SIZE(sizeof(text))];
	va_list ap;

	if (level >= LOG_DEBUG && !verbose)
		return;
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	save_last(level, text);
	if (!pbft_log_has_room("pbftd", &dropped))
		return;
	pbft_escape(line, sizeof(line), text, strlen(text));
	if (to_journal())
		fprintf(stderr, "<%d>%s\n", level, line);
	else
		fprintf(stderr, "pbftd: %s\n", line);
}
