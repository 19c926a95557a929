// SPDX-License-Identifier: GPL-2.0
/* The jobs of c_rows.py that need structures or callbacks. Each returns whether it has succeeded. */
#include <pbft/health.h>
#include <pbft/key.h>
#include <pbft/kv.h>
#include <pbft/ledger.h>
#include <stdio.h>
#include <stdlib.h>

#define WAIT	120'000'000'000ull
#define TTL	3600

static struct pbft_cluster *cluster;
static struct pbft_client *client;
static struct pbft_mvcc *mvcc;
static uint8_t private_key[32];
static uint32_t id;
static char why[PBFT_PROOF_WHY_MAX];

/* The callbacks or events that a job still awaits, and whether one has reported an error. */
static long awaited;
static bool failed;

static void arrived(long count, bool good)
{
	awaited -= count;
	failed |= !good;
}

static bool await(long count)
{
	awaited = count;
	failed = false;
	/* A poll may return early. */
	for (int i = 0; i < 120'000 && awaited > 0 && !failed; i++)
		pbft_mvcc_poll(mvcc, WAIT / 120'000);
	return !awaited && !failed;
}

bool begin(uint32_t client_id)
{
	id = client_id;
	return !pbft_cluster_open(&cluster, getenv("PBFT_CLUSTER"), why, sizeof(why)) &&
	       !pbft_key_load(getenv("PBFT_KEY"), false, private_key, why, sizeof(why)) &&
	       !pbft_client_open(&client, cluster, id, private_key) && !pbft_mvcc_open(&mvcc, client);
}

/* ---- <pbft/client.h> --------------------------------------------------------------------- */

static void done(void *, int err, uint8_t status, const void *, uint32_t)
{
	arrived(1, !err && status != PBFT_REFUSED);
}

bool call(typeof(pbft_client_call) *fn, const void *op, uint32_t len)
{
	void *result = nullptr;
	uint8_t status;
	const int err = fn(client, op, len, WAIT, &status, &result, &len);

	free(result);
	return !err && status != PBFT_REFUSED;
}

bool submit(typeof(pbft_client_submit) *fn, const void *op, uint32_t len, int times)
{
	for (int i = 0; i < times; i++)
		if (fn(client, op, len, WAIT, done, nullptr))
			return false;
	return await(times);
}

bool append(const void *op, uint32_t len)
{
	uint64_t ticket;

	return !pbft_client_append(client, op, len, WAIT, done, nullptr, &ticket) && await(1) &&
	       !pbft_client_result(client, ticket, WAIT, done, nullptr) && await(1);
}

bool health(void)
{
	struct pbft_health h;

	return !pbft_cluster_health(cluster, id, private_key, WAIT, &h) && h.replicas == 4;
}

/* ---- <pbft/mvcc.h> ----------------------------------------------------------------------- */

static size_t keys_returned;

static void responded(void *, int err, struct pbft_mvcc_response *response)
{
	arrived(1, !err);
	keys_returned = response ? response->n_kvs : 0;
	pbft_mvcc_response_free(response);
}

static int admit(void *, size_t, bool)
{
	return 0;
}

static struct pbft_mvcc_request range_of(const char *prefix)
{
	static uint8_t end[PBFT_MVCC_KEY_MAX + 1];
	struct pbft_mvcc_request rq = { .type = PBFT_MVCC_RANGE };

	pbft_mvcc_prefix(pbft_slice_of(prefix), &rq.key, &rq.end, end);
	return rq;
}

/* Read one key of the range, in this order. */
bool first(const char *prefix, uint32_t sort, bool descend)
{
	struct pbft_mvcc_request rq = range_of(prefix);
	struct pbft_mvcc_response *response = nullptr;
	int err;

	rq.limit = 1;
	rq.sort = sort;
	rq.flags = descend ? PBFT_MVCC_DESCEND : 0;
	err = pbft_mvcc_call(mvcc, &rq, WAIT, &response);
	responded(nullptr, err, response);
	return keys_returned == 1;
}

bool read_paced(const char *prefix, size_t n)
{
	const struct pbft_mvcc_request rq = range_of(prefix);

	return !pbft_mvcc_submit_paced(mvcc, &rq, WAIT, admit, responded, nullptr) && await(1) &&
	       keys_returned == n;
}

/* Start to read the range, and cancel that at once if @cancel is set. */
bool start(const char *prefix, bool cancel)
{
	const struct pbft_mvcc_request rq = range_of(prefix);
	struct pbft_mvcc_pending *pending;

	if (pbft_mvcc_start(&pending, mvcc, &rq, WAIT, admit, responded, nullptr))
		return false;
	if (cancel)
		pbft_mvcc_cancel(pending);
	return await(1) != cancel;
}

/* Submit a put, or a read, of each of @n keys together. */
bool each_key(const char *prefix, int n, bool put)
{
	char key[100], value[201];

	for (int i = 0; i < n; i++) {
		struct pbft_mvcc_request rq = { .type = put ? PBFT_MVCC_PUT : PBFT_MVCC_RANGE };

		rq.key = (struct pbft_slice){ key, snprintf(key, sizeof(key), "%s%04d", prefix, i) };
		if (put)
			rq.value = (struct pbft_slice){ value, sprintf(value, "%0200d", i) };
		if (pbft_mvcc_submit(mvcc, &rq, WAIT, responded, nullptr))
			return false;
	}
	return await(n);
}

static void updated(void *, int err, const struct pbft_mvcc_update *update)
{
	arrived(err ? 0 : update->n_events, !err);
}

bool watch(const char *prefix, int revision, int events)
{
	const struct pbft_mvcc_request rq = range_of(prefix);
	struct pbft_mvcc_watch *w;
	bool good;

	if (pbft_mvcc_watch_open(&w, mvcc, rq.key, rq.end, revision, 0, updated, nullptr))
		return false;
	pbft_mvcc_watch_pause(w, true);
	pbft_mvcc_watch_pause(w, false);
	pbft_mvcc_watch_sync(w, revision);
	good = await(events);
	pbft_mvcc_watch_close(w);
	return good;
}

static void renewed(void *, int err, uint64_t)
{
	arrived(1, !err);
}

bool keep_alive(int64_t lease)
{
	struct pbft_mvcc_keepalive *k;
	bool good;

	if (pbft_mvcc_keepalive_open(&k, mvcc, lease, renewed, nullptr))
		return false;
	good = await(1);
	pbft_mvcc_keepalive_close(k);
	return good;
}

/* Each contender releases the lock as soon as it has it. */
static void acquired(void *lock, int err, int64_t)
{
	arrived(0, !err);
	arrived(0, !pbft_mvcc_lock_close(*(struct pbft_mvcc_lock **)lock, WAIT, responded, nullptr));
}

bool take_turns(const char *name, int contenders)
{
	static struct pbft_mvcc_lock *locks[100];

	for (int i = 0; i < contenders; i++)
		if (pbft_mvcc_lock_open(&locks[i], mvcc, pbft_slice_of(name), pbft_slice_of(""), TTL,
					acquired, &locks[i]))
			return false;
	return await(contenders);
}

bool holder(const char *name)
{
	return !pbft_mvcc_lock_holder(mvcc, pbft_slice_of(name), WAIT, responded, nullptr) &&
	       await(1) && keys_returned == 1;
}

/* ---- <pbft/ledger.h> --------------------------------------------------------------------- */

static int logged(void *left, const struct pbft_logged *)
{
	--*(int *)left;
	return 0;
}

bool read_log(int revision, int changes)
{
	return !pbft_ledger_log(client, revision, WAIT, logged, &changes, why) && !changes;
}

bool archive(const char *dir)
{
	struct pbft_archived result;

	return !pbft_ledger_archive(client, dir, WAIT, &result, why);
}

bool receipt(const char *key)
{
	char *text = nullptr;
	const int err = pbft_receipt_fetch(client, key, strlen(key), WAIT, &text, why);

	free(text);
	return !err;
}
