// SPDX-License-Identifier: GPL-2.0
/*
 * Rare cases of the core: an application that answers wrongly or binds at an unexpected batch,
 * allocation failures at creation, more than f faulty replicas, and full tables. The scenarios and
 * the simulator cover the rest.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/base/frag.h"
#include "core/protocol/hello.h"
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

/* ---- configuration and lifetime ------------------------------------------------------ */

struct limit {
	const char *names;	/* what the error message must mention */
	size_t off;
	bool wide;
	u64 bad;
};

#define L32(field, value, words) { words, offsetof(struct pbft_config, field), false, value }
#define L64(field, value, words) { words, offsetof(struct pbft_config, field), true, value }

static const struct limit limits[] = {
	L64(cluster, 0, "cluster id"), L32(n, 3, "number of replicas"),
	L32(n, 65, "number of replicas"), L32(f, 0, "faults"), L32(f, 2, "faults"),
	L32(self, 4, "replica id"), L32(k, 0, "checkpoint interval"),
	L32(k, 1025, "checkpoint interval"), L32(l, 2048, "window"),
	L32(l, 100, "window"), L32(l, 64, "window"), L32(pipeline, 0, "pipeline"),
	L32(pipeline, 257, "pipeline"), L32(batch_max, 0, "batch limit"),
	L32(batch_max, 257, "batch limit"), L32(batch_bytes, 1023, "batch size"),
	L32(batch_bytes, 262145, "batch size"), L32(inline_max, 16385, "inline limit"),
	L32(clients_max, 0, "client limit"), L32(clients_max, 65537, "client limit"),
	L64(t_base, 999999, "timeout"), L64(t_base, 3600000000001, "timeout"),
	L64(t_max, 999999999, "largest timeout"),
	L64(t_max, 86400000000001, "largest timeout"), L64(t_status, 999999, "status"),
	L64(t_status, 60000000001, "status"), L64(t_heartbeat, 999999, "heartbeat"),
	L64(t_heartbeat, 600000000001, "heartbeat"), L64(t_resend, 999999, "resend"),
	L64(t_resend, 60000000001, "resend"), L64(t_rejoin, 999999, "rejoin"),
	L64(t_rejoin, 86400000000001, "rejoin"), L64(clock_skew, 31536000000000001, "skew"),
	L32(read_only, 2, "read-only"),
	L32(turn, 16, "turn"),
};

static void test_config(void)
{
	struct pbft_config good = { .cluster = 1, .n = 4, .f = 1 };
	u32 i;

	pbft_config_default(&good);
	ok(!pbft_config_check(&good), "the default configuration is valid");
	for (i = 0; i < ARRAY_SIZE(limits); i++) {
		struct pbft_config cfg = good;
		u32 narrow = limits[i].bad;
		const char *why;

		memcpy((u8 *)&cfg + limits[i].off,
		       limits[i].wide ? (void *)&limits[i].bad : (void *)&narrow,
		       limits[i].wide ? 8 : 4);
		why = pbft_config_check(&cfg);
		if (!why || !strstr(why, limits[i].names))
			break;
	}
	ok(i == ARRAY_SIZE(limits),
	   "the error for an out-of-range setting names the setting: %u of %zu", i,
	   ARRAY_SIZE(limits));
}

static void test_create(void)
{
	struct pbft_core *c = NULL;
	struct pbft_config cfg;
	u32 nth;

	peers_start(&p, true);
	cfg = p.cfg;
	for (nth = 1; !c && nth < 50; nth++) {
		alloc_fail(nth);
		c = pbft_core_create(&cfg, 0);
	}
	alloc_fail(0);
	ok(c && nth > 5, "creating a core fails cleanly at each of %u allocations", nth - 2);
	pbft_core_destroy(c);
	pbft_core_destroy(NULL);
	peers_stop(&p);
}

static void test_clients(void)
{
	peers_start(&p, true);
	alloc_fail(1);
	ok(pbft_client_add(p.core, 356) == -ENOMEM,
	   "adding a client without memory returns ENOMEM");
	alloc_fail(0);
	ok(!pbft_client_add(p.core, 356), "a second client can be added");
	ok(pbft_client_add(p.core, 357) == -ENOSPC,
	   "adding a third client fails if the limit is two");
	pbft_client_del(p.core, PEERS_CLIENT);	/* tests removal from the middle of a hash chain */
	peers_request(&p, PEERS_CLIENT, 1, 0);
	ok(!peers_status(&p).pending_requests, "a request from a deleted client is dropped");
	peers_request(&p, 356, 1, 0);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "a request from the remaining client is proposed");
	peers_stop(&p);
}

static void send_hello(u32 client, u64 session, u64 seq)
{
	const __le64 body = cpu_to_le64(session);

	peers_send(&p, PBFT_HELLO, client, 0, seq, &body, sizeof(body));
}

static void test_hello(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	send_hello(PEERS_CLIENT + 1, 1, 1);
	ok(!p.sent[PBFT_HELLO_ACK], "a HELLO from an unknown client is not acknowledged");
	send_hello(PEERS_CLIENT, 1, 7);
	ok(p.sent[PBFT_HELLO_ACK] == 1 && p.hello_ack == 7, "a HELLO is acknowledged");
	peers_enter(&p, 1, 0, 0);
	b.session = 5;
	peers_commit(&p, 1, &b);
	peers_execute(&p, 1, 8);
	send_hello(PEERS_CLIENT, 5, 8);
	ok(p.hello_ack == 8, "a HELLO is acknowledged for a session that has executed a request");
	send_hello(PEERS_CLIENT, 4, 9);
	ok(p.sent[PBFT_HELLO_ACK] == 3 && p.hello_ack == PBFT_HELLO_REPLACED,
	   "the previous session is notified that it has ended");
	peers_stop(&p);
}

static enum pbft_hello_verdict check_hello(struct pbft_hello_state *last, u64 session, u64 seq)
{
	struct pbft_hello m = {
		.hdr.seq = cpu_to_le64(seq), .session = cpu_to_le64(session),
	};

	return pbft_hello_check(last, &m, 0);
}

static void test_hello_check(void)
{
	struct pbft_hello_state last = { 0 };

	ok(check_hello(&last, 5, 0) == PBFT_HELLO_IS_NEWEST &&
	   check_hello(&last, 5, 3) == PBFT_HELLO_IS_NEWEST,
	   "a HELLO with a higher number is accepted as the newest");
	ok(check_hello(&last, 5, 3) == PBFT_HELLO_IS_LATE &&
	   check_hello(&last, 5, 2) == PBFT_HELLO_IS_LATE,
	   "a replayed HELLO is classified as late");
	ok(check_hello(&last, 4, 9) == PBFT_HELLO_IS_REPLACED && last.session == 5 &&
	   last.seq == 3, "a HELLO of an older session is classified as replaced");
	ok(check_hello(&last, 6, 1) == PBFT_HELLO_IS_NEWEST && last.session == 6 &&
	   last.seq == 1, "a HELLO of a newer session replaces the current session");
}

static void test_refused_hello(void)
{
	static const struct pbft_wire_id id = { 5, 1, PEERS_N };
	const struct pbft_hello m = { .session = cpu_to_le64(4) };
	struct {
		struct pbft_hello_ack ack;
		u8 mac[PBFT_MAC_LEN];
	} out = { 0 };
	struct pbft_head head;

	pbft_hello_refuse(&out.ack, &id, 2, &m, PBFT_HELLO_IS_REPLACED);
	ok(pbft_wire_check(&id, &out, sizeof(out), &head) == PBFT_OK && head.sender == 2 &&
	   head.type == PBFT_HELLO_ACK && head.seq == PBFT_HELLO_REPLACED &&
	   out.ack.session == m.session,
	   "the refusal of an older session is a well-formed HELLO-ACK");
}

/*
 * Every field of struct pbft_counters must have a name, because the tools display counters by name.
 */
static void test_counters(void)
{
	static const struct pbft_counters c = { .requests = 1, .clock_refused = 2, .undone = 3 };
	const char *name;
	u64 value;
	u32 i, good = 0;

	for (i = 0; (name = pbft_counter(&c, i, &value)); i++)
		good += value == (!strcmp(name, "requests") ? 1 :
				  !strcmp(name, "clock_refused") ? 2 :
				  !strcmp(name, "undone") ? 3 : 0);
	ok(good == i && i * sizeof(u64) == sizeof(c), "every counter has its name: %u", i);
}

static void test_stopped(void)
{
	struct pbft_digest d = peers_digest('a');
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	p.keep = true;
	/* This request leaves a PRE-PREPARE in the core's output queue. */
	peers_request(&p, PEERS_CLIENT, 1, 8);
	pbft_stop(p.core, "first");
	pbft_stop(p.core, "second");
	ok(peers_status(&p).stopped && !strcmp(peers_status(&p).reason, "first"),
	   "the first reason for stopping a core is kept");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!pbft_executed(p.core, p.now, 1, NULL, 0) &&
	   !pbft_checkpointed(p.core, p.now, 2, &d) &&
	   !pbft_state_installed(p.core, p.now, 2, &d),
	   "a stopped core accepts the application's answers without error");
	peers_stop(&p);
}

/* ---- results, checkpoints and binding of the application --------------------------- */

static void test_answers(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_commit(&p, 1, &b);
	ok(p.applied.seq == 1 && p.applied_count == 1, "a batch is applied");
	ok(peers_execute(&p, 2, 8) == -EINVAL, "the core rejects results for the wrong batch");
	ok(peers_execute(&p, 1, PBFT_OP_MAX + 1) == -EINVAL,
	   "the core rejects a result that is too long");
	ok(peers_execute(&p, 1, 8) == -EINVAL,
	   "the core rejects a second answer for the same batch");
	peers_stop(&p);

	peers_start(&p, true);
	peers_run_to(&p, 1);
	pbft_client_del(p.core, PEERS_CLIENT);
	b = peers_one(2, 2);
	peers_commit(&p, 1, &b);
	peers_forget(&p);
	ok(!peers_execute(&p, 2, 8) && !p.sent[PBFT_REPLY],
	   "a batch of a deleted client is executed without a reply");
	peers_stop(&p);
}

static bool answered_with(u64 seq, u8 status, const char *result)
{
	struct pbft_result r = { .status = status, .len = strlen(result), .data = result };
	struct peers_batch b = peers_one(seq, seq);
	struct pbft_digest d;

	peers_commit(&p, 1, &b);
	if (pbft_executed(p.core, p.now, seq, &r, 1))
		return false;
	peers_drain(&p);
	pbft_result_digest(&d, status, result, r.len);
	return pbft_digest_eq(&p.reply.result_digest, &d);
}

/*
 * The core avoids hashing a result that equals the previous one. Check that it does not reuse the
 * digest when the status, the bytes or the length differ.
 */
static void test_result_digests(void)
{
	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	ok(answered_with(1, PBFT_ST_OK, "ab") && answered_with(2, PBFT_ST_OK, "ab"),
	   "the reply digest is correct when a result repeats");
	ok(answered_with(3, PBFT_ST_APP_ERROR, "ab"),
	   "the reply digest is correct when only the status changes");
	ok(answered_with(4, PBFT_ST_APP_ERROR, "ac"),
	   "the reply digest is correct when only the result's bytes change");
	peers_stop(&p);
	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	ok(answered_with(1, PBFT_ST_OK, "") && answered_with(2, PBFT_ST_OK, "a") &&
	   answered_with(3, PBFT_ST_OK, ""),
	   "the reply digest is correct when the result's length changes");
	peers_stop(&p);
}

/*
 * A replica that has already answered a request must still endorse it when a peer relays it,
 * because the primary needs endorsements to order a suspected client's retransmission.
 */
static void test_answered(void)
{
	peers_start(&p, true);
	peers_run_to(&p, 1);
	peers_forget(&p);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_REPLY] == 1 && !p.sent[PBFT_ENDORSE],
	   "a client that repeats an answered request gets the reply again");
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_ENDORSE] == 1, "an answered request that a replica relays is endorsed");
	peers_stop(&p);
}

static void test_checkpoint_times(void)
{
	struct pbft_digest app = peers_digest('a');
	u64 seq;

	peers_start(&p, true);
	peers_run_to(&p, 3);
	ok(!pbft_checkpointed(p.core, p.now, 2, &app),
	   "the core accepts a snapshot that is reported late");
	peers_drain(&p);
	ok(p.sent[PBFT_CHECKPOINT] && peers_status(&p).checkpoint == 2,
	   "a snapshot that is reported late becomes the replica's checkpoint");
	for (seq = 4; seq <= 10; seq++) {
		struct peers_batch b = peers_one(seq, seq);
		u32 i;

		for (i = 1; i < PEERS_N && seq % 2; i++)
			peers_checkpoint(&p, i, seq - 1, 'c');
		peers_commit(&p, 1, &b);
		peers_execute(&p, seq, 8);
	}
	peers_forget(&p);
	ok(peers_status(&p).last_exec == 10 &&
	   !pbft_checkpointed(p.core, p.now, 2, &app),
	   "the core accepts an obsolete snapshot without error");
	peers_drain(&p);
	ok(!p.sent[PBFT_CHECKPOINT], "an obsolete snapshot causes no CHECKPOINT message");
	peers_stop(&p);
}

static void test_bind(void)
{
	struct pbft_log_head head = { .seq = 5 }, one;

	peers_start(&p, true);
	peers_run_to(&p, 1);
	one = p.applied;
	ok(pbft_bind(p.core, p.now, &one) == -EEXIST, "a second application cannot bind");
	pbft_unbind(p.core);
	ok(pbft_bind(p.core, p.now, &head) == -ESTALE,
	   "an application that is ahead of the cluster cannot bind");
	head.seq = 0;
	head.chain = peers_digest('x');
	ok(pbft_bind(p.core, p.now, &head) == -EBADMSG,
	   "an application at batch 0 with a nonzero hash chain cannot bind");
	head.seq = 1;
	ok(pbft_bind(p.core, p.now, &head) == -EBADMSG,
	   "an application with a different hash chain cannot bind");
	ok(!pbft_bind(p.core, p.now, &one),
	   "an application with the replica's hash chain can bind");
	peers_stop(&p);
}

/* ---- our state digest differs from the stable checkpoint --------------------------- */

static void others_checkpoint(u64 seq, char app)
{
	u32 i;

	for (i = 1; i < PEERS_N; i++)
		peers_checkpoint(&p, i, seq, app);
}

static void test_differs(bool ours_first)
{
	struct pbft_digest mine = peers_digest('m'), theirs = peers_digest('t');
	struct pbft_log_head head;

	peers_start(&p, true);
	peers_run_to(&p, 2);
	if (ours_first)
		pbft_checkpointed(p.core, p.now, 2, &mine);
	others_checkpoint(2, 't');
	if (!ours_first)
		pbft_checkpointed(p.core, p.now, 2, &mine);
	peers_drain(&p);
	ok(p.fetch == 2 && peers_status(&p).fetching,
	   "a replica whose checkpoint differs fetches the state (its own checkpoint %s)",
	   ours_first ? "first" : "last");
	pbft_checkpointed(p.core, p.now, 2, &mine);
	peers_drain(&p);
	ok(p.out[PBFT_OUT_FETCH_STATE] == 1,
	   "a repeated wrong checkpoint starts no second state fetch");
	ok(pbft_state_installed(p.core, p.now, 4, &theirs) == -EINVAL &&
	   pbft_state_installed(p.core, p.now, 2, &mine) == -EINVAL &&
	   !pbft_state_installed(p.core, p.now, 1, &theirs) && peers_status(&p).fetching,
	   "installing a state other than the requested one does not end the fetch");
	if (ours_first) {
		ok(!pbft_state_installed(p.core, p.now, 2, &p.fetch_app),
		   "the core accepts the requested state");
	} else {
		head = (struct pbft_log_head){ .seq = 2 };
		pbft_unbind(p.core);
		ok(pbft_bind(p.core, p.now, &head) == -EBADMSG,
		   "during a fetch, an application with the wrong hash chain cannot bind");
		head.seq = 4;
		ok(pbft_bind(p.core, p.now, &head) == -ESTALE,
		   "during a fetch, an application ahead of the cluster cannot bind");
	}
	peers_stop(&p);
}

/*
 * Once the core finds that its state digest is wrong, it must send no replies or checkpoints from
 * that state, until the correct state is installed.
 */
static void test_wrong_state(void)
{
	struct pbft_digest mine = peers_digest('m');
	struct peers_batch b = peers_one(4, 4);

	peers_start(&p, true);
	peers_run_to(&p, 3);
	pbft_checkpointed(p.core, p.now, 2, &mine);
	peers_commit(&p, 1, &b);
	others_checkpoint(2, 't');
	peers_drain(&p);
	peers_forget(&p);
	peers_request(&p, PEERS_CLIENT, 3, 8);
	ok(p.fetch == 2 && !p.sent[PBFT_REPLY],
	   "a replica with a wrong state does not resend stored replies");
	ok(!peers_execute(&p, 4, 8) && !pbft_checkpointed(p.core, p.now, 4, &mine),
	   "the core still accepts results and checkpoints from a wrong state");
	peers_drain(&p);
	ok(!p.sent[PBFT_REPLY] && !p.sent[PBFT_CHECKPOINT],
	   "a replica with a wrong state sends no reply or CHECKPOINT");
	pbft_unbind(p.core);
	peers_forget(&p);
	ok(!pbft_bind(p.core, p.now, &p.applied) && peers_status(&p).fetching,
	   "the fetch continues when a new daemon binds with the same wrong state");
	peers_drain(&p);
	ok(p.out[PBFT_OUT_FETCH_STATE] == 1 && p.fetch == 2,
	   "the new daemon is asked to fetch the correct state");
	ok(!pbft_state_installed(p.core, p.now, 2, &p.fetch_app),
	   "the core accepts the installation of the correct state");
	peers_drain(&p);
	ok(!peers_execute(&p, 3, 8) && !peers_execute(&p, 4, 8) &&
	   !pbft_checkpointed(p.core, p.now, 4, &mine),
	   "the later batches execute again on the correct state");
	peers_drain(&p);
	ok(p.sent[PBFT_REPLY] == 2 && p.sent[PBFT_CHECKPOINT] == 2,
	   "replies and CHECKPOINTs resume after the state is repaired");
	peers_stop(&p);
}

/*
 * While the replica fetches a state, an application binds that already has this state. The fetch
 * must end.
 */
static void test_bind_fetching(void)
{
	struct pbft_log_head head = { .seq = 8 };

	peers_start(&p, true);
	others_checkpoint(8, 't');
	ok(p.fetch == 8 && peers_status(&p).fetching,
	   "a replica that is more than a window behind fetches the state");
	pbft_unbind(p.core);
	ok(!pbft_bind(p.core, p.now, &head) && !peers_status(&p).fetching,
	   "the fetch ends when an application binds that has the state");
	peers_stop(&p);
}

/* ---- invalid proposals, and fetching batches --------------------------------------- */

static void test_invalid_request(void)
{
	struct peers_batch b = peers_one(2, 0);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	b.ref = true;
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	b = peers_one(3, 1);
	b.session = 0;
	b.ref = true;
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!pbft_counters_get(p.core)->pre_prepares && !p.sent[PBFT_PREPARE],
	   "a request with number 0 or session 0 gets no PREPARE");
	peers_stop(&p);
}

/*
 * A batch that repeats a request must be rejected. pbft_batch_valid() finds repeats by hashing, so
 * also check that it accepts distinct requests whose hashes collide.
 */
static void test_repeated_request(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	b.count = 3;
	b.skip = -1;
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!pbft_counters_get(p.core)->pre_prepares && !p.sent[PBFT_PREPARE],
	   "a batch that contains one request three times gets no PREPARE");
	b.count = PBFT_BATCH_MAX;
	b.skip = 4 * PBFT_BATCH_MAX - 1;
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(pbft_counters_get(p.core)->pre_prepares == 1 && p.sent[PBFT_PREPARE] == 1,
	   "a batch of 256 distinct requests with colliding hashes gets a PREPARE");
	peers_stop(&p);
}

/*
 * A batch that lists only digests costs a faulty primary nothing, but each replica must journal the
 * full requests. So a backup must refuse the batch if their total size exceeds the limit.
 */
static void test_too_large(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	b.count = 2;
	b.op_len = PBFT_OP_MAX;
	b.ref = true;
	peers_request(&p, PEERS_CLIENT, 1, b.op_len);
	peers_request(&p, PEERS_CLIENT, 2, b.op_len);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(pbft_counters_get(p.core)->held == 1 && !p.sent[PBFT_PREPARE],
	   "a batch that exceeds the size limit gets no PREPARE");
	b.count = 1;
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "a batch with a single request of the largest size gets a PREPARE");
	peers_stop(&p);
}

static void test_fetch_budget(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d;
	u32 i;

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	b.op_len = PBFT_OP_MAX;
	peers_commit(&p, 1, &b);
	d = peers_batch_digest(&b);
	for (i = 0; i < 64; i++)
		peers_vote(&p, PBFT_FETCH, 2, 1, 1, &d);
	ok(p.sent[PBFT_BATCH] > 1 && p.sent[PBFT_BATCH] < 40,
	   "a peer that keeps fetching the same batch is answered %u times of 64", p.sent[PBFT_BATCH]);
	peers_vote(&p, PBFT_FETCH, 3, 1, 1, &d);
	i = p.sent[PBFT_BATCH];
	p.now += p.cfg.t_resend;
	peers_vote(&p, PBFT_FETCH, 2, 1, 1, &d);
	ok(p.sent[PBFT_BATCH] == i + 1,
	   "a rate-limited FETCH is answered again after the resend interval");
	peers_stop(&p);
}

/*
 * The digest of a request does not cover its flags, so replicas may hold copies with different
 * flags. The flags must not reach the application, or the results could differ.
 */
static void test_flags(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	b.op_len = 2000;
	b.ref = true;
	p.flags = 1;
	peers_request(&p, PEERS_CLIENT, 1, b.op_len);
	p.flags = 0;
	p.applied_flags = 0xff;
	peers_commit(&p, 1, &b);
	ok(p.applied.seq == 1 && !p.applied_flags,
	   "a request's flags are ignored, and do not reach the application");
	peers_stop(&p);
}

/*
 * When one batch is known to be committed at a sequence number, the core must keep fetching that
 * batch, and not another one that a NEW-VIEW proposes there.
 */
static void test_want(void)
{
	struct pbft_digest a = peers_digest('a'), b = peers_digest('b'), c;
	struct peers_vc vc = { .seq = 1, .p = &b, .q = { &b } }, all[3] = { vc, vc, vc };
	struct peers_batch one = peers_one(1, 1);

	peers_start(&p, true);
	peers_committed(&p, 1, 1, &a);
	peers_committed(&p, 2, 1, &a);
	ok(p.sent[PBFT_FETCH] == 1, "a committed batch is fetched");
	peers_view_changes(&p, 1, all);
	peers_new_view(&p, 1, 0, 0, &b);
	ok(peers_status(&p).view == 1 && !peers_status(&p).pending && p.sent[PBFT_FETCH] == 1,
	   "a NEW-VIEW's batch is not fetched if another is committed at its number");
	peers_stop(&p);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	c = peers_batch_digest(&one);
	peers_committed(&p, 1, 1, &c);
	peers_committed(&p, 2, 1, &c);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &one, false);
	ok(p.applied.seq == 1 && !p.sent[PBFT_PREPARE],
	   "a committed batch with unverifiable MACs is applied without a vote");
	peers_stop(&p);
}

static void test_reasm(void)
{
	struct pbft_wire_id id = { 5, 1, PEERS_N };
	static struct pbft_reasm r;
	static u8 msg[4000];
	u8 frag[1400] __aligned(8);
	enum pbft_drop drop;

	pbft_frag_build(frag, sizeof(frag), &id, 1, msg, sizeof(msg), 7, 0);
	alloc_fail(1);
	ok(!pbft_reasm_add(&r, (void *)frag, sizeof(msg), &drop) && drop == PBFT_DROP_NOMEM,
	   "reassembly drops a fragment if there is no memory");
	alloc_fail(0);
	ok(!pbft_reasm_add(&r, (void *)frag, sizeof(msg), &drop) && drop == PBFT_OK,
	   "reassembly accepts the fragment once memory is available");
	pbft_reasm_free(&r);
}

/* ---- running without a journal ----------------------------------------------------- */

static void start_without_journal(void)
{
	static const struct pbft_log_head zero;

	peers_start(&p, true);
	pbft_core_destroy(p.core);
	p.cfg.journal = false;
	p.core = pbft_core_create(&p.cfg, p.now);
	pbft_client_add(p.core, PEERS_CLIENT);
	pbft_bind(p.core, p.now, &zero);
	peers_enter(&p, 1, 0, 0);
}

static void test_no_journal(void)
{
	struct peers_batch b = peers_one(1, 1);

	start_without_journal();
	peers_commit(&p, 1, &b);
	ok(p.sent[PBFT_PREPARE] && p.sent[PBFT_COMMIT] && p.applied.seq == 1 &&
	   !p.out[PBFT_OUT_PERSIST], "without a journal nothing is to be persisted");
	peers_stop(&p);
}

/* ---- the host does not drain the core's outputs ------------------------------------ */

static void fill_outbox(void)
{
	struct pbft_digest a = peers_digest('a'), b = peers_digest('b');
	u32 i;

	p.keep = true;
	peers_vote(&p, PBFT_COMMIT, 2, 1, 4, &a);
	for (i = 0; i < 600; i++)
		/* The core outputs an event for each conflicting vote. */
		peers_vote(&p, PBFT_COMMIT, 2, 1, 4, &b);
}

static bool stopped_by_outbox(void)
{
	struct pbft_status st = peers_status(&p);

	return st.stopped && strstr(st.reason, "output queue overflowed");
}

static void test_outbox(void)
{
	struct peers_batch batch1 = peers_one(1, 1);
	u64 lost;

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	fill_outbox();
	lost = pbft_counters_get(p.core)->out_dropped;
	ok(!peers_status(&p).stopped && lost, "events are dropped when the outbox is full");
	send_hello(PEERS_CLIENT, 1, 1);
	ok(pbft_counters_get(p.core)->out_dropped == lost + 1,
	   "a HELLO-ACK is dropped when the outbox is full");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &batch1, true);
	ok(stopped_by_outbox(), "the core stops if the outbox has no slot for a journal record");
	peers_stop(&p);

	start_without_journal();
	fill_outbox();
	peers_commit(&p, 1, &batch1);
	ok(stopped_by_outbox(), "the core stops if the outbox has no slot for a batch to execute");
	peers_stop(&p);

	start_without_journal();
	fill_outbox();
	peers_checkpoint(&p, 1, 8, 'x');
	peers_checkpoint(&p, 2, 8, 'x');
	ok(stopped_by_outbox(), "the core stops if the outbox has no slot for a state fetch");
	peers_stop(&p);
}

int main(void)
{
	test_config();
	test_create();
	test_clients();
	test_hello();
	test_hello_check();
	test_refused_hello();
	test_counters();
	test_stopped();
	test_answers();
	test_result_digests();
	test_answered();
	test_checkpoint_times();
	test_bind();
	test_differs(true);
	test_differs(false);
	test_wrong_state();
	test_bind_fetching();
	test_invalid_request();
	test_repeated_request();
	test_too_large();
	test_fetch_budget();
	test_flags();
	test_want();
	test_reasm();
	test_no_journal();
	test_outbox();
	return done_testing();
}
