// SPDX-License-Identifier: GPL-2.0
/*
 * Executes RANGE, PUT, DELETE and TXN requests. Each top-level request is atomic, and creates one
 * revision if it changes anything. A transaction first evaluates its comparisons and those of the
 * nested transactions in the chosen branches, and only then runs any request.
 */
#include <stdio.h>
#include <stdlib.h>

#include "apply/recent.h"
#include "mvcc.h"

/*
 * Maximum number of bytes that one request adds to the result, apart from the keys that it lists.
 */
#define ENTRY_RESULT	32
/* Upper bound on the bytes that a put stores beside key and value. */
#define RECORD_OVERHEAD	192
/* A put that keeps its value stores bytes that its client has not sent. This many cost one unit. */
#define COPIED_PER_UNIT	16

struct run {
	struct mvcc *m;
	struct mvcc_requests *rq;
	/*
	 * The error of a RANGE in this transaction. As in etcd, the error of a PUT takes
	 * precedence.
	 */
	int range_error;
};

/* ---- comparisons ----------------------------------------------------------------- */

static s64 number_of(const struct mvcc_version *v, u8 field)
{
	switch (field) {
	case PBFT_MVCC_VERSION:
		return v->version;
	case PBFT_MVCC_CREATE_REVISION:
		return v->create;
	case PBFT_MVCC_MOD_REVISION:
		return v->pos.rev;
	default:
		return v->lease;
	}
}

static int compare_version(struct mvcc *m, const struct mvcc_entry *e, const struct mvcc_version *v,
			   bool *holds)
{
	const s64 number = number_of(v, e->field), operand = e->number;
	int order = (number > operand) - (number < operand);
	const int ret = e->field == PBFT_MVCC_VALUE ? mvcc_compare_value(m, v, e->value, &order) : 0;

	*holds = e->relation == PBFT_MVCC_EQUAL ? !order :
		 e->relation == PBFT_MVCC_GREATER ? order > 0 :
		 e->relation == PBFT_MVCC_LESS ? order < 0 : order;
	return ret;
}

static int compare(struct mvcc *m, const struct mvcc_entry *e, bool *holds)
{
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	bool found = false;
	int more = 0, ret = mvcc_charge_work(m, MVCC_SEEK) ?: mvcc_walk_start(m, &w, &e->range);

	if (ret)
		return ret;
	while (!ret && *holds && (more = mvcc_walk_next(m, &w, &key, &v)) > 0) {
		const bool exists = mvcc_exists(m, key, &v);

		found |= exists;
		ret = mvcc_charge_work(m, w.work);
		if (!ret && exists)
			ret = compare_version(m, e, &v, holds);
	}
	mvcc_walk_end(&w);
	if (ret || more < 0 || found)
		return ret ?: min(more, 0);
	*holds = false;
	return e->field == PBFT_MVCC_VALUE ? 0 :
	       compare_version(m, e, &(struct mvcc_version){ 0 }, holds);
}

static u32 branch_start(const struct mvcc_entry *txn)
{
	return txn->succeeded ? txn->success : txn->failure;
}

static u32 branch_end(const struct mvcc_entry *txn)
{
	return txn->succeeded ? txn->failure : txn->end;
}

static int choose_path(struct run *run, u32 index)
{
	struct mvcc_entry *entry = run->rq->entry, *e = &entry[index];
	int ret = 0;

	if (e->type != PBFT_MVCC_TXN)
		return run->m->op->read && e->type != PBFT_MVCC_RANGE ? MVCC_ORDER : 0;
	e->succeeded = true;
	for (u32 i = index + 1; !ret && e->succeeded && i < e->success; i++)
		ret = compare(run->m, &entry[i], &e->succeeded);
	for (u32 i = branch_start(e); !ret && i < branch_end(e); i = entry[i].end)
		ret = choose_path(run, i);
	return ret;
}

/* ---- requests ---------------------------------------------------------------------- */

static int write_page(struct run *run, const struct mvcc_entry *e, struct mvcc_pos at)
{
	const u32 flags = e->flags & (MVCC_RANGE_FLAGS | MVCC_SELECT);
	struct mvcc_reader selection = { e->value.data, e->value.len, false };
	struct mvcc_query q = { .range = e->range, .at = at, .flags = flags, .limit = e->limit };
	/*
	 * Reserve space in the result for this request, for the requests after it, and for the
	 * transactions that enclose it.
	 */
	const u32 entries = 1 + min_t(u32, run->rq->count - e->end, PBFT_MVCC_LONG_LIST_MAX) +
			    PBFT_MVCC_DEPTH_MAX;

	q.present = !e->number && !mvcc_before(at, mvcc_present(run->m));
	if (flags & MVCC_SELECT)
		q.selection = mvcc_get_selection(&selection);
	mvcc_put_pos(run->m->out, at);
	return mvcc_write_page(run->m, &q,
			       entries * ENTRY_RESULT + run->rq->denied * PBFT_ROLE_REFUSAL_MAX);
}

static int run_range(struct run *run, const struct mvcc_entry *e)
{
	struct mvcc *m = run->m;
	const u64 revision = e->number;
	u64 resume;
	int ret;

	if (!revision)
		return write_page(run, e, mvcc_present(m));
	ret = revision < m->meta.compacted ? PBFT_MVCC_COMPACTED :
	      mvcc_check_skipped(m, revision, &resume) ?:
	      revision > m->revision ? PBFT_MVCC_FUTURE_REVISION : 0;
	if (!ret)
		return write_page(run, e, (struct mvcc_pos){ revision + 1, 0 });
	if (ret > 0 && !run->range_error)
		run->range_error = ret;
	return min(ret, 0);
}

int mvcc_put_key(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		 struct pbft_slice value, u64 lease)
{
	const u32 pieces = 1 + value.len / MVCC_PIECE;

	return (lease && lease != old->lease ? mvcc_lease_check(m, lease) : 0) ?:
	       mvcc_check_space(m, (3 + mvcc_is_long(key)) * key.len + value.len +
				   pieces * RECORD_OVERHEAD) ?:
	       mvcc_charge_work(m, MVCC_WRITE + mvcc_key_work(key.len) + value.len / 256) ?:
	       mvcc_append(m, key, old, &value, lease);
}

/*
 * Put @key again with its current value. Copy the value first, because a write invalidates pointers
 * into the database.
 */
static int put_same_value(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
			  u64 lease)
{
	struct pbft_kv_writer w = { malloc(old->vlen + 1), old->vlen, 0 };
	int ret;

	if (!w.out)
		return pbft_store_no_memory(m->op->st, "a value");
	ret = mvcc_write_value(m, old, &w) ?:
	      mvcc_put_key(m, key, old, (struct pbft_slice){ w.out, w.len }, lease);
	free(w.out);
	return ret;
}

static int run_put(struct mvcc *m, const struct mvcc_entry *e)
{
	struct mvcc_version old;
	const int err = mvcc_head_to_write(m, e->range.key, &old);
	const u64 lease = e->flags & PBFT_MVCC_IGNORE_LEASE ? old.lease : e->number;

	if (err)
		return err;
	if (e->flags & (PBFT_MVCC_IGNORE_VALUE | PBFT_MVCC_IGNORE_LEASE) && !old.version)
		return PBFT_MVCC_KEY_NOT_FOUND;
	if (e->flags & PBFT_MVCC_IGNORE_VALUE)
		return mvcc_charge_v3(m, old.vlen / COPIED_PER_UNIT) ?:
		       put_same_value(m, e->range.key, &old, lease);
	return mvcc_put_key(m, e->range.key, &old, e->value, lease);
}

static int run_delete(struct mvcc *m, const struct mvcc_entry *e)
{
	const u32 before = m->deleted;
	const int ret = mvcc_delete_range(m, &e->range);

	mvcc_put(m->out, m->deleted - before, 4);
	return ret;
}

static int run_entry(struct run *run, u32 index)
{
	const struct mvcc_entry *entry = run->rq->entry, *e = &entry[index];
	struct mvcc *m = run->m;
	int ret = e->flags & PBFT_MVCC_PREV_KV ? write_page(run, e, mvcc_present(m)) : 0;

	if (ret)
		return ret;
	switch (e->type) {
	case PBFT_MVCC_RANGE:
		ret = run_range(run, e);
		break;
	case PBFT_MVCC_PUT:
		ret = run_put(m, e);
		break;
	case PBFT_MVCC_DELETE:
		ret = run_delete(m, e);
		break;
	default:
		mvcc_put(m->out, e->succeeded, 1);
		for (u32 i = branch_start(e); !ret && i < branch_end(e); i = entry[i].end)
			ret = run_entry(run, i);
	}
	mvcc_put(m->out, mvcc_revision(m), 8);
	return ret;
}

/*
 * Return the error to report for the request @e. If a PUT outside a transaction has failed because
 * its key does not exist, and its lease does not exist either, report the missing lease, as etcd
 * does.
 */
static int put_error(struct mvcc *m, const struct mvcc_entry *e, int error)
{
	int ret;

	if (error != PBFT_MVCC_KEY_NOT_FOUND || e->type != PBFT_MVCC_PUT || !e->number ||
	    e->flags & PBFT_MVCC_IGNORE_LEASE)
		return error;
	ret = mvcc_lease_check(m, e->number);
	return ret && ret != PBFT_MVCC_LEASE_FULL ? ret : error;
}

static int check_bounds(struct mvcc *m, const struct mvcc_requests *rq, u32 index)
{
	int ret = 0;

	for (u32 i = index; !ret && i < rq->entry[index].end; i++)
		ret = mvcc_check_truncation(m, &rq->entry[i].range);
	return ret;
}

/* Run the top-level request at @index, and roll back its writes if it is refused. */
static int run_atomically(struct mvcc *m, struct mvcc_requests *rq, u32 index)
{
	struct run run = { m, rq, 0 };
	struct pbft_store *st = m->op->st;
	struct pbft_op_savepoint start;
	int ret;

	mvcc_begin_request(m);
	ret = mvcc_check_request(m, &rq->entry[index]) ?: check_bounds(m, rq, index) ?:
	      mvcc_check_duplicates(m, rq, index) ?: choose_path(&run, index);
	if (ret || m->op->read)
		return ret ?: run_entry(&run, index) ?: run.range_error;
	pbft_store_op_begin(st, &start);
	ret = put_error(m, &rq->entry[index], run_entry(&run, index)) ?: run.range_error;
	if (ret > 0) {
		ret = pbft_store_op_rollback(st, &start) ?: mvcc_deletion_load(m) ?: ret;
		if (m->next.index)
			pbft_offer_no_writes(m->op);
		m->next.index = 0;
	}
	pbft_store_op_end(st, &start);
	mvcc_commit(m);
	return ret == MVCC_BUSY && m->to_count ? mvcc_census_advance(m, m->to_count) ?: ret : ret;
}

/*
 * Execute a list of independent requests. For each, the result has a length-prefixed string with
 * its result code and, if that is 0, its fields.
 */
int mvcc_op_requests(struct mvcc *m, struct mvcc_reader *r)
{
	struct mvcc_requests rq;
	int ret = mvcc_parse(m, &rq, r);

	if (!ret)
		mvcc_find_denied(m, &rq);
	for (u32 i = 0; !ret && i < rq.count; i = rq.entry[i].end) {
		const size_t start = m->out->len;

		m->out->len += 5;
		ret = run_atomically(m, &rq, i);
		if (ret < 0 || ret == MVCC_ORDER)
			break;
		if (ret && ret != PBFT_MVCC_DENIED)
			m->out->len = start + 5;
		mvcc_patch(m->out, start, m->out->len - start - 4, 4);
		mvcc_patch(m->out, start + 4, ret, 1);
		if (!ret && m->op->read && rq.count == 1)
			mvcc_offer_range(m, rq.entry);
		ret = 0;
	}
	return ret;
}
