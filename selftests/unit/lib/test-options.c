// SPDX-License-Identifier: GPL-2.0
/* The meaning of the values on a command line. options.sh tests which program accepts them. */
#include "lib/cli/values.h"
#include "lib/config/cluster.h"
#include "../tap.h"

#define BAD	7777
#define SEC	NSEC_PER_SEC

struct row {
	const char *text;
	u64 value;
};

static void check_rows(const char *kind, struct range range, const struct row *r)
{
	for (u64 v; r->text; r++)
		ok(parse_value(&v, r->text, range) ? r->value == BAD : v == r->value && v != BAD,
		   "the %s \"%s\" is %s", kind, r->text, r->value == BAD ? "refused" : "read right");
}

static void test_values(void)
{
	check_rows("number", NUMBER(0, U64_MAX), (struct row []){
		{ "0100", 100 }, { "0x64", 100 }, { "1e2", 100 }, { "+100.0", 100 },
		{ "18446744073709551615", U64_MAX }, { "18446744073709551616", BAD },
		{ "9007199254740993.0", BAD }, { "1.5", BAD }, { "-1", BAD }, { "1K", BAD },
		{ "nan", BAD }, { "inf", BAD }, { "0x", BAD }, { "1 ", BAD }, { "", BAD }, { } });
	check_rows("size", SIZE(1024, U64_MAX), (struct row []){
		{ "1K", 1024 }, { "0x10M", 16 << 20 }, { "1.5G", 3 << 29 }, { "1023", BAD },
		{ "1.0001K", BAD }, { "17179869185G", BAD }, { "64MB", BAD }, { "1s", BAD }, { } });
	check_rows("time", SECONDS(0, 3600 * SEC), (struct row []){
		{ "0", 0 }, { "0.5", SEC / 2 }, { "0.29s", 290000000 }, { "500 ms", SEC / 2 },
		{ "5m", 300 * SEC }, { "5min", 300 * SEC }, { "1h", 3600 * SEC }, { "3601", BAD },
		{ "61min", BAD }, { "5M", BAD }, { "-1", BAD }, { "1 2", BAD }, { "nan", BAD },
		{ "s", BAD }, { "", BAD }, { "0.01d", 864 * SEC }, { "1m30s", 90 * SEC },
		{ "0.29", 290000000 }, { "0.3333333333333333", SEC / 3 }, { "1e3", 1000 * SEC },
		{ "1e-12", BAD }, { "0.5ns", BAD }, { "1m30", BAD }, { } });
	check_rows("time in microseconds", TIME_IN(1000, 0, SEC), (struct row []){
		{ "50", 50000 }, { "1ms", 1000000 }, { "1000001", BAD }, { } });
}

static void test_addresses(void)
{
	/* The text, and its meaning for a gateway with the default port 99 and for a daemon. */
	static const char *const rows[][3] = {
		{ "80", "127.0.0.1:80", "127.0.0.1:80" },
		{ "localhost:80", "127.0.0.1:80", "127.0.0.1:80" },
		{ "127.1:80", "127.0.0.1:80", "127.0.0.1:80" },
		{ "10.0.0.010:80", "10.0.0.8:80", "" },
		{ "0.0.0.0", "0.0.0.0:99", "0.0.0.0:0" },
		{ "[::]", "[::]:99", "[::]:0" },
		{ "::1:80", "[::1]:80", "[::1]:80" },
		{ "0", "127.0.0.1:0", "" },
		{ "[fe80::1]:80", "[fe80::1]:80", "" },
		{ "224.0.0.1:80", "224.0.0.1:80", "" },
		{ "65616", "", "" }, { ":::", "", "" }, { "[", "", "" }, { "", "", "" },
		{ "name.example:80", "", "" }, { "10.0.0", "", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		char gateway[PBFT_ENDPOINT_TEXT_LEN] = "", daemon[PBFT_ENDPOINT_TEXT_LEN] = "";
		struct sockaddr_storage a;

		if (!parse_address(&a, rows[i][0], 99))
			pbft_endpoint_to_text(gateway, &a);
		if (!parse_daemon_address(&a, rows[i][0]))
			pbft_endpoint_to_text(daemon, &a);
		ok(!strcmp(gateway, rows[i][1]) && !strcmp(daemon, rows[i][2]),
		   "the address \"%s\" gives \"%s\" and \"%s\"", rows[i][0], gateway, daemon);
	}
}

int main(void)
{
	test_values();
	test_addresses();
	return done_testing();
}
