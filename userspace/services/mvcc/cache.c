// SPDX-License-Identifier: GPL-2.0
/*
 * Offers the results of RANGEs of single keys to the module's read cache.
 *
 * The result of a lone RANGE has two numbers that any write changes: the position after its result
 * code, and the revision at its end. They form the stamp. If the RANGE reads the current version of
 * one key, the rest depends on that key's head alone, because events never change.
 */
#include "apply/recent.h"
#include "mvcc.h"

#define LENGTH_AT	2		/* after MVCC_MAGIC and the operation's result code */
#define POSITION_AT	(LENGTH_AT + 5)

void mvcc_offer_stamp(const struct mvcc *m)
{
	if (!mvcc_must_jump(m))
		pbft_offer_stamp(m->op, m->revision + 1, m->revision);
}

bool mvcc_begin_from_stamp(struct mvcc *m)
{
	struct mvcc_reader r = { m->op->data, m->op->len, false };

	if (!m->op->read || mvcc_get(&r, 1) != MVCC_MAGIC || mvcc_get(&r, 1) != MVCC_OP_REQUESTS ||
	    !mvcc_reads_one_key(r) || !pbft_read_stamp(m->op, &m->revision))
		return false;
	m->next.rev = m->revision + 1;
	mvcc_begin_request(m);
	return true;
}

void mvcc_offer_range(struct mvcc *m, const struct mvcc_entry *e)
{
	struct mvcc_key k;

	if (e->type != PBFT_MVCC_RANGE || e->range.end.len || e->number || mvcc_is_long(e->range.key))
		return;
	mvcc_key_bytes(mvcc_key(&k, MVCC_HEAD), e->range.key);
	mvcc_offer_stamp(m);
	pbft_offer_stamped_read(m->op, k.b, k.len, POSITION_AT, m->out->len - sizeof(u64));
}

/* Encode the operation that reads @key, without flags, revision or limit. */
static void put_range(struct pbft_kv_writer *w, struct pbft_slice key)
{
	mvcc_put_bytes(w, (const u8 []){ MVCC_MAGIC, MVCC_OP_REQUESTS, PBFT_MVCC_RANGE, 0 }, 4);
	mvcc_put_range(w, key, (struct pbft_slice){ 0 });
	mvcc_put(w, 0, 8);
	mvcc_put(w, 0, 4);
}

/* Encode what mvcc_op_requests() answers to that, with zeros in place of the stamp. */
static void put_result(struct pbft_kv_writer *w, struct pbft_slice key,
		       const struct mvcc_version *v, const struct pbft_slice *value)
{
	const size_t length_at = w->len + LENGTH_AT;

	mvcc_put(w, MVCC_MAGIC, POSITION_AT);	/* and two result codes of 0 around the length */
	mvcc_put_pos(w, (struct mvcc_pos){ 0 });
	mvcc_put(w, MVCC_PAGE_LAST, 1);
	mvcc_put(w, !!value, 4);	/* keys counted */
	mvcc_put(w, !!value, 4);	/* keys listed */
	if (value) {
		mvcc_put_version(w, key, v, true);
		mvcc_put_bytes(w, value->data, value->len);
	}
	mvcc_put(w, 0, 8);
	mvcc_patch(w, length_at, w->len - length_at - 4, 4);
}

/* The entry goes to the writer's role, which can only have written a key that it may also read. */
void mvcc_offer_write(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *v,
		      const struct pbft_slice *value)
{
	struct pbft_kv_writer w;
	u32 op_len;

	if (!key.len || mvcc_is_long(key) || !pbft_offer_stamped_write_begin(m->op, &w))
		return;
	put_range(&w, key);
	op_len = w.len;
	put_result(&w, key, v, value);
	if (w.len <= w.cap)
		pbft_offer_stamped_write_end(m->op, &w, op_len, POSITION_AT,
					     w.len - op_len - sizeof(u64));
}
