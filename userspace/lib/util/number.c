// SPDX-License-Identifier: GPL-2.0
/* Parses and formats numbers and times. */
#include <inttypes.h>
#include <linux/kernel.h>
#include <stdio.h>
#include <string.h>

#include "hex.h"
#include "number.h"

#define DECIMAL	"0123456789"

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

/* The printer and cluster version 6 know only the first PLAIN_UNITS, which are sorted by size. */
#define PLAIN_UNITS	5
static const struct {
	const char *name;
	u64 ns;
} units[] = {
	{ "min", 60000000000ull },
	{ "s", 1000000000ull },
	{ "ms", 1000000ull },
	{ "us", 1000ull },
	{ "ns", 1ull },
	{ "d", 24 * 3600000000000ull },
	{ "h", 3600000000000ull },
	{ "m", 60000000000ull },
	{ "\u00b5s", 1000ull },		/* the micro sign */
	{ "\u03bcs", 1000ull },		/* the Greek letter mu */
};

/*
 * Convert @text, the digits after a decimal point, to ns as a fraction of @unit. Fail if a digit
 * does not stand for whole nanoseconds. With @plain, that holds only for the first such place.
 */
static bool fraction(u64 *ns, const char *text, u64 unit, bool plain)
{
	*ns = 0;
	for (; pbft_hex_digit(*text) <= 9; text++) {
		if (*text != '0' && (unit % 10 || (!unit && !plain)))
			return false;
		unit /= 10;
		*ns += pbft_hex_digit(*text) * unit;
	}
	return true;
}

/*
 * Parse a number and its unit at *@text, and advance it to the next part of a sum. A @plain part
 * has a plain unit, and digits on both sides of a decimal point.
 */
static bool time_part(u64 *ns, const char **text, bool plain)
{
	const size_t whole = strspn(*text, DECIMAL);
	const bool point = (*text)[whole] == '.';
	const char *decimals = *text + whole + point, *unit;
	const size_t places = strspn(decimals, DECIMAL);
	u64 v = 0, part;
	size_t len;

	if (plain ? !whole || (point && !places) : !whole && !places)
		return false;
	if (whole && !digits(&v, text, 10, U64_MAX))
		return false;
	unit = decimals + places + strspn(decimals + places, " ");
	len = strcspn(unit, DECIMAL ". ");
	*text = unit + len + (plain ? 0 : strspn(unit + len, " "));
	*ns = 0;
	if (!*unit)
		return !v && !point;	/* only a plain 0 needs no unit */
	for (size_t i = 0; i < (plain ? PLAIN_UNITS : ARRAY_SIZE(units)); i++)
		if (strlen(units[i].name) == len && !memcmp(unit, units[i].name, len))
			return fraction(&part, decimals, units[i].ns, plain) &&
			       !__builtin_mul_overflow(v, units[i].ns, ns) &&
			       !__builtin_add_overflow(*ns, part, ns);
	return false;
}

bool pbft_time_from_text(u64 *ns, const char *text)
{
	u64 part;

	*ns = 0;
	do {
		if (!time_part(&part, &text, false) || __builtin_add_overflow(*ns, part, ns))
			return false;
	} while (*text);
	return true;
}

bool pbft_plain_time_from_text(u64 *ns, const char *text)
{
	return time_part(ns, &text, true) && !*text;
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
