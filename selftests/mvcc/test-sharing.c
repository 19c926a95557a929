// SPDX-License-Identifier: GPL-2.0
/* Watches and requests that share one client must not pay for each other. Costs are counted in reads. */
#include <stdlib.h>

#include "../unit/tap.h"
#include "direct.h"
#include "libpbft/mvcc/watch.h"

#define KEYS	2000
#define SIZE	8000
#define LIST	.key = TEXT("m"), .end = TEXT("n")

static u8 bytes[PBFT_MVCC_VALUE_MAX];

struct watcher {
	struct pbft_mvcc_watch *w;
	u32 events;
	u64 bytes, reads;	/* of the values; direct.reads at the last event */
	int err;
};

static void updated(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct watcher *w = arg;

	w->err = err;
	w->events += u->n_events;
	w->reads = direct.reads;
	for (size_t i = 0; i < u->n_events; i++)
		w->bytes += u->events[i].kv.value.len + u->events[i].prev.value.len;
}

static void watch(struct watcher *w, const char *key, const char *end, s64 start, u32 flags)
{
	*w = (struct watcher){ 0 };
	pbft_mvcc_watch_open(&w->w, direct.m, TEXT(key), TEXT(end), start, flags, updated, w);
}

/* Put the keys from m0000 on. The values begin with a number that falls from key to key. */
static void fill(u32 count, u32 size)
{
	char key[16];

	for (u32 i = 0; i < count; i++) {
		sprintf(key, "m%04u", i);
		sprintf((char *)bytes, "%04u", count - i);
		CALL(PBFT_MVCC_PUT, .key = TEXT(key), .value = { bytes, size });
	}
}

static void large_deletion(u32 keys, u32 size, size_t memory)
{
	struct watcher a, all, one, z;
	u64 reads;

	direct_open(1u << 30);
	fill(keys, size);
	pbft_mvcc_set_memory_limit(direct.m, memory);
	watch(&a, "a", "", 0, PBFT_MVCC_PREV_KV);
	watch(&all, "m", "n", 0, PBFT_MVCC_PREV_KV);
	watch(&one, "m1500", "", 0, PBFT_MVCC_PREV_KV);
	watch(&z, "z", "", 0, 0);
	direct_run(2 * DIRECT_TIMEOUT);
	reads = direct.reads;
	CALL(PBFT_MVCC_DELETE, LIST);
	PUT("z", "");
	direct_run(2 * DIRECT_TIMEOUT);
	ok(!a.err && !z.err && z.events == 1 && z.reads - reads < 20,
	   "a watch does not wait for the previous values that another one needs");
	ok(!one.err && one.events == 1 && one.bytes == size, "a watch of one deleted key gets its value");
	if (memory < keys * size)
		ok(all.err == -EFBIG && !all.events, "only the watch that exceeds the memory limit ends");
	else
		ok(!all.err && all.bytes == keys * size, "the other watch gets them all");
	direct_close();
}

static void large_values(void)
{
	struct watcher m, z;
	u64 reads;

	direct_open(1u << 30);
	watch(&z, "z", "", 0, 0);
	fill(20, 1000000);
	watch(&m, "m", "n", 1, 0);
	direct_run(NSEC_PER_MSEC);
	reads = direct.reads;
	PUT("z", "");
	direct_run(DIRECT_TIMEOUT);
	ok(m.events == 20 && z.events == 1 && z.reads - reads < 20,
	   "a watch does not wait for another one that catches up");
	fill(1, 1500000);
	PUT("z", "");
	direct_run(DIRECT_TIMEOUT);
	ok(m.events == 21 && z.events == 2 && z.reads < m.reads,
	   "nor does it wait for another one's large value");
	direct_close();
}

static void idle_watches(void)
{
	static struct watcher many[1000];
	u32 touched = 0, behind = 0;
	char key[16];
	u64 reads;

	direct_open(1u << 30);
	for (u32 i = 0; i < ARRAY_SIZE(many); i++) {
		sprintf(key, "k%04u", i);
		watch(&many[i], key, "", 0, 0);
	}
	direct_run(2 * DIRECT_TIMEOUT);
	PUT("k0500", "");
	direct_run(NSEC_PER_MSEC);
	for (u32 i = 0; i < ARRAY_SIZE(many); i++) {
		touched += many[i].w->cursor.next > (u64)direct_response->revision;
		behind += pbft_mvcc_watch_revision(many[i].w) != direct_response->revision;
	}
	ok(many[500].events == 1 && touched == 1 && !behind,
	   "an event advances 1000 watches, but touches only its own");
	reads = direct.reads;
	for (u32 i = 0; i < 500; i++) {
		PUT("k0500 and more", "");
		direct_run(NSEC_PER_MSEC);
	}
	ok(direct.reads - reads < 100, "500 writes between the watched keys cost few polls");
	PUT("k0500", "");
	direct_run(21 * NSEC_PER_MSEC);
	ok(many[500].events == 2, "that delays the next event by at most 20 ms");
	direct_close();
}

static bool begins_with(const char *key, const char *value, u32 count)
{
	const struct pbft_mvcc_response *res = direct_response;

	return res->n_kvs == 2 && res->more && res->count == count && !strcmp(res->kvs->key.data, key) &&
	       !strcmp(res->kvs->value.data, value);
}

static void sorted_ranges(void)
{
	u64 reads;

	direct_open(1u << 30);
	fill(KEYS, SIZE);
	pbft_mvcc_set_memory_limit(direct.m, 1 << 20);
	reads = direct.reads;
	ok(!CALL(PBFT_MVCC_RANGE, LIST, .limit = 2, .flags = PBFT_MVCC_DESCEND) &&
	   begins_with("m1999", "0001", KEYS) && direct.reads - reads < 10,
	   "the last keys of 16 MB take 1 MiB of memory and a few reads");
	ok(!CALL(PBFT_MVCC_RANGE, LIST, .limit = 2, .min_mod_revision = 102) &&
	   begins_with("m0100", "1900", KEYS), "so little memory suffices for a filter");
	ok(!CALL(PBFT_MVCC_RANGE, LIST, .limit = 2, .sort = PBFT_MVCC_VALUE) &&
	   begins_with("m1999", "0001", KEYS), "and for sorting by value");
	CALL(PBFT_MVCC_DELETE, LIST);
	fill(60, 300000);
	pbft_mvcc_set_memory_limit(direct.m, 8 << 20);
	ok(!CALL(PBFT_MVCC_RANGE, LIST, .limit = 2, .sort = PBFT_MVCC_VALUE) &&
	   begins_with("m0059", "0001", 60), "large values are sorted in portions");
	direct_close();
}

static int verdict, last_error;
static u32 listed, canceled;

static int admit(void *arg, size_t size, bool complete)
{
	return size > 200000 ? verdict : 0;
}

static void list_done(void *arg, int err, struct pbft_mvcc_response *res)
{
	listed += !err && res->n_kvs == 200;
	last_error = err;
	canceled += err == -ECANCELED;
	pbft_mvcc_response_free(res);
}

static void start_lists(u32 count)
{
	verdict = -EAGAIN;
	while (count--)
		pbft_mvcc_submit_paced(direct.m, &(struct pbft_mvcc_request){ PBFT_MVCC_RANGE, LIST }, 0,
				       admit, list_done, NULL);
	direct_run(DIRECT_TIMEOUT);
}

static void paced_lists(void)
{
	u64 reads;

	direct_open(1u << 30);
	fill(200, SIZE);
	start_lists(40);
	ok(!listed && direct.reads < 40 * 5, "lists wait for their admission");
	verdict = 0;
	pbft_mvcc_readmit(direct.m);
	direct_run(NSEC_PER_MSEC);
	reads = direct.reads;
	ok(!GET("m0000") && direct.reads - reads < 12, "a small read overtakes the pages of 40 lists");
	direct_run(DIRECT_TIMEOUT);
	ok(listed == 40, "admitted lists complete");
	start_lists(1);
	verdict = -ECANCELED;
	pbft_mvcc_readmit(direct.m);
	direct_run(NSEC_PER_MSEC);
	ok(canceled == 1, "a refused list ends with that error");
	fill(20, 1000000);
	verdict = 0;
	pbft_mvcc_submit_paced(direct.m, &(struct pbft_mvcc_request){ PBFT_MVCC_RANGE, LIST, .limit = 20 },
			       0, admit, list_done, NULL);
	direct_run(NSEC_PER_MSEC);
	verdict = -ECANCELED;
	direct_run(NSEC_PER_MSEC);
	ok(canceled == 2, "so does one whose large values are being fetched");
	verdict = PBFT_MVCC_TOO_LARGE;
	pbft_mvcc_submit_paced(direct.m,
			       &(struct pbft_mvcc_request){ PBFT_MVCC_DELETE, PBFT_MVCC_PREV_KV, LIST }, 0,
			       admit, list_done, NULL);
	direct_run(DIRECT_TIMEOUT);
	ok(last_error == -ENODATA, "a write that has executed is never reported as refused");
	direct_close();
}

int main(void)
{
	large_deletion(KEYS, SIZE, SIZE_MAX);
	large_deletion(KEYS, SIZE, 4 << 20);
	/* These values are not fetched apart, but come with the events. */
	large_deletion(9000, MVCC_INLINE, SIZE_MAX);
	large_values();
	idle_watches();
	sorted_ranges();
	paced_lists();
	return done_testing();
}
