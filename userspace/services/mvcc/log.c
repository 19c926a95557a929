// SPDX-License-Identifier: GPL-2.0
/* Records the author of each event, and answers LOG, which reads the events with their authors. */
#include "mvcc.h"

/* The key and the name are copied, because clients are renamed, rotated and revoked. */
struct pbft_slice mvcc_author(const struct mvcc *m, u8 *buf)
{
	const struct pbft_op *op = m->op;
	const struct pbft_cluster *c = op->st->members.now;
	const u32 client = m->is_tick ? 0 : pbft_store_key_owner(op->st, op->client);
	const struct pbft_node *node = c && client ? pbft_cluster_client(c, client) : NULL;
	const u8 *key = node ? node->public_key : op->open_key;
	const size_t name_len = node ? strlen(node->name) : 0;
	struct pbft_kv_writer w = { buf, MVCC_AUTHOR_MAX, 0 };

	mvcc_put(&w, op->time, 8);
	mvcc_put(&w, client, 4);
	mvcc_put(&w, !!key, 1);
	mvcc_put_bytes(&w, key, key ? 32 : 0);
	mvcc_put(&w, name_len, 1);
	mvcc_put_bytes(&w, node ? node->name : "", name_len);
	return (struct pbft_slice){ buf, mvcc_has(m, LEDGER) ? w.len : 0 };
}

struct mvcc_pos mvcc_complete_until(const struct mvcc *m)
{
	return mvcc_is_deleting(m) ? m->deletion[0].start : (struct mvcc_pos){ m->revision + 1, 0 };
}

/* Return false if the result has no room for @e. */
static bool add_event(struct mvcc *m, const struct mvcc_event *e, bool values)
{
	const bool inlined = values && e->v.vlen <= MVCC_LOG_INLINE;
	const size_t start = m->out->len;

	mvcc_put_pos(m->out, e->v.pos);
	mvcc_put(m->out, !e->v.version, 1);
	mvcc_put_string(m->out, e->key);
	mvcc_put_string(m->out, e->author);
	mvcc_put(m->out, e->v.vlen, 4);
	mvcc_put_bytes(m->out, e->piece.data, inlined ? e->piece.len : 0);
	if (m->out->len <= m->out->cap)
		return true;
	m->out->len = start;
	return false;
}

static int list_event(struct mvcc *m, const struct mvcc_event *e, u32 *work, void *flags)
{
	*work += MVCC_STEP;
	return *work > m->budget || (e->key.len && mvcc_may_key(m, PBFT_ACCESS_READ, e->key) &&
				     !add_event(m, e, *(u8 *)flags & MVCC_LOG_VALUES));
}

int mvcc_op_log(struct mvcc *m, struct mvcc_reader *r)
{
	const size_t start = m->out->len;
	u8 flags = mvcc_get(r, 1);
	struct mvcc_pos at = mvcc_get_pos(r), until = mvcc_get_pos(r);
	int ret;

	if (!mvcc_get_done(r) || flags & ~MVCC_LOG_VALUES || !mvcc_before(at, until))
		return PBFT_MVCC_MALFORMED;
	ret = mvcc_check_reached(m, until);
	if (ret || at.rev < m->meta.released)
		return ret ?: PBFT_MVCC_COMPACTED;
	if (mvcc_before(mvcc_complete_until(m), until))
		until = mvcc_complete_until(m);
	if (!mvcc_before(at, until))
		return MVCC_BUSY;
	m->out->len += 12;
	ret = mvcc_walk_events(m, &at, until, list_event, &flags);
	mvcc_patch(m->out, start, at.rev, 8);
	mvcc_patch(m->out, start + 8, at.index, 4);
	return ret;
}
