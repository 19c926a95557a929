// SPDX-License-Identifier: GPL-2.0
/*
 * Executes the operations of the plain key-value store (GET, PUT, ...) on the keys of the service
 * mvcc. A write creates a revision, can be watched, and detaches the key from its lease. A read
 * that meets a key or value beyond the plain store's size limits is refused, so that no data is
 * silently omitted.
 */
#include "mvcc.h"

/* Refuse @op with the reason @why. Call this before @op writes, because nothing is rolled back. */
static int refuse(struct pbft_op *op, enum pbft_kv_why why)
{
	op->result.len = 0;
	pbft_kv_write_u8(&op->result, PBFT_KV_INVALID);
	pbft_kv_write_u8(&op->result, why);
	op->status = PBFT_ST_APP_ERROR;
	return 0;
}

static int write_value(struct mvcc *m, const struct mvcc_version *v)
{
	if (v->vlen > PBFT_KV_VALUE_MAX)
		return refuse(m->op, PBFT_KV_MVCC);
	mvcc_put(m->out, v->vlen, 4);
	return mvcc_write_value(m, v, m->out);
}

static int get(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *v)
{
	const bool exists = mvcc_exists(m, key, v);

	mvcc_put(m->out, exists ? PBFT_KV_OK : PBFT_KV_NOT_FOUND, 1);
	return exists ? write_value(m, v) : 0;
}

static int put(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
	       const struct pbft_kv_parsed *p)
{
	const int ret = mvcc_put_key(m, key, old, (struct pbft_slice){ p->value, p->vlen }, 0);

	mvcc_put(m->out, PBFT_KV_OK, 1);
	return ret > 0 ? refuse(m->op, PBFT_KV_FULL) : ret;
}

static int delete(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old)
{
	mvcc_put(m->out, old->version ? PBFT_KV_OK : PBFT_KV_NOT_FOUND, 1);
	return old->version ? mvcc_append(m, key, old, NULL, 0) : 0;
}

static int cas(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
	       const struct pbft_kv_parsed *p)
{
	int order = !old->version == p->have_old, err = 0;

	if (!order && p->have_old)
		err = mvcc_compare_value(m, old, (struct pbft_slice){ p->old, p->olen }, &order);
	if (err || !order)
		return err ?: put(m, key, old, p);
	mvcc_put(m->out, PBFT_KV_CONFLICT, 1);
	mvcc_put(m->out, !!old->version, 1);
	return old->version ? write_value(m, old) : 0;
}

/*
 * Execute a LIST. If skipping deleted keys uses up the work limit before any key is listed, refuse
 * the operation. An empty partial result would not help, because the client resumes after the last
 * key that it received, and so would repeat the same request.
 */
static int list(struct mvcc *m, const struct pbft_kv_parsed *p)
{
	const struct pbft_slice prefix = { p->key, p->klen }, from = { p->from, p->flen };
	u8 end[PBFT_MVCC_KEY_MAX + 1];
	struct mvcc_range range;
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	u32 count = 0;
	int ret;

	pbft_mvcc_prefix(prefix, &range.key, &range.end, end);
	if (mvcc_cmp(from, range.key) > 0)
		range.key = from;
	ret = mvcc_walk_start(m, &w, &range);
	if (ret)
		return ret;
	mvcc_put(m->out, PBFT_KV_OK, 1);
	mvcc_put(m->out, false, 1);
	mvcc_begin_list(m);
	while ((ret = mvcc_walk_next(m, &w, &key, &v)) > 0) {
		const bool plain = key.len <= PBFT_KV_KEY_MAX && v.vlen <= PBFT_KV_VALUE_MAX;
		const bool exists = mvcc_exists(m, key, &v);
		const int spent = mvcc_charge_work(m, w.work) ?:
				  mvcc_charge_v3(m, exists && v.vlen ? MVCC_SEEK : 0);

		m->op->order = spent == MVCC_ORDER;
		if (!spent && (!exists || !mvcc_cmp(key, from)))
			continue;
		if (spent || count == p->limit || !plain ||
		    m->out->len + 8 + key.len + v.vlen > m->out->cap) {
			mvcc_patch(m->out, 1, true, 1);
			ret = count || !p->limit ? 0 : refuse(m->op, PBFT_KV_MVCC);
			break;
		}
		mvcc_put_string(m->out, key);
		ret = write_value(m, &v);
		if (ret)
			break;
		count++;
	}
	mvcc_walk_end(&w);
	return ret;
}

int mvcc_kv_execute(struct pbft_op *op)
{
	struct pbft_kv_parsed p;
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc m;
	u64 before;
	int err;

	/*
	 * The plain key-value store handles the operations that do not touch the state: malformed
	 * ones, ECHO, and writes that were sent as read-only requests.
	 */
	if (pbft_kv_parse(&p, op->data, op->len) || p.op == PBFT_KV_ECHO ||
	    (op->read && p.op != PBFT_KV_GET && p.op != PBFT_KV_LIST))
		return pbft_service_kv.execute(&pbft_service_kv, op);
	if (p.op == PBFT_KV_LIST)
		return mvcc_init(&m, op) ?: list(&m, &p);
	key = (struct pbft_slice){ p.key, p.klen };
	/*
	 * Answer a GET without mvcc_begin(), which reads the current revision. The result then
	 * depends only on its key, and stays in the read cache when other keys are written.
	 */
	if (p.op == PBFT_KV_GET)
		return mvcc_init(&m, op) ?: mvcc_head(&m, key, &v) ?: get(&m, key, &v);
	err = mvcc_begin(&m, op) ?: mvcc_head_to_write(&m, key, &v);
	if (err)
		return err;
	before = m.revision;
	/*
	 * Lift the work limit, because the operation's size already bounds its work. Exceeding the
	 * limit could return MVCC_BUSY (try again), which clients of the plain key-value store do
	 * not understand.
	 */
	m.work_max = U32_MAX;
	err = p.op == PBFT_KV_PUT ? put(&m, key, &v, &p) :
	      p.op == PBFT_KV_CAS ? cas(&m, key, &v, &p) : delete(&m, key, &v);
	mvcc_commit(&m);
	return err ?: mvcc_purge_after(&m, before) ?: mvcc_end(&m);
}
