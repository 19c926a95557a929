// SPDX-License-Identifier: GPL-2.0
/* The reference model of the service mvcc: see model.h. It favours simplicity over speed. */
#include <stdlib.h>

#include "model.h"

#define KEY(s)	{ s, sizeof(s) - 1 }

static char long_key[PBFT_MVCC_KEY_MAX];

struct pbft_slice model_keys[MODEL_KEYS];

static const struct pbft_slice short_keys[MODEL_KEYS] = {
	KEY("\0"), KEY("\0\0"), KEY("a"), KEY("a\0"), KEY("a/1"), KEY("a/2"), KEY("a\xff"), KEY("b"),
	KEY("c"), KEY("d"), { long_key, sizeof(long_key) - 1 }, { long_key, sizeof(long_key) },
	KEY("y"), KEY("z"), KEY("\xff"), KEY("\xff\xff"),
};

/*
 * State of the model while it executes one top-level request. The model runs a request twice: a dry
 * run finds the expected error, and if there is none, a second run checks the response.
 */
struct pass {
	struct model *m;
	u32 first;		/* index in m->event[] of the first event that this request adds */
	int put_error, range_error;
};

/* Replace the middle keys by ones that consist of zeros, but for their first and last bytes. */
static void lengthen_keys(void)
{
	static const struct {
		u32 len;
		u8 last;
	} shape[] = {
		{ 500, 0 }, { 501, 0 }, { 994, 0 }, { 995, 0 }, { 4095, 0 }, { 4096, 0 }, { 4096, 0xff },
		{ 1489, 1 }, { 995, 1 }, { 501, 0xff }, { 500, 1 },
	};
	static u8 bytes[ARRAY_SIZE(shape)][PBFT_MVCC_LONG_KEY_MAX];

	model_keys[3] = TEXT("b");
	for (u32 i = 0; i < ARRAY_SIZE(shape); i++) {
		bytes[i][0] = 'k';
		bytes[i][shape[i].len - 1] = shape[i].last;
		model_keys[4 + i] = (struct pbft_slice){ bytes[i], shape[i].len };
	}
}

void model_init(struct model *m, bool long_keys)
{
	memcpy(model_keys, short_keys, sizeof(model_keys));
	if (long_keys)
		lengthen_keys();
	memset(long_key, 'k', sizeof(long_key));
	memset(m, 0, sizeof(*m));
	m->revision = 1;
}

static void expect(struct model *m, bool cond, const char *what)
{
	if (!cond && !m->wrong)
		m->wrong = what;
}

static bool in_range(struct pbft_slice key, struct pbft_slice start, struct pbft_slice end)
{
	if (!end.len)
		return !mvcc_cmp(key, start);
	return mvcc_cmp(key, start) >= 0 &&
	       (!mvcc_cmp(end, (struct pbft_slice){ "", 1 }) || mvcc_cmp(key, end) < 0);
}

struct pbft_mvcc_kv model_version(const struct model *m, struct pbft_slice key, u32 count)
{
	while (count--)
		if (!mvcc_cmp(m->event[count].key, key))
			return m->event[count].version ? m->event[count] : (struct pbft_mvcc_kv){ 0 };
	return (struct pbft_mvcc_kv){ 0 };
}

bool model_same(const struct pbft_mvcc_kv *a, const struct pbft_mvcc_kv *b)
{
	return !mvcc_cmp(a->key, b->key) && !mvcc_cmp(a->value, b->value) &&
	       a->create_revision == b->create_revision && a->mod_revision == b->mod_revision &&
	       a->version == b->version && a->lease == b->lease;
}

static u32 versions(const struct model *m, struct pbft_slice start, struct pbft_slice end, u32 count,
		    struct pbft_mvcc_kv *out)
{
	u32 n = 0;

	for (u32 i = 0; i < MODEL_KEYS; i++) {
		out[n] = in_range(model_keys[i], start, end) ? model_version(m, model_keys[i], count) :
							       (struct pbft_mvcc_kv){ 0 };
		n += out[n].version > 0;
	}
	return n;
}

static s64 order_by(u32 field, const struct pbft_mvcc_kv *a, const struct pbft_mvcc_kv *b)
{
	const s64 order[] = {
		[PBFT_MVCC_KEY] = mvcc_cmp(a->key, b->key),
		[PBFT_MVCC_VERSION] = a->version - b->version,
		[PBFT_MVCC_CREATE_REVISION] = a->create_revision - b->create_revision,
		[PBFT_MVCC_MOD_REVISION] = a->mod_revision - b->mod_revision,
		[PBFT_MVCC_VALUE] = mvcc_cmp(a->value, b->value),
		[PBFT_MVCC_LEASE_ID] = a->lease - b->lease,
	};

	return order[field];
}

static bool holds(const struct pass *p, const struct pbft_mvcc_compare *c)
{
	const struct pbft_mvcc_kv operand = {
		.value = c->value, .create_revision = c->number, .mod_revision = c->number,
		.version = c->number, .lease = c->number,
	};
	struct pbft_mvcc_kv kv[MODEL_KEYS + 1];
	const u32 n = versions(p->m, c->key, c->end, p->first, kv);
	bool all = n || c->field != PBFT_MVCC_VALUE;

	kv[n] = (struct pbft_mvcc_kv){ 0 };
	for (u32 i = 0; i < max(n, 1u); i++) {
		const s64 order = order_by(c->field, &kv[i], &operand);
		const bool relation[] = { !order, order > 0, order < 0, order != 0 };

		all &= relation[c->relation];
	}
	return all;
}

static void expect_kvs(struct model *m, const struct pbft_mvcc_response *res,
		       const struct pbft_mvcc_kv *kv, u32 n)
{
	expect(m, res->n_kvs == n, "the number of keys");
	for (u32 i = 0; i < n && i < res->n_kvs; i++)
		expect(m, model_same(&res->kvs[i], &kv[i]), "a key of a response");
}

static bool outside(s64 n, s64 least, s64 most)
{
	return (least && n < least) || (most && n > most);
}

static void range(struct pass *p, const struct pbft_mvcc_request *rq,
		  const struct pbft_mvcc_response *res)
{
	const int sign = rq->flags & PBFT_MVCC_DESCEND ? -1 : 1;
	struct pbft_mvcc_kv kv[MODEL_KEYS + 1];
	struct model *m = p->m;
	u32 count = m->count, all, n = 0;

	if (rq->revision && !p->range_error)
		p->range_error = rq->revision < m->compacted ? PBFT_MVCC_COMPACTED :
				 rq->revision > m->revision ? PBFT_MVCC_FUTURE_REVISION : 0;
	if (!res)
		return;
	while (rq->revision && count && m->event[count - 1].mod_revision > rq->revision)
		count--;
	all = versions(m, rq->key, rq->end, count, kv);
	for (u32 i = 0; i < all && !(rq->flags & PBFT_MVCC_COUNT_ONLY); i++) {
		if (outside(kv[i].mod_revision, rq->min_mod_revision, rq->max_mod_revision) ||
		    outside(kv[i].create_revision, rq->min_create_revision, rq->max_create_revision))
			continue;
		kv[n] = kv[i];
		for (u32 j = n++; j && sign * order_by(rq->sort, &kv[j - 1], &kv[j]) > 0; j--)
			swap(kv[j - 1], kv[j]);
	}
	for (u32 i = 0; i < n && rq->flags & PBFT_MVCC_KEYS_ONLY; i++)
		kv[i].value.len = 0;
	expect(m, res->count == all, "the count of a range");
	expect(m, res->more == (rq->limit && n > rq->limit), "whether a range has more");
	expect_kvs(m, res, kv, rq->limit ? min_t(u32, n, rq->limit) : n);
}

static void append(struct pass *p, struct pbft_mvcc_kv kv)
{
	kv.mod_revision = p->m->revision + 1;
	if (p->m->count == MODEL_EVENTS)
		abort();
	p->m->event[p->m->count++] = kv;
}

static void put(struct pass *p, const struct pbft_mvcc_request *rq,
		const struct pbft_mvcc_response *res)
{
	struct model *m = p->m;
	const struct pbft_mvcc_kv old = model_version(m, rq->key, m->count);
	const struct pbft_mvcc_kv kv = {
		.key = rq->key, .value = rq->flags & PBFT_MVCC_IGNORE_VALUE ? old.value : rq->value,
		.create_revision = old.create_revision ?: m->revision + 1, .version = old.version + 1,
		.lease = rq->flags & PBFT_MVCC_IGNORE_LEASE ? old.lease : rq->lease,
	};

	if (!p->put_error && rq->flags & ~PBFT_MVCC_PREV_KV && !old.version)
		p->put_error = PBFT_MVCC_KEY_NOT_FOUND;
	if (!p->put_error && kv.lease && !m->lease[kv.lease])
		p->put_error = PBFT_MVCC_LEASE_NOT_FOUND;
	if (res)
		expect_kvs(m, res, &old, rq->flags & PBFT_MVCC_PREV_KV && old.version);
	append(p, kv);
}

static void delete(struct pass *p, const struct pbft_mvcc_request *rq,
		   const struct pbft_mvcc_response *res)
{
	struct pbft_mvcc_kv kv[MODEL_KEYS + 1];
	const u32 n = versions(p->m, rq->key, rq->end, p->m->count, kv);

	for (u32 i = 0; i < n; i++)
		append(p, (struct pbft_mvcc_kv){ .key = kv[i].key });
	if (!res)
		return;
	expect(p->m, res->count == n, "the number of deleted keys");
	expect_kvs(p->m, res, kv, rq->flags & PBFT_MVCC_PREV_KV ? n : 0);
}

static void run(struct pass *p, const struct pbft_mvcc_request *rq,
		const struct pbft_mvcc_response *res)
{
	struct model *m = p->m;
	bool succeeded = true;
	size_t n;

	if (rq->type == PBFT_MVCC_RANGE)
		range(p, rq, res);
	else if (rq->type == PBFT_MVCC_PUT)
		put(p, rq, res);
	else if (rq->type == PBFT_MVCC_DELETE)
		delete(p, rq, res);
	for (size_t i = 0; i < rq->n_compares; i++)
		succeeded &= holds(p, &rq->compares[i]);
	n = succeeded ? rq->n_success : rq->n_failure;
	if (res && rq->type == PBFT_MVCC_TXN)
		expect(m, res->succeeded == succeeded && res->n_responses == n, "the branch");
	for (size_t i = 0; i < n && !m->wrong; i++)
		run(p, (succeeded ? rq->success : rq->failure) + i, res ? res->responses + i : NULL);
	if (res)
		expect(m, res->revision == m->revision + (m->count > p->first), "the revision");
}

/* ---- detecting transactions that write a key twice --------------------------------- */

bool model_writes(const struct pbft_mvcc_request *rq)
{
	bool writes = rq->type == PBFT_MVCC_PUT || rq->type == PBFT_MVCC_DELETE;

	for (size_t i = 0; i < rq->n_success + rq->n_failure; i++)
		writes |= model_writes(i < rq->n_success ? rq->success + i :
							   rq->failure + i - rq->n_success);
	return writes;
}

/*
 * The keys that a request may put or delete in any of its branches, as bitmaps over model_keys[].
 */
struct touched {
	u32 put, deleted;
	bool duplicate;
};

static struct touched touches(const struct pbft_mvcc_request *rq);

static struct touched branch_touches(const struct pbft_mvcc_request *rq, size_t n)
{
	struct touched all = { 0 };

	for (size_t i = 0; i < n; i++) {
		const struct touched t = touches(&rq[i]);

		all.duplicate |= t.duplicate || t.put & (all.put | all.deleted) || t.deleted & all.put;
		all.put |= t.put;
		all.deleted |= t.deleted;
	}
	return all;
}

static struct touched touches(const struct pbft_mvcc_request *rq)
{
	const struct touched a = branch_touches(rq->success, rq->n_success);
	const struct touched b = branch_touches(rq->failure, rq->n_failure);
	struct touched t = { a.put | b.put, a.deleted | b.deleted, a.duplicate || b.duplicate };

	for (u32 i = 0; i < MODEL_KEYS; i++) {
		const u32 bit = in_range(model_keys[i], rq->key, rq->end) << i;

		t.put |= rq->type == PBFT_MVCC_PUT ? bit : 0;
		t.deleted |= rq->type == PBFT_MVCC_DELETE ? bit : 0;
	}
	return t;
}

/* ---- top-level requests ---------------------------------------------------------------------- */

static int administer(struct pass *p, const struct pbft_mvcc_request *rq)
{
	struct model *m = p->m;

	if (rq->type == PBFT_MVCC_COMPACT) {
		if (rq->revision <= m->compacted || rq->revision > m->revision)
			return rq->revision > m->revision ? PBFT_MVCC_FUTURE_REVISION : PBFT_MVCC_COMPACTED;
		m->compacted = rq->revision;
		return 0;
	}
	if (m->lease[rq->lease] == (rq->type == PBFT_MVCC_GRANT))
		return m->lease[rq->lease] ? PBFT_MVCC_LEASE_EXISTS : PBFT_MVCC_LEASE_NOT_FOUND;
	m->lease[rq->lease] = rq->type == PBFT_MVCC_GRANT;
	for (u32 i = 0; i < MODEL_KEYS; i++)
		if (model_version(m, model_keys[i], m->count).lease == rq->lease)
			append(p, (struct pbft_mvcc_kv){ .key = model_keys[i] });
	return 0;
}

void model_check(struct model *m, const struct pbft_mvcc_request *rq, int err,
		 const struct pbft_mvcc_response *res)
{
	struct pass p = { .m = m, .first = m->count };
	int wanted;

	if (rq->type > PBFT_MVCC_TXN) {
		wanted = administer(&p, rq);
	} else {
		run(&p, rq, NULL);
		m->count = p.first;
		wanted = touches(rq).duplicate ? PBFT_MVCC_DUPLICATE_KEY : p.put_error ?: p.range_error;
		if (rq->type == PBFT_MVCC_PUT && !(rq->flags & PBFT_MVCC_IGNORE_LEASE) && rq->lease &&
		    !m->lease[rq->lease])
			wanted = PBFT_MVCC_LEASE_NOT_FOUND;
		if (!wanted && !err)
			run(&p, rq, res);
	}
	expect(m, err == wanted, "the error");
	m->revision += m->count > p.first;
	expect(m, err || res->revision == m->revision, "the final revision");
}
