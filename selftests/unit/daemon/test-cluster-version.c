// SPDX-License-Identifier: GPL-2.0
/* Tests the votes that enable a cluster version, and what keeps older releases out afterwards. */
#include "../kvstore.h"
#include "../tap.h"
#include "apply/cluster_version.h"
#include "apply/recent.h"
#include "lib/ops/kv.h"
#include "pbftd/votes/vote.h"
#include "store/record.h"

static const struct pbft_voters voters = { .n = 4, .total = 4, .quorum = 3, .faults = 1 };
static struct pbft_store *st;
static struct pbft_store_results res;

static void begin(const char *name)
{
	pbft_store_close(st);
	test_summed = true;
	st = test_store(name, 0);
	st->opts.voters = &voters;
	st->apply->execute_vote = pbft_vote_execute;
}

static int offer_by(typeof(pbft_apply_batch) apply, u32 voter, u64 version)
{
	const struct pbft_voter_op op = { PBFT_CLUSTER_VERSION_MAGIC, cpu_to_le64(version) };
	const struct pbft_log_head head = { .seq = st->head.seq + 1 };
	const struct pbft_store_req req = {
		pbft_limit_id(st->opts.epoch, voter), head.seq, 1, &op, sizeof(op),
	};

	res.count = 0;
	res.bytes.len = 0;
	return apply(st, &head, &req, 1, &res);
}

/* Let each voter in the bitmap @who vote for @version. */
static int offer(u64 who, u64 version)
{
	int err = 0;

	for_each_replica(voter, who)
		err = err ?: offer_by(pbft_apply_batch, voter, version);
	return err;
}

static bool has(u64 active, u32 enabled)
{
	struct pbft_cluster_version v;
	u32 version;

	return !pbft_apply_cluster_version(st, &v) && !pbft_store_enabled_version(st, NULL, &version) &&
	       v.active == active && version == enabled;
}

static u32 committed_format(void)
{
	MDB_val v;

	if (pbft_store_commit(st) || pbft_store_get(st, st->txn, st->meta, "id", 2, &v))
		abort();
	return ((const u8 *)v.mv_data)[8];
}

static void voting(void)
{
	begin("voting");
	offer(0x8, 1000);
	ok(has(1, 0), "one voter raises no version");
	offer(0x3, 3);
	ok(has(3, 0) && committed_format() == 3, "a quorum makes version 3 active, but changes no rule");
	st->opts.epoch++;
	offer(0x4, 3);
	ok(has(3, 0), "the votes of an earlier epoch do not count");
	offer(0x3, 3);
	offer_by(pbft_apply_tentative, 3, 1000);
	ok(has(3, 3), "the last voter enables the lowest version that was voted for");
	ok(!pbft_tentative_rollback(st) && has(3, 0), "a rollback of its vote disables the version");
	offer(0x8, 3);
	offer(0x8, 0);
	ok(has(3, 3), "a voter cannot take the version back");
	st->opts.epoch--;
	ok(committed_format() == 5, "a database with version 3 gets format 5, even without our vote");
	begin("voting");
	ok(st->summed && has(3, 3) && !pbft_store_check_state(st), "such a database opens again");
	offer(0x7, 4);
	ok(has(4, 3) && committed_format() == 5, "version 4 waits for the last voter too");
	offer(0x8, 4);
	ok(has(4, 4) && committed_format() == 6, "a database with version 4 gets format 6");
	begin("voting");
	ok(st->summed && has(4, 4) && !pbft_store_exclude_older(st, 3) && committed_format() == 6,
	   "it opens again, and its format never falls");
	ok(offer(0xf, PBFT_CLUSTER_VERSION_MAX + 1) == -EINVAL && strstr(st->err, "upgrade"),
	   "execution stops where the log enables an unknown version");
}

static void membership_change(void)
{
	struct pbft_ballot b = { .voters = &voters, .epoch = 1, .voter = 3, .value = 3 };
	struct pbft_cluster next;

	begin("change");
	offer(0x7, 3);
	st->members.next = &next;
	pbft_apply_cluster_version_offer(&(struct pbft_op){ .st = st }, &b);
	st->members.next = NULL;
	ok(has(3, 0), "no version is enabled while a change may bring an older voter");
	offer(0x1, 3);
	ok(has(3, 3), "any later vote enables it");
}

/* A client names a replica whose result differs from the others' for the same batch. */
static void reads(void)
{
	u8 op[16];
	const struct pbft_read read = { .client = 100, .op = op, .op_len = pbft_kv_get(op, sizeof(op), "k", 1) };
	struct pbft_result result;
	u64 before, after;

	begin("reads");
	pbft_apply_read(st, &read, &result, &before);
	offer(0x7, 3);
	pbft_apply_read(st, &read, &result, &before);
	pbft_recent_changes(st);
	offer(0x8, 3);
	ok(pbft_apply_read(st, &read, &result, &after) == 1 && !before && after == st->head.seq &&
	   !pbft_recent_changes(st), "the batch that enables a version may change the result of any read");
}

static bool strips(const char *text, u32 version, const char *rest)
{
	MDB_val name = { strlen(text), (void *)text };

	return pbft_strip_version(&name) == version && name.mv_size == strlen(rest) &&
	       !memcmp(name.mv_data, rest, name.mv_size);
}

static void marks(void)
{
	begin("marks");
	ok(!pbft_store_exclude_older(st, 3) && has(1, 0) && !pbft_store_set_epoch(st, 2, 1) &&
	   committed_format() == 5, "the mark before a vote changes no rule, and outlasts the epoch");
	pbft_store_enable_version(st, PBFT_CLUSTER_VERSION_MAX + 1);
	ok(pbft_store_check_state(st) == -EINVAL && strstr(st->err, "upgrade"),
	   "a fetched state with an unknown version is refused");
	ok(strips("v3:mvcc", 3, "mvcc") && strips("v12:kv", 12, "kv") && strips("v3", 0, "v3") &&
	   strips("v3-store", 0, "v3-store") && strips("a3:kv", 0, "a3:kv") && strips("", 0, ""),
	   "a service's own name is not mistaken for a version");
}

int main(void)
{
	test_begin();
	voting();
	membership_change();
	reads();
	marks();
	pbft_store_close(st);
	pbft_store_results_free(&res);
	return done_testing();
}
