// SPDX-License-Identifier: GPL-2.0
/* Tests the votes that enable a cluster version, and what keeps older releases out afterwards. */
#include <fcntl.h>
#include <unistd.h>

#include "../kvstore.h"
#include "../tap.h"
#include "apply/cluster_version.h"
#include "apply/recent.h"
#include "lib/ops/kv.h"
#include "pbftd/votes/vote.h"
#include "store/offline.h"
#include "store/state_record.h"
#include "store/verify/scrub.h"

#define OLD	PBFT_CLUSTER_VERSION_MIN
#define NEW	PBFT_CLUSTER_VERSION_MAX
#define FORMAT(version)	((version) + 2)

static const struct pbft_voters voters = { .n = 4, .total = 4, .quorum = 3, .faults = 1 };
static struct pbft_store *st;
static struct pbft_store_results res;

static void begin(const char *name)
{
	pbft_store_close(st);
	st = test_store(name, 0);
	st->opts.voters = &voters;
	st->apply->execute_vote = pbft_vote_execute;
}

/* Begin with a database as the previous release leaves it. */
static void begin_old(const char *name)
{
	begin(name);
	if (pbft_store_begin(st) || pbft_store_enable_version(st, OLD) || pbft_format_set(st, OLD))
		abort();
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
	begin("new");
	ok(has(NEW, NEW) && committed_format() == FORMAT(NEW), "an empty state has the highest version");
	begin_old("voting");
	offer(0x8, 1000);
	ok(has(OLD, OLD), "one voter raises no version");
	offer(0x3, NEW);
	ok(has(NEW, OLD) && committed_format() == FORMAT(OLD),
	   "a quorum makes the version active, but changes no rule");
	st->opts.epoch++;
	offer(0x4, NEW);
	ok(has(NEW, OLD), "the votes of an earlier epoch do not count");
	offer(0x3, NEW);
	offer_by(pbft_apply_tentative, 3, 1000);
	ok(has(NEW, NEW), "the last voter enables the lowest version that was voted for");
	ok(!pbft_tentative_rollback(st) && has(NEW, OLD), "a rollback of its vote disables the version");
	offer(0x8, NEW);
	offer(0x8, 0);
	ok(has(NEW, NEW), "a voter cannot take the version back");
	st->opts.epoch--;
	ok(committed_format() == FORMAT(NEW), "the database gets that format, even without our vote");
	begin("voting");
	ok(has(NEW, NEW) && !pbft_store_check_state(st) && !pbft_store_exclude_older(st, OLD) &&
	   committed_format() == FORMAT(NEW), "it opens again, and its format never falls");
	ok(offer(0xf, NEW + 1) == -EINVAL && strstr(st->err, "upgrade"),
	   "execution stops where the log enables an unknown version");
}

static void membership_change(void)
{
	struct pbft_ballot b = { .voters = &voters, .epoch = 1, .voter = 3, .value = NEW };
	struct pbft_cluster next;

	begin_old("change");
	offer(0x7, NEW);
	st->members.next = &next;
	pbft_apply_cluster_version_offer(&(struct pbft_op){ .st = st }, &b);
	st->members.next = NULL;
	ok(has(NEW, OLD), "no version is enabled while a change may bring an older voter");
	offer(0x1, NEW);
	ok(has(NEW, NEW), "any later vote enables it");
}

/* A client names a replica whose result differs from the others' for the same batch. */
static void reads(void)
{
	u8 op[16];
	const struct pbft_read read = { .client = 100, .op = op, .op_len = pbft_kv_get(op, sizeof(op), "k", 1) };
	struct pbft_result result;
	u64 before, after;

	begin_old("reads");
	pbft_apply_read(st, &read, &result, &before);
	offer(0x7, NEW);
	pbft_apply_read(st, &read, &result, &before);
	pbft_recent_changes(st);
	offer(0x8, NEW);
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
	begin_old("marks");
	ok(!pbft_store_exclude_older(st, NEW) && has(OLD, OLD) && !pbft_store_set_epoch(st, 2, 1) &&
	   committed_format() == FORMAT(NEW),
	   "the mark before a vote changes no rule, and outlasts the epoch");
	pbft_store_enable_version(st, PBFT_CLUSTER_VERSION_MAX + 1);
	ok(pbft_store_check_state(st) == -EINVAL && strstr(st->err, "upgrade"),
	   "a fetched state with an unknown version is refused");
	pbft_store_enable_version(st, OLD - 1);
	ok(pbft_store_check_state(st) == -EMEDIUMTYPE && strstr(st->err, "pbft-convert"),
	   "so is one that needs the converter");
	ok(strips("v3:mvcc", 3, "mvcc") && strips("v12:kv", 12, "kv") && strips("v3", 0, "v3") &&
	   strips("v3-store", 0, "v3-store") && strips("a3:kv", 0, "a3:kv") && strips("", 0, ""),
	   "a service's own name is not mistaken for a version");
}

/* Close the store, and return the result of opening it as a daemon with peers does. */
static int reopen(const char *name, bool converts, char *err)
{
	const struct pbft_store_opts opts = {
		.dir = test_path(name), .cluster = TEST_CLUSTER, .epoch = 1, .replaceable = true,
		.converts = converts,
	};

	pbft_store_close(st);
	st = NULL;
	return pbft_apply_open(&st, &opts, err, PBFT_ERR_MAX);
}

static void too_old(void)
{
	const struct pbft_reply_rec *rec;
	char err[PBFT_ERR_MAX];
	u8 key[5], copy[128];
	MDB_val v;

	begin_old("voted");
	pbft_store_enable_version(st, OLD - 1);
	ok(committed_format() == FORMAT(OLD) && reopen("voted", false, err) == -EMEDIUMTYPE &&
	   strstr(err, "version 5") && strstr(err, "pbft-convert -c FILE --service kv /"),
	   "an old state is refused, although its replica has voted for the next version");
	ok(!reopen("voted", true, err) && has(OLD - 1, OLD - 1), "the converter opens it");
	ok(!reopen("empty", true, err) && has(1, 0), "the converter's empty state has version 0");

	begin("unfinished");
	close(creat(test_path("unfinished/" PBFT_CONVERTING_FILE), 0600));
	ok(reopen("unfinished", false, err) == -EMEDIUMTYPE && strstr(err, "run pbft-convert again") &&
	   !reopen("unfinished", true, err), "only the converter opens an unfinished conversion");
	unlink(test_path("unfinished/" PBFT_CONVERTING_FILE));
	rename(test_path("unfinished/data.mdb"), test_path("unfinished/" PBFT_UNCONVERTED_FILE));
	ok(!reopen("unfinished", false, err), "a database that it has set aside is in nobody's way");

	begin("damaged");
	pbft_reply_key(key, PBFT_SESSION_SERVICE, 1);
	if (pbft_store_begin(st) || pbft_store_get(st, st->txn, st->reply, key, sizeof(key), &v))
		abort();
	rec = memcpy(copy, v.mv_data, v.mv_size);
	copy[rec->data + 1 - copy] = '3';
	if (pbft_scrub_put(st, st->reply, key, sizeof(key), copy, v.mv_size) || pbft_store_commit(st))
		abort();
	ok(!reopen("damaged", false, err) && st->awaits_repair,
	   "a version that only damage has lowered is repaired, and not refused");
}

int main(void)
{
	test_begin();
	voting();
	membership_change();
	reads();
	marks();
	too_old();
	pbft_store_close(st);
	pbft_store_results_free(&res);
	return done_testing();
}
