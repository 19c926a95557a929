// SPDX-License-Identifier: GPL-2.0
/*
 * Tests of the long polls that implement watches: how many polls are sent, that replicas give equal
 * answers to them, and what happens to a watch after a compaction or a restore.
 */
#include <stdlib.h>

#include "../unit/tap.h"
#include "direct.h"
#include "store/format.h"

#define MS	NSEC_PER_MSEC
#define SEC	NSEC_PER_SEC

struct watcher {
	struct pbft_mvcc_watch *w;
	u32 events, updates;
	s64 last, compacted;
	int err;
};

static void updated(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct watcher *w = arg;

	w->err = err;
	w->compacted = u->compacted;
	w->events += u->n_events;
	w->updates += !u->created;
	if (u->n_events)
		w->last = u->events[u->n_events - 1].kv.mod_revision;
}

static void watch(struct watcher *w, const char *key, const char *end, s64 start)
{
	*w = (struct watcher){ 0 };
	pbft_mvcc_watch_open(&w->w, direct.m, TEXT(key), TEXT(end), start, 0, updated, w);
	direct_run(5 * MS);
}

static s64 put_many(const char *key, u32 count)
{
	while (count--)
		PUT(key, "value");
	return direct_response->revision;
}

static void costs(void)
{
	static struct watcher many[200];
	struct watcher w;
	char key[16];
	u64 reads;
	s64 head;

	direct_open(1u << 30);
	watch(&w, "quiet", "", 0);
	direct_run(10 * SEC);
	ok(!direct.ordered && direct.reads <= 22, "an idle watch polls twice a second, outside the log");
	reads = direct.reads;
	head = put_many("other", 3000);
	ok(direct.reads - reads <= 2 + 3000 / 2000, "writes of other keys do not wake a watch");
	direct_run(2 * DIRECT_TIMEOUT);
	ok(pbft_mvcc_watch_revision(w.w) == head && !w.updates,
	   "a watch's revision advances past writes of other keys");
	head = put_many("other", 1);
	pbft_mvcc_watch_sync(w.w, head);
	direct_run(5 * MS);
	ok(pbft_mvcc_watch_revision(w.w) == head && w.updates == 1,
	   "a watch's revision advances at once when a sync is requested");
	put_many("quiet", 1);
	direct_run(MS);
	ok(w.events == 1, "a write of the watched key wakes a watch at once");

	for (u32 i = 0; i < ARRAY_SIZE(many); i++) {
		sprintf(key, "k%03u", i);
		watch(&many[i], key, "", 0);
		put_many(key, 1);
		direct_run(MS);
		w.err |= many[i].events != 1;
	}
	ok(!w.err, "a new watch never waits for the poll of an earlier one");
	direct_run(2 * SEC);
	reads = direct.reads;
	direct_run(10 * SEC);
	ok(direct.reads - reads <= 22, "200 watches share one poll");
	for (u32 i = 0; i < ARRAY_SIZE(many); i++)
		pbft_mvcc_watch_close(many[i].w);

	direct.order_reads = true;
	reads = direct.ordered;
	direct_run(10 * SEC);
	ok(direct.ordered - reads <= 50, "polls that have to be ordered slow down to four a second");
	pbft_mvcc_watch_close(w.w);
	direct_close();
}

/*
 * A paused watch misses one event. When it resumes, the client's shared long poll is already
 * waiting for later events on behalf of another watch. The resumed watch must still get both the
 * missed event and the next one.
 */
static void one_behind(void)
{
	struct watcher ahead, behind;

	direct_open(1u << 30);
	watch(&ahead, "a", "", 0);
	watch(&behind, "a", "", 0);
	pbft_mvcc_watch_pause(behind.w, true);
	put_many("a", 1);
	direct_run(5 * MS);
	pbft_mvcc_watch_pause(behind.w, false);
	put_many("a", 1);
	direct_run(5 * MS);
	ok(ahead.events == 2 && behind.events == 2, "a watch that is one revision behind misses nothing");
	pbft_mvcc_watch_close(ahead.w);
	pbft_mvcc_watch_close(behind.w);
	direct_close();
}

/*
 * Open a watch of @key while the client's only outstanding long poll is for another key. The new
 * watch must get its events although that poll does not cover @key.
 */
static void outside_of_poll(const char *key)
{
	struct watcher first, second;

	direct_open(1u << 30);
	watch(&first, "m", "", 0);
	watch(&second, key, "", 0);
	put_many(key, 1);
	put_many("m", 1);
	direct_run(2 * DIRECT_TIMEOUT);
	ok(first.events == 1 && second.events == 1,
	   "a watch of %s misses nothing while a poll for m is waiting", key);
	pbft_mvcc_watch_close(first.w);
	pbft_mvcc_watch_close(second.w);
	direct_close();
}

static void keys_between(void)
{
	static u8 large[PBFT_MVCC_VALUE_MAX];
	struct watcher a, z, between;
	u64 reads;
	s64 revision;

	direct_open(1u << 30);
	watch(&a, "a", "", 0);
	watch(&z, "z", "", 0);
	direct_run(2 * DIRECT_TIMEOUT);
	reads = direct.reads;
	CALL(PBFT_MVCC_PUT, .key = TEXT("m"), .value = { large, sizeof(large) });
	revision = direct_response->revision;
	put_many("z", 1);
	direct_run(5 * MS);
	ok(z.events == 1 && direct.reads - reads < 8, "a large value between two watches is not fetched");
	watch(&between, "m", "", revision);
	direct_run(50 * MS);
	ok(between.events == 1, "a later watch of the skipped key gets the large value");
	pbft_mvcc_watch_close(a.w);
	pbft_mvcc_watch_close(z.w);
	pbft_mvcc_watch_close(between.w);
	direct_close();
}

/* ---- replicas must give equal answers to a poll ------------------------------------ */

struct answer {
	u8 bytes[PBFT_OP_MAX];
	u32 len;		/* 0 if the replica has no answer yet */
	bool waits, timeless;
};

static void poll_once(struct answer *a, s64 after, u64 batch, const char *key)
{
	u8 op[128] = { MVCC_MAGIC, MVCC_OP_EVENTS, 0 };
	struct pbft_kv_writer w = { op, sizeof(op), 3 };
	struct pbft_result res = { 0 };
	u64 since = 0;

	mvcc_put_pos(&w, (struct mvcc_pos){ after + 1, 0 });
	mvcc_put(&w, after, 8);
	mvcc_put(&w, batch, 8);
	mvcc_put_range(&w, TEXT(key), TEXT(""));
	if (pbft_apply_read(direct.st, &(struct pbft_read){ 100, false, 1, 1, op, w.len }, &res, &since))
		memcpy(a->bytes, res.data, res.len);
	a->len = res.len;
	a->waits = direct.waiters.wanted.kind != PBFT_WAIT_NONE;
	a->timeless = !since && !pbft_recent_read_tags(direct.st);
}

/*
 * Check that the answer to one poll for @key does not change while 200 more puts of @written are
 * executed. The successive states of this one store stand for replicas that have executed different
 * numbers of batches, and must still give equal answers.
 */
static bool stays(s64 after, u64 batch, const char *key, const char *written, bool waits)
{
	static struct answer first, later;

	poll_once(&first, after, batch, key);
	for (u32 i = 0; i < 200; i++) {
		put_many(written, 1);
		poll_once(&later, after, batch, key);
		if (!later.len || later.len != first.len || memcmp(later.bytes, first.bytes, first.len) ||
		    later.waits != waits || !later.timeless)
			return false;
	}
	return true;
}

static void agreement(void)
{
	static struct answer a;
	s64 after;
	u64 batch;

	direct_open(1u << 30);
	after = put_many("a", 5);
	batch = direct.st->head.seq;
	put_many("a", 3);
	ok(stays(after, batch, "a", "a", false),
	   "replicas at different batches return the same page for the next event");
	after = put_many("a", 1);
	put_many("a", 10);
	batch = direct.st->head.seq;
	ok(stays(after, batch, "a", "a", false),
	   "replicas at different batches return the same page to a client that is behind");
	poll_once(&a, after, batch, "a");
	ok(mvcc_get(&(struct mvcc_reader){ a.bytes + 2, 8, false }, 8) == (u64)after + 11,
	   "a client that is behind gets all events up to the batch that it names");
	after = put_many("a", 1);
	put_many("a", 10);
	ok(stays(after, direct.st->head.seq, "b", "a", true),
	   "replicas at different batches return the same empty page");
	poll_once(&a, after, direct.st->head.seq + 1, "a");
	ok(!a.len && a.waits, "a replica that is behind the client's batch waits");
	poll_once(&a, after + 1000, 0, "a");
	ok(!a.len && a.waits, "a replica that is behind the client's revision waits");
	direct_close();
}

/* ---- watches whose events were compacted, or lost in a restore --------------------- */

static void compaction(void)
{
	struct watcher slow, late, at;
	s64 head;

	direct_open(1u << 30);
	watch(&slow, "a", "", 0);
	watch(&late, "a", "", 0);
	pbft_mvcc_watch_pause(slow.w, true);
	pbft_mvcc_watch_pause(late.w, true);
	put_many("a", 5);
	CALL(PBFT_MVCC_DELETE, .key = TEXT("a"));
	head = direct_response->revision;
	CALL(PBFT_MVCC_COMPACT, .revision = head);
	ok(GET("a", .revision = head - 1) == PBFT_MVCC_COMPACTED, "compaction refuses new reads at once");
	watch(&at, "a", "", head - 1);
	ok(at.err == PBFT_MVCC_COMPACTED && at.compacted == head && !at.events,
	   "compaction refuses new watches of older revisions at once");
	pbft_mvcc_watch_close(at.w);
	direct_run(8 * SEC);
	pbft_mvcc_watch_pause(slow.w, false);
	direct_run(5 * MS);
	ok(!slow.err && slow.events == 6, "a watch in progress has 10 s to catch up");
	direct_run(5 * SEC);
	pbft_mvcc_watch_pause(late.w, false);
	direct_run(5 * MS);
	ok(late.err == PBFT_MVCC_COMPACTED && late.compacted == head && !late.events && !slow.err,
	   "a watch that has not caught up in 10 s ends as compacted, without a gap");
	watch(&at, "a", "", head);
	ok(!at.err && at.events == 1, "a deletion at the compacted revision can be watched");
	pbft_mvcc_watch_close(at.w);
	pbft_mvcc_watch_close(slow.w);
	pbft_mvcc_watch_close(late.w);
	direct_close();
}

/*
 * Put @key @count times as another client, so that the client under test does not learn the new
 * revisions from responses.
 */
static void put_as_other(const char *key, u32 count)
{
	u8 op[64];

	while (count--)
		direct_execute(101, op, pbft_kv_put(op, sizeof(op), key, strlen(key), "", 0));
}

static void future_start(void)
{
	const u8 compact[10] = { MVCC_MAGIC, PBFT_MVCC_COMPACT, 40 };
	struct watcher w;

	direct_open(1u << 30);
	watch(&w, "a", "", 50);
	pbft_mvcc_watch_pause(w.w, true);
	direct_run(2 * DIRECT_TIMEOUT);
	put_as_other("b", 60);
	direct_execute(101, compact, sizeof(compact));
	direct_run(15 * SEC);
	put_as_other("a", 1);
	pbft_mvcc_watch_pause(w.w, false);
	direct_run(5 * MS);
	ok(!w.err && w.events == 1, "a watch of a future revision survives a compaction before it");
	pbft_mvcc_watch_close(w.w);
	direct_close();
}

static bool start_is_refused(s64 start)
{
	struct watcher w;

	watch(&w, "a", "", start);
	pbft_mvcc_watch_close(w.w);
	return w.err == PBFT_MVCC_COMPACTED && !w.events;
}

static void restore(void)
{
	struct watcher w;
	s64 saved, next;

	direct_open(1u << 30);
	saved = put_many("a", 5);
	direct_restore();
	ok(!GET("a", .revision = 3) && direct_response->kvs->version == 2,
	   "a restored store has its revisions");
	ok(start_is_refused(saved + 2), "a watcher that has seen more than the snapshot must start again");
	watch(&w, "a", "", saved + 1);
	next = put_many("a", 20) - 19;
	direct_run(MS);
	ok(next > saved + U32_MAX && w.events == 20,
	   "a watcher within the snapshot continues after a jump in revisions");
	ok(start_is_refused(saved + 2) && GET("a", .revision = saved + 1) == PBFT_MVCC_COMPACTED &&
	   !start_is_refused(saved + 1) && !start_is_refused(next),
	   "the skipped revisions stay refused");
	pbft_mvcc_watch_close(w.w);
	direct_close();
}

static void read_after_restore(void)
{
	s64 saved, first;

	direct_open(1u << 30);
	saved = put_many("a", 5);
	direct_restore();
	first = GET("a") ? 0 : direct_response->revision;
	ok(first > saved + U32_MAX && direct_response->kvs->mod_revision == saved,
	   "even the first read after a restore has a new revision");
	ok(direct_revision() == first && put_many("a", 1) == first + 1, "the revision jumps only once");
	direct_close();
}

/* Begin a history of @idle batches without a write, and then @count puts of @value. */
static void write_history(u32 idle, const char *value, u32 count)
{
	u8 op[64];

	while (idle--)
		direct_execute(101, "", 0);
	while (count--)
		direct_execute(101, op, pbft_kv_put(op, sizeof(op), "a", 1, value, strlen(value)));
}

/*
 * Open a watch from @start after five puts, and return its error when it meets a store with this
 * history instead. If it has got events of that store before its error, return -1.
 */
static int meet_history(s64 start, u32 idle, const char *value, u32 count)
{
	struct watcher w, later;
	u32 seen;

	direct_open(1u << 30);
	write_history(0, "seen", 1);
	/* An earlier watch leaves a witness, which the other history may confirm. */
	watch(&w, "a", "", 0);
	pbft_mvcc_watch_close(w.w);
	direct_run(2 * DIRECT_TIMEOUT);
	write_history(0, "seen", 4);
	watch(&w, "a", "", start);
	seen = w.events;
	direct_lose_history();
	write_history(0, "seen", 1);
	write_history(idle, value, count - 1);
	direct_run(4 * DIRECT_TIMEOUT);
	watch(&later, "a", "", 0);
	put_as_other("a", 9);
	direct_run(5 * MS);
	ok(!later.err && later.events == 9, "a new watch follows the history that the cluster has");
	pbft_mvcc_watch_close(later.w);
	pbft_mvcc_watch_close(w.w);
	direct_close();
	return w.err && w.events != seen ? -1 : w.err;
}

static void first_event(void)
{
	struct watcher w;

	direct_open(1u << 30);
	write_history(0, "seen", 1);
	watch(&w, "a", "", 0);
	put_many("a", 1);
	direct_run(MS);
	ok(w.events == 1, "asking for a fingerprint does not delay a watch's first event");
	pbft_mvcc_watch_close(w.w);
	direct_close();
}

static void other_history(void)
{
	ok(!meet_history(2, 0, "seen", 8), "a watch continues on the history that it has seen");
	ok(meet_history(2, 0, "seen", 3) == PBFT_MVCC_COMPACTED, "it ends on a shorter one");
	ok(meet_history(2, 0, "else", 8) == PBFT_MVCC_COMPACTED, "and on a longer one with other values");
	ok(meet_history(2, 1, "seen", 8) == PBFT_MVCC_COMPACTED, "and on one with other batches");
	ok(meet_history(0, 0, "else", 8) == PBFT_MVCC_COMPACTED, "so does one that has had no event yet");
}

int main(void)
{
	costs();
	one_behind();
	outside_of_poll("a");
	outside_of_poll("z");
	keys_between();
	agreement();
	compaction();
	future_start();
	restore();
	read_after_restore();
	first_event();
	other_history();
	return done_testing();
}
