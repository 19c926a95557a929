// SPDX-License-Identifier: GPL-2.0
/* Text files in the encodings that editors save, and the parsing of durations. */
#include <stdlib.h>

#include "lib/config/cluster.h"
#include "lib/crypto/crypto.h"
#include "lib/util/text.h"
#include "../tap.h"

struct text {
	u8 *data;
	size_t len;
	const char *wrong;
};

static struct text utf8(const char *data, size_t len)
{
	struct text t = { malloc(len + 1), len, NULL };

	memcpy(t.data, data, len);
	t.wrong = pbft_text_utf8(&t.data, &t.len);
	return t;
}

#define UTF8(s) utf8(s, sizeof(s) - 1)

static bool becomes(struct text t, const char *want, size_t len)
{
	bool good = !t.wrong && t.len == len && !memcmp(t.data, want, len);

	free(t.data);
	return good;
}

static bool refused(struct text t, const char *why)
{
	bool good = t.wrong && strstr(t.wrong, why);

	free(t.data);
	return good;
}

static void test_encodings(void)
{
	ok(becomes(UTF8("\357\273\277a"), "a", 1) && becomes(UTF8("a\357\273\277"), "a\357\273\277", 4) &&
	   becomes(UTF8(""), "", 0),
	   "a byte-order mark is removed only at the beginning of the text");
	ok(becomes(UTF8("\377\376a\0\t\0\351\0\n\0"), "a\t\303\251\n", 5) &&
	   becomes(UTF8("\376\377\0a\0\t\0\351\0\n"), "a\t\303\251\n", 5),
	   "UTF-16 of both byte orders is converted to UTF-8");
	ok(becomes(UTF8("\377\376\254\040\075\330\000\336"), "\342\202\254\360\237\230\200", 7),
	   "UTF-16 is converted to UTF-8 characters of three and four bytes");
	ok(refused(UTF8("\377\376a\0b"), "damaged") && refused(UTF8("\377\376\075\330"), "damaged") &&
	   refused(UTF8("\377\376\075\330a\0"), "damaged") &&
	   refused(UTF8("\377\376\000\336a\0"), "damaged"),
	   "truncated or invalid UTF-16 is refused");
	ok(refused(UTF8("\377\376\0\0a\0\0\0"), "UTF-32") && refused(UTF8("\0\0\376\377\0\0\0a"), "UTF-32"),
	   "UTF-32 is refused with a message that names it");
	ok(refused(UTF8("a\0b\0\t\0c\0\n\0"), "without a byte-order mark") &&
	   refused(UTF8("\0a\0b\0\t\0c\0\n"), "without a byte-order mark"),
	   "UTF-16 without a byte-order mark is refused with an explanation");
	ok(becomes(UTF8("k\t\1\0\2\0\3\0\4\0\5\0\n\n"), "k\t\1\0\2\0\3\0\4\0\5\0\n\n", 14) &&
	   becomes(UTF8("key\0\tvalue\0\n"), "key\0\tvalue\0\n", 12),
	   "records with NULs in them are not UTF-16");
}

static bool lines(const char *text, enum pbft_line_ends ends, const char *want)
{
	size_t len = strlen(text);
	char copy[100];

	strcpy(copy, text);
	if (pbft_text_line_ends((u8 *)copy, len) != ends)
		return false;
	pbft_text_unify_lines((u8 *)copy, &len, ends);
	copy[len] = 0;
	return !strcmp(copy, want);
}

static void test_lines(void)
{
	ok(lines("a\nb\n", PBFT_LINES_LF, "a\nb\n") && lines("a", PBFT_LINES_LF, "a") &&
	   lines("", PBFT_LINES_LF, "") && lines("a\rb\n", PBFT_LINES_LF, "a\rb\n"),
	   "LF line ends are detected and kept");
	ok(lines("a\r\nb\r\n", PBFT_LINES_CRLF, "a\nb\n") && lines("a\r\nb", PBFT_LINES_CRLF, "a\nb") &&
	   lines("a\r\r\nb\rc\r\n", PBFT_LINES_CRLF, "a\r\nb\rc\n"),
	   "CR LF line ends are detected and converted to LF");
	ok(lines("a\rb\r", PBFT_LINES_CR, "a\nb\n") && lines("a\rb", PBFT_LINES_CR, "a\nb") &&
	   lines("a\r", PBFT_LINES_LF, "a\r"), "CR line ends are detected and converted to LF");
	ok(lines("a\r\nb\n", PBFT_LINES_MIXED, "a\r\nb\n"), "mixed line ends are left unchanged");
}

static bool plain(const char *text, const char *want)
{
	char copy[100];

	strcpy(copy, text);
	pbft_text_normalize(copy);
	return !strcmp(copy, want);
}

#define is_utf8(text, strict)	pbft_text_is_utf8((const u8 *)(text), sizeof(text) - 1, strict)

static void test_plain(void)
{
	ok(plain("a\r\nb\rc\n", "a\nb\nc\n"), "all line ends become LF");
	ok(plain("a\302\240=\342\200\257\343\200\2001\240", "a =  1 "),
	   "normalization turns all kinds of blanks into spaces");
	ok(plain("\357\273\277a\342\200\213b\302\255", "ab"),
	   "normalization removes zero-width characters");
	ok(plain("\342\200\234\303\251\303", "\342\200\234\303\251\303"),
	   "normalization keeps all other characters");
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
