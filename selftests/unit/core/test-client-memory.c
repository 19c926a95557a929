// SPDX-License-Identifier: GPL-2.0
/* Tests the limits on clients' memory, in the core and in reassembly: who loses what, and when. */
#include "../alloc.h"
#include "../core-peers.h"
#include "core/base/frag_pool.h"
#include "core/internal.h"
#include "../tap.h"

#define HOG(index)	pbft_subclient(PEERS_CLIENT, index)
#define OTHER		(PEERS_CLIENT + 1)
#define LARGE		60000
#define SHARED		(1 << 20)
#define SECOND		(1000 * PEERS_MS)

static struct peers p;

/* Start a backup that has cached large replies to the first @replies requests of PEERS_CLIENT. */
static void start(u32 replies)
{
	peers_window = 64;
	peers_start(&p, true);
	pbft_client_add(p.core, OTHER);
	p.core->cfg.client_memory = SHARED;
	peers_run_to(&p, 0);
	for (u32 t = 1; t <= replies; t++) {
		const struct peers_batch b = peers_one(t, t);

		peers_commit(&p, 1, &b);
		peers_execute(&p, t, LARGE);
		if (t % p.cfg.k == 0)
			pbft_checkpointed(p.core, p.now, t, &(struct pbft_digest){ 0 });
	}
}

static bool is_pending(u32 id, u64 t)
{
	return pbft_pending_find(pbft_client_find(p.core, id), 1, t);
}

static bool is_cached(u64 t)
{
	return pbft_reply_kept(pbft_client_find(p.core, PEERS_CLIENT), 1, t);
}

static bool within_total(void)
{
	return p.core->memory.bytes <= SHARED + 2 * p.core->memory.reserve;
}

static void wait_for(u64 time)
{
	p.now += time;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
}

static void test_requests(void)
{
	start(0);
	for (u32 t = 1; t <= 4; t++)
		peers_request(&p, OTHER, t, LARGE);
	for (u32 t = 1; t <= 30; t++)
		peers_request(&p, HOG(0), t, LARGE);
	ok(within_total() && p.core->pending_total < 21, "pending requests stay within the total");
	ok(is_pending(HOG(0), 1) && is_pending(HOG(0), 2), "a client loses its newest requests");
	peers_relay(&p, 2, HOG(0), 1, LARGE);
	peers_relay(&p, 2, HOG(1), 1, LARGE);
	for (u32 i = 2; i < PBFT_KEY_USERS; i++)
		peers_request(&p, HOG(i), 1, LARGE);
	ok(within_total(), "all ids of a key share its memory");
	ok(is_pending(HOG(0), 1) && is_pending(HOG(1), 1), "a relayed request that is next keeps its place");
	for (u32 i = 2; i < PBFT_KEY_USERS; i++)
		peers_relay(&p, 2, HOG(i), 1, LARGE);
	ok(within_total(), "relayed requests stay within the total too");
	ok(is_pending(OTHER, 4), "only the key that holds most has lost anything");
	p.core->cfg.client_memory = 0;
	peers_request(&p, HOG(0), 2, LARGE);
	ok(is_pending(OTHER, 1) && !p.core->memory.excess, "a key's reserve holds the largest request");
	wait_for(1000 * SECOND);
	ok(is_pending(OTHER, 1), "a request that must be ordered does not expire");
	pbft_client_del(p.core, PEERS_CLIENT);
	pbft_client_del(p.core, OTHER);
	ok(!p.core->memory.bytes, "deleted keys hold nothing");
	peers_stop(&p);
}

static void test_suspected(void)
{
	start(0);
	pbft_suspect_briefly(p.core, pbft_client_find(p.core, PEERS_CLIENT));
	for (u32 i = 1; i < 40; i++)
		peers_request(&p, HOG(i), 1, LARGE);
	ok(within_total() && is_pending(HOG(1), 1) && !is_pending(HOG(2), 1),
	   "a suspected key's lowest id keeps its request, as it does at the other replicas");
	peers_stop(&p);
}

static void test_replies(void)
{
	const struct pbft_result stored = { .len = 2, .data = "ok" };
	const struct pbft_read_answer answer = { .seq = 30, .res = &stored };

	start(30);
	ok(within_total() && is_cached(30) && !is_cached(1), "cached replies stay within the total");
	for (u32 t = 1; t <= 12; t++)
		peers_request(&p, HOG(1), t, LARGE);
	ok(p.core->pending_total == 12 && !is_cached(30), "a key loses replies before requests");
	peers_forget(&p);
	peers_request_again(&p, PEERS_CLIENT, 1, 8);
	ok(p.out[PBFT_OUT_READ] == 1 && p.read.owed, "a miss asks the application, also without ReadOnly");
	pbft_read_done(p.core, p.now, &p.read, &answer);
	peers_drain(&p);
	ok(p.sent[PBFT_REPLY] == 1 && le64_to_cpu(p.reply.t) == 1, "the client gets the stored result");
	peers_stop(&p);
}

static void test_repeated(void)
{
	start(30);
	p.core->cfg.client_memory = 0;
	peers_relay(&p, 2, PEERS_CLIENT, 1, LARGE);
	peers_relay(&p, 2, PEERS_CLIENT, 2, LARGE);
	ok(is_pending(PEERS_CLIENT, 2), "an executed request without a cached reply is pending again");
	p.now += 2 * p.cfg.t_base;
	peers_request_again(&p, PEERS_CLIENT, 3, LARGE);
	ok(is_pending(PEERS_CLIENT, 3), "after a timeout it gives way to one for which the client waits");
	peers_stop(&p);
}

static void test_idle(void)
{
	start(4);
	wait_for(9 * SECOND);
	ok(is_cached(1), "recent replies are kept");
	p.now += 9 * SECOND;
	peers_request_again(&p, PEERS_CLIENT, 1, 8);
	wait_for(2 * SECOND);
	ok(!p.core->memory.bytes, "an idle client holds nothing after 20 s, even if it retransmits");
	ok(pbft_committed_next(pbft_client_find(p.core, PEERS_CLIENT), 1) == 5, "its position is still known");
	peers_stop(&p);
}

/* Add one of the two fragments of @id's message @number. Return whether that completes it. */
static bool add_half(struct pbft_frag_pool *pool, u32 id, u64 number, u32 half)
{
	static u8 message[LARGE], frag[LARGE * 2 / 3] __aligned(8);
	enum pbft_drop drop;
	struct pbft_buf *whole;

	pbft_frag_build(frag, sizeof(frag), &p.id, id, message, LARGE, number, half);
	whole = pbft_frag_pool_add(pool, pbft_subclient_owner(id), (void *)frag, PEERS_N, &drop);
	if (!whole)
		return false;
	pbft_buf_put(whole);
	return true;
}

static void test_reassembly(void)
{
	struct pbft_frag_pool pool;

	pbft_frag_pool_init(&pool, SECOND);
	add_half(&pool, OTHER, 1, 0);
	ok(!pool.excess, "a key's reserve holds one partial message");
	add_half(&pool, OTHER, 2, 0);
	for (u32 i = 0; i < PBFT_KEY_USERS * PBFT_REASM_SLOTS; i++)
		add_half(&pool, HOG(i / PBFT_REASM_SLOTS), i, 0);
	ok(pool.excess <= PBFT_FRAG_SHARED, "partial messages stay within their total");
	ok(add_half(&pool, OTHER, 1, 1) && add_half(&pool, HOG(127), 511, 1) && !add_half(&pool, HOG(0), 0, 1),
	   "the key that holds most loses its oldest");
	pbft_frag_pool_expire(&pool, 2 * SECOND, 2 * SECOND);
	add_half(&pool, OTHER, 2, 0);
	pbft_frag_pool_expire(&pool, 3 * SECOND, 2 * SECOND);
	ok(add_half(&pool, OTHER, 2, 1) && !pool.excess && list_empty(&pool.senders),
	   "only those of silent ids expire");
	pbft_frag_pool_clear(&pool);
}

static void test_no_memory(u32 nth)
{
	struct pbft_frag_pool pool;

	peers_start(&p, true);
	alloc_fail(nth);
	ok(pbft_client_add(p.core, OTHER) == -ENOMEM && !pbft_client_add(p.core, OTHER),
	   "a client can be added again after allocation %u has failed", nth);
	pbft_frag_pool_init(&pool, SECOND);
	alloc_fail(nth);
	add_half(&pool, OTHER, 1, 0);
	ok(list_empty(&pool.keys[OTHER % PBFT_FRAG_BUCKETS]) && !add_half(&pool, OTHER, 1, 1) &&
	   add_half(&pool, OTHER, 1, 0), "a fragment then leaves nothing behind, and can be repeated");
	pbft_frag_pool_clear(&pool);
	peers_stop(&p);
}

static void test_total(void)
{
	struct pbft_config cfg = { .n = PEERS_N };
	u64 shared;

	pbft_config_default(&cfg);
	cfg.clients_max = 0;
	shared = pbft_config_client_memory(&cfg);
	cfg.clients_max = 1;
	diag("a record has %zu bytes, a key %llu", sizeof(struct pbft_client),
	     (unsigned long long)(pbft_config_client_memory(&cfg) - shared));
	ok(shared == 160 << 20 && pbft_config_client_memory(&cfg) - shared <= 512 << 10,
	   "the total is the manual's: 160 MiB, and half a MiB for each key");
}

int main(void)
{
	test_requests();
	test_suspected();
	test_replies();
	test_repeated();
	test_idle();
	test_reassembly();
	test_no_memory(1);
	test_no_memory(2);
	test_total();
	return done_testing();
}
