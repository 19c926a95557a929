// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl doctor: reads a sample of the data as an ordinary client, and compares the replicas'
 * replies. This finds a daemon that forges results while its votes and checkpoints are correct.
 */
#include <pbft/kv.h>
#include <pbft/mvcc.h>
#include <unistd.h>

#include "doctor.h"
#include "libpbft/audit.h"

#define TIMEOUT		(3 * NSEC_PER_SEC)	/* the timeout of one operation */
#define PAGES		16
#define PAGE_KEYS	64

static int kv_call(struct pbft_client *c, const void *op, int len, void **result, u32 *size)
{
	u8 status;

	return len < 0 ? len : pbft_client_call_read(c, op, len, TIMEOUT, &status, result, size);
}

/* Read a sample: list the first PAGES pages of keys, and GET each page's last key twice. */
static int sample_kv(struct pbft_client *c)
{
	u8 op[2 * PBFT_KV_KEY_MAX], from[PBFT_KV_KEY_MAX] = "-", more = 1, code;
	u32 from_len = 0, size, len;
	int rc = 0;

	for (u32 page = 0; !rc && more && page < PAGES; page++) {
		struct pbft_kv_reader r;
		void *result = NULL;
		const u8 *text;

		rc = kv_call(c, op, pbft_kv_list(op, sizeof(op), "", 0, from, from_len, PAGE_KEYS),
			     &result, &size);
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
			rc = kv_call(c, op, pbft_kv_get(op, sizeof(op), from, from_len ?: 1),
				     &result, &size);
			free(rc ? NULL : result);
		}
	}
	return rc;
}

static int sample_mvcc(struct pbft_client *c)
{
	u8 from[PBFT_MVCC_LONG_KEY_MAX + 1] = "";
	struct pbft_mvcc_request page = {
		.type = PBFT_MVCC_RANGE, .key = { from, 1 }, .end = { "", 1 }, .limit = PAGE_KEYS,
	};
	struct pbft_mvcc *m = NULL;
	int rc = pbft_mvcc_open(&m, c);
	bool more = true;

	for (u32 i = 0; !rc && more && i < PAGES; i++) {
		struct pbft_mvcc_request one = { .type = PBFT_MVCC_RANGE, .key = page.key };
		struct pbft_mvcc_response *r = NULL;

		rc = pbft_mvcc_call(m, &page, TIMEOUT, &r);
		more = !rc && r->more && r->n_kvs;
		if (!rc && r->n_kvs) {
			one.key.len =
				min_t(size_t, r->kvs[r->n_kvs - 1].key.len, PBFT_MVCC_LONG_KEY_MAX);
			memcpy(from, r->kvs[r->n_kvs - 1].key.data, one.key.len);
			from[one.key.len] = 0;
			page.key.len = one.key.len + 1;
		}
		pbft_mvcc_response_free(r);
		for (u32 j = 0; !rc && j < 2; j++)
			rc = pbft_mvcc_call(m, &one, TIMEOUT, NULL);
	}
	pbft_mvcc_close(m);
	return rc == PBFT_MVCC_DENIED ? rc : min(rc, 0);
}

static int sample_own(struct pbft_client *c, const char *operation)
{
	void *result = NULL;
	u8 status;
	u32 size;
	const int rc = pbft_client_call(c, operation, strlen(operation), TIMEOUT, &status, &result,
					&size);

	free(result);
	return rc;
}

/*
 * Read a sample of the data, and compare the replicas' replies. A faulty daemon might forge the
 * results of only ordered reads or only unordered ones, so try both.
 */
static int audit(const struct doctor *d, struct pbft_client *c, struct pbft_audit_result *result)
{
	const int passes = d->operation || !d->v->in->cluster.cfg.read_only ? 1 : 2;
	int rc = 0;

	for (int pass = 0; !rc && pass < passes; pass++) {
		rc = pbft_audit_begin(c, !pass) ?: d->operation ? sample_own(c, d->operation) :
		     is_service(d, "mvcc") ? sample_mvcc(c) : sample_kv(c);
		pbft_audit_end(c, result);
	}
	return rc;
}

/*
 * Open a client. Return NULL on success, or an error message. A failure is not reported as a
 * problem of the cluster, because the default client key may belong to another cluster.
 */
static const char *open_client(struct doctor *d, struct pbft_client **client)
{
	static struct login l;

	l = (struct login){ .key_file = d->key_path };
	if (login_key(&l) && login_client(&l, &d->v->in->cluster, NULL, client))
		return NULL;
	return l.key_file ? l.error : "the check needs a client's key, by -k FILE";
}

/* Return why the replicas' results cannot be checked, or NULL if they can. */
static const char *skip_reason(const struct doctor *d)
{
	if (!d->v->health.works)
		return "the cluster is stalled";
	/*
	 * Without -k we would use the default client key, which an application may be using too. If
	 * the replicas run an earlier release, connecting with that key would end the application's
	 * session. Daemons of such a release send no reports, so proceed only if we have a report
	 * from the daemon of every replica that has answered.
	 */
	if (!d->key_path && (!d->daemons || d->answered & ~d->reported))
		return "the check needs -k FILE, with a client key that no application uses";
	if (!d->operation && !(d->daemons && (is_service(d, "kv") || is_service(d, "redis") ||
					      is_service(d, "mvcc"))))
		return "the check needs --operation with a request that changes nothing";
	return NULL;
}

void doctor_results(struct doctor *d)
{
	struct pbft_audit_result result = { 0 };
	struct pbft_client *client = NULL;
	const char *why = skip_reason(d) ?: open_client(d, &client);
	u64 silent = 0;
	int rc;

	if (why) {
		unchecked(d, "results", "the results that clients get: %s", why);
		return;
	}
	rc = audit(d, client, &result);
	if (rc == PBFT_MVCC_DENIED)
		unchecked(d, "results", "the results that clients get: the check needs -k FILE, with a key whose role may read everything");
	else if (rc)
		finding(d, WARNING, "no-result", WHOLE_CLUSTER,
			"A client on this machine gets no result: %s.\nCheck its key, and that UDP from the replicas reaches any local port.",
			pbft_client_explain(client, rc));
	pbft_client_close(client);
	for_each_replica(id, result.proven)
		finding(d, PROBLEM, "wrong-results", id,
			"Replica %u returns wrong results to clients: %u of %u authenticated replies contradict the other replicas' for the same state.\nClients ignore them. It has been broken into, or its database or service is damaged: take it down, and keep its files. %s",
			id, max(result.wrong[id], 1u), max(result.compared[id], 1u),
			REPLACEMENT(d, id));
	for_each_replica(id, d->answered & ~result.proven)
		silent |= (u64)!result.compared[id] << id;
	if (silent && !rc)
		unchecked(d, "results", "the results of %s: no reply was comparable", REPLICAS(silent));
}
