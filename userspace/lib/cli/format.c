// SPDX-License-Identifier: GPL-2.0
/* Human-readable times, sizes and colours. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/escape.h"
#include "lib/util/text.h"
#include "cli.h"

struct unit {
	const char *name;
	double next;		/* factor to the next unit; 0: this is the largest */
};

static struct short_text scaled(double value, const struct unit *u)
{
	const struct unit *first = u;
	struct short_text w;

	for (; u->next && value >= u->next - 0.5; u++)
		value /= u->next;
	snprintf(w.s, sizeof(w.s), "%.*f%s", u != first && value < 9.95, value, u->name);
	return w;
}

struct short_text duration_text(u64 ns)
{
	static const struct unit units[] = {
		{ "us", 1000 }, { "ms", 1000 }, { "s", 60 }, { "min", 60 }, { "h", 24 }, { "d", 0 },
	};

	return scaled(ns / 1e3, units);
}

struct short_text size_text(u64 bytes)
{
	static const struct unit units[] = {
		{ "B", 1024 }, { "K", 1024 }, { "M", 1024 }, { "G", 1024 }, { "T", 1024 }, { "P", 0 },
	};

	return scaled(bytes, units);
}

struct short_text count_text(double count)
{
	static const struct unit units[] = { { "", 1000 }, { "k", 1000 }, { "M", 1000 }, { "G", 0 } };

	return scaled(count, units);
}

struct short_text timestamp_text(u64 ns)
{
	const time_t t = ns / NSEC_PER_SEC;
	struct short_text w = { "?" };
	struct tm tm;
	size_t len;

	tzset();
	len = localtime_r(&t, &tm) ? strftime(w.s, sizeof(w.s) - 1, "%FT%T%z", &tm) : 0;
	if (len) {
		/* +0100 becomes +01:00 */
		memmove(w.s + len - 1, w.s + len - 2, 3);
		w.s[len - 2] = ':';
	}
	return w;
}

void print_coloured(enum colour colour, int width, const char *text)
{
	const char *no = getenv("NO_COLOR"), *term = getenv("TERM");

	if (isatty(STDOUT_FILENO) && !(no && *no) && term && strcmp(term, "dumb"))
		printf("\033[%dm%-*s\033[0m", colour, width, text);
	else
		printf("%-*s", width, text);
}

void print_escaped(const void *bytes, size_t len, const char *kept)
{
	const u8 *p = bytes;

	for (size_t at = 0, n; at < len; at += n) {
		char text[PBFT_ESCAPED_SIZE(4)];

		n = 1;
		if ((p[at] >= ' ' && p[at] <= '~') || memchr(kept, p[at], strlen(kept))) {
			putchar_unlocked(p[at]);
			continue;
		}
		pbft_text_char(p + at, len - at, &n);
		fputs(pbft_escape(text, sizeof(text), p + at, n), stdout);
	}
}

void print_stored(const void *bytes, size_t len, const char *kept)
{
	static int terminal = -1;

	if (terminal < 0)
		terminal = isatty(STDOUT_FILENO);
	if (terminal)
		print_escaped(bytes, len, kept);
	else if (len)
		fwrite(bytes, 1, len, stdout);
}
