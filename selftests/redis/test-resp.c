// SPDX-License-Identifier: GPL-2.0
/* The RESP parser, with input split at any position, and with invalid input. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "../unit/tap.h"
#include "gateway/redis/resp.h"

/* Parse @data in pieces of at most @piece bytes, and return its commands as one line of text. */
static void parse(const char *data, size_t len, size_t piece, struct buf *out)
{
	struct resp r = { 0 };
	enum resp_state state = RESP_MORE;
	size_t used, have = 0, at;
	const uint8_t *s;
	uint32_t n;

	buf_reset(out);
	while (state != RESP_ERROR) {
		state = resp_take(&r, (const uint8_t *)data, have, &used);
		data += used;
		have -= used;
		len -= used;
		if (state == RESP_COMMAND) {
			for (at = 0; !r.too_large && resp_arg(&r.command, &at, &s, &n); )
				buf_printf(out, "%.*s,", (int)n, (const char *)s);
			buf_printf(out, r.too_large ? "too large;" : ";");
		} else if (state == RESP_MORE && have == len) {
			break;
		} else if (state == RESP_MORE) {
			have = have + piece < len ? have + piece : len;
		}
	}
	if (state == RESP_ERROR)
		buf_printf(out, "%s", r.error);
	buf_add(out, "", 1);
	resp_free(&r);
}

static bool parses_to(const char *data, size_t len, const char *want)
{
	struct buf out = { 0 };
	size_t piece;
	bool good = true;

	for (piece = 1; good && piece <= len; piece += piece / 8 + 1) {
		parse(data, len, piece, &out);
		good = !strcmp((char *)out.data, want);
		if (!good)
			diag("pieces of %zu bytes: \"%.200s\"", piece, (char *)out.data);
	}
	buf_free(&out);
	return good;
}

#define check(data, want) ok(parses_to(data, sizeof(data) - 1, want), "%s", #data)

static void test_large(void)
{
	static char data[200000];
	int len = sprintf(data, "*2\r\n$3\r\nSET\r\n$100000\r\n");

	memset(data + len, '$', 100000);
	len += 100000;
	len += sprintf(data + len, "\r\nPING\r\n");
	ok(parses_to(data, len, "too large;PING,;"),
	   "the parser skips a value that is too large, and parses the next command");
	memset(data, 'x', 20000);
	ok(parses_to(data, 20000, "too big inline request"),
	   "the parser rejects an overlong inline request");
	data[0] = '*';
	ok(parses_to(data, 20000, "too big count string"), "the parser rejects an overlong count");
}

/* Random input must not crash the parser or use more memory than one command needs. */
static void test_random(uint32_t seed)
{
	static const char *const parts[] = {
		"*1\r\n", "*3\r\n", "$3\r\n", "$0\r\n",	      "\r\n",
		"abc",	  "*",	    "$",      "-1",	      "\"",
		"'",	  "\\x",    " ",      "*1000000\r\n", "$500000000\r\n",
		"\n",
	};
	struct buf out = { 0 };
	uint32_t i, j, len;
	char data[400];

	srand(seed);
	for (i = 0; i < 20000; i++) {
		for (j = 0, len = 0; j < 20; j++)
			len += sprintf(data + len, "%s", parts[rand() % 16]);
		data[rand() % len] = rand();
		parse(data, len, 1 + rand() % len, &out);
		if (out.cap > 1u << 20)
			break;
	}
	buf_free(&out);
	ok(i == 20000, "the parser survives random input with bounded memory, seed %u", seed);
}

static bool has_replies(const char *text, uint32_t count)
{
	return resp_has_replies((const uint8_t *)text, strlen(text), count);
}

static void test_replies(void)
{
	ok(has_replies("*2\r\n$3\r\n*1\n\r\n$-1\r\n%1\r\n:1\r\n_\r\n*-1\r\n-ERR\r\n", 4),
	   "nested replies are counted");
	ok(!has_replies("*2\r\n:1\r\n+OK\r\n", 2) && !has_replies("+OK\r\n+OK\r\n", 1) &&
	   !has_replies("$9\r\na\r\n", 1) && !has_replies("%9223372036854775807\r\n", 1),
	   "too few or too many are noticed");
}

int main(void)
{
	const char *seed = getenv("SEED");

	check("*2\r\n$3\r\nGET\r\n$1\r\na\r\n*1\r\n$4\r\nPING\r\n", "GET,a,;PING,;");
	check("*2\r\n$3\r\nGET\r\n$0\r\n\r\n", "GET,,;");
	check("*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n", "GET,a\r\nb,;");
	check("PING\r\n\r\n  set  a 'b c' \"\\x41\\n\"\n", "PING,;set,a,b c,A\n,;");
	check("*0\r\n*-5\r\nPING\r\n", "PING,;");
	check("set a \"b\r\n", "unbalanced quotes in request");
	check("set a \"b\"c\r\n", "unbalanced quotes in request");
	check("*3000000\r\n", "invalid multibulk length");
	check("*3000000000000000000000\r\n", "invalid multibulk length");
	check("*x\r\n", "invalid multibulk length");
	check("*1\r\n$1073741824\r\n", "invalid bulk length");
	check("*1\r\n$-1\r\n", "invalid bulk length");
	check("*1\r\n$\r\n", "invalid bulk length");
	check("*1\r\nfoo\r\n", "expected '$', got 'f'");
	check("PING\r\n*1\r\n$1\r\nabc\r\n", "PING,;a string is longer than was announced");
	test_large();
	test_replies();
	test_random(seed ? strtoul(seed, NULL, 0) : (unsigned long)time(NULL));
	return done_testing();
}
