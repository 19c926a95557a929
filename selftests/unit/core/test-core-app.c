// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the core's interface to the application: invalid results, binding at an unexpected batch,
 * and a state digest that differs from the stable checkpoint.
 */
#include <errno.h>
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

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
 * When a peer relays a request that the replica has already answered, the replica must still send
 * an ENDORSE to confirm that the request is authentic. If the client is suspected of being faulty,
 * the primary cannot order its retransmission without ENDORSEs.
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
		if (seq == 7) {
			ok(peers_status(&p).last_exec == 6, "a batch waits while two snapshots are outstanding");
			pbft_checkpointed(p.core, p.now, 4, &app);
			ok(!peers_execute(&p, seq, 8), "it is delivered when the first has been reported");
		}
		if (seq == 9) {
			pbft_checkpointed(p.core, p.now, 6, &app);
			peers_execute(&p, seq, 8);
		}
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

/* A state transfer must end if an application binds and already has the target state. */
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

static void test_bind_without_state(void)
{
	peers_start(&p, true);
	peers_run_to(&p, 1);
	pbft_unbind(p.core);
	peers_forget(&p);
	ok(!pbft_bind(p.core, p.now, PBFT_NO_STATE), "an application without a state can bind");
	peers_drain(&p);
	ok(peers_status(&p).fetching && !p.out[PBFT_OUT_APPLY], "it gets no batch to execute");
	others_checkpoint(2, 't');
	ok(p.fetch == 2, "it fetches the first checkpoint that its peers have, however near that is");
	peers_stop(&p);
}

int main(void)
{
	test_answers();
	test_result_digests();
	test_answered();
	test_checkpoint_times();
	test_bind();
	test_differs(true);
	test_differs(false);
	test_wrong_state();
	test_bind_fetching();
	test_bind_without_state();
	return done_testing();
}
