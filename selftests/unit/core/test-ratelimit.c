// SPDX-License-Identifier: GPL-2.0
/*
 * Rate limits on answers to peers and clients. Short queries that are repeated or have large
 * answers must stay within a budget, and a peer that needs all the data must still get it in
 * time.
 */
#include "../core-peers.h"
#include "../tap.h"

#define CLIENTS	4
#define ROUNDS	32
#define EACH	50

static struct peers p;
static u64 bytes;		/* bytes that the core has sent to replica 3 alone or to a client */

/* Deliver the PREPAREs and COMMITs of replicas 1 and 2 for the core's proposal @m. */
static void agree(const struct pbft_pre_prepare *m)
{
	struct pbft_digest d = m->digest;
	u64 seq = le64_to_cpu(m->hdr.seq);
	u32 i;

	for (i = 1; i < 3; i++)
		peers_vote(&p, PBFT_PREPARE, i, 0, seq, &d);
	for (i = 1; i < 3; i++)
		peers_vote(&p, PBFT_COMMIT, i, 0, seq, &d);
}

static void serve(void)
{
	struct pbft_result res[PBFT_BATCH_MAX] = {};
	struct pbft_out out;

	while (pbft_ready(p.core, &out, 1)) {
		const struct pbft_pre_prepare *m = out.buf ? (void *)out.buf->data : NULL;

		if (out.type == PBFT_OUT_SEND && (out.client || out.to == BIT_ULL(3)))
			bytes += out.buf->len;
		else if (out.type == PBFT_OUT_SEND && m->hdr.type == PBFT_PRE_PREPARE)
			agree(m);
		else if (out.type == PBFT_OUT_APPLY)
			pbft_executed(p.core, p.now, out.head.seq, res, pbft_batch_count(out.batch));
		pbft_out_release(&out);
	}
}

/* Start the core as primary, and let it commit many large batches that replica 3 has never seen. */
static void start(void)
{
	static const struct pbft_log_head zero;
	u32 round, i, j;

	peers_start(&p, true);
	pbft_core_destroy(p.core);
	p.keep = true;
	p.cfg.k = 64;
	p.cfg.l = 256;
	p.cfg.pipeline = 1;
	p.cfg.batch_max = 256;
	p.cfg.batch_bytes = 256 * 1024;
	p.cfg.inline_max = 1024;
	p.core = pbft_core_create(&p.cfg, p.now);
	pbft_bind(p.core, p.now, &zero);
	for (i = 0; i < CLIENTS; i++)
		pbft_client_add(p.core, PEERS_CLIENT + i);
	for (round = 0; round < ROUNDS; round++) {
		for (i = 0; i < CLIENTS; i++)
			for (j = 1; j <= EACH; j++)
				peers_request(&p, PEERS_CLIENT + i, round * EACH + j, 1000);
		serve();
	}
	bytes = 0;
}

static void status(u64 nonce)
{
	struct pbft_status_msg m = { .nonce = cpu_to_le64(nonce) };

	p.now += p.cfg.t_resend + 1;
	peers_send(&p, PBFT_STATUS, 3, 0, 0, (u8 *)&m + sizeof(m.hdr), sizeof(m) - sizeof(m.hdr));
	serve();
}

static void test_status(void)
{
	u64 most = 2 * PBFT_MSG_MAX, first;

	start();
	most += pbft_batch_limit(&p.cfg);
	status(1);
	first = bytes;
	ok(first > PBFT_MSG_MAX && first <= most,
	   "one STATUS triggers the retransmission of %llu bytes, at most %llu",
	   (unsigned long long)first, (unsigned long long)most);
	status(2);
	ok(bytes > first, "the next STATUS triggers further retransmissions");
	p.keep = false;
	peers_stop(&p);
}

/*
 * A client retransmits a request whose result is no longer stored. Only the application can report
 * that the request is too old, so the primary must order the request again, but at a limited rate.
 */
static void test_outdated(void)
{
	u64 before;

	start();
	before = peers_status(&p).last_exec;
	peers_request(&p, PEERS_CLIENT, 1, 1000);
	serve();
	ok(peers_status(&p).last_exec == before,
	   "the primary drops an outdated request that is sent only to it");
	peers_request_again(&p, PEERS_CLIENT, 1, 1000);
	serve();
	ok(peers_status(&p).last_exec == before + 1,
	   "the primary orders an outdated request that is retransmitted to all");
	peers_request_again(&p, PEERS_CLIENT, 2, 1000);
	serve();
	ok(peers_status(&p).last_exec == before + 1,
	   "the ordering of outdated requests is rate-limited");
	p.keep = false;
	peers_stop(&p);
}

/* A client asks for the same large result again and again. The replies must be rate-limited. */
static void test_repeats(void)
{
	static u8 result[PBFT_OP_MAX];
	struct pbft_result res = { .len = sizeof(result), .data = result };
	struct peers_batch b = peers_one(1, 1);
	u32 i, sent;

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_commit(&p, 1, &b);
	pbft_executed(p.core, p.now, 1, &res, 1);
	peers_drain(&p);
	peers_forget(&p);
	for (i = 0; i < 1000; i++)
		peers_request_again(&p, PEERS_CLIENT, 1, 8);
	sent = p.sent[PBFT_REPLY];
	ok(sent > 10 && sent < 30, "a client that asks again 1000 times is answered %u times", sent);
	p.now += p.cfg.t_base;
	peers_request_again(&p, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_REPLY] == sent + 1,
	   "a rate-limited client is answered again after a timeout");
	peers_stop(&p);
}

int main(void)
{
	test_status();
	test_outdated();
	test_repeats();
	return done_testing();
}
