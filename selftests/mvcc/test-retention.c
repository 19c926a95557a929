// SPDX-License-Identifier: GPL-2.0
/* Automatic compaction: the votes of four daemons and their count, in virtual time. */
#include <stdio.h>
#include <sys/stat.h>

#include "../unit/kvstore.h"
#include "../unit/tap.h"
#include "direct.h"
#include "pbftd/config/options.h"
#include "pbftd/votes/vote.h"
#include "store/format.h"
#include "store/offline.h"

#define VOTERS	4
#define HOUR	3600

static struct voter {
	struct options options;
	struct daemon daemon;
	struct pbft_task task;
	struct pbft_backend backend;
	struct pbft_proposal proposal;
	char dir[256];
} voters[VOTERS];

static const struct pbft_vote_kind *kind;
static u32 votes;
static u64 heartbeats;
static bool outage;
static u8 zeros[PBFT_MVCC_VALUE_MAX];

static void start(u32 id, u64 seconds)
{
	struct voter *v = &voters[id];

	v->options.retain = seconds * NSEC_PER_SEC;
	v->daemon.o = &v->options;
	v->task.d = &v->daemon;
	v->backend = (struct pbft_backend){ .self = id, .epoch = direct.st->opts.epoch };
	v->proposal = (struct pbft_proposal){
		.task = &v->task, .st = direct.st, .backend = &v->backend, .began = fake_now,
		.state = calloc(1, kind->size),
	};
	direct.st->opts.dir = v->dir;
	kind->begin(&v->proposal);
}

static void stop(u32 id)
{
	kind->end(&voters[id].proposal);
	free(voters[id].proposal.state);
}

static void restart(u64 seconds)
{
	for (u32 id = 0; id < VOTERS; id++) {
		stop(id);
		start(id, seconds);
	}
}

/* The first @count voters keep an hour, and the others everything. */
static void begin(u64 limit, u32 count)
{
	const struct pbft_voter_op size = { .magic = PBFT_LIMIT_MAGIC, .value = cpu_to_le64(limit) };
	static u32 dirs;

	direct_open(limit);
	PUT("first", "1");
	for (u32 id = 0; id < VOTERS; id++) {
		snprintf(voters[id].dir, sizeof(voters[id].dir), "%s%u", test_path("voter"), dirs++);
		direct_execute(pbft_limit_id(1, id), &size, sizeof(size));
		mkdir(voters[id].dir, 0700);
		start(id, id < count ? HOUR : 0);
	}
	votes = 0;
}

static void end(void)
{
	for (u32 id = 0; id < VOTERS; id++)
		stop(id);
	direct_close();
}

static void vote_as(u32 client, u64 revision)
{
	const struct pbft_voter_op op = { .magic = "\0pbftcp\1", .value = cpu_to_le64(revision) };

	direct_execute(client, &op, sizeof(op));
}

static void vote(u32 id, u64 revision)
{
	vote_as(pbft_limit_id(direct.st->opts.epoch, id), revision);
}

static void idle(u32 seconds)
{
	while (seconds--) {
		direct_run(NSEC_PER_SEC);
		direct.st->head.seq += !outage;
		heartbeats += !outage;
		for (u32 id = 0; id < VOTERS; id++) {
			struct pbft_proposal *p = &voters[id].proposal;

			if (!(kind->propose(p, fake_now) & PBFT_VOTE_DUE))
				continue;
			votes++;
			vote(id, p->value);
			kind->answered(p, NULL);
		}
	}
}

/* Write one revision in each second, so that revisions measure time. */
static void write_for(u32 seconds)
{
	while (seconds--) {
		PUT("key", "value");
		idle(1);
	}
}

static struct pbft_history history(void)
{
	struct pbft_history h = { 0 };

	pbft_service_mvcc.history(direct.st, 0, 0, &h);
	return h;
}

static u64 kept(void)
{
	return history().newest - history().oldest;
}

static void keeps_an_hour(void)
{
	u64 least = U64_MAX, most = 0, seq;

	begin(64 << 20, 3);
	write_for(HOUR - 2);
	ok(!votes, "nobody votes in the first hour");
	for (u32 i = 0; i < HOUR / 2; i++) {
		write_for(1);
		vote(3, history().newest);
		least = min(least, kept());
		most = max(most, kept());
	}
	ok(least >= HOUR - 1, "a Byzantine voter does not shorten the hour");
	ok(most <= HOUR + HOUR / 30, "the history is at most two minutes longer");
	ok(GET("key", .revision = 5) == PBFT_MVCC_COMPACTED, "an older revision is refused");
	idle(HOUR + 300);
	ok(!kept() && direct_records(MVCC_EVENT) == 3, "after an idle hour, the history is purged");
	seq = direct.st->head.seq - heartbeats;
	restart(HOUR);
	idle(2 * HOUR);
	ok(direct.st->head.seq - heartbeats == seq, "then the cluster stays idle, even after restarts");
	end();
}

static void too_few(void)
{
	begin(64 << 20, 1);
	idle(2 * HOUR);
	ok(history().oldest == 1, "one daemon with --retain discards nothing");
	ok(votes == 1, "it does not repeat its vote");
	direct.st->opts.epoch++;
	stop(0);
	start(0, HOUR);
	idle(2);
	ok(votes == 2, "it votes again in a new epoch");
	direct.st->opts.epoch++;
	vote(1, 2);
	ok(history().oldest == 1, "a vote of an earlier epoch does not count");
	end();
}

static void wrong_votes(void)
{
	begin(64 << 20, 0);
	vote(0, 10);
	vote(1, U64_MAX);
	write_for(20);
	vote(2, 3);
	ok(history().oldest == 1, "votes for future revisions never count");
	vote_as(101, 3);
	ok(history().oldest == 1, "a client cannot vote");
	CALL(PBFT_MVCC_COMPACT, .revision = 15);
	vote(3, 3);
	ok(history().oldest == 15, "votes do not undo a compaction");
	end();
}

static void damage_files(void)
{
	char path[300];

	for (u32 id = 0; id < VOTERS; id++) {
		FILE *f;

		snprintf(path, sizeof(path), "%.255s/" PBFT_RETENTION_FILE, voters[id].dir);
		f = fopen(path, "r+");
		/* This is a high byte of the newest sample's age. */
		if (!f || fseek(f, 14, SEEK_SET) || fputc(1, f) == EOF || fclose(f))
			abort();
	}
}

static void restarts(void)
{
	begin(64 << 20, VOTERS);
	for (u32 i = 0; i < 7; i++) {
		write_for(500);
		fake_now += 24ull * HOUR * NSEC_PER_SEC;
		restart(HOUR);
	}
	ok(!votes, "the time of an outage does not count");
	outage = true;
	idle(2 * HOUR);
	outage = false;
	idle(10);
	ok(!votes, "nor does it for daemons that survive the outage");
	write_for(500);
	ok(kept() <= HOUR + HOUR / 30, "daemons that restart often still compact");
	damage_files();
	restart(HOUR);
	votes = 0;
	idle(HOUR - 10);
	ok(!votes, "damaged samples are ignored");
	direct.st->opts.cluster++;
	restart(HOUR);
	idle(HOUR - 10);
	ok(!votes, "so are those of another cluster");

	/* The daemons keep their files, but the state falls back to revision 2. */
	direct_close();
	direct_open(64 << 20);
	PUT("first", "1");
	direct.st->opts.cluster++;
	restart(HOUR);
	idle(60);
	ok(!votes, "so are those of revisions that were rolled back");
	end();
}

static int put_large(u32 size)
{
	return CALL(PBFT_MVCC_PUT, .key = TEXT("large"), .value = { zeros, size });
}

static void keeps_history_when_full(u64 limit, u32 size)
{
	int err;

	begin(limit, VOTERS);
	while (direct.st->used + size < limit && !put_large(20000))
		;
	err = put_large(size);
	for (u32 id = 0; id < VOTERS; id++)
		voters[id].backend.store_full = true;
	idle(HOUR / 2);
	ok(err == PBFT_MVCC_NO_SPACE && put_large(size) == err && history().oldest == 1,
	   "a full store of %llu MiB refuses writes, and keeps its history",
	   (unsigned long long)limit >> 20);
	restart(60);
	idle(90);
	ok(!put_large(size), "a shorter retention makes space for %u bytes again", size);
	end();
}

struct watcher {
	u32 events, previous;
	int err;
};

static void updated(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct watcher *w = arg;

	w->err = w->err ?: err;
	w->events += u->n_events;
	for (size_t i = 0; i < u->n_events; i++)
		w->previous += !!u->events[i].prev.version;
}

/* A compaction normally keeps what the last revision has deleted, and here no other can follow. */
/* Put values of @size until the store refuses one. Return the number of keys stored. */
static u32 fill_with_keys(u32 size)
{
	u32 tried = 0;
	char key[16];

	do
		sprintf(key, "%u", tried++);
	while (!CALL(PBFT_MVCC_PUT, .key = TEXT(key), .value = { zeros, size }));
	return tried - 1;
}

static void emptied_at_once(u64 limit, u32 size)
{
	const struct pbft_slice all = { "", 1 };
	struct pbft_mvcc_watch *watch;
	struct watcher w = { 0 };
	u32 keys;
	u64 seq;

	begin(limit, VOTERS);
	restart(60);
	keys = 1 + fill_with_keys(size);	/* begin() has put one */
	idle(100);
	seq = direct.st->head.seq - heartbeats;
	idle(100);
	ok(direct.st->head.seq - heartbeats == seq, "a store that %u live keys fill stays idle", keys);
	pbft_mvcc_watch_open(&watch, direct.m, TEXT(""), all, 0, PBFT_MVCC_PREV_KV, updated, &w);
	idle(1);
	CALL(PBFT_MVCC_DELETE, .key = all, .end = all);
	idle(100);
	ok(!put_large(200000), "one deletion of them all frees it");
	idle(2);
	ok(!w.err && w.events == keys + 1 && w.previous == keys, "a watch sees exactly these writes");
	pbft_mvcc_watch_close(watch);
	end();
}

static void emptied_after_a_put(void)
{
	struct pbft_mvcc_request both[] = {
		{ PBFT_MVCC_PUT, .key = TEXT("cleared") },
		{ PBFT_MVCC_DELETE, .key = TEXT("0"), .end = TEXT("a") },
	};

	begin(1 << 20, VOTERS);
	restart(60);
	fill_with_keys(20000);
	CALL(PBFT_MVCC_TXN, .success = both, .n_success = 2);
	idle(100);
	ok(!put_large(200000), "a transaction that puts before it deletes frees a full store too");
	end();
}

static void emptied_by_two_leases(void)
{
	u32 keys = 0;
	char key[16];

	begin(20 << 20, VOTERS);
	restart(60);
	for (s64 lease = 1; lease <= 2; lease++)
		CALL(PBFT_MVCC_GRANT, .lease = lease, .ttl = HOUR);
	do
		sprintf(key, "%u", keys++);
	while (!CALL(PBFT_MVCC_PUT, .key = TEXT(key), .value = { zeros, keys < 18000 ? 0 : 180 },
		     .lease = keys < 18000 ? 1 : 2));
	direct.ticking = false;
	for (s64 lease = 1; lease <= 2; lease++)
		CALL(PBFT_MVCC_REVOKE, .lease = lease);
	direct.ticking = true;
	idle(200);
	ok(!put_large(1000000), "revoking two large leases frees a full store");
	end();
}

int main(void)
{
	for (u32 i = 0; pbft_votes[i]; i++)
		if (!memcmp(pbft_votes[i]->magic, "\0pbftcp\1", 8))
			kind = pbft_votes[i];
	keeps_an_hour();
	too_few();
	wrong_votes();
	restarts();
	keeps_history_when_full(32 << 20, 50000);
	keeps_history_when_full(1 << 20, 400000);
	emptied_at_once(1 << 20, 20000);
	emptied_at_once(4 << 20, 1);
	emptied_after_a_put();
	emptied_by_two_leases();
	return done_testing();
}
