// SPDX-License-Identifier: GPL-2.0
/*
 * Userspace replicas with journals, in one process. All crash at once under load and resume, a
 * torn tail is cut off, and the ring is compacted. A replica stops voting and then recovers by
 * itself after losing records, after a rollback that its peers detect, and after a crash in mode
 * async, but not after an orderly restart.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/journal/epoch.h"
#include "replica/replica.h"
#include "../replicas.h"
#include "../tap.h"

#define MS	1000000ull
#define N	4u
#define LIMIT	(120000 * MS)
#define STEP	(2 * MS)
#define RING_AT	(2 * PBFT_JOURNAL_BLOCK)

/*
 * A replica and its application. The application's state survives a crash, like a database with
 * --sync always.
 */
struct node {
	u32 id;
	struct pbft_replica *r;
	int fd;
	u32 mode;
	struct pbft_log_head head;
	struct pbft_digest state;	/* running hash of all executed operations */
	u64 ops;
	u64 first_time;			/* agreed time of the first batch with requests */
	/* The replica has lost its votes, and has not recovered yet. */
	bool forgot;
};

static struct test_cluster tc;
static struct node nodes[N];
static struct pbft_client *client;
static u32 sent, answered, failed, enough;
static char dir[] = "/tmp/pbft-durable-XXXXXX";

int __real_clock_gettime(clockid_t clock, struct timespec *ts);
int __wrap_clock_gettime(clockid_t clock, struct timespec *ts);

/*
 * All nodes share one thread, so a slow flush or a busy machine stalls them all. Let at most STEP
 * pass between two readings of the clock, so that such a stall does not cause timeouts.
 */
int __wrap_clock_gettime(clockid_t clock, struct timespec *ts)
{
	static u64 last, passed, day;
	u64 now;

	__real_clock_gettime(CLOCK_MONOTONIC, ts);
	now = ts->tv_sec * NSEC_PER_SEC + ts->tv_nsec;
	passed += last ? min_t(u64, now - last, STEP) : now;
	last = now;
	day = day ?: time(NULL) * NSEC_PER_SEC - passed;
	now = passed + (clock == CLOCK_REALTIME ? day : 0);
	*ts = (struct timespec){ now / NSEC_PER_SEC, now % NSEC_PER_SEC };
	return 0;
}

/* ---- the service ------------------------------------------------------------------ */

static void apply(void *arg, const struct pbft_log_head *head,
		  struct pbft_batch *batch, bool tentative)
{
	u32 count = batch ? pbft_batch_count(batch) : 0, i;
	struct pbft_result results[PBFT_BATCH_MAX] = { 0 };
	static struct pbft_digest kept[PBFT_BATCH_MAX];
	struct node *n = arg;

	for (i = 0; i < count; i++) {
		struct pbft_batch_req req;
		struct pbft_iov iov[2];

		pbft_batch_req(batch, i, &req);
		iov[0].base = &n->state;
		iov[0].len = sizeof(n->state);
		iov[1].base = req.op;
		iov[1].len = req.op_len;
		pbft_hash(&n->state, iov, 2);
		kept[i] = n->state;
		results[i].status = PBFT_ST_OK;
		results[i].data = &kept[i];
		results[i].len = sizeof(kept[i]);
		n->ops++;
	}
	if (count && !n->first_time)
		n->first_time = head->time;
	n->head = *head;
	if (pbft_replica_executed(n->r, head->seq, results, count))
		diag("replica %u refuses results of %llu", n->id,
		     (unsigned long long)head->seq);
}

static void snapshot(void *arg, u64 seq)
{
	struct node *n = arg;

	pbft_replica_checkpointed(n->r, seq, &n->state);
}

/* The whole state is one digest, so a state transfer only needs to copy the requested digest. */
static void fetch_state(void *arg, const struct pbft_log_head *head,
			const struct pbft_digest *app, u64 peers)
{
	struct node *n = arg;

	n->state = *app;
	n->head = *head;
	pbft_replica_state_installed(n->r, head->seq, app);
}

static void event(void *arg, const struct pbft_out *ev)
{
	struct node *n = arg;

	if (ev->code == PBFT_EV_RECOVERED)
		n->forgot = false;
	if (ev->code == PBFT_EV_FORGOT)
		n->forgot = true;
}

static const struct pbft_replica_ops ops = {
	.apply = apply, .snapshot = snapshot, .fetch_state = fetch_state, .event = event,
};

/* ---- the cluster -------------------------------------------------------------------- */

static const char *path_of(u32 i)
{
	static char path[sizeof(dir) + 16];

	snprintf(path, sizeof(path), "%s/j%u", dir, i);
	return path;
}

/* Start a node from its journal and its application's state. */
static bool start(u32 i, bool genesis)
{
	struct node *n = &nodes[i];
	struct pbft_replica_config cfg = {
		.cluster = &tc.cluster, .self = i, .private_key = tc.keys[i],
		.genesis = genesis, .ops = &ops, .arg = n, .journal_mode = n->mode,
	};
	enum pbft_journal_prior was;
	char err[256];

	n->id = i;
	n->fd = pbft_journal_file_open(path_of(i), PBFT_JOURNAL_MIN, &was, err, sizeof(err));
	cfg.journal_fd = n->fd;
	if (n->fd < 0 || pbft_replica_create(&n->r, &cfg, err, sizeof(err))) {
		diag("replica %u: %s", i, err);
		return false;
	}
	n->forgot = !pbft_knows_own_votes(pbft_replica_core(n->r));
	return !pbft_replica_bind(n->r, &n->head);
}

static void crash(u32 i)
{
	pbft_replica_destroy(nodes[i].r);
	nodes[i].r = NULL;
	close(nodes[i].fd);
}

static bool down(u32 i)
{
	int rc = pbft_replica_down(nodes[i].r);

	crash(i);
	return !rc;
}

static bool start_all(u32 mode, bool genesis)
{
	bool good = true;
	u32 i;

	for (i = 0; i < N; i++) {
		nodes[i].mode = mode;
		good &= start(i, genesis);
	}
	return good;
}

/* Start a new cluster with empty journals in mode @mode, and open a client. */
static bool make(u32 mode)
{
	u32 i;

	memset(nodes, 0, sizeof(nodes));
	failed = 0;
	for (i = 0; i < N; i++)
		unlink(path_of(i));
	return test_cluster_make(&tc, N, "Timeout = 2s\nHeartbeat = 200ms\n"
				 "CheckpointInterval = 8\nWindow = 16\n") &&
	       start_all(mode, true) &&
	       !pbft_client_open(&client, &tc.cluster, TEST_CLIENT, tc.client_keys[0]);
}

static void end(void)
{
	u32 i;

	pbft_client_close(client);
	for (i = 0; i < N; i++)
		if (nodes[i].r)
			crash(i);
	pbft_cluster_free(&tc.cluster);
}

static void turn(void)
{
	bool busy = false;
	u32 i;

	for (i = 0; i < N; i++)
		if (nodes[i].r)
			busy |= pbft_replica_poll(nodes[i].r, 0) > 0;
	pbft_client_poll(client, busy ? 0 : MS);
}

static struct pbft_status status(u32 i)
{
	struct pbft_status st;

	pbft_replica_status(nodes[i].r, &st);
	return st;
}

static void show_replicas(void)
{
	for (u32 i = 0; i < N; i++) {
		struct pbft_status st;

		if (!nodes[i].r)
			continue;
		st = status(i);
		diag("replica %u: view %llu%s%s%s, h %llu, executed %llu, %u requests wait", i,
		     (unsigned long long)st.view, st.pending ? " pending" : "", st.mute ? " mute" : "",
		     st.asking ? " asking" : "", (unsigned long long)st.h,
		     (unsigned long long)st.last_exec, st.pending_requests);
	}
}

/* Run the event loops until @done. */
static bool run(bool (*done)(void))
{
	u64 limit = now_ns() + LIMIT;

	while (!done()) {
		if (now_ns() > limit) {
			show_replicas();
			return false;
		}
		turn();
	}
	return true;
}

static struct pbft_replica_journal journal(u32 i)
{
	struct pbft_replica_journal j;

	pbft_replica_journal(nodes[i].r, &j);
	return j;
}

static bool none_forgot(void)
{
	u32 i;

	for (i = 0; i < N; i++)
		if (nodes[i].r && nodes[i].forgot)
			return false;
	return true;
}

static bool all_even(void)
{
	u32 i;

	for (i = 1; i < N; i++)
		if (nodes[i].head.seq != nodes[0].head.seq ||
		    !pbft_digest_eq(&nodes[i].head.chain, &nodes[0].head.chain) ||
		    !pbft_digest_eq(&nodes[i].state, &nodes[0].state))
			return false;
	return true;
}

/* ---- the client ---------------------------------------------------------------------- */

static void on_done(void *arg, int err, u8 st, const void *result, u32 len)
{
	if ((err || st != PBFT_ST_OK) && !failed++) {
		diag("an operation ends with error %d, status %u", err, st);
		show_replicas();
	}
	answered++;
}

static bool some_answered(void)
{
	static u8 op[500];

	while (sent < answered + 50) {
		memcpy(op, &sent, sizeof(sent));
		if (pbft_client_submit(client, op, sizeof(op), LIMIT, on_done, NULL))
			break;
		sent++;
	}
	return answered >= enough;
}

static bool all_answered(void)
{
	return answered == sent;
}

/*
 * Keep submitting operations until @count more are answered. Others are still in flight on return.
 */
static bool load(u32 count)
{
	enough = answered + count;
	return run(some_answered);
}

static bool finish_load(void)
{
	return run(all_answered) && !failed && run(all_even);
}

/*
 * Keep the load going, and return whether replica 1 has sent a vote before it was durable. Such
 * early votes start only after the replicas have exchanged STATUS messages.
 */
static bool votes_left_early(void)
{
	some_answered();
	return pbft_counters_get(pbft_replica_core(nodes[1].r))->early;
}

static void test_crash_of_all(void)
{
	u64 view, before;
	u32 i;

	ok(make(PBFT_JOURNAL_SYNC), "four replicas with journals start");
	ok(load(500), "500 operations are answered");
	ok(clock_ns(CLOCK_REALTIME) - nodes[0].first_time < 300000 * MS,
	   "the agreed time of the first batch is close to the wall clock");
	ok(run(votes_left_early) && pbft_counters_get(pbft_replica_core(nodes[0].r))->flush_waits,
	   "early votes are sent, and waits for a flush are counted");
	view = status(1).view;
	before = journal(0).stats.records;
	ok(before > journal(0).stats.syncs, "%llu records took %llu flushes",
	   (unsigned long long)before, (unsigned long long)journal(0).stats.syncs);
	for (i = 0; i < N; i++)
		crash(i);
	/*
	 * Restart with the genesis flag (first start of a new cluster) set, as a boot script would.
	 * The replicas must ignore the flag and resume from their journals.
	 */
	ok(start_all(PBFT_JOURNAL_SYNC, true), "all replicas crash under load and restart");
	ok(none_forgot(), "no replica has lost its votes in the crash of all");
	ok(status(0).view == view && status(3).view == view,
	   "the replicas resume in the view from before the crash");
	ok(journal(2).replayed && !(journal(2).flags & PBFT_JF_DAMAGED),
	   "records were replayed");
	ok(load(100), "operations are answered after the crash of all replicas");
	ok(finish_load(), "every operation is answered, all states are equal");
	/*
	 * There may be more executions than operations, because this service does not filter
	 * retransmissions.
	 */
	ok(nodes[0].ops >= sent, "each operation was executed");
}

/* Find the newest frame in the journal file of node @i, and store its file offset in *@at. */
static bool last_frame(u32 i, u64 *at)
{
	alignas(PBFT_JOURNAL_BLOCK) u8 block[PBFT_JOURNAL_BLOCK];	/* for O_DIRECT */
	bool found = false;
	u64 pos, frame_pos, best = 0;

	for (pos = RING_AT; pread(nodes[i].fd, block, sizeof(block), pos) == sizeof(block);
	     pos += sizeof(block)) {
		if (memcmp(block, "PFR", 3))
			continue;
		memcpy(&frame_pos, block + 8, sizeof(frame_pos));
		if (found && frame_pos < best)
			continue;
		best = frame_pos;
		*at = pos;
		found = true;
	}
	return found;
}

static bool overwrite(u32 i, u64 at, u8 with, u32 len)
{
	u8 *junk = malloc(len);
	int fd = open(path_of(i), O_RDWR | O_CLOEXEC);
	bool good;

	memset(junk, with, len);
	good = fd >= 0 && pwrite(fd, junk, len, at) == len;
	close(fd);
	free(junk);
	return good;
}

static void test_torn(void)
{
	u64 at;

	ok(load(100) && last_frame(3, &at),
	   "the test finds the last frame of a replica's journal under load");
	crash(3);
	/* Damage the last frame, as if a power cut had torn it before it became durable. */
	ok(overwrite(3, at + 64, 0xa5, 16),
	   "the test tears the last frame of the crashed replica's journal");
	ok(start(3, false), "a replica starts with a torn last frame");
	ok(!nodes[3].forgot, "a replica with a torn last frame has kept its votes");
	/*
	 * Unlike a real torn frame, the frame damaged above was durable, so a STATUS may already
	 * have reported its records. The peers then detect a rollback. Wait until the replica votes
	 * again, because the next test damages another journal.
	 */
	ok(load(100) && run(none_forgot) && finish_load(),
	   "all replicas reach the same state after the torn frame");
}

static void test_damaged(void)
{
	ok(load(100), "operations are answered before a journal is damaged");
	crash(2);
	ok(overwrite(2, RING_AT + 3 * PBFT_JOURNAL_BLOCK, 0xa5, 4 * PBFT_JOURNAL_BLOCK),
	   "the test overwrites durable records of the crashed replica");
	ok(start(2, true), "a replica with a damaged journal starts with the genesis flag");
	ok(journal(2).flags & PBFT_JF_DAMAGED, "the replica reports that its journal is damaged");
	ok(nodes[2].forgot, "a replica with a damaged journal knows that it has lost its votes");
	ok(load(500) && run(none_forgot),
	   "a replica with a damaged journal votes again under load");
	ok(finish_load(), "all replicas reach the same state after the damaged journal");
	crash(2);
	ok(start(2, false) && !nodes[2].forgot,
	   "a replica that recovered from a damaged journal keeps its votes in the next crash");
	crash(1);
	ok(overwrite(1, 64, 0xa5, 16) && overwrite(1, PBFT_JOURNAL_BLOCK + 64, 0xa5, 16),
	   "the test destroys both superblocks of another replica's journal");
	ok(start(1, true) && nodes[1].forgot,
	   "a replica without superblocks starts and knows that it has lost its votes");
	ok(load(500) && run(none_forgot) && finish_load(),
	   "a replica without superblocks recovers");
	end();
}

static bool copy(const char *from, const char *to)
{
	static u8 block[1 << 16];
	int in = open(from, O_RDONLY | O_CLOEXEC);
	int out = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	ssize_t n;

	while ((n = read(in, block, sizeof(block))) > 0 && write(out, block, n) == n)
		;
	close(in);
	close(out);
	return !n;
}

static u64 until;

static bool is_there(void)
{
	return nodes[0].head.seq >= until;
}

static bool is_old(void)
{
	some_answered();
	return journal(3).flags & PBFT_JF_OLD;
}

static void test_old_copy(void)
{
	char kept[sizeof(dir) + 16];

	snprintf(kept, sizeof(kept), "%s/kept", dir);
	ok(make(PBFT_JOURNAL_SYNC) && load(100), "a new cluster starts for the rollback test");
	crash(3);
	ok(copy(path_of(3), kept) && start(3, false) && load(100) && finish_load(),
	   "a replica restarts and works after its journal has been copied");
	/*
	 * Wait for a few heartbeats, so that STATUS messages tell the peers how many records
	 * replica 3 has.
	 */
	until = nodes[0].head.seq + 4;
	ok(run(is_there), "heartbeats advance the log by four batches");
	crash(3);
	ok(!rename(kept, path_of(3)) && start(3, false) && !nodes[3].forgot,
	   "a replica starts from an old copy of its journal, which looks intact");
	ok(run(is_old) && nodes[3].forgot, "the peers detect the rollback");
	ok(load(500) && run(none_forgot), "a rolled-back replica votes again under load");
	ok(finish_load(), "all replicas reach the same state after the rollback");
	crash(3);
	ok(start(3, false) && load(100) && finish_load() && !nodes[3].forgot &&
	   !status(3).asking && !(journal(3).flags & PBFT_JF_OLD),
	   "a replica that recovered from a rollback keeps its votes in the next crash");
	end();
}

static void test_async(void)
{
	u32 i;

	ok(make(PBFT_JOURNAL_ASYNC), "four replicas start with journals in mode async");
	ok(load(300) && finish_load(), "300 operations succeed in mode async");
	for (i = 0; i < N; i++)
		if (!down(i))
			ok(false, "replica %u goes down", i);
	ok(start_all(PBFT_JOURNAL_ASYNC, false) && none_forgot(),
	   "in mode async, no replica loses its votes in an orderly restart");
	ok(load(100) && finish_load(), "operations succeed after the orderly restart");
	crash(3);
	ok(start(3, false) && nodes[3].forgot,
	   "in mode async, a replica loses its votes in a crash");
	ok(load(300) && run(none_forgot), "in mode async, a crashed replica recovers");
	crash(3);
	ok(start(3, false) && nodes[3].forgot,
	   "in mode async, a second crash loses the votes again");
	ok(load(300) && run(none_forgot) && finish_load(),
	   "in mode async, a replica recovers from a second crash");
	end();
}

static bool compacted(void)
{
	some_answered();
	return journal(0).stats.compactions && journal(3).stats.compactions;
}

static void test_compaction(void)
{
	u32 i;

	ok(make(PBFT_JOURNAL_SYNC), "a new cluster starts for the compaction test");
	ok(run(compacted), "the journals are compacted under load");
	ok(load(50), "operations are answered after a compaction");
	for (i = 0; i < N; i++)
		crash(i);
	ok(start_all(PBFT_JOURNAL_SYNC, false) && none_forgot(),
	   "all replicas crash and resume from compacted journals with their votes");
	ok(load(100) && finish_load(),
	   "operations succeed after the restart from compacted journals");
	ok(journal(0).stats.used < journal(0).stats.size / 2 + (1 << 20),
	   "less than about half of the ring is used");
	end();
}

static void test_use(void)
{
	char err[256], other[sizeof(dir) + 16];
	enum pbft_journal_prior was;
	struct stat st;

	ok(make(PBFT_JOURNAL_SYNC), "a new cluster starts for the tests of journal ownership");
	ok(pbft_journal_file_open(path_of(0), PBFT_JOURNAL_MIN, &was, err, sizeof(err)) == -EBUSY,
	   "a journal in use cannot be opened again: %s", err);
	ok(!pbft_journal_file_undo(path_of(0), was) && !stat(path_of(0), &st) &&
	   st.st_size == PBFT_JOURNAL_MIN,
	   "the cleanup after a refused open leaves the journal intact");
	ok(pbft_journal_file_open_ro(path_of(0), err, sizeof(err)) == -EBUSY,
	   "a journal in use cannot be opened for reading: %s", err);
	ok(pbft_journal_file_open(path_of(9), 4096, &was, err, sizeof(err)) == -EINVAL,
	   "a journal below the minimum size is refused: %s", err);
	crash(0);
	crash(1);
	snprintf(other, sizeof(other), "%s", path_of(1));
	ok(!rename(other, path_of(0)) && !start(0, true),
	   "a replica does not start with another replica's journal");
	close(nodes[0].fd);
	end();
}

/*
 * Begin a new epoch in all journals. The cluster must make progress although replica 2 is down at
 * first, and replica 3 has a blank journal and must fetch the state.
 */
static void test_next_epoch(void)
{
	struct pbft_log_head head = { .seq = 800 };
	struct pbft_digest state = { { 7 } };
	struct pbft_config cfg;
	char err[256] = "";
	bool good = true;
	u32 i, epoch;

	ok(make(PBFT_JOURNAL_SYNC), "a cluster runs");
	cfg = tc.cluster.cfg;
	ok(!pbft_journal_file_epoch(path_of(0), &epoch, err, sizeof(err)) && epoch == cfg.epoch &&
	   !pbft_journal_file_fits(path_of(0), &cfg, err, sizeof(err)),
	   "the epoch and the capacity of a journal in use can be queried");
	cfg.epoch++;
	ok(pbft_journal_file_begin(path_of(0), &cfg, NULL, NULL, false, err, sizeof(err)) == -EBUSY,
	   "a new epoch cannot begin in a journal that is in use");
	cfg.l = 256;
	ok(pbft_journal_file_fits(path_of(0), &cfg, err, sizeof(err)) == -ENOSPC, "%s", err);
	cfg.l = 16;
	pbft_client_close(client);
	for (i = 0; i < N; i++)
		crash(i);
	ok(!truncate(path_of(3), 0) && !truncate(path_of(3), PBFT_JOURNAL_MIN) &&
	   pbft_journal_file_epoch(path_of(3), &epoch, err, sizeof(err)) == -ENODATA, "%s", err);
	tc.cluster.cfg.epoch++;
	for (i = 0; i < N; i++) {
		cfg.self = i;
		nodes[i].head = i < 3 ? head : nodes[i].head;
		nodes[i].state = i < 3 ? state : nodes[i].state;
		good &= !pbft_journal_file_begin(path_of(i), &cfg, &head, &state, i < 3, err,
						 sizeof(err)) && (i == 2 || start(i, false));
	}
	ok(good && none_forgot(), "three replicas start in the next epoch with their votes");
	ok(!pbft_client_open(&client, &tc.cluster, TEST_CLIENT, tc.client_keys[0]) && load(20) &&
	   start(2, false) && finish_load() && nodes[3].head.seq > head.seq,
	   "the log continues in the next epoch, and all four replicas catch up");
	end();
}

/*
 * Call into each backup's core, to simulate a steady stream of messages, and return whether the
 * backups have left view 0. The call is a bind that the core refuses, but it updates the core's
 * clock as a message would.
 */
static bool left_view_under_input(void)
{
	u32 i;

	for (i = 1; i < N; i++)
		pbft_replica_bind(nodes[i].r, &nodes[i].head);
	return status(1).view;
}

static void test_steady_input(void)
{
	ok(make(PBFT_JOURNAL_SYNC) && load(1) && finish_load(), "a cluster works");
	crash(0);
	ok(run(left_view_under_input),
	   "steady input does not keep the view-change timer from expiring");
	end();
}

int main(void)
{
	u32 i;

	if (!mkdtemp(dir)) {
		ok(false, "%s: %s", dir, strerror(errno));
		return done_testing();
	}
	test_crash_of_all();
	test_torn();
	test_damaged();
	test_old_copy();
	test_async();
	test_compaction();
	test_next_epoch();
	test_steady_input();
	test_use();
	for (i = 0; i < N; i++)
		unlink(path_of(i));
	rmdir(dir);
	return done_testing();
}
