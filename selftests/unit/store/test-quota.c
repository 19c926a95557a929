// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the size limit that a store derives from the --map-size values that its peers announce,
 * which applies until the voters have agreed on a limit through the log.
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
	const struct pbft_xfer_hdr *h = data;

	sent++;
	asked += !!h->rid;
}

static const struct pbft_backend_ops ops = { .peer_send = peer_send };
static struct pbft_backend backend = {
	.ops = &ops, .self = 0, .schedule = { .n = 4, .f = 1 },
	.voters = { .n = 4, .total = 4, .faults = 1 },
};
static struct pbft_announce room;
static struct pbft_store *st;

static void says(u32 peer, u64 bytes)
{
	const struct pbft_xfer_hdr h = {
		.magic = cpu_to_le32(PBFT_XFER_MAGIC), .version = PBFT_XFER_VERSION,
		.type = PBFT_XFER_LIMIT, .seq = cpu_to_le64(bytes),
	};

	pbft_announce_recv(&room, peer, &h, sizeof(h));
}

/*
 * Let replicas 1 to 3 announce these limits. Return the limit for a batch at the time @s seconds.
 */
static u64 limit(u32 s, u64 one, u64 two, u64 three)
{
	says(1, one);
	says(2, two);
	says(3, three);
	pbft_announce_batch(&room, s * SECOND);
	return st->limit;
}

static void test_promise(void)
{
	static const struct pbft_service_ops other = { .name = "other" };

	st->service = &pbft_service_kv;
	st->head.seq = 10;
	st->limit = 5000;
	st->used = 2001;
	ok(pbft_quota_safe_seq(st, 1000) == 12, "capacity is reported in whole batches");
	ok(!pbft_quota_safe_seq(st, 0), "not to a module that does not ask");
	st->used = 5001;
	ok(!pbft_quota_safe_seq(st, 1000), "nor beyond the limit");
	st->service = &other;
	st->limit = 1 << 30;
	ok(pbft_quota_safe_seq(st, 1000) == 13, "another service may write 256 MiB in a batch");
}

int main(void)
{
	struct pbft_xfer_hdr h = { .type = PBFT_XFER_GET };

	test_begin();
	st = test_store("db", 0);
	st->opts.map_size = 100;
	pbft_announce_bind(&room, st, &backend);
	ok(st->limit == 100 && sent == 3 && asked == 3, "alone it goes by its own, and asks");
	ok(limit(1, 100, 100, 100) == 100, "all allow the same");
	ok(limit(2, 1, 100, 100) == 100, "one that allows less does not count");
	ok(limit(3, 1000, 100, 100) == 100 && limit(4, 1000, 1000, 100) == 100,
	   "more counts when only one does not allow it");
	ok(limit(5, 1000, 1000, 1000) == 1000, "even if that is ours");
	ok(limit(6, 50, 50, 1000) == 50, "two that allow less do count");
	says(1, 100);
	says(2, 100);
	pbft_announce_batch(&room, 6 * SECOND + 999);
	ok(st->limit == 50, "within a second nothing changes");
	pbft_announce_batch(&room, 7 * SECOND);
	ok(st->limit == 100, "but in the next");
	ok(limit(8, 100, 50, 0) == 50, "a silent voter counts as the one that allows least");
	st->used = 5000;
	pbft_announce_installed(&room);
	ok(st->limit >= 5000, "a larger state was fetched, so the others have a higher limit");
	ok(!pbft_announce_recv(&room, 1, &h, sizeof(h)) && !pbft_announce_recv(&room, 1, &h, 3),
	   "other messages are not its business");
	test_promise();
	pbft_store_close(st);
	return done_testing();
}
