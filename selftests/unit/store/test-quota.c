// SPDX-License-Identifier: GPL-2.0
/*
 * Tests a store's provisional size limit, which applies until the voters have agreed on a limit
 * through the log. It is derived from the --map-size values that the peers announce.
 */
#include <string.h>

#include "../kvstore.h"
#include "pbftd/app/limit_announce.h"
#include "apply/service.h"
#include "pbftd/transfer/fetch.h"
#include "../tap.h"

#define SECOND	1000000000ull

static u32 sent, asked;

static void peer_send(struct pbft_backend *b, u32 peer, const void *data, u32 len)
{
	const struct pbft_xfer_limit *h = data;

	sent++;
	asked += !!h->asks;
}

static const struct pbft_backend_ops ops = { .peer_send = peer_send };
static struct pbft_backend backend = {
	.ops = &ops, .self = 0, .schedule = { .n = 4, .f = 1 },
	.voters = { .n = 4, .total = 4, .faults = 1 },
};
static struct pbft_announce limits;
static struct pbft_store *st;

static void announce(u32 peer, u64 bytes)
{
	const struct pbft_xfer_limit h = {
		PBFT_XFER_OF(PBFT_XFER_LIMIT), .legacy_size = cpu_to_le64(bytes),
	};

	pbft_announce_recv(&limits, peer, &h);
}

/*
 * Let replicas 1 to 3 announce the state size limits @one, @two and @three. Return the limit that
 * applies to a batch whose timestamp is @s seconds.
 */
static u64 limit(u32 s, u64 one, u64 two, u64 three)
{
	announce(1, one);
	announce(2, two);
	announce(3, three);
	pbft_announce_batch(&limits, s * SECOND);
	return st->limit;
}

static void test_capacity(void)
{
	static const struct pbft_service_ops other = { .name = "other" };

	st->service = &pbft_service_kv;
	st->head.seq = 10;
	st->limit = 5000;
	st->used = 2001;
	ok(pbft_quota_safe_seq(st, 1000) == 12, "capacity is reported in whole batches");
	ok(!pbft_quota_safe_seq(st, 0),
	   "no capacity is reported to a module that gives no batch size");
	st->used = 5001;
	ok(!pbft_quota_safe_seq(st, 1000), "no capacity is reported for a store above its limit");
	st->service = &other;
	st->limit = 1 << 30;
	ok(pbft_quota_safe_seq(st, 1000) == 13,
	   "the capacity for another service assumes 256 MiB of writes per batch");
}

int main(void)
{
	test_begin();
	st = test_store("db", 0);
	st->opts.map_size = 100;
	pbft_announce_bind(&limits, st, &backend);
	ok(st->limit == 100 && sent == 3 && asked == 3,
	   "a newly bound store uses its own limit, and asks its peers for theirs");
	ok(limit(1, 100, 100, 100) == 100,
	   "the limit is unchanged if all replicas announce the same");
	ok(limit(2, 1, 100, 100) == 100, "one peer that announces less cannot lower the limit");
	ok(limit(3, 1000, 100, 100) == 100 && limit(4, 1000, 1000, 100) == 100,
	   "two peers that announce more cannot raise the limit");
	ok(limit(5, 1000, 1000, 1000) == 1000,
	   "three peers that announce more raise the limit above the local one");
	ok(limit(6, 50, 50, 1000) == 50, "two peers that announce less lower the limit");
	announce(1, 100);
	announce(2, 100);
	pbft_announce_batch(&limits, 6 * SECOND + 999);
	ok(st->limit == 50, "the limit does not change twice within one second of agreed time");
	pbft_announce_batch(&limits, 7 * SECOND);
	ok(st->limit == 100, "the limit changes in the next second of agreed time");
	ok(limit(8, 100, 50, 0) == 50, "a silent voter counts as the one that allows least");
	st->used = 5000;
	pbft_announce_installed(&limits);
	ok(st->limit >= 5000, "the limit rises to the size of a larger fetched state");
	test_capacity();
	pbft_store_close(st);
	return done_testing();
}
