// SPDX-License-Identifier: GPL-2.0
#include <ctype.h>
#include <linux/kernel.h>
#include <stdio.h>
#include <string.h>

#include "suggest.h"

#define WORD_MAX	40
#define PREFIX_MIN	3

static bool same(char a, char b)
{
	return tolower((unsigned char)a) == tolower((unsigned char)b);
}

/* Count the letters that must be added, removed, replaced or swapped with their neighbour. */
static unsigned int edit_distance(const char *a, size_t n, const char *b, size_t m)
{
	unsigned int d[WORD_MAX + 1][WORD_MAX + 1];

	for (size_t i = 0; i <= n; i++) {
		for (size_t j = 0; j <= m; j++) {
			if (!i || !j) {
				d[i][j] = i + j;
				continue;
			}
			d[i][j] = min(d[i - 1][j], d[i][j - 1]) + 1;
			d[i][j] = min(d[i][j], d[i - 1][j - 1] + !same(a[i - 1], b[j - 1]));
			if (i > 1 && j > 1 && same(a[i - 1], b[j - 2]) && same(a[i - 2], b[j - 1]))
				d[i][j] = min(d[i][j], d[i - 2][j - 2] + 1);
		}
	}
	return d[n][m];
}

void suggest(struct suggestion *s, const char *word)
{
	const size_t n = strlen(s->typed), m = strlen(word), shorter = min(n, m);
	unsigned int distance;

	if (n > WORD_MAX || m > WORD_MAX)
		return;
	distance = edit_distance(s->typed, n, word, m);
	if (3 * distance > m && (shorter < PREFIX_MIN || strncasecmp(s->typed, word, shorter)))
		return;
	if (!s->best || distance < s->distance) {
		s->best = word;
		s->distance = distance;
	}
}

const char *did_you_mean(const struct suggestion *s)
{
	static char text[WORD_MAX + 32];

	if (!s->best)
		return "";
	snprintf(text, sizeof(text), " (did you mean \"%s\"?)", s->best);
	return text;
}
