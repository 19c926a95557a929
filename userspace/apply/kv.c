// SPDX-License-Identifier: GPL-2.0
/* The key-value store: a service that lets clients read and write the state itself. */
#include <errno.h>
#include "recent.h"

static void put_code(struct pbft_op *op, enum pbft_kv_code code)
{
	/* This cannot fail, because the empty result buffer holds PBFT_OP_MAX bytes. */
	pbft_kv_write_u8(&op->result, code);
}

/*
 * @op has just stored or deleted a key. Give the kernel's read cache the result of a GET of that
 * key. Do so only if the cluster runs the kv service itself, because another service that builds on
 * kv may answer a GET differently.
 */
static void offer_get(const struct pbft_op *op, const struct pbft_kv_parsed *p, bool stored)
{
	struct pbft_kv_writer w;
	int len;

	if (pbft_service_of(op->st) != &pbft_service_kv || !pbft_offer_write_begin(op, &w))
		return;
	len = pbft_kv_get(w.out, w.cap, p->key, p->klen);
	if (len < 0)
		return;
	w.len = len;
	if (!pbft_kv_write_u8(&w, stored ? PBFT_KV_OK : PBFT_KV_NOT_FOUND) &&
	    (!stored || !pbft_kv_write_string(&w, p->value, p->vlen)))
		pbft_offer_write_end(op, &w, len);
}

static int put_value(struct pbft_op *op, const struct pbft_kv_parsed *p)
{
	int ret = pbft_op_put(op, p->key, p->klen, p->value, p->vlen);

	if (ret < 0)
		return ret;
	put_code(op, ret ? PBFT_KV_OK : PBFT_KV_INVALID);
	if (ret) {
		offer_get(op, p, true);
	} else {
		/*
		 * The store is full. Clients of earlier releases do not know PBFT_KV_FULL, so the
		 * result code is PBFT_KV_INVALID, and the reason follows in a second byte, which
		 * they ignore.
		 */
		pbft_kv_write_u8(&op->result, PBFT_KV_FULL);
		op->status = PBFT_ST_APP_ERROR;
	}
	return 0;
}

static int get(struct pbft_op *op, const struct pbft_kv_parsed *p)
{
	MDB_val v;
	int err = pbft_op_get(op, p->key, p->klen, &v);

	if (err && err != -ENOENT)
		return err;
	put_code(op, err ? PBFT_KV_NOT_FOUND : PBFT_KV_OK);
	if (!err)
		pbft_kv_write_string(&op->result, v.mv_data, v.mv_size);
	return 0;
}

static int delete(struct pbft_op *op, const struct pbft_kv_parsed *p)
{
	int ret = pbft_op_delete(op, p->key, p->klen);

	if (ret < 0 && ret != -ENOENT)
		return ret;
	if (ret > 0)
		offer_get(op, p, false);
	put_code(op, ret < 0 ? PBFT_KV_NOT_FOUND : PBFT_KV_OK);
	return 0;
}

static int cas(struct pbft_op *op, const struct pbft_kv_parsed *p)
{
	MDB_val v;
	int err = pbft_op_get(op, p->key, p->klen, &v);
	bool have = !err;

	if (err && err != -ENOENT)
		return err;
	if (have == p->have_old &&
	    (!have || (v.mv_size == p->olen && !memcmp(v.mv_data, p->old, p->olen))))
		return put_value(op, p);
	put_code(op, PBFT_KV_CONFLICT);
	pbft_kv_write_u8(&op->result, have);
	if (have)
		pbft_kv_write_string(&op->result, v.mv_data, v.mv_size);
	return 0;
}

static bool put_pair(struct pbft_kv_writer *w, const MDB_val *k, const MDB_val *v)
{
	if (w->cap - w->len < 8 + k->mv_size + v->mv_size)
		return false;
	pbft_kv_write_string(w, k->mv_data, k->mv_size);
	pbft_kv_write_string(w, v->mv_data, v->mv_size);
	return true;
}

static int list(struct pbft_op *op, const struct pbft_kv_parsed *p)
{
	struct pbft_pairs pairs;
	u32 count = 0;
	MDB_val k, v;
	int ret = pbft_pairs_start(op, &pairs, p->key, p->klen, p->from, p->flen);

	if (ret)
		return ret;
	put_code(op, PBFT_KV_OK);
	pbft_kv_write_u8(&op->result, 0);
	while ((ret = pbft_pairs_next(&pairs, &k, &v)) > 0) {
		if (count == p->limit || !put_pair(&op->result, &k, &v)) {
			op->result.out[1] = 1;	/* set the "more pairs remain" flag */
			break;
		}
		count++;
	}
	pbft_pairs_end(&pairs);
	return min(ret, 0);
}

static int echo(struct pbft_op *op, const struct pbft_kv_parsed *p)
{
	put_code(op, PBFT_KV_OK);
	memset(op->result.out + op->result.len, 0, p->limit);
	op->result.len += p->limit;
	return 0;
}

static int execute(const struct pbft_service_ops *s, struct pbft_op *op)
{
	struct pbft_kv_parsed p;
	const bool valid = !pbft_kv_parse(&p, op->data, op->len);

	if (op->read && !(valid && (p.op == PBFT_KV_GET || p.op == PBFT_KV_LIST ||
				    p.op == PBFT_KV_ECHO))) {
		op->order = true;
		return 0;
	}
	if (!valid) {
		put_code(op, PBFT_KV_INVALID);
		op->status = PBFT_ST_APP_ERROR;
		return 0;
	}
	switch (p.op) {
	case PBFT_KV_PUT:
		return put_value(op, &p);
	case PBFT_KV_GET:
		return get(op, &p);
	case PBFT_KV_DELETE:
		return delete(op, &p);
	case PBFT_KV_CAS:
		return cas(op, &p);
	case PBFT_KV_LIST:
		return list(op, &p);
	default:
		return echo(op, &p);
	}
}

const struct pbft_service_ops pbft_service_kv = {
	.name = "kv",
	.reads = true,
	.confines = true,
	.execute = execute,
};
