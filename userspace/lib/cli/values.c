// SPDX-License-Identifier: GPL-2.0
#include <arpa/inet.h>
#include <inttypes.h>
#include <linux/kernel.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/number.h"
#include "values.h"

/* The units of sizes, and those in which the limits of a time are shown, from the largest on. */
static const struct unit {
	int kind;
	const char *name;
	u64 factor;
} units[] = {
	{ RANGE_SIZE, "G", 1 << 30 },
	{ RANGE_SIZE, "M", 1 << 20 },
	{ RANGE_SIZE, "K", 1 << 10 },
	{ RANGE_TIME, "h", 3600ull * NSEC_PER_SEC },
	{ RANGE_TIME, "min", 60ull * NSEC_PER_SEC },
	{ RANGE_TIME, "s", NSEC_PER_SEC },
	{ RANGE_TIME, "ms", 1000000 },
	{ RANGE_TIME, "us", 1000 },
	{ RANGE_TIME, "ns", 1 },
};

/* A script may have computed a time without a unit, so that is rounded to nanoseconds. */
static bool convert_time(u64 *ns, const char *text, u64 unit)
{
	long double bare;
	char *end;

	bare = strtold(text, &end) * unit;
	if (end == text || *end)
		return pbft_time_from_text(ns, text);
	if (!(bare >= 0 && bare < 0x1p63))
		return false;
	*ns = bare + 0.5;
	return *ns || !bare;
}

static bool convert(u64 *out, const char *text, struct range r)
{
	char *end;
	const double number = strtod(text, &end);
	u64 factor = *end ? 0 : r.unit;

	if (r.kind == RANGE_TIME)
		return convert_time(out, text, r.unit);
	/* Prefer the parser of the cluster file, because it does not round. */
	if (pbft_number_from_text(out, text, U64_MAX))
		return true;
	for (size_t i = 0; i < ARRAY_SIZE(units); i++)
		if (units[i].kind == (int)r.kind && !strcmp(end + strspn(end, " "), units[i].name))
			factor = units[i].factor;
	/* From 2^53 on, strtod() may have rounded to another whole number. */
	if (end == text || !factor || !(number >= 0 && number < 0x1p53 && number * factor < 0x1p64))
		return false;
	*out = number * factor;
	return *out == number * factor;
}

/* Format @value in the largest unit that represents it exactly. */
static const char *limit_text(char text[32], u64 value, int kind)
{
	snprintf(text, 32, "%" PRIu64, value);
	for (size_t i = ARRAY_SIZE(units); value && i--;)
		if (units[i].kind == kind && !(value % units[i].factor))
			snprintf(text, 32, "%" PRIu64 "%s", value / units[i].factor, units[i].name);
	return text;
}

const char *parse_value(u64 *out, const char *text, struct range r)
{
	static const char *const kinds[] = {
		[RANGE_NUMBER] = "a whole number",
		[RANGE_SIZE] = "a size (in bytes, K, M or G)",
		[RANGE_TIME] = "a time (in ns, us, ms, s, min, h or d)",
	};
	static char expected[128];
	char min[32], max[32];

	if (convert(out, text, r) && *out >= r.min && *out <= r.max)
		return NULL;
	snprintf(expected, sizeof(expected), "%s from %s to %s", kinds[r.kind],
		 limit_text(min, r.min, r.kind), limit_text(max, r.max, r.kind));
	return expected;
}

bool parse_both(u64 out[2], const char *text, char separator, struct range a, struct range b)
{
	const char *at = strchr(text, separator);

	return at && !parse_value(&out[0], strndupa(text, at - text), a) &&
	       !parse_value(&out[1], at + 1, b);
}

const char *parse_client_ids(void *ids, const char *text)
{
	const struct range any = NUMBER(0, PBFT_LAST_CLIENT_ID);
	u64 *id = ids;

	if (!parse_value(&id[0], text, any))
		id[1] = id[0];
	else if (!parse_both(id, text, '-', any, any) || id[0] > id[1])
		return "a range of client ids, FIRST[-LAST]";
	return id[1] - id[0] < PBFT_CLUSTER_CLIENTS_MAX ? NULL : "a range of at most 4096 clients";
}

const char *parse_address(struct sockaddr_storage *out, const char *text, u16 default_port)
{
	const struct addrinfo hints = {
		.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM,
	};
	char *host = strdupa(text), *colon = strrchr(host, ':'), usual[8];
	const char *port = usual;
	struct addrinfo *found;

	snprintf(usual, sizeof(usual), "%u", default_port);
	if (colon && !strchr(colon, ']')) {
		*colon = 0;
		port = colon + 1;
	} else if (!colon && !inet_pton(AF_INET, host, out) && strcmp(host, "localhost")) {
		host = strdupa("localhost");
		port = text;
	}
	if (host[0] == '[' && host[strlen(host) - 1] == ']') {
		host[strlen(host) - 1] = 0;
		host++;
	}
	/* Check the port ourselves, because getaddrinfo() would reduce it modulo 65536. */
	if (!*port || strtoul(port, NULL, 10) > 65535 ||
	    getaddrinfo(strcmp(host, "localhost") ? host : "127.0.0.1", port, &hints, &found))
		return "a numeric address, such as 10.0.0.1, 10.0.0.1:7000 or [::]:7000";
	memset(out, 0, sizeof(*out));
	memcpy(out, found->ai_addr, found->ai_addrlen);
	freeaddrinfo(found);
	return NULL;
}

static bool has_octal_part(const char *address)
{
	for (const char *c = address; *c && *c != ':'; c++)
		if (*c == '0' && c[1] >= '0' && c[1] <= '9' && (c == address || c[-1] == '.'))
			return strchr(address, '.');
	return false;
}

const char *parse_daemon_address(void *out, const char *text)
{
	const struct sockaddr_in6 *v6 = out;
	const struct sockaddr_in *v4 = out;
	const char *expected = parse_address(out, text, 1);

	if (expected)
		return expected;
	if (v4->sin_family == AF_INET && has_octal_part(text))
		return "an address without leading zeros, which would be read as octal";
	/* Both families have the port at the same offset. */
	if (!v4->sin_port)
		return "an address with a port from 1 to 65535";
	if (v4->sin_family == AF_INET ?
	    v4->sin_addr.s_addr == INADDR_BROADCAST || IN_MULTICAST(ntohl(v4->sin_addr.s_addr)) :
	    IN6_IS_ADDR_MULTICAST(&v6->sin6_addr) || IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr) ||
	    IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr) || v6->sin6_scope_id)
		return "a wildcard or a unicast address that is neither link-local nor IPv4-mapped";
	return parse_address(out, text, 0);
}
