// SPDX-License-Identifier: GPL-2.0
/* Parses and formats numbers and times. */
#include <inttypes.h>
#include <linux/kernel.h>
#include <stdio.h>
#include <string.h>

#include "hex.h"
#include "number.h"

/* Parse the digits at *@text, and advance it past them. */
static bool digits(u64 *out, const char **text, unsigned int base, u64 max)
{
	const char *p = *text;
	u64 v = 0;

	for (; pbft_hex_digit(*p) < base; p++) {
		unsigned int d = pbft_hex_digit(*p);

		if (v > (max - d) / base || d > max)
			return false;
		v = v * base + d;
	}
	if (p == *text)
		return false;
	*text = p;
	*out = v;
	return true;
}

bool pbft_number_from_text(u64 *out, const char *text, u64 max)
{
	unsigned int base = 10;

	if (text[0] == '0' && (text[1] == 'x' || text[1] == 'X')) {
		base = 16;
		text += 2;
	}
	return digits(out, &text, base, max) && !*text;
}

static const struct {
	const char *name;
	u64 ns;
} units[] = {
	{ "min", 60000000000ull },
	{ "s", 1000000000ull },
	{ "ms", 1000000ull },
	{ "us", 1000ull },
	{ "ns", 1ull },
};

/*
 * Convert @text, the digits after a decimal point, to ns as a fraction of @unit. Fail if there is
 * no digit, or if the value is not a whole number of nanoseconds.
 */
static bool fraction(u64 *ns, const char *text, u64 unit)
{
	*ns = 0;
	if (pbft_hex_digit(*text) > 9)
		return false;
	for (; pbft_hex_digit(*text) <= 9; text++) {
		if (*text != '0' && unit % 10)
			return false;
		unit /= 10;
		*ns += pbft_hex_digit(*text) * unit;
	}
	return true;
}

bool pbft_time_from_text(u64 *ns, const char *text)
{
	const char *point = NULL;
	u64 v, part = 0;

	if (!digits(&v, &text, 10, U64_MAX))
		return false;
	if (*text == '.') {
		point = text + 1;
		text = point + strspn(point, "0123456789");
	}
	while (*text == ' ')
		text++;
	if (!*text) {
		*ns = 0;
		/* A time without a unit is valid only if it is a plain 0. */
		return !v && !point;
	}
	for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
		if (strcmp(text, units[i].name))
			continue;
		if (point && !fraction(&part, point, units[i].ns))
			return false;
		if (v > U64_MAX / units[i].ns || v * units[i].ns > U64_MAX - part)
			return false;
		*ns = v * units[i].ns + part;
		return true;
	}
	return false;
}

void pbft_time_to_text(char text[PBFT_TIME_TEXT_LEN], u64 ns)
{
	size_t i = 0;

	if (!ns) {
		strcpy(text, "0");
		return;
	}
	while (ns % units[i].ns)
		i++;
	snprintf(text, PBFT_TIME_TEXT_LEN, "%" PRIu64 "%s", ns / units[i].ns,
		 units[i].name);
}
