// SPDX-License-Identifier: GPL-2.0
/*
 * Flips random bits in the keys and values of a replica's database, for each service. The replica
 * then reads, writes, purges and installs. Each error must be reported as damage, and a repair must
 * fetch only a few pages. ROUNDS in the environment makes the test longer.
 */
#include <stdio.h>

#include "../redis/execute.h"
#include "../unit/bits.h"
#include "../unit/tap.h"
#include "../unit/xfer-net.h"
#include "direct.h"
#include "store/format.h"

#define FLIPS		4
/* A key that is out of order can hide the other records in its node of LMDB's B-tree. */
#define PAGES_PER_FLIP	150
#define LIMIT		(1u << 26)

static struct pbft_store *healthy, *victim;
static bool follows;		/* the victim executes what the healthy store does */
static u32 met, unexplained;

__typeof__(pbft_apply_batch) __wrap_pbft_apply_batch, __real_pbft_apply_batch;
__typeof__(pbft_apply_read) __wrap_pbft_apply_read, __real_pbft_apply_read;

static bool has_failed(int err)
{
	if (err >= 0)
		return false;
	met++;
	if (err != -EIO || !victim->met_damage || !strstr(victim->err, "damaged")) {
		diag("error %d is not reported as damage: %s", err, victim->err);
		unexplained++;
	}
	victim->met_damage = false;
	return true;
}

int __wrap_pbft_apply_batch(struct pbft_store *st, const struct pbft_log_head *head,
			    const struct pbft_store_req *reqs, u32 count, struct pbft_store_results *res)
{
	struct pbft_store_results own = { 0 };

	if (follows && has_failed(__real_pbft_apply_batch(victim, head, reqs, count, &own)))
		follows = false;
	pbft_store_results_free(&own);
	return __real_pbft_apply_batch(st, head, reqs, count, res);
}

int __wrap_pbft_apply_read(struct pbft_store *st, const struct pbft_read *read,
			   struct pbft_result *res, u64 *since)
{
	if (follows)
		has_failed(__real_pbft_apply_read(victim, read, res, since));
	return __real_pbft_apply_read(st, read, res, since);
}

/* ---- one random operation of each service -------------------------------------------- */

static void mvcc_step(void)
{
	static const char value[70000];
	static s64 lease;
	char key[600];
	const int width = random_below(20) ? 2 : 550;
	const struct pbft_slice k = { key, sprintf(key, "k%0*u", width, (u32)random_below(60)) };
	const struct pbft_slice v = { value, random_below(random_below(30) ? 100 : sizeof(value)) };
	const u32 choice = random_below(40);
	struct direct_watch w;

	if (choice < 18) {
		CALL(PBFT_MVCC_PUT, .key = k, .value = v, .lease = choice < 4 ? lease : 0,
		     .flags = choice % 2 * PBFT_MVCC_PREV_KV);
	} else if (choice < 27) {
		CALL(PBFT_MVCC_DELETE, .key = k, .flags = choice % 2 * PBFT_MVCC_PREV_KV);
	} else if (choice < 32) {
		CALL(PBFT_MVCC_RANGE, .key = k, .end = TEXT("l"), .limit = 20,
		     .revision = max(direct_revision() - (s64)random_below(60), (s64)1));
	} else if (choice < 34) {
		lease = CALL(PBFT_MVCC_GRANT, .ttl = 5 + random_below(60)) ? 0 : direct_response->lease;
	} else if (choice < 37) {
		CALL(choice == 34 ? PBFT_MVCC_REVOKE : choice == 35 ? PBFT_MVCC_RENEW : PBFT_MVCC_LEASES,
		     .lease = lease);
	} else if (choice == 37) {
		direct_watch(&w, TEXT("k"), TEXT("l"), max(direct_revision() - 30, (s64)1));
		direct_run(10 * MS);
		pbft_mvcc_watch_close(w.w);
	} else {
		CALL(PBFT_MVCC_COMPACT, .revision = max(direct_revision() - 40, (s64)1));
		direct_run(6 * NSEC_PER_SEC);
	}
}

static void redis_step(void)
{
	static const char *const commands[] = {
		"SET s%u ~30", "SET s%u 1 PX 300", "GET s%u", "DEL s%u", "APPEND s%u x", "SET %u~ ~5000",
		"RPUSH l%u a b c d", "LPOP l%u", "LRANGE l%u 0 -1", "LREM l%u 1 b", "LTRIM l%u 1 2",
		"HSET h%u a 1 b 2 ~240 3", "HGETALL h%u", "HDEL h%u a", "HSCAN h%u \"\" * 10", "DEL h%u",
		"PEXPIRE l%u 900", "RENAME l%u l0", "SCAN s%u * 50 \"\"", "SET ~240 %u PX 5000",
	};
	static struct test_op op;
	struct test_result result;
	char command[64];

	snprintf(command, sizeof(command), commands[random_below(ARRAY_SIZE(commands))],
		 (u32)random_below(12));
	test_op_begin(&op, 0, NULL, 0);
	test_op_add(&op, command);
	test_now += 5;
	if (random_below(2) || !test_read(op.b, op.len, &result))
		test_run(op.b, op.len);
}

static void kv_step(void)
{
	struct pbft_store_results res = { 0 };

	test_apply(healthy, healthy->head.seq + 1, &res);
	pbft_store_results_free(&res);
}

/* ---- damage and repair, as the daemon does it ---------------------------------------- */

static void restart_victim(void)
{
	struct pbft_store_opts opts = healthy->opts;
	char err[PBFT_ERR_MAX];

	network_end();
	pbft_store_close(victim);
	opts.dir = test_path(pbft_store_service_name(healthy));
	opts.self = 1;
	if (pbft_apply_open(&victim, &opts, err, sizeof(err))) {
		printf("Bail out! %s\n", err);
		exit(1);
	}
	/* Nothing here loses power, so spare the disk. */
	mdb_env_set_flags(victim->env, MDB_NOSYNC, 1);
	mdb_env_set_flags(healthy->env, MDB_NOSYNC, 1);
	victim->opts.dir = "victim";
	victim->apply->execute_vote = healthy->apply->execute_vote;
}

/* Return the number of pages that were fetched for damage, or U32_MAX. */
static u32 catch_up(void)
{
	u32 damaged = 0;

	network(healthy, victim);
	if (!random_below(3))
		serve_no_changes();
	if (pbft_xfer_fetch(peers[0].x, now, &healthy->head, &healthy->tree.root.digest, 0xe))
		return U32_MAX;
	for (const u64 end = now + 600000 * MS; now < end && pbft_xfer_active(peers[0].x);) {
		u32 count = 0;

		for (u32 i = 0; i < ARRAY_SIZE(victim->damaged); i++)
			count += __builtin_popcountl(victim->damaged[i]);
		damaged = max(damaged, count);
		if (!step())
			break;
	}
	return installed_seq == healthy->head.seq ? damaged : U32_MAX;
}

/* Return like catch_up(). */
static u32 damage_and_repair(void (*operate)(void))
{
	const u32 followed = random_below(3) ? random_below(120) : 0, missed = random_below(60);
	struct pbft_digest root;
	u32 pages, more = 0;

	for (u32 i = 0; i < FLIPS; i++) {
		static const char *const tables[] = { "leaf", "session", "reply" };
		const struct flip where = { .table = random_below(4) ? "kv" : tables[random_below(3)] };

		if (!flip_random_bit(victim->env, &where))
			return U32_MAX;
	}
	restart_victim();
	follows = true;
	for (u32 i = 0; i < followed; i++)
		operate();
	if (!follows || has_failed(pbft_store_commit(victim))) {
		restart_victim();
		pbft_store_find_damage(victim, NULL, NULL);
	}
	follows = false;
	for (u32 i = 0; i < missed; i++)
		operate();
	pages = pbft_store_checkpoint(healthy, &root) ? U32_MAX : catch_up();
	/* A replica that merely lags leaves its unchanged pages to the scrub. */
	if (pages != U32_MAX && !same_state(healthy, victim)) {
		restart_victim();
		pbft_store_find_damage(victim, NULL, NULL);
		more = catch_up();
		more = same_state(healthy, victim) ? more : U32_MAX;
	}
	pbft_store_discard(healthy, healthy->head.seq);
	return max(pages, more);
}

static void test_service(struct pbft_store *st, void (*operate)(void))
{
	const u32 rounds = strtoul(getenv("ROUNDS") ?: "12", NULL, 10);
	const char *name = pbft_store_service_name(st);
	struct pbft_digest root;
	u32 most = 0;

	healthy = st;
	met = 0;
	unexplained = 0;
	for (u32 i = 0; i < 300; i++)
		operate();
	restart_victim();
	ok(!pbft_store_checkpoint(st, &root) && !catch_up(), "%s: the replicas begin alike", name);
	for (u32 i = 0; i < rounds && most <= FLIPS * PAGES_PER_FLIP; i++) {
		const u32 pages = damage_and_repair(operate);

		most = max(most, pages);
	}
	ok(!unexplained, "%s: all %u errors are reported as damage", name, met);
	ok(most <= FLIPS * PAGES_PER_FLIP, "%s: %d bits are repaired with at most %u pages: %s", name,
	   FLIPS, most, victim->err);
	network_end();
	pbft_store_close(victim);
	victim = NULL;
}

/* The purge has scanned the deletion, and then misses it under its proper key. */
static void test_purge(void)
{
	struct pbft_digest root;
	struct mvcc_key k;
	MDB_cursor *cur;
	MDB_val key, value;
	s64 deleted;

	healthy = direct.st;
	met = 0;
	PUT("doomed", "value");
	CALL(PBFT_MVCC_DELETE, .key = TEXT("doomed"));
	deleted = direct_revision();
	PUT("other", "1");
	restart_victim();
	mvcc_event_key(&k, (struct mvcc_pos){ deleted, 0 }, true);
	key = (MDB_val){ k.len, k.b };
	ok(!pbft_store_checkpoint(healthy, &root) && !catch_up() && !pbft_store_begin(victim) &&
	   !mdb_cursor_open(victim->txn, victim->kv, &cur) &&
	   !mdb_cursor_get(cur, &key, &value, MDB_SET_KEY) &&
	   flip_mapped(victim->env, (u8 *)key.mv_data + k.len - 1, 8), "a deletion's key is damaged");
	restart_victim();
	follows = true;
	CALL(PBFT_MVCC_COMPACT, .revision = direct_revision());
	direct_run(30 * NSEC_PER_SEC);
	ok(met == 1 && !unexplained, "the purge reports that as damage: %s", victim->err);
	follows = false;
	restart_victim();
	ok(pbft_store_find_damage(victim, NULL, NULL) == 1 && !pbft_store_checkpoint(healthy, &root) &&
	   catch_up() == 1, "one page is fetched for it");
	/* same_state() would also verify the older snapshot, in which the damage stays. */
	ok(!pbft_store_find_damage(victim, NULL, NULL) &&
	   pbft_digest_eq(&victim->tree.root.digest, &root), "the state is then right");
}

int main(void)
{
	seed_random();
	srandom(random_state);
	direct_open(LIMIT);
	PUT("first", "1");
	test_purge();
	test_service(direct.st, mvcc_step);
	direct_close();

	test_redis_open("healthy-redis");
	test_service(test_db, redis_step);
	pbft_store_close(test_db);

	test_service(test_store("healthy-kv", 0), kv_step);
	pbft_store_close(healthy);
	return done_testing();
}
