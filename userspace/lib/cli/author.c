// SPDX-License-Identifier: GPL-2.0
/* The authors and times of the ledger, in text and in JSON. */
#include <time.h>

#include "cli.h"
#include "lib/util/clock.h"

struct short_text utc_text(u64 ns)
{
	const time_t t = ns / NSEC_PER_SEC;
	struct short_text w = { "-" };
	struct tm tm;

	if (ns && gmtime_r(&t, &tm))
		sprintf(w.s + strftime(w.s, sizeof(w.s), "%FT%T", &tm), ".%03uZ",
			(unsigned int)(ns / NSEC_PER_MSEC % 1000));
	return w;
}

struct author_text author_text(const struct pbft_author *a)
{
	struct author_text w = { "unknown, because the write is older than the ledger" };

	if (a->name[0])
		sprintf(w.s, "%s (client %u, key %s)", a->name, a->client, a->key);
	else if (a->client)
		sprintf(w.s, "client %u (key %s)", a->client, a->key[0] ? a->key : "unknown");
	else if (a->key[0])
		sprintf(w.s, "an open client (key %s)", a->key);
	return w;
}

void put_author(struct json_object *o, const struct pbft_author *a)
{
	if (a->time)
		put_string(o, "time", utc_text(a->time).s);
	if (a->client)
		put_u64(o, "client", a->client);
	if (a->name[0])
		put_string(o, "name", a->name);
	if (a->key[0])
		put_string(o, "public_key", a->key);
}
