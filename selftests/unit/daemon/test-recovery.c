// SPDX-License-Identifier: GPL-2.0
/*
 * Tests proactive recovery, in which a replica verifies its whole database and fetches damaged
 * pages from its peers. Bits flip in peer 0's database, while peers 1 to 3 have the same state
 * intact. Damage must be found and repaired, intact data must be left alone, and execution must
 * continue unaffected.
 */
#include "lib/ops/kv.h"
#include "recovery-rig.h"

static void test_sound(void)
{
	u64 txn;

	begin("a sound database");
	txn = last_txn();
	rotations = 0;
	ok(run() && ended_with(0, 0), "a recovery finds no damage in an intact database");
	ok(rotations == 1, "a recovery rotates the keys once");
	ok(last_txn() == txn, "a recovery of an intact database writes nothing");
	ok(report()->seq == SEQ, "a recovery verifies the state at the stable checkpoint");
	ok(pbft_recovery_deadline(rec) == U64_MAX, "a finished recovery has no deadline");
}

/* Entries added or deleted since the snapshot must not be reported as stray or missing. */
static void test_earlier_run(void)
{
	const struct pbft_snapshot *copy;
	MDB_val k, v, same;
	u32 skip = 0;
	u64 txn;

	begin_anew("a snapshot of an earlier run");
	txn = last_txn();
	ok(run() && ended_with(0, 0) && last_txn() == txn,
	   "a recovery finds no damage in an intact snapshot from before a restart");
	copy = me->snapshots[0];
	do {
		entry(me->kv, skip++, 0, &k, &v);
	} while (pbft_store_view_get(me, &copy->view, me->kv, k.mv_data, k.mv_size, &same) ||
		 same.mv_data != v.mv_data);
	flip(v.mv_data);
	ok(run() && ended_with(1, 1),
	   "a recovery repairs a value that is unchanged since that snapshot");
	ok(states_equal(), "the repaired state equals the peers' state");
}

static void test_flips(void)
{
	const struct {
		const char *what;
		MDB_dbi dbi;
		int at;
	} flips[] = {
		{ "a value", 0, 0 },
		{ "the end of a value", 0, -1 },
		{ "a session's number", 2, 0 },
		{ "a session's next request number", 2, 8 },
		{ "a reply's number", 3, 0 },
		{ "a reply's status", 3, 8 },
		{ "a reply's digest", 3, 20 },
		{ "a reply", 3, 44 },
		{ "a page's node", 4, 100 },
	};
	u32 i;

	for (i = 0; i < ARRAY_SIZE(flips); i++) {
		begin(flips[i].what);
		flip_value(((MDB_dbi[]){ me->kv, me->leaf, me->session, me->reply,
					 me->tree_db })[flips[i].dbi],
			   flips[i].dbi == 0 ? 17 : 0, flips[i].at);
		/* A full check reads the stored tree when it opens the database, and not later. */
		if (flips[i].dbi != 4) {
			ok(pbft_store_verify(me) == -EIO, "a full check finds a flipped bit in %s",
			   flips[i].what);
			diag("%s", me->err);
		}
		ok(run() && ended_with(1, 1),
		   "a flipped bit in %s is found and repaired", flips[i].what);
		ok(states_equal(), "after the repair of %s, the state equals the peers'",
		   flips[i].what);
	}
}

static void test_keys(void)
{
	struct pbft_store_results ra = { 0 }, rb = { 0 };

	begin("a key");
	flip_key(me->kv, 11);
	ok(pbft_store_verify(me) == -EIO && strstr(me->err, "a key is missing from the index"),
	   "a full check finds a key with a flipped bit");
	ok(run() && ended_with(2, 2) && states_equal(), "a key with a flipped bit is repaired");
	begin("a key in the index");
	flip_key(me->leaf, 11);
	ok(run() && ended_with(1, 1) && states_equal(),
	   "an index key with a flipped bit is repaired");
	ok(!test_apply(me, SEQ + 1, &ra) && !test_apply(src, SEQ + 1, &rb) &&
	   ra.bytes.len == rb.bytes.len && !memcmp(ra.bytes.data, rb.bytes.data, ra.bytes.len) && states_equal(),
	   "the repaired store executes the next batch like its peers");
	pbft_store_results_free(&ra);
	pbft_store_results_free(&rb);
}

static void test_many(void)
{
	u32 i;

	begin("many");
	for (i = 0; i < 40; i++)
		flip_value(me->kv, 3 * i, 0);
	flip_value(me->reply, 9, -1);
	ok(run() && ended_with(39, 39) && states_equal(), "one recovery repairs 39 damaged pages");
}

static u32 differing(void)
{
	const u8 *p;
	MDB_val k, v, w;
	MDB_cursor *cur;
	u32 n = 0;

	if (pbft_store_begin(me) || pbft_store_begin(src) ||
	    mdb_cursor_open(src->txn, src->kv, &cur))
		bail("no cursor");
	while (!mdb_cursor_get(cur, &k, &v, MDB_NEXT)) {
		p = v.mv_data;
		n += mdb_get(me->txn, me->kv, &k, &w) || w.mv_size != v.mv_size ||
		     memcmp(w.mv_data, p, v.mv_size);
	}
	mdb_cursor_close(cur);
	return n;
}

static bool set(struct pbft_store *st, const MDB_val *k, u8 fill)
{
	struct pbft_log_head head = { .seq = st->head.seq + 1 };
	struct pbft_store_results res = { 0 };
	u8 op[400], value[100];
	struct pbft_store_req req = { 900, 1, head.seq - SEQ, op, 0 };
	bool done;

	memset(value, fill, sizeof(value));
	req.op_len = pbft_kv_put(op, sizeof(op), k->mv_data, k->mv_size, value,
				 sizeof(value));
	head.chain.b[0] = head.seq;
	done = !pbft_apply_batch(st, &head, &req, 1, &res);
	pbft_store_results_free(&res);
	return done;
}

/* Advance both stores by 60 puts: to intact keys and to new keys. */
static void go_on(void)
{
	u8 key[256];
	MDB_val k, v;
	u32 i;

	for (i = 0; i < 60; i++) {
		entry(me->kv, 2 * i + 1, 0, &k, &v);
		memcpy(key, k.mv_data, k.mv_size);
		k.mv_data = key;
		key[0] ^= i % 7 ? 0 : 1;
		if (!set(me, &k, i) || !set(src, &k, i))
			bail("%s %s", me->err, src->err);
	}
	if (pbft_store_commit(me) || pbft_store_commit(src))
		bail("%s %s", me->err, src->err);
}

/* Unlike states_equal(), this ignores the older snapshot, which a later repair does not reach. */
static bool head_is_right(void)
{
	return !differing() && !pbft_store_find_damage(me, NULL, NULL) &&
	       pbft_digest_eq(&me->tree.root.digest, &src->tree.root.digest);
}

/*
 * The state advances between the snapshot and the repair. The recovery must repair the current
 * state, and finish only when a new stable checkpoint confirms the repair.
 */
static void test_moving(void)
{
	u32 i, was;

	begin("the state goes on");
	for (i = 0; i < 60; i++)
		flip_value(me->kv, 2 * i, 0);
	flip_value(me->reply, 2, 20);
	go_on();
	was = differing();
	if (pbft_recovery_start(rec, now, false))
		bail("%s", me->err);
	run_while(2000 * MS);
	ok(was > 20 && differing() == 0,
	   "a recovery repairs all %u wrong values in a state that has advanced", was);
	ok(report()->state == PBFT_RECOVERY_RUNNING &&
	   report()->repaired < report()->damaged,
	   "the recovery waits for a checkpoint to confirm its repairs: %u of %u",
	   report()->repaired, report()->damaged);
	checkpoint();
	ok(pbft_digest_eq(&me->tree.root.digest, &src->tree.root.digest),
	   "the next checkpoint equals that of the peers");
	run_while(2000 * MS);
	ok(report()->state == PBFT_RECOVERY_RUNNING,
	   "the recovery keeps waiting while the checkpoint is not stable");
	stable = me->head.seq;
	run_while(2000 * MS);
	ok(report()->damaged == report()->repaired && report()->seq == stable &&
	   report()->state == PBFT_RECOVERY_DONE,
	   "the recovery finishes when the checkpoint is stable");
	ok(head_is_right(), "the state equals the peers' state after the recovery");
}

/* Repairs must survive a restart. */
static void test_restart(void)
{
	u32 i;

	begin("another process");
	for (i = 0; i < 60; i++)
		flip_value(me->kv, 2 * i, 0);
	flip_value(me->tree_db, 0, 100);
	go_on();
	if (pbft_recovery_start(rec, now, false))
		bail("%s", me->err);
	run_while(2000 * MS);
	checkpoint();
	stable = me->head.seq;
	run_while(60000 * MS);
	ok(report()->state == PBFT_RECOVERY_DONE && report()->damaged > 40 &&
	   report()->damaged == report()->repaired,
	   "a recovery repairs all damage while the state advances");
	pbft_store_close(me);
	me = test_store(name_of("me"), 0);
	ok(head_is_right(), "the repaired state is intact when the store is reopened");
}

static void test_peers(void)
{
	begin("a Byzantine peer");
	flip_value(me->kv, 5, 0);
	byzantine = BIT_ULL(1) | BIT_ULL(2);
	ok(run() && ended_with(1, 1) && states_equal(),
	   "a page is repaired although two of three peers send false data");

	begin("nobody");
	flip_value(me->kv, 5, 0);
	silent = 0xe;
	if (pbft_recovery_start(rec, now, false))
		bail("%s", me->err);
	run_while(100000 * MS);
	ok(report()->state == PBFT_RECOVERY_RUNNING,
	   "a recovery waits while no peer sends the page");
	run_while(400000 * MS);
	ok(ended_with(1, 0),
	   "a recovery without peers ends eventually, and reports the unrepaired page");
	silent = 0;
	ok(run() && ended_with(1, 1) && states_equal(),
	   "the next recovery repairs the page once the peers answer");

	begin("no copy");
	stable = SEQ - 1;
	if (pbft_recovery_start(rec, now, false))
		bail("%s", me->err);
	run_while(400000 * MS);
	ok(report()->state == PBFT_RECOVERY_GIVEN_UP && !report()->checked,
	   "a recovery gives up if there is no certified snapshot");
}

int main(void)
{
	test_begin();
	test_sound();
	test_earlier_run();
	test_flips();
	test_keys();
	test_many();
	test_moving();
	test_restart();
	test_peers();
	return done_testing();
}
