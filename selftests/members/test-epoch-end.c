// SPDX-License-Identifier: GPL-2.0
/* At the end of an epoch, pbftd must not send clients any result of a later batch. */
#include <pbft/kv.h>

#include "../unit/kvstore.h"
#include "../unit/tap.h"
#include "apply/cluster_version.h"
#include "lib/crypto/crypto.h"
#include "pbftd/app/app.h"
#include "fixture.h"

static struct pbft_app *app;
static struct pbft_store *st;
static u64 answered, checkpoint, safe_seq;
static bool has_result, may_keep, all_changed;
static u8 status;

static int on_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	b->batch_limit = PBFT_OP_MAX;
	b->caches = true;
	return 0;
}

static int on_executed(struct pbft_backend *b, u64 seq, const struct pbft_result *results, u32 count)
{
	answered = seq;
	safe_seq = b->safe_seq;
	all_changed = !b->hints.tags;
	status = results[0].status;
	return 0;
}

static int on_checkpointed(struct pbft_backend *b, u64 seq, const struct pbft_digest *root)
{
	checkpoint = seq;
	return 0;
}

static int on_read(struct pbft_backend *b, const struct pbft_read *read, const struct pbft_read_answer *ans)
{
	has_result = ans->res;
	may_keep = b->hints.tags;
	return 0;
}

static u32 mtu(struct pbft_backend *b)
{
	return 1400;
}

static void start(const char *dir)
{
	static const struct pbft_backend_ops ops = {
		.bind = on_bind, .executed = on_executed, .checkpointed = on_checkpointed,
		.read_done = on_read, .peer_mtu = mtu,
	};
	static struct pbft_backend backend = { .ops = &ops };

	pbft_app_destroy(app);
	pbft_store_close(st);
	st = test_store(dir, 0);
	st->opts.file = first_file();
	app = pbft_app_create(st, 0);
	if (pbft_app_bind(app, &backend))
		abort();
}

/* Execute the operation in the global @next_op as batch @seq. */
static void batch(u64 seq, u32 client, bool tentative)
{
	const struct pbft_store_req req = { client, seq, 1, &next_op, next_op_len };

	pbft_app_apply(app, &(struct pbft_log_head){ .seq = seq, .time = seq }, &req, 1, tentative);
	pbft_app_flush(app);
}

static bool reads(u32 client)
{
	u8 op[16];

	pbft_app_read(app, &(struct pbft_read){
		.client = client, .op = op, .op_len = pbft_kv_get(op, sizeof(op), "a", 1) });
	return has_result;
}

static void make_endorsement(u32 voter)
{
	u8 signature[PBFT_SIGNATURE_LEN];
	struct buf roster = {};

	pbft_members_next_roster(&st->members, &roster);
	if (pbft_sign_bytes(signature, private_key(voter), roster.data, roster.len))
		abort();
	buf_free(&roster);
	next_op_len = pbft_members_op(&next_op, PBFT_MEMBERS_ENDORSE, signature, sizeof(signature));
}

static void agree_on_end(void)
{
	make_bootstrap(first_file(), 0x3);
	batch(1, 100, false);
	ok(status == PBFT_ST_APP_ERROR && !st->members.now,
	   "a bootstrap certificate without a quorum is refused as an invalid operation");
	make_bootstrap(first_file(), 0xf);
	batch(2, 100, false);
	make_change(st->members.now, "rekey", "12");
	batch(3, 100, false);
	for (u32 id = 0; id < 4; id++) {
		make_ready(&st->members, id, 1000 + id, NULL);
		((u8 *)&next_op)[next_op_len++] = PBFT_CLUSTER_VERSION_MAX;
		batch(4 + id, MEMBER_CLIENT(id), false);
	}
	for (u32 id = 0; id < 3; id++) {
		make_endorsement(id);
		batch(8 + id, MEMBER_CLIENT(id), id == 2);
	}
	ok(safe_seq == 16,
	   "after the last signature, capacity is reported up to the end of the epoch");
	pbft_app_undo(app, 10);
	ok(!pbft_apply_epoch_end(st), "undoing the last signature also undoes the end of the epoch");
	batch(10, MEMBER_CLIENT(2), false);
}

/* The core sends LOGGED replies up to safe_seq, and an undo does not lower that. */
static void undo_lifted_role(void)
{
	start("roles");
	make_bootstrap(first_file(), 0xf);
	batch(1, 100, false);
	make_change(st->members.now, "allow r read a assign 101 r", "12");
	batch(2, 100, false);
	ok(status == PBFT_ST_OK && !safe_seq, "no LOGGED replies are allowed while a client has a role");
	make_change(st->members.now, "assign 101 all", "12");
	batch(3, 100, true);
	ok(status == PBFT_ST_OK && !safe_seq, "a batch that lifts the last role may be undone, and allows none");
	pbft_app_undo(app, 3);
	ok(st->members.rules && st->members.rules->n_assigned, "the undo restores the role at once");
	batch(3, 100, false);
	next_op_len = pbft_kv_put((u8 *)&next_op, sizeof(next_op), "a", 1, "b", 1);
	batch(4, 101, false);
	ok(status == PBFT_ST_OK && safe_seq > 4, "the batch after the one that lifts it allows them");
}

/* A replica that refused the bootstrap would execute the later batches without members and roles. */
static void bootstrap_with_later_file(void)
{
	static struct pbft_cluster later;

	later = *first_file();
	later.change++;
	start("later");
	st->opts.file = &later;
	make_bootstrap(first_file(), 0x3);
	batch(1, 100, false);
	ok(answered == 1 && status == PBFT_ST_APP_ERROR && !st->met_damage,
	   "a replica with a later cluster file refuses a bootstrap without a quorum, as the others do");
	make_bootstrap(first_file(), 0xf);
	batch(2, 100, false);
	ok(answered == 1 && st->met_damage, "it does not answer the valid bootstrap, and needs a state");
}

static void relay_cannot_read(void)
{
	struct pbft_result res;
	u8 op[16];
	struct pbft_read read = {
		.client = PBFT_RELAYS + 1, .op = op, .op_len = pbft_kv_get(op, sizeof(op), "a", 1),
	};
	u64 since;

	st = test_store("relay", 0);
	ok(pbft_apply_read(st, &read, &res, &since) == 1,
	   "without OpenClients the id of a relay may belong to a registered client");
	st->opts.open_clients = true;
	ok(!pbft_apply_read(st, &read, &res, &since), "with OpenClients, a relay's id cannot read");
	pbft_store_close(st);
}

int main(void)
{
	test_begin();
	start("db");
	agree_on_end();
	next_op_len = pbft_kv_put((u8 *)&next_op, sizeof(next_op), "a", 1, "b", 1);
	batch(11, MEMBER_CLIENT(1), false);
	ok(status == PBFT_ST_APP_ERROR, "a member cannot write as a client does");
	for (u64 seq = 12; seq < 16; seq++)
		batch(seq, 100, false);
	ok(status == PBFT_ST_OK && reads(100), "clients are served up to the end of the epoch");
	ok(!may_keep, "reads are not cached while the epoch is about to end");
	batch(16, 100, true);
	pbft_app_snapshot(app, 16);
	for (u32 pass = 0; pass < 2; pass++) {
		batch(17, 100, false);
		batch(18, 100, true);
		pbft_app_undo(app, 18);
		pbft_app_snapshot(app, 24);
		ok(answered == 16 && checkpoint == 16 && st->head.seq == 16 && !pbft_app_error(app),
		   "no batch above the end of the epoch is executed or answered%s",
		   pass ? ", after a restart" : "");
		ok(!reads(100), "no READ is answered at the end of the epoch");
		start("db");
	}
	ok(!pbft_store_verify(st) && !pbft_store_set_epoch(st, 2, 0), "the database is sound, and goes to the next epoch");
	batch(17, 100, false);
	ok(answered == 17 && safe_seq > 17 && reads(100) && st->members.now->cfg.epoch == 2,
	   "batches and reads are served in the next epoch");
	ok(may_keep, "reads are cached again in the next epoch");
	ok(!reads(MEMBER_CLIENT(0)) && !reads(MEMBER_CLIENT(4)) && !may_keep,
	   "neither a voter nor a standby can read as a client does");
	/* Clear the store's list of changed keys, because a new store lists all keys as changed. */
	pbft_recent_changes(st);
	make_change(st->members.now, "revoke 101", "12");
	batch(18, 100, false);
	ok(all_changed, "a membership change invalidates the whole read cache");
	next_op_len = pbft_kv_put((u8 *)&next_op, sizeof(next_op), "a", 1, "c", 1);
	batch(19, 101, false);
	ok(status == PBFT_ST_APP_ERROR && !reads(101), "a revoked client neither writes nor reads");
	ok(!all_changed && !may_keep, "the refused read of a revoked client is not cached");
	ok(safe_seq == 18, "no capacity for LOGGED replies is reported right after a revocation");
	undo_lifted_role();
	bootstrap_with_later_file();
	pbft_app_destroy(app);
	pbft_store_close(st);
	relay_cannot_read();
	return done_testing();
}
