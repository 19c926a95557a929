// SPDX-License-Identifier: GPL-2.0
/*
 * The measurements of bench.sh that pbft-bench cannot make. It runs in a cluster's directory.
 *
 *	mvcc-bench latency		print the median us of a put, and until its event has arrived
 *	mvcc-bench watchers COUNT	watch keys that nobody writes, as clients 200 and up
 *	mvcc-bench churn KEYS ROUNDS	rewrite all keys in each round, and compact continuously
 *	mvcc-bench largest		print the ms that the most expensive requests take
 *	mvcc-bench fill KEYS		put so many keys with one lease, as client 100
 *	mvcc-bench range|lease KEYS	delete them beside small requests
 */
#include <err.h>
#include <linux/kernel.h>
#include <pbft/key.h>
#include <pbft/mvcc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "lib/ops/mvcc.h"
#include "lib/util/clock.h"

#define SAMPLES		300
#define OUTSTANDING	256
#define CLIENTS_MAX	256

static struct pbft_cluster *cluster;
static struct pbft_mvcc *mvcc[CLIENTS_MAX];
static struct pbft_client *client;	/* the last one that was opened */
static s64 event_revision;		/* of the last event of any watch */
static int epoll;
static u32 clients, outstanding;
/* Earliest deadline of any client; a submission sets it to 0 to force a new scan. */
static u64 next_scan;
static s64 lease;		/* that puts attach their keys to */
static u8 value[PBFT_MVCC_VALUE_MAX];

static void check(int error)
{
	if (error)
		errx(1, "%s", pbft_mvcc_strerror(error));
}

static struct pbft_mvcc *open_client(u32 id)
{
	struct epoll_event event = { .events = EPOLLIN };
	char path[64], why[512];
	u8 key[32];

	snprintf(path, sizeof(path), "keys/client-%u.key", id);
	if ((!cluster && pbft_cluster_open(&cluster, "cluster.conf", why, sizeof(why))) ||
	    pbft_key_load(path, false, key, why, sizeof(why)))
		errx(1, "%s", why);
	check(pbft_client_open(&client, cluster, id, key) ?: pbft_mvcc_open(&mvcc[clients], client));
	event.data.ptr = mvcc[clients];
	if (epoll_ctl(epoll, EPOLL_CTL_ADD, pbft_client_fd(client), &event))
		err(1, "cannot watch a client's socket");
	return mvcc[clients++];
}

/*
 * Run one iteration of the event loop for all clients. Reading the deadlines of a hundred idle
 * clients costs more than serving one of them, so the deadlines are read again only when the
 * earliest may have passed.
 */
static void run_once(void)
{
	struct epoll_event events[CLIENTS_MAX];
	u64 now = now_ns(), wait;
	int ready;

	if (now >= next_scan) {
		next_scan = now + NSEC_PER_SEC;
		for (u32 i = 0; i < clients; i++) {
			if (pbft_mvcc_deadline(mvcc[i]) <= now) {
				pbft_mvcc_poll(mvcc[i], 0);
				next_scan = now;
			}
			next_scan = min(next_scan, pbft_mvcc_deadline(mvcc[i]));
		}
	}
	wait = max(next_scan, now) - now;
	ready = epoll_pwait2(epoll, events, CLIENTS_MAX,
			     &(struct timespec){ wait / NSEC_PER_SEC, wait % NSEC_PER_SEC }, NULL);
	for (int i = 0; i < ready; i++) {
		pbft_mvcc_poll(events[i].data.ptr, 0);
		next_scan = min(next_scan, pbft_mvcc_deadline(events[i].data.ptr));
	}
}

static void stamp_response(void *at, int error, struct pbft_mvcc_response *res)
{
	check(error);
	if (at)
		*(u64 *)at = now_ns();
	outstanding--;
	pbft_mvcc_response_free(res);
}

static void stamp_update(void *at, int error, const struct pbft_mvcc_update *u)
{
	check(error);
	*(u64 *)at = now_ns();
	if (u->n_events)
		event_revision = u->events[u->n_events - 1].kv.mod_revision;
}

static void submit(struct pbft_mvcc *m, const struct pbft_mvcc_request *rq, u64 *done_at)
{
	outstanding++;
	next_scan = 0;
	check(pbft_mvcc_submit(m, rq, 0, stamp_response, done_at));
}

static void put(struct pbft_mvcc *m, const char *prefix, u32 number, u64 *done_at)
{
	char key[32];
	const struct pbft_mvcc_request rq = {
		.type = PBFT_MVCC_PUT, .key = { key, sprintf(key, "%s%08u", prefix, number) },
		.value = { value, 100 }, .lease = lease,
	};

	submit(m, &rq, done_at);
}

static void watch(struct pbft_mvcc *m, const char *prefix, u64 *updated_at)
{
	u8 buf[PBFT_MVCC_KEY_MAX + 1];
	struct pbft_mvcc_watch *w;
	struct pbft_slice key, end;

	pbft_mvcc_prefix(pbft_slice_of(prefix), &key, &end, buf);
	*updated_at = 0;
	next_scan = 0;
	check(pbft_mvcc_watch_open(&w, m, key, end, 0, 0, stamp_update, updated_at));
	while (!*updated_at)
		run_once();
}

static int by_value(const void *a, const void *b)
{
	return (*(const u64 *)a > *(const u64 *)b) - (*(const u64 *)a < *(const u64 *)b);
}

static double median_us(u64 *ns)
{
	qsort(ns, SAMPLES, sizeof(*ns), by_value);
	return ns[SAMPLES / 2] / 1e3;
}

/*
 * Time SAMPLES puts, one after the other, and return their median latency in us. If @event_at is
 * not NULL, also wait for the watch event of each put, and store its latency in @events.
 */
static double sample_puts(struct pbft_mvcc *m, u64 *event_at, u64 *events)
{
	static u64 puts[SAMPLES];

	for (u32 i = 0; i < SAMPLES; i++) {
		const u64 start = now_ns();
		u64 done_at = 0;

		put(m, "sample/", i, &done_at);
		while (!done_at || (event_at && *event_at < start))
			run_once();
		puts[i] = done_at - start;
		if (event_at)
			events[i] = *event_at - start;
	}
	return median_us(puts);
}

static void latency(void)
{
	static u64 event_at, events[SAMPLES];
	struct pbft_mvcc *writer = open_client(198);
	double put_us;

	watch(open_client(199), "sample/", &event_at);
	put_us = sample_puts(writer, &event_at, events);
	printf("%.0f %.0f\n", put_us, median_us(events));
}

static void watchers(u32 count)
{
	static u64 updated_at;
	char prefix[32];

	for (u32 i = 0; i < count && i < CLIENTS_MAX; i++) {
		sprintf(prefix, "quiet/%u/", i);
		watch(open_client(200 + i), prefix, &updated_at);
	}
	puts("watching");
	fflush(stdout);
	for (;;)
		run_once();
}

static void fill(struct pbft_mvcc *m, const char *prefix, u32 from, u32 to)
{
	while (from < to || outstanding) {
		while (from < to && outstanding < OUTSTANDING)
			put(m, prefix, from++, NULL);
		run_once();
	}
}

static void churn(u32 keys, u32 rounds)
{
	struct pbft_mvcc *m = open_client(198);
	struct pbft_mvcc_response *status = NULL;

	for (u32 round = 1; round <= rounds; round++) {
		const u64 start = now_ns();

		for (u32 i = 0; i < keys; i += 10000) {
			fill(m, "key/", i, min(i + 10000, keys));
			pbft_mvcc_response_free(status);
			check(pbft_mvcc_call(m, &(struct pbft_mvcc_request){ .type = PBFT_MVCC_STATUS }, 0,
					     &status));
			check(pbft_mvcc_call(m, &(struct pbft_mvcc_request){
				.type = PBFT_MVCC_COMPACT, .revision = status->revision }, 0, NULL));
		}
		printf("round %u: %.0f puts/s, ", round, keys * 1e9 / (now_ns() - start));
		printf("%lld MB, a lone put %.0f us\n", (long long)status->bytes >> 20,
		       sample_puts(m, NULL, NULL));
		fflush(stdout);
	}
}

static void time_request(struct pbft_mvcc *m, const char *what, const struct pbft_mvcc_request *rq)
{
	const u64 start = now_ns();

	check(pbft_mvcc_call(m, rq, 0, NULL));
	printf("%s: %.0f ms\n", what, (now_ns() - start) / 1e6);
}

static void largest(void)
{
	struct pbft_mvcc *m = open_client(198);

	fill(m, "many/", 0, PBFT_MVCC_KEYS_MAX);
	time_request(m, "deleting 16384 keys", &(struct pbft_mvcc_request){
		.type = PBFT_MVCC_DELETE, .key = pbft_slice_of("many/"), .end = pbft_slice_of("many0") });
	time_request(m, "putting 1.5 MiB", &(struct pbft_mvcc_request){
		.type = PBFT_MVCC_PUT, .key = pbft_slice_of("large"), .value = { value, sizeof(value) } });
}

static void fill_lease(u32 keys)
{
	const struct pbft_mvcc_request grant = { PBFT_MVCC_GRANT, .lease = 1, .ttl = 100000 };
	struct pbft_mvcc *m = open_client(100);

	check(pbft_mvcc_call(m, &grant, 0, NULL));
	lease = grant.lease;
	fill(m, "many/", 0, keys);
}

/* Is the deletion of @key stored? Until then, a poll that does not list deleted keys gets nowhere. */
static bool is_stored(const char *key)
{
	u8 op[128] = { MVCC_MAGIC, MVCC_OP_EVENTS, MVCC_NO_WAIT }, status;
	struct pbft_kv_writer w = { op, sizeof(op), 3 };
	struct mvcc_reader r;
	struct mvcc_pos end;
	void *result;
	u32 len;

	mvcc_put_pos(&w, (struct mvcc_pos){ event_revision, 0 });
	mvcc_put(&w, event_revision, 8);
	mvcc_put(&w, 0, 8);
	mvcc_put_range(&w, pbft_slice_of(key), pbft_slice_of(""));
	check(pbft_client_call_read(client, op, w.len, 0, &status, &result, &len));
	r = (struct mvcc_reader){ result, len, false };
	check(mvcc_get(&r, 2) >> 8);
	end = mvcc_get_pos(&r);
	free(result);
	return end.index || end.rev > (u64)event_revision;
}

/*
 * Send one small request after the other, from before the deletion until its last event is stored.
 * Puts and gets alternate.
 */
static void deletion(bool by_lease, u32 keys)
{
	const struct pbft_mvcc_request get = { PBFT_MVCC_RANGE, .key = pbft_slice_of("small/00000000") };
	const struct pbft_mvcc_request rq = {
		by_lease ? PBFT_MVCC_REVOKE : PBFT_MVCC_DELETE, .key = pbft_slice_of("many/"),
		.end = pbft_slice_of("many0"), .lease = 1,
	};
	struct pbft_mvcc *m = open_client(100), *other = open_client(100);
	u64 start, answered_at = 0, event_at, longest = 0;
	u32 count = 0, slow = 0;
	char last[32];

	sprintf(last, "many/%08u", keys - 1);
	watch(m, last, &event_at);
	sample_puts(other, NULL, NULL);
	start = now_ns();
	submit(m, &rq, &answered_at);
	while (event_at < start || !answered_at || count % 64 || !is_stored(last)) {
		const u64 sent_at = now_ns();
		u64 done_at = 0;

		if (count++ % 2)
			submit(other, &get, &done_at);
		else
			put(other, "small/", 0, &done_at);
		while (!done_at)
			run_once();
		longest = max(longest, done_at - sent_at);
		slow += done_at - sent_at > NSEC_PER_SEC / 4;
	}
	printf("answered in %.0f ms, last event after %.1f s, stored after %.1f s, longest of %u small requests %.0f ms, %u above 250 ms\n",
	       (answered_at - start) / 1e6, (event_at - start) / 1e9, (now_ns() - start) / 1e9, count,
	       longest / 1e6, slow);
}

int main(int argc, char **argv)
{
	epoll = epoll_create1(0);
	if (argc == 2 && !strcmp(argv[1], "latency"))
		latency();
	else if (argc == 3 && !strcmp(argv[1], "watchers"))
		watchers(atoi(argv[2]));
	else if (argc == 4 && !strcmp(argv[1], "churn") && atoi(argv[2]) > 0)
		churn(atoi(argv[2]), atoi(argv[3]));
	else if (argc == 2 && !strcmp(argv[1], "largest"))
		largest();
	else if (argc == 3 && !strcmp(argv[1], "fill"))
		fill_lease(atoi(argv[2]));
	else if (argc == 3 && (!strcmp(argv[1], "range") || !strcmp(argv[1], "lease")) && atoi(argv[2]) > 0)
		deletion(*argv[1] == 'l', atoi(argv[2]));
	else
		errx(2, "usage: mvcc-bench latency | watchers COUNT | churn KEYS ROUNDS | largest | fill|range|lease KEYS");
	return 0;
}
