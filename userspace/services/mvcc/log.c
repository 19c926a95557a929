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

/* List the events from *@at to @until that the client may read, and advance *@at. */
static int list_events(struct mvcc *m, struct mvcc_pos *at, struct mvcc_pos until, bool values)
{
	struct pbft_pairs pairs;
	struct mvcc_event e;
	struct mvcc_key k;
	MDB_val key, value;
	u32 work = 0;
	int ret = mvcc_scan(m, &pairs, mvcc_key_pos(&k, MVCC_EVENT, *at), 1);

	*at = until;
	while (!ret && (ret = pbft_pairs_next(&pairs, &key, &value)) > 0) {
		ret = mvcc_decode_event(m, &key, &value, &e);
		if (ret || !mvcc_before(e.v.pos, until))
			break;
		work += MVCC_STEP;
		if (work > m->budget || (e.key.len && mvcc_may_key(m, PBFT_ACCESS_READ, e.key) &&
					 !add_event(m, &e, values))) {
			*at = e.v.pos;
			break;
		}
	}
	pbft_pairs_end(&pairs);
	mvcc_count_work(m, MVCC_SEEK + work);
	return ret;
}

int mvcc_op_log(struct mvcc *m, struct mvcc_reader *r)
{
	const size_t start = m->out->len;
	const u8 flags = mvcc_get(r, 1);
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
	ret = list_events(m, &at, until, flags & MVCC_LOG_VALUES);
	mvcc_patch(m->out, start, at.rev, 8);
	mvcc_patch(m->out, start + 8, at.index, 4);
	return ret;
}
