// SPDX-License-Identifier: GPL-2.0
/* The requests that cannot be part of a transaction: compaction, leases and the status. */
#include "priv.h"

static int send_from(struct mvcc_call *c, struct pbft_slice from);

static void add_listed(struct mvcc_call *c, struct pbft_slice name)
{
	struct pbft_mvcc_response *res = &c->response;
	u64 id = 0;
	s64 *ids;

	if (c->rq.type == PBFT_MVCC_LEASE) {
		mvcc_append_version(&c->arena, res, (struct pbft_mvcc_kv){
			.key = name, .value = { "", 0 }, .lease = res->lease,
		});
		return;
	}
	for (size_t i = 0; i < name.len; i++)
		id = id << 8 | ((const u8 *)name.data)[i];
	ids = mvcc_grow(&c->arena, res->leases, res->n_leases, sizeof(*ids));
	if (ids) {
		res->leases = ids;
		ids[res->n_leases++] = id;
	}
}

/* Let the list continue after @name, and return whether that is valid. */
static bool continue_after(struct mvcc_call *c, struct pbft_slice name)
{
	if (!name.len || name.len >= MVCC_BOUND_MAX)
		return false;
	/* The copy ends with a zero byte, which makes it the next possible name. */
	c->list_from = (struct pbft_slice){ mvcc_copy(&c->arena, name).data, name.len + 1 };
	return true;
}

/* Decode a page of keys or lease ids. Return 0 at the end, 1 if more are coming, or -errno. */
static int decode_list(struct mvcc_call *c, struct mvcc_reader *r)
{
	const bool more = mvcc_get(r, 1);
	struct pbft_slice name = { "", 0 };

	while (r->left && !r->bad) {
		name = mvcc_get_string(r);
		add_listed(c, name);
	}
	return !more ? 0 : !r->bad && continue_after(c, name) ? 1 : -EBADMSG;
}

/* A page that has found only keys of a large deletion is refused as BUSY, and names the last one. */
static bool passes_deleted(struct mvcc_call *c, struct mvcc_reader *r)
{
	mvcc_get_bytes(r, 4 * sizeof(u64) + 1);
	return c->rq.type == PBFT_MVCC_LEASE && continue_after(c, mvcc_get_string(r));
}

static void continue_list(struct mvcc_call *c)
{
	if (mvcc_call_may_grow(c, false, continue_list) && send_from(c, c->list_from))
		mvcc_call_finish(c, -ENOMEM);
}

static int decode(struct mvcc_call *c, struct mvcc_reader *r)
{
	struct pbft_mvcc_response *res = &c->response;
	const u32 type = c->rq.type;

	res->revision = mvcc_get(r, 8);
	if (type == PBFT_MVCC_GRANT || type == PBFT_MVCC_RENEW || type == PBFT_MVCC_LEASE) {
		res->lease = mvcc_get(r, 8);
		res->ttl = mvcc_get(r, 8);
		res->granted_ttl = mvcc_get(r, 8);
		/* The lease may have ended since the previous page of its keys. */
		res->n_kvs = res->ttl < 0 ? 0 : res->n_kvs;
	} else if (type == PBFT_MVCC_STATUS) {
		res->compacted = mvcc_get(r, 8);
		res->bytes = mvcc_get(r, 8);
		mvcc_get(r, 8);		/* where a watch can resume */
		res->full = r->left && mvcc_get(r, 1);
	}
	if (type == PBFT_MVCC_LEASES || (type == PBFT_MVCC_LEASE && c->rq.flags))
		return decode_list(c, r);
	return r->bad ? -EBADMSG : 0;
}

static void answered(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_call *c = to_call(t);
	const int more = err ? err == MVCC_BUSY && passes_deleted(c, r) : decode(c, r);

	if (err == MVCC_BUSY && !more)
		mvcc_call_retry(c);
	else if (more <= 0 || c->arena.err)
		mvcc_call_finish(c, c->arena.err ?: err ?: more);
	else
		continue_list(c);
}

static int send_from(struct mvcc_call *c, struct pbft_slice from)
{
	const struct pbft_mvcc_request *rq = &c->rq;
	enum mvcc_mode way = from.len ? MVCC_BULK : MVCC_READ;
	const u8 opcode = rq->type | (from.len > MVCC_SHORT_BOUND_MAX ? MVCC_LONG : 0) |
			  (rq->flags ? MVCC_ALONE : 0);
	u8 buf[MVCC_LONG_FIELDS_MAX];
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };

	switch (rq->type) {
	case PBFT_MVCC_COMPACT:
		mvcc_put(&w, rq->revision, 8);
		way = MVCC_ORDERED;
		break;
	case PBFT_MVCC_GRANT:
		mvcc_put(&w, rq->lease, 8);
		mvcc_put(&w, rq->ttl, 8);
		way = MVCC_RENEWAL;
		break;
	case PBFT_MVCC_RENEW:
	case PBFT_MVCC_REVOKE:
		mvcc_put(&w, rq->lease, 8);
		way = MVCC_RENEWAL;
		break;
	case PBFT_MVCC_LEASE:
		mvcc_put(&w, rq->lease, 8);
		mvcc_put(&w, rq->flags, 1);
		mvcc_put_string(&w, from);
		break;
	case PBFT_MVCC_LEASES:
		mvcc_put_string(&w, from);
		break;
	default:
		mvcc_put(&w, 0, 8);
	}
	return mvcc_send(&c->task, way, opcode, &w, answered, NULL);
}

int mvcc_admin_send(struct mvcc_call *c)
{
	if (c->rq.flags & ~(c->rq.type == PBFT_MVCC_LEASE ? PBFT_MVCC_KEYS_ONLY : 0))
		return -EINVAL;
	return send_from(c, (struct pbft_slice){ "", 0 });
}
