// SPDX-License-Identifier: GPL-2.0
/*
 * mvcc-crowd CLUSTER ID KEY COUNT: COUNT leases and watches of one client, all at once.
 *
 * It grants the leases, attaches a key to each, and renews them. Then it watches each key from the
 * store's first revision on, and revokes the leases. It fails unless each response belongs to its
 * own lease, and each watch gets the put and the deletion of its own key.
 */
#include <err.h>
#include <pbft/key.h>
#include <pbft/mvcc.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/util/clock.h"

#define COUNT_MAX	10000
#define TTL		100000

static struct member {
	char key[32];
	s64 lease, ttl, revision;
	u32 events;
} crowd[COUNT_MAX];

static struct pbft_mvcc *mvcc;
static u32 count, outstanding;

static void check(int error)
{
	if (error)
		errx(1, "%s", pbft_mvcc_strerror(error));
}

static void wait_for_all(void)
{
	while (outstanding)
		pbft_mvcc_poll(mvcc, NSEC_PER_SEC);
}

static void answered(void *arg, int error, struct pbft_mvcc_response *res)
{
	struct member *m = arg;

	check(error);
	if (res->type == PBFT_MVCC_GRANT)
		m->lease = res->lease;
	if (res->type == PBFT_MVCC_PUT)
		m->revision = res->revision;
	if ((res->type == PBFT_MVCC_GRANT || res->type == PBFT_MVCC_RENEW) &&
	    (res->lease != m->lease || res->ttl != m->ttl))
		errx(1, "%s has the response for another lease", m->key);
	pbft_mvcc_response_free(res);
	outstanding--;
}

static void submit_all(enum pbft_mvcc_type type)
{
	for (struct member *m = crowd; m < crowd + count; m++, outstanding++) {
		const struct pbft_mvcc_request rq = {
			.type = type, .lease = m->lease, .ttl = type == PBFT_MVCC_GRANT ? m->ttl : 0,
			.key = pbft_slice_of(type == PBFT_MVCC_PUT ? m->key : ""),
		};

		check(pbft_mvcc_submit(mvcc, &rq, 0, answered, m));
	}
	wait_for_all();
}

static void updated(void *arg, int error, const struct pbft_mvcc_update *u)
{
	struct member *m = arg;

	check(error);
	for (size_t i = 0; i < u->n_events; i++, m->events++, outstanding--) {
		const struct pbft_mvcc_kv *kv = &u->events[i].kv;
		const bool is_put = kv->mod_revision == m->revision && kv->lease == m->lease;

		if (strcmp(kv->key.data, m->key) || m->events > 1 ||
		    (m->events ? kv->version : !is_put))
			errx(1, "event %u of %s is wrong", m->events, m->key);
	}
}

int main(int argc, char **argv)
{
	struct pbft_mvcc_watch *watch;
	struct pbft_cluster *cluster;
	struct pbft_client *client;
	char why[512];
	u8 key[32];

	count = argc == 5 ? atoi(argv[4]) : 0;
	if (!count || count > COUNT_MAX)
		errx(2, "usage: mvcc-crowd CLUSTER ID KEY COUNT");
	if (pbft_cluster_open(&cluster, argv[1], why, sizeof(why)) ||
	    pbft_key_load(argv[3], false, key, why, sizeof(why)))
		errx(1, "%s", why);
	check(pbft_client_open(&client, cluster, atoi(argv[2]), key) ?: pbft_mvcc_open(&mvcc, client));
	for (u32 i = 0; i < count; i++) {
		sprintf(crowd[i].key, "crowd/%05u", i);
		crowd[i].ttl = TTL + i;
	}
	submit_all(PBFT_MVCC_GRANT);
	submit_all(PBFT_MVCC_PUT);
	submit_all(PBFT_MVCC_RENEW);
	for (struct member *m = crowd; m < crowd + count; m++, outstanding++)
		check(pbft_mvcc_watch_open(&watch, mvcc, pbft_slice_of(m->key), pbft_slice_of(""), 1,
					   0, updated, m));
	wait_for_all();
	outstanding += count;	/* the deletions */
	submit_all(PBFT_MVCC_REVOKE);
	return 0;
}
