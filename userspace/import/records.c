// SPDX-License-Identifier: GPL-2.0
/*
 * Turns etcd's keys and leases into the records of the service mvcc, in the order of a snapshot. Each
 * key has one event, at its position in etcd. The records with values are made one at a time, and
 * all others are sorted in memory.
 */
#include <search.h>

#include "etcd.h"

/*
 * The store's revision is etcd's plus this gap, and the history is compacted up to it. That ends every
 * old watch, even one that has seen changes which etcd made after the snapshot.
 */
#define GAP	PBFT_IMPORT_GAP

struct record {
	u32 klen, vlen;
	u8 bytes[];
};

struct emitter {
	struct etcd *e;
	struct pbft_snap_consumer *c;
	struct pbft_snap_sum *sum;
	struct buf sorted;	/* pointers to the keys, in their order */
	struct buf records;	/* pointers to struct record */
	size_t emitted;
	u8 piece[MVCC_PIECE], event[MVCC_EVENT_MAX];
};

/* Add a copy of a record to em->records. If memory is short, set em->records.lost. */
static void add(struct emitter *em, const struct mvcc_key *k, const void *value, u32 len)
{
	struct record *r = malloc(sizeof(*r) + k->len + len);

	if (!r || buf_add(&em->records, &r, sizeof(r))) {
		em->records.lost = true;
		free(r);
		return;
	}
	*r = (struct record){ k->len, len };
	memcpy(mempcpy(r->bytes, k->b, k->len), value, len);
}

static void add_numbers(struct emitter *em, const struct mvcc_key *k, const u64 *number, u32 count)
{
	struct pbft_kv_writer w = { em->event, sizeof(em->event), 0 };

	for (u32 i = 0; i < count; i++)
		mvcc_put(&w, number[i], 8);
	add(em, k, w.out, w.len);
}

/* Add the heads of the @n sorted @keys, which belong to @node of the trie (services/mvcc/heads.c). */
static void add_heads(struct emitter *em, struct etcd_key **keys, size_t n, struct mvcc_pos node,
		      u32 level)
{
	for (size_t i = 0, count; i < n; i += count) {
		const struct mvcc_pos pos = keys[i]->v.pos;
		struct pbft_kv_writer w = { em->event, sizeof(em->event), 0 };
		struct mvcc_key k, next;

		mvcc_head_key(&k, node, level, keys[i]->key);
		count = 1;
		if (!mvcc_has_link(keys[i]->key, level)) {
			mvcc_encode_head(&w, &keys[i]->v);
			add(em, &k, w.out, w.len);
			continue;
		}
		while (i + count < n && mvcc_head_key(&next, node, level, keys[i + count]->key) &&
		       !pbft_key_cmp(k.b, k.len, next.b, next.len))
			count++;
		add_numbers(em, &k, (u64[]){ pos.rev, pos.index, count }, 3);
		add_heads(em, keys + i, count, pos, level + 1);
	}
}

static int compare_ids(const void *a, const void *b)
{
	return (*(const u64 *)a > *(const u64 *)b) - (*(const u64 *)a < *(const u64 *)b);
}

/* etcd keeps a key for ever if its lease is missing, so such a key gets none. */
static int add_leases(struct emitter *em, size_t n)
{
	struct etcd_lease *leases = (void *)em->e->leases.data, *l;
	struct etcd_key *key;
	struct mvcc_key k;

	list_for_each_entry(key, &em->e->keys, node) {
		l = n ? bsearch(&key->v.lease, leases, n, sizeof(*l), compare_ids) : NULL;
		key->v.lease = l ? l->id : 0;
		if (!l)
			continue;
		if (++l->l.keys > PBFT_MVCC_LEASE_KEYS_MAX)
			return bolt_refuse(&em->e->bolt, "has more than %u keys in the lease %llx",
					   PBFT_MVCC_LEASE_KEYS_MAX, (unsigned long long)l->id);
		l->l.key_work += mvcc_key_work(key->key.len);
		add(em, mvcc_attached_key(&k, l->id, key->key), key->key.data,
		    mvcc_is_long(key->key) ? key->key.len : 0);
	}
	for (size_t i = 0; i < n; i++) {
		l = &leases[i];
		add_numbers(em, mvcc_lease_key(&k, MVCC_LEASE, l->id), (u64 *)&l->l, MVCC_LEASE_NUMBERS);
		add(em, mvcc_deadline_key(&k, l->id, &l->l), "", 0);
	}
	return 0;
}

static void collect(const void *node, VISIT which, void *sorted)
{
	if (which == postorder || which == leaf)
		buf_add(sorted, node, sizeof(void *));
}

static int compare_records(const void *a, const void *b)
{
	const struct record *x = *(struct record * const *)a, *y = *(struct record * const *)b;

	return pbft_key_cmp(x->bytes, x->klen, y->bytes, y->klen);
}

/* Build and sort the records without users' values. @last is the event that sets the revision. */
static int prepare(struct emitter *em, struct etcd_key *last, size_t n_leases)
{
	const u64 revision = last->v.pos.rev;
	const struct mvcc_meta meta = { revision, revision, .purged_rev = revision };
	const int rc = add_leases(em, n_leases);
	struct mvcc_key k;

	buf_add(&em->sorted, &last, sizeof(last));
	twalk_r(em->e->tree, collect, &em->sorted);
	add_heads(em, (void *)em->sorted.data, em->sorted.len / sizeof(last), (struct mvcc_pos){ 0 }, 0);
	add_numbers(em, mvcc_key(&k, MVCC_META), (const u64 *)&meta, sizeof(meta) / sizeof(u64));
	if (rc || em->sorted.lost || em->records.lost)
		return rc ?: bolt_no_memory(&em->e->bolt);
	qsort(em->records.data, em->records.len / sizeof(void *), sizeof(void *), compare_records);
	return 0;
}

static int emit(struct emitter *em, const u8 *key, u32 klen, const u8 *value, u32 vlen)
{
	struct pbft_snap_entry entry = { .type = PBFT_SNAP_PAIR, .e = { key, value, klen, vlen } };
	const struct bolt *b = &em->e->bolt;
	const int rc = pbft_snap_sum_add(em->sum, &entry);

	if (rc)
		return rc == -ENOMEM ? bolt_no_memory(b) : bolt_refuse(b, "cannot be converted");
	if (b->f->progress)
		b->f->progress();
	return em->c->record ? em->c->record(em->c, &entry) : 0;
}

static int emit_records_before(struct emitter *em, enum mvcc_record type)
{
	struct record **r = (struct record **)em->records.data + em->emitted;
	int rc = 0;

	for (; !rc && em->emitted < em->records.len / sizeof(*r) && (*r)->bytes[0] < type; em->emitted++, r++)
		rc = emit(em, (*r)->bytes, (*r)->klen, (*r)->bytes + (*r)->klen, (*r)->vlen);
	return rc;
}

static int emit_event(struct emitter *em, const struct etcd_key *key)
{
	const struct mvcc_event event = {
		.v = key->v, .key = key->key, .piece = { em->piece, mvcc_inline_bytes(key->key, key->v.vlen) },
	};
	struct pbft_kv_writer w = { em->event, sizeof(em->event), 0 };
	const int rc = bolt_read(&em->e->bolt, em->piece, event.piece.len, key->offset);
	struct mvcc_key k;

	mvcc_encode_event(&w, &event);
	mvcc_event_key(&k, key->v.pos, true);
	return rc ?: emit(em, k.b, k.len, w.out, w.len);
}

static int emit_pieces(struct emitter *em, const struct etcd_key *key)
{
	struct mvcc_key k;
	int rc = 0;

	for (u32 at = mvcc_inline_bytes(key->key, key->v.vlen); !rc && at < key->v.vlen; at += MVCC_PIECE) {
		const u32 len = min_t(u32, key->v.vlen - at, MVCC_PIECE);

		mvcc_key_number(mvcc_key_pos(&k, MVCC_VALUE_PIECE, key->v.pos), at / MVCC_PIECE, 1);
		rc = bolt_read(&em->e->bolt, em->piece, len, key->offset + at) ?:
		     emit(em, k.b, k.len, em->piece, len);
	}
	return rc;
}

static int emit_each(struct emitter *em, int (*fn)(struct emitter *em, const struct etcd_key *key))
{
	struct etcd_key *key;

	list_for_each_entry(key, &em->e->keys, node) {
		const int rc = fn(em, key);

		if (rc)
			return rc;
	}
	return 0;
}

int etcd_emit(struct etcd *e, struct pbft_snap_consumer *c, struct pbft_snap_info *info)
{
	/* A deletion of the empty key, which no client sees. */
	struct etcd_key last = { { "", 0 }, .v = { { info->etcd.revision + GAP }, .depth = 1 } };
	struct emitter em = { e, c, .sum = pbft_snap_sum_new(true, pbft_paging_of(info->service)) };
	int rc = !em.sum ? bolt_no_memory(&e->bolt) : prepare(&em, &last, info->etcd.leases) ?:
		 (c->begin ? c->begin(c, info) : 0) ?:
		 emit_records_before(&em, MVCC_EVENT) ?: emit_each(&em, emit_event) ?: emit_event(&em, &last) ?:
		 emit_records_before(&em, MVCC_VALUE_PIECE) ?: emit_each(&em, emit_pieces);

	if (!rc) {
		const struct pbft_tree *tree = pbft_snap_sum_done(em.sum, info);

		rc = c->done ? c->done(c, info, tree) : 0;
	}
	for (size_t i = 0; i < em.records.len / sizeof(void *); i++)
		free(((void **)em.records.data)[i]);
	buf_free(&em.records);
	buf_free(&em.sorted);
	pbft_snap_sum_free(em.sum);
	return rc;
}
