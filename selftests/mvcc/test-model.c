// SPDX-License-Identifier: GPL-2.0
/*
 * Random requests, watches and compactions go through the client library to the service, and every
 * response and event is compared with the reference model. STEPS sets the length of a run.
 */
#include <stdlib.h>

#include "../unit/tap.h"
#include "model.h"
#include "store/format.h"
#include "store/format.h"

#define GROUP	6	/* limit on outstanding requests, which the library sends together */
#define WATCHES	10

static struct model model;
/* Every test value is a slice of these random bytes. */
static u8 bytes[2 * PBFT_MVCC_VALUE_MAX];
static struct pbft_mvcc_request requests[4096];
static struct pbft_mvcc_compare compares[4096];
static u32 n_requests, n_compares;

static bool one_in(u32 n)
{
	return !random_below(n);
}

/* ---- large deletions with few keys ------------------------------------------------------ */

static bool deferring, alone;
static u32 steps_deferred, steps_queued;

__typeof__(mvcc_is_large_deletion) __wrap_mvcc_is_large_deletion;
__typeof__(mvcc_tick_has_written) __wrap_mvcc_tick_has_written;

/* A large deletion lets other requests overtake it, which the model does not know. */
bool __wrap_mvcc_is_large_deletion(const struct mvcc *m, u64 work)
{
	return deferring && alone && work && mvcc_may_defer(m);
}

bool __wrap_mvcc_tick_has_written(u64 work)
{
	return work;
}

/* ---- random requests ------------------------------------------------------------------- */

static struct pbft_slice random_key(void)
{
	return model_keys[random_below(MODEL_KEYS)];
}

static struct pbft_slice random_end(void)
{
	return one_in(2) ? (struct pbft_slice){ 0 } : random_key();
}

static struct pbft_slice random_value(bool large)
{
	const size_t len = !large || !one_in(4) ? random_below(3) * random_below(one_in(8) ? 300 : 3) :
			   one_in(2) ? MVCC_PIECE * (1 + random_below(2)) - 1 + random_below(3) :
			   random_below(one_in(4) ? 150000 : 30000);

	return (struct pbft_slice){ bytes + random_below(2), len };
}

static s64 random_revision(void)
{
	return max_t(s64, 1, one_in(2) ? model.revision + 1 - random_below(8) :
		     model.compacted - 1 + random_below(model.revision - model.compacted + 2));
}

static void random_range(struct pbft_mvcc_request *rq)
{
	rq->flags = (one_in(5) ? PBFT_MVCC_KEYS_ONLY : 0) | (one_in(9) ? PBFT_MVCC_COUNT_ONLY : 0) |
		    (one_in(5) ? PBFT_MVCC_DESCEND : 0);
	rq->revision = one_in(2) ? random_revision() : 0;
	rq->limit = one_in(2) ? random_below(6) : 0;
	rq->sort = one_in(3) ? random_below(PBFT_MVCC_VALUE + 1) : 0;
	rq->min_mod_revision = one_in(12) ? random_revision() : 0;
	rq->max_mod_revision = one_in(12) ? random_revision() : 0;
	rq->min_create_revision = one_in(12) ? random_revision() : 0;
	rq->max_create_revision = one_in(12) ? random_revision() : 0;
}

static void random_compare(struct pbft_mvcc_compare *c)
{
	const struct pbft_slice key = random_key();
	const struct pbft_mvcc_kv kv = model_version(&model, key, model.count);
	const s64 near[] = { 0, kv.version, kv.create_revision, kv.mod_revision, 0, kv.lease };

	*c = (struct pbft_mvcc_compare){
		.field = 1 + random_below(PBFT_MVCC_LEASE_ID), .relation = one_in(2) ? 0 : random_below(4),
		.key = key, .end = one_in(4) ? random_key() : (struct pbft_slice){ 0 },
	};
	c->number = near[c->field] + (one_in(3) ? (s64)random_below(3) - 1 : 0);
	if (c->field == PBFT_MVCC_VALUE)
		c->value = kv.value.len < 100 && !one_in(3) ? kv.value : random_value(false);
}

static void random_request(struct pbft_mvcc_request *rq, u32 depth, bool large);

static struct pbft_mvcc_request *random_branch(size_t *count, u32 depth, bool large)
{
	struct pbft_mvcc_request *branch = &requests[n_requests];

	*count = random_below(4);
	n_requests += *count;
	for (size_t i = 0; i < *count; i++)
		random_request(&branch[i], depth, large);
	return branch;
}

static void random_request(struct pbft_mvcc_request *rq, u32 depth, bool large)
{
	const u32 choice = random_below(depth < 3 ? 20 : 15);

	if (choice < 5) {
		*rq = (struct pbft_mvcc_request){ PBFT_MVCC_RANGE, .key = random_key(), random_end() };
		random_range(rq);
	} else if (choice < 13) {
		*rq = (struct pbft_mvcc_request){
			PBFT_MVCC_PUT, (one_in(2) ? PBFT_MVCC_PREV_KV : 0) |
				       (one_in(12) ? PBFT_MVCC_IGNORE_VALUE : 0) |
				       (one_in(12) ? PBFT_MVCC_IGNORE_LEASE : 0),
			/* Prefer one key, so that it accumulates many versions. */
			.key = one_in(4) ? model_keys[2] : random_key(), .value = random_value(large),
			.lease = one_in(4) ? 1 + random_below(MODEL_LEASES) : 0,
		};
	} else if (choice < 15) {
		*rq = (struct pbft_mvcc_request){
			PBFT_MVCC_DELETE, one_in(2) ? PBFT_MVCC_PREV_KV : 0, .key = random_key(),
			.end = one_in(4) ? random_key() : (struct pbft_slice){ 0 },
		};
	} else {
		*rq = (struct pbft_mvcc_request){
			PBFT_MVCC_TXN, .compares = &compares[n_compares], .n_compares = random_below(3),
		};
		for (size_t i = 0; i < rq->n_compares; i++)
			random_compare(&compares[n_compares++]);
		rq->success = random_branch(&rq->n_success, depth + 1, large);
		rq->failure = random_branch(&rq->n_failure, depth + 1, large);
	}
}

static void random_admin_request(struct pbft_mvcc_request *rq)
{
	if (one_in(3))
		*rq = (struct pbft_mvcc_request){ PBFT_MVCC_COMPACT, .revision = random_revision() };
	else if (one_in(3))
		*rq = (struct pbft_mvcc_request){
			PBFT_MVCC_REVOKE, .lease = 1 + random_below(MODEL_LEASES),
		};
	else
		*rq = (struct pbft_mvcc_request){
			PBFT_MVCC_GRANT, .lease = 1 + random_below(MODEL_LEASES), .ttl = 1000000,
		};
}

static bool has_keys(s64 lease)
{
	for (u32 i = 0; i < MODEL_KEYS; i++)
		if (model_version(&model, model_keys[i], model.count).lease == lease)
			return true;
	return false;
}

struct outcome {
	bool done;
	int err;
	struct pbft_mvcc_response *res;
};

static void keep(void *arg, int err, struct pbft_mvcc_response *res)
{
	*(struct outcome *)arg = (struct outcome){ true, err, res };
}

/* Return an upper bound on the encoded size of @rq. */
static size_t size_of(const struct pbft_mvcc_request *rq)
{
	size_t size = 128 + rq->key.len + rq->end.len + rq->value.len;

	for (const struct pbft_mvcc_compare *c = rq->compares; c < rq->compares + rq->n_compares; c++)
		size += 32 + c->key.len + c->end.len + c->value.len;
	for (size_t i = 0; i < rq->n_success; i++)
		size += size_of(&rq->success[i]);
	for (size_t i = 0; i < rq->n_failure; i++)
		size += size_of(&rq->failure[i]);
	return size;
}

/*
 * Submit a group of random requests at once, and check their responses against the model. A group
 * has only writes or only reads, because an unordered read may overtake a write.
 * The model expects a group in order, but others overtake a request that is uploaded in pieces.
 */
static void run_group(u32 most)
{
	const u32 count = one_in(2) ? 1 : 1 + random_below(most);
	struct pbft_mvcc_request rq[GROUP];
	struct outcome o[GROUP] = { 0 };

	alone = count == 1;
	n_requests = 0;
	n_compares = 0;
	for (u32 i = 0; i < count; i++) {
		do
			random_request(&rq[i], 0, count == 1);
		while (model_writes(&rq[i]) != model_writes(&rq[0]) ||
		       (count > 1 && size_of(&rq[i]) > PBFT_OP_MAX));
		if (count == 1 && one_in(8))
			random_admin_request(&rq[i]);
		/* A large lease takes a revision even if another deletion has taken all its keys. */
		alone &= rq[i].type != PBFT_MVCC_REVOKE || has_keys(rq[i].lease);
		o[i].err = pbft_mvcc_submit(direct.m, &rq[i], 0, keep, &o[i]);
		o[i].done = o[i].err;
	}
	for (u32 i = 0; i < count; i++) {
		while (!o[i].done)
			pbft_mvcc_poll(direct.m, U64_MAX);
		model_check(&model, &rq[i], o[i].err, o[i].res);
		pbft_mvcc_response_free(o[i].res);
	}
}

/* ---- watches ----------------------------------------------------------------------------- */

/*
 * A watch under test. Its events can arrive before the model has executed the writes that cause
 * them, so the callback only adds them to a checksum, which is compared with the model later.
 */
static struct watcher {
	struct pbft_mvcc_watch *w;
	struct mvcc_range range;
	u32 flags;
	/* First revision whose events are not checked yet; 0 until the watch is created. */
	s64 next;
	s64 start, reached, compacted;
	u64 sum;
	bool paused, ended;
	struct mvcc_pos last;
} watchers[WATCHES];

static u64 events_compared, watches_compacted;

static u64 add_version(u64 sum, const struct pbft_mvcc_kv *kv)
{
	const u64 numbers[] = {
		kv->create_revision, kv->mod_revision, kv->version, kv->lease, kv->key.len, kv->value.len,
	};

	for (u32 i = 0; i < ARRAY_SIZE(numbers); i++)
		sum = sum * 1000003 + numbers[i];
	for (size_t i = 0; i < kv->key.len; i++)
		sum = sum * 1000003 + ((const u8 *)kv->key.data)[i];
	for (size_t i = 0; i < kv->value.len; i += 1 + i / 64)
		sum = sum * 1000003 + ((const u8 *)kv->value.data)[i];
	return sum;
}

/* The events of one revision are in key order, except for a large deletion or a lease's long keys. */
static bool keeps_key_order;

static u64 add_event(u64 sum, const struct pbft_mvcc_kv *kv, const struct pbft_mvcc_kv *prev)
{
	if (keeps_key_order)
		return add_version(add_version(sum, kv), prev);
	return sum + add_version(add_version(0, kv), prev) * (2 * kv->mod_revision + 1);
}

static void updated(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct watcher *w = arg;

	if (w->ended || (err && err != PBFT_MVCC_COMPACTED) || (w->paused && u->n_events))
		model.wrong = "a callback of a watch";
	w->ended = err;
	w->compacted = u->compacted;
	if (u->created)
		w->next = w->start ?: u->revision + 1;
	for (size_t i = 0; i < u->n_events; i++) {
		const struct mvcc_pos pos = { u->events[i].kv.mod_revision, u->events[i].kv.index };

		if (!mvcc_before(w->last, pos))
			model.wrong = "the order of events";
		w->last = pos;
		w->sum = add_event(w->sum, &u->events[i].kv, &u->events[i].prev);
	}
}

static void compare_events(struct watcher *w)
{
	const s64 reached = pbft_mvcc_watch_revision(w->w);
	u64 sum = 0;

	for (u32 i = 0; w->next && i < model.count; i++) {
		const struct pbft_mvcc_kv *e = &model.event[i];
		struct pbft_mvcc_kv prev = { 0 };

		if (e->mod_revision < w->next || e->mod_revision > reached ||
		    !mvcc_contains(&w->range, e->key))
			continue;
		if (w->flags)
			prev = model_version(&model, e->key, i);
		sum = add_event(sum, e, &prev);
		events_compared++;
	}
	if (sum != w->sum)
		model.wrong = "the events of a watch";
	if (w->ended && (reached + 1 >= model.compacted || w->compacted <= reached + 1))
		model.wrong = "a watch has ended although its events are there";
	watches_compacted += w->ended;
	w->sum = 0;
	w->next = w->next ? reached + 1 : 0;
}

static void change_watch(struct watcher *w)
{
	if (w->w)
		compare_events(w);
	if (w->w && !w->ended && !one_in(3)) {
		w->paused = one_in(3);
		pbft_mvcc_watch_pause(w->w, w->paused);
		return;
	}
	pbft_mvcc_watch_close(w->w);
	*w = (struct watcher){
		.range = { random_key(), random_end() }, .flags = one_in(2) ? PBFT_MVCC_PREV_KV : 0,
		.start = one_in(3) ? 0 : random_revision() + one_in(4) * random_below(20),
	};
	if (pbft_mvcc_watch_open(&w->w, direct.m, w->range.key, w->range.end, w->start, w->flags,
				 updated, w))
		model.wrong = "a watch cannot be opened";
}

/*
 * Resume all watches. Each watch must then reach the current revision without further writes,
 * unless a compaction has cancelled the watch.
 */
static void finish_watches(void)
{
	for (struct watcher *w = watchers; w < watchers + WATCHES; w++) {
		w->paused = false;
		pbft_mvcc_watch_pause(w->w, false);
	}
	while (direct_records(MVCC_DELETION))
		direct_run(DIRECT_TIMEOUT);
	direct_run(3 * DIRECT_TIMEOUT);
	for (struct watcher *w = watchers; w < watchers + WATCHES; w++) {
		compare_events(w);
		if (!w->ended && pbft_mvcc_watch_revision(w->w) < model.revision)
			model.wrong = "a watch stays behind";
		pbft_mvcc_watch_close(w->w);
		w->w = NULL;
	}
}

/*
 * Compact at the latest revision, and check that the database keeps only the current version of
 * each key and the history of that last revision.
 */
static void check_purged(void)
{
	u32 keys = 0, leased = 0, last = 0;

	/* A long key has several records, so delete those and expect that none is left. */
	for (u32 i = 0; i < MODEL_KEYS; i++) {
		const struct pbft_mvcc_request rq = { PBFT_MVCC_DELETE, .key = model_keys[i] };

		if (mvcc_is_long(rq.key) && !direct_call(&rq))
			model_check(&model, &rq, 0, direct_response);
	}
	PUT("b", "the last revision has one event");
	model_check(&model, &(struct pbft_mvcc_request){ PBFT_MVCC_PUT, .key = TEXT("b"),
							 .value = TEXT("") }, 0, direct_response);
	last = model_version(&model, TEXT("b"), model.count).version > 1;
	CALL(PBFT_MVCC_COMPACT, .revision = model.revision);
	direct_run(40 * NSEC_PER_SEC);
	for (u32 i = 0; i < MODEL_KEYS; i++) {
		keys += model_version(&model, model_keys[i], model.count).version > 0;
		leased += model_version(&model, model_keys[i], model.count).lease > 0;
	}
	ok(direct_records(MVCC_HEAD) == keys && direct_records(MVCC_EVENT) == keys + last &&
	   direct_records(MVCC_ATTACHED) == leased && direct_records(MVCC_VALUE_PIECE) <= 2 * (keys + 1) &&
	   !direct_records(MVCC_DELETED_HEAD) &&
	   !direct_records(MVCC_NODE) && !direct_records(MVCC_ATTACHED_LONG) &&
	   !direct_records(MVCC_UPLOAD) && !direct_records(MVCC_UPLOAD_PIECE),
	   "compaction leaves only the %u current keys", keys);
	ok(!pbft_store_verify(direct.st), "the database verifies after the compaction");
}

enum { ORDER_READS = 1, LONG_KEYS = 2, DEFER = 4, UPGRADE = 8 };

static void run(const char *name, u32 how, u32 steps)
{
	direct_open(1ull << 32);
	if (how & UPGRADE)
		pbft_store_enable_version(direct.st, 6);
	direct.order_reads = how & ORDER_READS;
	deferring = how & DEFER;
	keeps_key_order = !(how & (LONG_KEYS | DEFER));
	model_init(&model, how & LONG_KEYS);
	events_compared = 0;
	for (u32 i = 0; i < WATCHES; i++)
		change_watch(&watchers[i]);
	for (u32 i = 0; i < steps && !model.wrong; i++) {
		if (how & UPGRADE && i == steps / 2)
			pbft_store_enable_version(direct.st, PBFT_CLUSTER_VERSION_MAX);
		/* Version 6 refuses a selection, and its repetition would follow the whole group. */
		run_group(how & UPGRADE && i < steps / 2 ? 1 : GROUP);
		steps_deferred += deferring && direct_records(MVCC_DELETION);
		steps_queued += deferring && direct_records(MVCC_DELETION) > 1;
		if (one_in(6))
			change_watch(&watchers[random_below(WATCHES)]);
		if (one_in(40))
			direct_run(random_below(one_in(4) ? 12 * NSEC_PER_SEC : NSEC_PER_SEC));
	}
	finish_watches();
	ok(!model.wrong && events_compared, "%s: %lld revisions and %llu events equal the model", name,
	   (long long)model.revision, (unsigned long long)events_compared);
	if (model.wrong)
		diag("wrong: %s", model.wrong);
	check_purged();
	direct_close();
}

int main(void)
{
	const u32 steps = atoi(getenv("STEPS") ?: "0") ?: 2500;

	seed_random();
	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = random_below(256);
	run("reads are not ordered", 0, steps);
	run("reads are ordered", ORDER_READS, steps / 3);
	run("the cluster version rises from 6", UPGRADE, steps / 2);
	run("long keys", LONG_KEYS, steps / 2);
	run("large deletions", DEFER, steps);
	run("large deletions of long keys", DEFER | LONG_KEYS, steps / 2);
	for (u32 i = 0; i < 20 && !steps_queued; i++)
		run("large deletions until two overlap", DEFER, steps);
	ok(steps_queued, "%u steps ran during a large deletion, %u of them during several",
	   steps_deferred, steps_queued);
	diag("%llu watches were ended by compaction", (unsigned long long)watches_compacted);
	return done_testing();
}
