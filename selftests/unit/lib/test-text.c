// SPDX-License-Identifier: GPL-2.0
/* Text files as editors save them, and the parsing of durations. */
#include <stdlib.h>

#include "lib/config/cluster.h"
#include "lib/crypto/crypto.h"
#include "lib/util/text.h"
#include "../tap.h"

/* Return the plain form of a file, or its refusal. */
static const char *plain(const char *data, size_t len)
{
	static char copy[100];

	return pbft_text_plain(memcpy(copy, data, len), len) ?: copy;
}

#define becomes(file, want)	(!strcmp(plain(file, sizeof(file) - 1), want))
#define refused(file, why)	(!!strstr(plain(file, sizeof(file) - 1), why))
#define is_other(file)		pbft_text_refusal(file, sizeof(file) - 1)

static void test_encodings(void)
{
	ok(becomes("\357\273\277a", "a") && becomes("a\357\273\277", "a\357\273\277") &&
	   becomes("", ""), "a byte-order mark is removed only at the beginning of the text");
	ok(refused("\377\376a\0\n\0", "iconv -f UTF-16 -t UTF-8") &&
	   refused("\376\377\0a\0\n", "iconv -f UTF-16 -t UTF-8") && refused("\377\376a", "UTF-16"),
	   "UTF-16 is refused with the command that converts it");
	ok(refused("\377\376\0\0a\0\0\0", "UTF-32") && refused("\0\0\376\377\0\0\0a", "UTF-32"),
	   "UTF-32 is refused with a message that names it");
	ok(refused("a\0b\0\t\0c\0\n\0", "iconv -f UTF-16LE") &&
	   refused("\0a\0b\0\t\0c\0\n", "iconv -f UTF-16BE"),
	   "for UTF-16 without a byte-order mark, the command has the byte order");
	ok(!is_other("k\t\1\0\2\0\3\0\4\0\5\0\n\n") && !is_other("key\0\tvalue\0\n"),
	   "records with NULs in them are not UTF-16");
}

static void test_lines(void)
{
	ok(becomes("a\r\nb\nc\r\r\nd\r", "a\nb\nc\nd"), "CRs at the ends of lines are removed");
	ok(refused("# a\rb\n", "bare CR") && refused("a\r\rb", "bare CR"), "a bare CR is refused");
	ok(becomes("a\302\240b\342\200\213", "a\302\240b\342\200\213"), "other characters stay");
}

#define is_utf8(text, strict)	pbft_text_is_utf8((const u8 *)(text), sizeof(text) - 1, strict)

static void test_plain(void)
{
	ok(pbft_text_non_ascii("ab\342\200\234", 5) == 0x201c &&
		   !pbft_text_non_ascii("ab\342", 2) && pbft_text_non_ascii("\342\200", 2) == 0xe2,
	   "the first non-ASCII character of a text is found");
	ok(is_utf8("a\303\251", false) && !is_utf8("a\351z", false) && !is_utf8("\300\200", false),
	   "valid UTF-8 is distinguished from invalid");
	ok(is_utf8("\355\240\200", false) && !is_utf8("\355\240\200", true) &&
	   !is_utf8("\364\220\200\200", true) && !is_utf8("\370\220\200\200", true) &&
	   is_utf8("\364\217\277\277", true), "strict UTF-8 has no surrogates, and ends at U+10FFFF");
}

static bool trims(const char *text, const char *want)
{
	const u8 *p = (const u8 *)text;
	u32 len = strlen(text);
	bool cut = pbft_text_trim(&p, &len);

	return len == strlen(want) && !memcmp(p, want, len) && cut == !!strcmp(text, want);
}

static void test_trim(void)
{
	ok(trims(" a b\t ", "a b") && trims("a", "a") && trims("", "") && trims(" \t", ""),
	   "trimming removes blanks at both ends");
	ok(trims("\302\240a\342\200\213 \302\240", "a"), "trimming removes non-ASCII blanks");
	ok(trims("\240a\240", "\240a\240") && trims("\303\240", "\303\240") && trims("a\200\200", "a\200\200"),
	   "trimming keeps bytes that are not whole blank characters");
}

static bool time_is(const char *text, u64 want)
{
	u64 ns;

	return pbft_time_from_text(&ns, text) && ns == want;
}

static void test_times(void)
{
	static const char *const wrong[] = {
		"1.5", ".s", "1..5s", "1.5x", "0.5ns", "0.01ns", "0.0", "-1s", "1.0000000001s", "",
		"18446744073.8s", "1h30", "h", "1hm", "1H", "1,5s", "213504d", "213503d1d", "1s-1s",
	};
	u64 ns;
	u32 i;

	ok(time_is("1.5s", 1500000000) && time_is("0.25 ms", 250000) && time_is("1.50min", 90000000000) &&
	   time_is("1.0ns", 1) && time_is("0.000000001s", 1) && time_is(".5s", 500000000),
	   "durations with a fractional part are parsed");
	ok(time_is("1.5d", 36 * 3600000000000) && time_is("1h 30m0.5s", 5400500000000) &&
	   time_is("1\302\265s2\316\274s3ns", 3003) && time_is("104d1ns", 8985600000000001),
	   "a duration is an exact sum of parts");
	for (i = 0; i < ARRAY_SIZE(wrong) && !pbft_time_from_text(&ns, wrong[i]); i++)
		;
	if (!ok(i == ARRAY_SIZE(wrong), "malformed durations are rejected"))
		diag("%s", wrong[i]);
}

int main(void)
{
	test_encodings();
	test_lines();
	test_plain();
	test_trim();
	test_times();
	return done_testing();
}
