// SPDX-License-Identifier: GPL-2.0
/*
 * Executes SEAL and RECEIPT, which append to the ledger's tree. The replicas have no common secret,
 * so the salts come from the client, who may read those values anyway.
 */
#include "services/mvcc/ledger.h"

#define VALUE_PIECES	DIV_ROUND_UP(PBFT_MVCC_VALUE_MAX, MVCC_PIECE)

static u32 entry_work(struct pbft_slice key, u32 vlen)
{
	return 2 * MVCC_WRITE + key.len / 8 + vlen / 32;
}

/* Describe the event @e, which may point into the state, as must then the @entry. */
static int describe(struct mvcc *m, const struct mvcc_event *e, const void *salt,
		    struct pbft_ledger_entry *entry)
{
	struct pbft_iov piece[1 + VALUE_PIECES] = { { salt, PBFT_DIGEST_LEN } };
	struct pbft_slice bytes = e->piece;
	u32 count = 1;

	for (u32 at = 0; at < e->v.vlen; at += MVCC_PIECE) {
		const int err = at < e->piece.len ? 0 : mvcc_piece_at(m, &e->v, at, &bytes);

		if (err)
			return err;
		piece[count++] = (struct pbft_iov){ bytes.data, bytes.len };
	}
	entry->kind = e->v.version ? PBFT_ENTRY_PUT : PBFT_ENTRY_DELETE;
	entry->revision = e->v.pos.rev;
	entry->key = e->key;
	pbft_hash(&entry->commitment, piece, count);
	return mvcc_decode_author(&entry->author, e->author) ? 0 : mvcc_damaged(m);
}

struct sealing {
	struct pbft_frontier *frontier;
	const struct pbft_digest *seed;
};

static int seal_event(struct mvcc *m, const struct mvcc_event *e, u32 *work, void *arg)
{
	const struct sealing *s = arg;
	struct pbft_entry_text text;
	struct pbft_ledger_entry entry;
	int err;

	if (*work >= MVCC_PAGE_WORK)
		return 1;
	*work += e->key.len ? entry_work(e->key, e->v.vlen) : MVCC_STEP;
	if (!e->key.len)
		return 0;
	err = describe(m, e, pbft_entry_salt(s->seed, e->v.pos).b, &entry);
	if (!err)
		pbft_frontier_add(s->frontier, pbft_entry_print(&text, &entry));
	return err;
}

static int seal(struct mvcc *m, struct mvcc_tree *t, const struct pbft_digest *seed)
{
	struct mvcc_tree before;
	int err = 0;

	if (t->sealed.rev < m->meta.compacted) {
		t->sealed = (struct mvcc_pos){ m->meta.compacted, 0 };
		err = mvcc_tree_add_remark(m, t, PBFT_ENTRY_GAP, m->meta.compacted);
	}
	before = *t;
	if (!err && mvcc_before(t->sealed, mvcc_complete_until(m)))
		err = mvcc_walk_events(m, &t->sealed, mvcc_complete_until(m), seal_event,
				       &(struct sealing){ &t->frontier, seed });
	if (!err && t->frontier.size != before.frontier.size)
		err = mvcc_tree_note_run(m, &before, t, seed);
	return err ?: mvcc_tree_store(m, t) ?: mvcc_tree_offer(m, t);
}

/* A full store refuses no SEAL, because its owner wants to archive the history before compacting it. */
int mvcc_op_seal(struct mvcc *m, struct mvcc_reader *r)
{
	const struct pbft_slice bytes = mvcc_get_bytes(r, PBFT_DIGEST_LEN);
	struct pbft_digest seed;
	struct mvcc_tree t;
	int ret = !mvcc_get_done(r) ? PBFT_MVCC_MALFORMED : mvcc_check_auditor(m);

	if (ret || m->op->read || m->small)
		return ret ?: m->op->read ? MVCC_ORDER : MVCC_BUSY;
	memcpy(seed.b, bytes.data, sizeof(seed.b));
	ret = mvcc_tree_load(m, &t) ?: seal(m, &t, &seed);
	if (ret)
		return ret;
	mvcc_put(m->out, m->revision, 8);
	mvcc_put(m->out, t.sealed.rev, 8);
	pbft_frontier_put(m->out, &t.frontier);
	return 0;
}

/* The record is purged with a revision of its own, so it does not wait for somebody's next write. */
static int add_receipt(struct mvcc *m, struct mvcc_tree *t, const struct mvcc_version *v,
		       const void *salt, u32 payer)
{
	const bool all_sealed = t->sealed.rev > m->revision;
	struct pbft_entry_text text;
	struct pbft_ledger_entry entry;
	struct mvcc_event e;
	struct span line;
	int err = mvcc_add_empty_revision(m) ?: mvcc_event(m, v->pos, &e) ?: describe(m, &e, salt, &entry);

	if (err)
		return err == -ENOENT ? mvcc_damaged(m) : err;
	entry.kind = PBFT_ENTRY_HOLDS;
	entry.held_revision = m->revision;
	entry.held_time = m->op->time;
	line = pbft_entry_print(&text, &entry);
	mvcc_put_pos(m->out, v->pos);
	mvcc_put(m->out, v->vlen, 4);
	pbft_frontier_put(m->out, &t->frontier);
	mvcc_put_bytes(m->out, line.s, line.len);
	if (all_sealed)
		t->sealed = m->next;
	return mvcc_tree_add_line(m, t, line, payer) ?: mvcc_tree_store(m, t) ?: mvcc_tree_offer(m, t);
}

int mvcc_op_receipt(struct mvcc *m, struct mvcc_reader *r)
{
	const u32 payer = pbft_store_key_owner(m->op->st, m->op->client);
	const struct pbft_slice key = mvcc_get_string(r), salt = mvcc_get_bytes(r, PBFT_DIGEST_LEN);
	struct mvcc_version v;
	struct mvcc_tree t;
	int ret;

	if (!mvcc_get_done(r) || key.len > m->key_max)
		return PBFT_MVCC_MALFORMED;
	if (!key.len)
		return PBFT_MVCC_EMPTY_KEY;
	ret = mvcc_check_range(m, PBFT_ACCESS_READ, &(struct mvcc_range){ key, { "", 0 } }) ?:
	      m->op->read ? MVCC_ORDER : mvcc_head(m, key, &v);
	if (ret || !mvcc_exists(m, key, &v))
		return ret ?: PBFT_MVCC_KEY_NOT_FOUND;
	return mvcc_charge_work(m, 2 * MVCC_SEEK + entry_work(key, v.vlen)) ?: mvcc_tree_load(m, &t) ?:
	       mvcc_tree_check_room(m, &t, payer) ?: add_receipt(m, &t, &v, salt.data, payer);
}
