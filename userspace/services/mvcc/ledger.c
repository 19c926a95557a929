// SPDX-License-Identifier: GPL-2.0
/*
 * Stores the ledger's tree. The state has its head, and a record for each append from which a client
 * can rebuild the entries. Such a record begins with the revision with which it is purged, the client
 * that pays for it, the number of its entries, and the frontier before them. A line follows, or else
 * the bounds of a run of events, and the seed of their salts.
 *
 * A run is purged with its first event, so that no salt outlives its value.
 */
#include "ledger.h"

#define RECORD_MAX	(16 + PBFT_FRONTIER_MAX + PBFT_ENTRY_MAX)
/* Receipts may take a sixteenth of the store's limit, or this much until the voters agree on one. */
#define RECEIPT_BYTES	(4u << 20)

int mvcc_tree_load(struct mvcc *m, struct mvcc_tree *t)
{
	struct mvcc_reader r;
	struct mvcc_key k;
	MDB_val v = {};
	const int err = mvcc_load(m, mvcc_key(&k, MVCC_TREE), &v);

	r = (struct mvcc_reader){ v.mv_data, v.mv_size, false };
	t->restored = mvcc_get(&r, 8);
	t->base = mvcc_get(&r, 8);
	t->receipt_bytes = mvcc_get(&r, 8);
	t->sealed = mvcc_get_pos(&r);
	pbft_frontier_get(&r, &t->frontier);
	if (err != -ENOENT && (err || !mvcc_get_done(&r)))
		return err ?: mvcc_damaged(m);
	if (err || t->restored != m->restored) {
		t->restored = m->restored;
		t->base += t->frontier.size;
		t->frontier.size = 0;
		t->sealed = (struct mvcc_pos){ 2, 0 };	/* revision 1 is the empty store */
	}
	return 0;
}

int mvcc_tree_store(struct mvcc *m, const struct mvcc_tree *t)
{
	u8 record[sizeof(*t)];
	struct pbft_kv_writer w = { record, sizeof(record), 0 };
	struct mvcc_key k;

	mvcc_put(&w, t->restored, 8);
	mvcc_put(&w, t->base, 8);
	mvcc_put(&w, t->receipt_bytes, 8);
	mvcc_put_pos(&w, t->sealed);
	pbft_frontier_put(&w, &t->frontier);
	mvcc_count_work(m, MVCC_WRITE);
	return mvcc_store(m, mvcc_key(&k, MVCC_TREE), record, w.len);
}

int mvcc_tree_offer(struct mvcc *m, const struct mvcc_tree *t)
{
	const struct pbft_statement head = pbft_frontier_head(&t->frontier);

	return buf_add(&m->op->st->apply->tree_heads, &head, sizeof(head)) ?
	       pbft_store_no_memory(m->op->st, "the ledger") : 0;
}

/* ---- the room for receipts ------------------------------------------------------------- */

static int load_bytes_of(struct mvcc *m, struct mvcc_key *k, u32 payer, u64 *bytes)
{
	const int err = mvcc_load_numbers(m, mvcc_key_number(mvcc_key(k, MVCC_RECEIPTS), payer, 4),
					  bytes, 1);

	return err == -ENOENT ? 0 : err;
}

static int charge(struct mvcc *m, struct mvcc_tree *t, u32 payer, s64 change)
{
	struct mvcc_key k;
	u64 bytes;
	int err;

	if (!payer)
		return 0;
	err = load_bytes_of(m, &k, payer, &bytes);
	t->receipt_bytes += change;
	bytes += change;
	return err ?: bytes ? mvcc_store_numbers(m, &k, &bytes, 1) : mvcc_erase(m, &k);
}

/* A client may take half of what the others leave, so it cannot keep them from getting receipts. */
int mvcc_tree_check_room(struct mvcc *m, const struct mvcc_tree *t, u32 payer)
{
	const struct pbft_store *st = m->op->st;
	const u64 room = st->apply->limit_replicated ? st->limit / 16 : RECEIPT_BYTES;
	struct mvcc_key k;
	u64 own;
	const int err = load_bytes_of(m, &k, payer, &own);

	return err ?: t->receipt_bytes + own >= room ? MVCC_NO_RECEIPTS :
	       mvcc_is_full(m) ? PBFT_MVCC_NO_SPACE : 0;
}

/* ---- the records of appends ------------------------------------------------------------ */

static struct mvcc_key *key_of(struct mvcc_key *k, enum mvcc_record type, const struct mvcc_tree *t,
			       u64 index)
{
	return mvcc_key_number(mvcc_key(k, type), t->base + index, 8);
}

static void begin_record(struct pbft_kv_writer *w, u64 revision, u32 payer, u32 count,
			 const struct mvcc_tree *before)
{
	mvcc_put(w, revision, 8);
	mvcc_put(w, payer, 4);
	mvcc_put(w, count, 4);
	pbft_frontier_put(w, &before->frontier);
}

int mvcc_tree_add_line(struct mvcc *m, struct mvcc_tree *t, struct span line, u32 payer)
{
	u8 record[RECORD_MAX];
	struct pbft_kv_writer w = { record, sizeof(record), 0 };
	struct mvcc_key k;

	begin_record(&w, m->revision, payer, 1, t);
	mvcc_put_bytes(&w, line.s, line.len);
	key_of(&k, MVCC_LINE, t, t->frontier.size);
	pbft_frontier_add(&t->frontier, line);
	mvcc_count_work(m, 4 * MVCC_WRITE);
	return mvcc_store(m, &k, record, w.len) ?: charge(m, t, payer, w.len);
}

int mvcc_tree_add_remark(struct mvcc *m, struct mvcc_tree *t, enum pbft_entry_kind kind, u64 revision)
{
	struct pbft_ledger_entry e = { kind, revision, .author.time = m->op->time };
	struct pbft_entry_text text;
	u8 author[MVCC_AUTHOR_MAX];

	if (kind == PBFT_ENTRY_COMPACT)
		mvcc_decode_author(&e.author, mvcc_author(m, author));
	return mvcc_tree_add_line(m, t, pbft_entry_print(&text, &e), 0);
}

int mvcc_ledger_compacted(struct mvcc *m, u64 revision)
{
	struct mvcc_tree t;

	return mvcc_tree_load(m, &t) ?: mvcc_tree_add_remark(m, &t, PBFT_ENTRY_COMPACT, revision) ?:
	       mvcc_tree_store(m, &t);
}

int mvcc_tree_note_run(struct mvcc *m, const struct mvcc_tree *before, const struct mvcc_tree *t,
		       const struct pbft_digest *seed)
{
	u8 record[RECORD_MAX];
	struct pbft_kv_writer w = { record, sizeof(record), 0 };
	struct mvcc_key k;

	begin_record(&w, before->sealed.rev, 0, t->frontier.size - before->frontier.size, before);
	mvcc_put_pos(&w, before->sealed);
	mvcc_put_pos(&w, t->sealed);
	mvcc_put_bytes(&w, seed, sizeof(*seed));
	return mvcc_store(m, key_of(&k, MVCC_RUN, t, before->frontier.size), record, w.len);
}

struct append {
	u64 place;		/* the number in the record's key */
	u64 revision;
	u32 payer, count, size;
	struct pbft_slice rest;	/* from the frontier on */
};

static int decode(struct mvcc *m, const MDB_val *key, const MDB_val *value, struct append *a)
{
	struct mvcc_reader r = { value->mv_data, value->mv_size, false };

	a->place = mvcc_number_at(key, 1, 8);
	a->size = value->mv_size;
	a->revision = mvcc_get(&r, 8);
	a->payer = mvcc_get(&r, 4);
	a->count = mvcc_get(&r, 4);
	a->rest = mvcc_get_bytes(&r, r.left);
	return r.bad || !a->count || a->size > RECORD_MAX ? mvcc_damaged(m) : 0;
}

/* Get the first record of the type of @k, from @k on. Return 0, -ENOENT or a fatal -errno. */
static int load_from(struct mvcc *m, const struct mvcc_key *k, struct append *a)
{
	MDB_val key, value;

	return mvcc_first(m, k, 1, &key, &value) ?: decode(m, &key, &value, a);
}

static int purge(struct mvcc *m, enum mvcc_record type, u32 *budget)
{
	struct mvcc_tree t;
	struct mvcc_key k;
	struct append a;
	int err = 0;

	for (mvcc_key(&k, type); !err && *budget; --*budget) {
		err = load_from(m, &k, &a);
		if (err || a.revision >= m->meta.released)
			break;
		mvcc_count_work(m, MVCC_SEEK + MVCC_WRITE);
		err = mvcc_erase(m, mvcc_key_number(mvcc_key(&k, type), a.place, 8));
		if (!err && a.payer)
			err = mvcc_tree_load(m, &t) ?: charge(m, &t, a.payer, -(s64)a.size) ?:
			      mvcc_tree_store(m, &t);
	}
	return err == -ENOENT ? 0 : err;
}

int mvcc_ledger_purge(struct mvcc *m, u32 *budget)
{
	return purge(m, MVCC_RUN, budget) ?: purge(m, MVCC_LINE, budget);
}

/* ---- ENTRIES ---------------------------------------------------------------------------- */

int mvcc_check_auditor(struct mvcc *m)
{
	return mvcc_may_key(m, PBFT_ACCESS_READ, (struct pbft_slice){ "", 0 }) ? 0 :
	       mvcc_deny(m, PBFT_ACCESS_READ, "*, which an archive needs", NULL);
}

/* Get the first append from @index on, and its type. */
static int next_append(struct mvcc *m, const struct mvcc_tree *t, u64 index, struct append *a, u8 *type)
{
	struct mvcc_key k;
	struct append line;
	const int run = load_from(m, key_of(&k, MVCC_RUN, t, index), a);
	int err;

	*type = MVCC_RUN;
	if (run != -ENOENT && (run || a->place == t->base + index))
		return run;
	err = load_from(m, key_of(&k, MVCC_LINE, t, index), &line);
	if (err || (!run && a->place < line.place))
		return err == -ENOENT ? run : err;
	*a = line;
	*type = MVCC_LINE;
	return 0;
}

/*
 * List the appends whose first entry is from @index to @end. The result begins with the index at
 * which the next page begins. The client sees from the frontiers which entries are missing.
 */
int mvcc_op_entries(struct mvcc *m, struct mvcc_reader *r)
{
	const size_t start = m->out->len;
	u64 index = mvcc_get(r, 8);
	const u64 end = mvcc_get(r, 8);
	struct mvcc_tree t;
	struct append a;
	u8 type;
	int ret = !mvcc_get_done(r) ? PBFT_MVCC_MALFORMED : mvcc_check_auditor(m) ?: mvcc_tree_load(m, &t);

	if (ret || end > t.frontier.size)
		return ret ?: m->op->read ? MVCC_ORDER : PBFT_MVCC_FUTURE_REVISION;
	m->op->immutable = true;
	m->out->len += 8;
	while (index < end && m->budget >= 2 * MVCC_SEEK && m->out->cap - m->out->len > RECORD_MAX) {
		m->budget -= 2 * MVCC_SEEK;
		mvcc_count_work(m, 2 * MVCC_SEEK);
		ret = next_append(m, &t, index, &a, &type);
		if (ret || a.place - t.base >= end) {
			index = end;
			break;
		}
		index = a.place - t.base + a.count;
		if (a.revision < m->meta.released)
			continue;
		mvcc_put(m->out, type, 1);
		mvcc_put_string(m->out, a.rest);
	}
	mvcc_patch(m->out, start, index, 8);
	return ret == -ENOENT ? 0 : ret;
}
