/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The values on a command line, as pbft-options(7) describes them.
 *
 * Each parser returns NULL, or else what it has expected, such as "a whole number from 1 to 64".
 * That text is valid until the next call.
 */
#ifndef PBFT_LIB_CLI_VALUES_H
#define PBFT_LIB_CLI_VALUES_H

#include <pbft/cluster.h>
#include <sys/socket.h>

#include "lib/util/clock.h"

struct range {
	enum { RANGE_NUMBER, RANGE_SIZE, RANGE_TIME } kind;
	u64 min, max;		/* a size is in bytes, and a time in ns */
	u64 unit;		/* the unit of a value that names none */
};

#define TIME_LIMIT		(1000000000ull * NSEC_PER_SEC)

#define NUMBER(min, max)	((struct range){ RANGE_NUMBER, min, max, 1 })
#define SIZE(min, max)		((struct range){ RANGE_SIZE, min, max, 1 })
#define TIME_IN(unit, min, max)	((struct range){ RANGE_TIME, min, max, unit })
#define SECONDS(min, max)	TIME_IN(NSEC_PER_SEC, min, max)
#define CLIENT_ID		NUMBER(PBFT_FIRST_CLIENT_ID, PBFT_LAST_CLIENT_ID)

const char *parse_value(u64 *out, const char *text, struct range range);
/* Parse two values with @separator between them. */
bool parse_both(u64 out[2], const char *text, char separator, struct range a, struct range b);
/* Parse FIRST[-LAST] into @ids, an array of two u64. They may be below PBFT_FIRST_CLIENT_ID. */
const char *parse_client_ids(void *ids, const char *text);

/* Parse PORT, ADDRESS:PORT or ADDRESS. The last form gets @default_port. */
const char *parse_address(struct sockaddr_storage *out, const char *text, u16 default_port);
/*
 * Parse an address of a replica's daemon into @out, a struct sockaddr_storage. It is a wildcard, or
 * means the same host on all machines. Its port is 0 only if it is omitted.
 */
const char *parse_daemon_address(void *out, const char *text);

#endif /* PBFT_LIB_CLI_VALUES_H */
