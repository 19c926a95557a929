// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl doctor: reads a sample of the data as an ordinary client, and compares the replicas'
 * replies. This finds a daemon that forges results while its votes and checkpoints are correct.
 */
#include <pbft/kv.h>
#include <pbft/mvcc.h>
#include <unistd.h>

#include "doctor.h"
#include "libpbft/client.h"
#include "tools/pbftctl/common/daemons.h"

#define PAGES		16
#define PAGE_KEYS	64

/* Read the first @pages pages of the keys with @prefix, and each page's last key twice. */
typedef int (*sample_fn)(struct pbft_client *c, struct pbft_prefix prefix, u32 pages);

static int kv_call(struct pbft_client *c, const void *op, int len, void **result, u32 *size)
{
	u8 status;

	return len < 0 ? len : pbft_client_call_read(c, op, len, PROBE_TIMEOUT, &status, result, size);
}

static int sample_kv(struct pbft_client *c, struct pbft_prefix prefix, u32 pages)
{
	u8 op[3 * PBFT_KV_KEY_MAX], from[PBFT_KV_KEY_MAX] = "-", more = 1, code;
	u32 from_len = 0, size, len;
	int rc = 0;

	if (prefix.len > sizeof(from))
		return 0;
	memcpy(from, prefix.data, prefix.len);
	for (u32 page = 0; !rc && more && page < pages; page++) {
		struct pbft_kv_reader r;
		void *result = NULL;
		const u8 *text;

		rc = kv_call(c, op, pbft_kv_list(op, sizeof(op), prefix.data, prefix.len, from, from_len,
						 PAGE_KEYS), &result, &size);
		if (!rc && size > 2 && !memcmp(result, (u8 []){ PBFT_KV_INVALID, PBFT_KV_DENIED }, 2))
			rc = PBFT_MVCC_DENIED;
		pbft_kv_read_init(&r, result, rc ? 0 : size);
		if (pbft_kv_read_u8(&r, &code) || code || pbft_kv_read_u8(&r, &more))
			more = 0;
		while (!pbft_kv_read_string(&r, &text, &len) && len <= sizeof(from)) {
			from_len = len;
			memcpy(from, text, len);
			pbft_kv_read_string(&r, &text, &len);
		}
		free(result);
		for (u32 i = 0; !rc && i < 2; i++) {
			rc = kv_call(c, op, pbft_kv_get(op, sizeof(op), from, from_len ?: prefix.len ?: 1),
				     &result, &size);
			free(rc ? NULL : result);
		}
	}
	return rc;
}

static int sample_mvcc(struct pbft_client *c, struct pbft_prefix prefix, u32 pages)
{
	struct pbft_mvcc_request page = { .type = PBFT_MVCC_RANGE, .limit = PAGE_KEYS };
	u8 from[PBFT_MVCC_LONG_KEY_MAX + 1], end[PBFT_MVCC_LONG_KEY_MAX + 1];
	struct pbft_mvcc *m = NULL;
	int rc = pbft_mvcc_open(&m, c);
	bool more = true;

	pbft_mvcc_long_prefix((struct pbft_slice){ prefix.data, prefix.len }, &page.key, &page.end, end);
	for (u32 i = 0; !rc && more && i < pages; i++) {
		struct pbft_mvcc_request one = { .type = PBFT_MVCC_RANGE, .key = page.key };
		struct pbft_mvcc_response *r = NULL;

		rc = pbft_mvcc_call(m, &page, PROBE_TIMEOUT, &r);
		more = !rc && r->more && r->n_kvs;
		if (!rc && r->n_kvs) {
			one.key.len =
				min_t(size_t, r->kvs[r->n_kvs - 1].key.len, PBFT_MVCC_LONG_KEY_MAX);
			memcpy(from, r->kvs[r->n_kvs - 1].key.data, one.key.len);
			from[one.key.len] = 0;
			one.key.data = from;
			page.key = (struct pbft_slice){ from, one.key.len + 1 };
		}
		pbft_mvcc_response_free(r);
		for (u32 j = 0; !rc && j < 2; j++)
			rc = pbft_mvcc_call(m, &one, PROBE_TIMEOUT, NULL);
	}
	pbft_mvcc_close(m);
	return rc == PBFT_MVCC_DENIED ? rc : min(rc, 0);
}

static int sample_own(struct pbft_client *c, const char *operation)
{
	void *result = NULL;
	u8 status;
	u32 size;
	const int rc = pbft_client_call(c, operation, strlen(operation), PROBE_TIMEOUT, &status, &result,
					&size);

	free(result);
	return rc;
}

/* Spread the sample over the prefixes that @role may read. */
static int sample_keys(struct pbft_client *c, sample_fn sample, const struct pbft_role *role)
{
	const u32 count = role ? role->readable.count : 0;
	int rc = 0;

	if (!role)
		return sample(c, (struct pbft_prefix){ (const u8 *)"", 0 }, PAGES);
	for (u32 i = 0; !rc && i < count; i++)
		rc = sample(c, role->readable.prefix[i], max(PAGES / count, 1u));
	return rc;
}

/*
 * Read a sample of the data, and compare the replicas' replies. A faulty daemon might forge the
 * results of only ordered reads or only unordered ones, so try both.
 */
static int audit(const struct doctor *d, sample_fn sample, const struct pbft_role *role,
		 struct pbft_audit_result *result)
{
	const int passes = d->operation || !d->v->cluster->cfg.read_only ? 1 : 2;
	struct pbft_client *c = d->v->client;
	int rc = 0;

	for (int pass = 0; !rc && pass < passes; pass++) {
		rc = pbft_audit_begin(c, !pass) ?:
		     d->operation ? sample_own(c, d->operation) : sample_keys(c, sample, role);
		pbft_audit_end(c, result);
	}
	return rc;
}

/* ---- finding the service ---------------------------------------------------------------- */

static void on_empty_list(void *is_kv, int err, u8 status, const void *result, u32 len)
{
	*(int *)is_kv = !err && status == PBFT_ST_OK && len == 2 && !memcmp(result, "\0", 2);
}

/*
 * Daemons without administrators do not publish their service's name. But all built-in services
 * list keys as kv does. Try that by a read that is never ordered, so that it cannot change the
 * state of a service that takes it for something else.
 */
static sample_fn try_service(struct pbft_client *c)
{
	static const char absent[] = "pbftctl doctor\0";
	const struct pbft_mvcc_request get = { .type = PBFT_MVCC_RANGE, .key = { absent, 1 } };
	const u64 deadline = now_ns() + PROBE_TIMEOUT;
	static int is_kv = -1;	/* the answer may come after we have given up */
	struct pbft_mvcc *m = NULL;
	u8 op[64];
	int rc;

	rc = pbft_client_read_packed(c, op, pbft_kv_list(op, sizeof(op), absent, sizeof(absent), "", 0, 1),
				     on_empty_list, &is_kv);
	while (!rc && is_kv < 0 && now_ns() < deadline)
		pbft_client_poll(c, PROBE_ROUND);
	if (is_kv <= 0)
		return NULL;
	rc = pbft_mvcc_open(&m, c) ?: pbft_mvcc_call(m, &get, PROBE_TIMEOUT, NULL);
	pbft_mvcc_close(m);
	return rc ? sample_kv : sample_mvcc;
}

/* Return how to read the cluster's service, or NULL if it is not known to be a built-in one. */
static sample_fn find_sample(const struct doctor *d)
{
	char name[SERVICE_NAME_MAX];

	if (d->daemons)
		pbft_health_text(name, DAEMON(d, d->s->self)->service, sizeof(DAEMON(d, 0)->service));
	else if (d->here || !d->admins || !ask_service(d->v->cluster, name, &(u32){ 0 }))
		return try_service(d->v->client);
	return !strcmp(name, "mvcc") ? sample_mvcc :
	       !strcmp(name, "kv") || !strcmp(name, "redis") ? sample_kv : NULL;
}

/* ---- the check -------------------------------------------------------------------------- */

/*
 * Open a client. Return NULL on success, or the reason against it. A failure is not reported as a
 * problem of the cluster, because the default client key may belong to another cluster.
 */
static const char *open_client(struct doctor *d)
{
	struct login *l = d->login;

	if (d->split)
		return "the replicas' states differ";
	if (!d->v->health.works)
		return "the cluster is stalled";
	if (!l->key_file && !pbft_find_client_key(NULL, NULL, "", l->error, sizeof(l->error)))
		return "run pbftctl doctor on a machine that has a client's key; a replica's machine should have none";
	if (!probe_connect(d->v, l))
		return l->error;
	return d->v->members.now && !probe_members(d->v) ? "a new epoch has begun, so try again" : NULL;
}

static void report_results(struct doctor *d, const struct pbft_audit_result *result, bool complete)
{
	u64 silent = 0;

	d->faulty |= result->proven;
	for_each_replica(id, result->proven)
		finding(d, PROBLEM, "wrong-results", id,
			"Replica %u returns wrong results to clients: %u of %u authenticated replies contradict the other replicas' for the same state.\nClients ignore them. Its machine, %s, has been broken into, or its database or service is damaged. Keep its files. %s",
			id, max(result->wrong[id], 1u), max(result->compared[id], 1u),
			d->v->health.member[id].address, REPLACEMENT(d, id));
	for_each_replica(id, d->answered & ~result->proven)
		silent |= (u64)!result->compared[id] << id;
	if (silent && complete)
		unchecked(d, "results", "the results of %s: no reply was comparable", REPLICAS(silent));
}

void doctor_results(struct doctor *d)
{
	struct pbft_audit_result result = { 0 };
	const char *why = open_client(d);
	const sample_fn sample = why || d->operation ? NULL : find_sample(d);
	const struct pbft_role *role = NULL;
	int rc;

	if (!why && !sample && !d->operation)
		why = "the check needs --operation with a request that changes nothing";
	if (why) {
		unchecked(d, "results", "the results that clients get: %s", why);
		return;
	}
	if (d->v->members.now)
		role = pbft_members_role(&d->v->members, d->login->id);
	rc = audit(d, sample, role, &result);
	if (rc == PBFT_MVCC_DENIED)
		unchecked(d, "results", "the results that clients get: the check needs -k FILE, with a key whose role may read everything");
	else if (rc)
		finding(d, WARNING, "no-result", WHOLE_CLUSTER,
			"A client on this machine gets no result: %s.\nCheck its key, and that UDP from the replicas reaches any local port.",
			pbft_client_explain(d->v->client, rc));
	else if (sample && role && !pbft_role_allows_key(role, PBFT_ACCESS_READ, "", 0))
		unchecked(d, "results", "the results for keys that the role %s may not read", role->name);
	report_results(d, &result, !rc);
}
