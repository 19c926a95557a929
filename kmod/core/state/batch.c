// SPDX-License-Identifier: GPL-2.0
/*
 * Parses the batch in a PRE-PREPARE or BATCH message, once. Inline requests stay in the message's
 * buffer. Requests that are sent separately come from the pending table: see clients.c.
 */
#include "core/internal.h"

struct pbft_batch *pbft_batch_get(struct pbft_batch *batch)
{
	refcount_inc(&batch->refs);
	return batch;
}

void pbft_batch_put(struct pbft_batch *batch)
{
	u32 i;

	if (!batch || !refcount_dec_and_test(&batch->refs))
		return;
	for (i = 0; i < batch->count; i++)
		pbft_buf_put(batch->items[i].buf);
	pbft_buf_put(batch->buf);
	pbft_free(batch);
}

u32 pbft_batch_count(const struct pbft_batch *batch)
{
	return batch ? batch->count : 0;
}

u64 pbft_batch_time(const struct pbft_batch *batch)
{
	return batch ? batch->time : 0;
}

void pbft_batch_req(const struct pbft_batch *batch, u32 i,
		    struct pbft_batch_req *out)
{
	const struct pbft_batch_item *it = &batch->items[i];

	out->client = it->client;
	out->session = it->session;
	out->t = it->t;
	out->flags = 0;		/* no digest covers the flags, so replicas may disagree on them */
	out->op = it->msg->op;
	out->op_len = le32_to_cpu(it->msg->op_len);
	out->digest = batch->digests[i];
}

static struct pbft_batch *batch_alloc(u32 count)
{
	struct pbft_batch *b;
	size_t size = struct_size(b, items, count) +
		      count * sizeof(struct pbft_digest);

	b = pbft_alloc(size);
	if (!b)
		return NULL;
	memset(b, 0, size);
	refcount_set(&b->refs, 1);
	b->count = count;
	b->digests = (struct pbft_digest *)&b->items[count];
	return b;
}

void pbft_batch_inherit(struct pbft_batch *b, const struct pbft_batch *from)
{
	u32 i;

	for (i = 0; i < b->count; i++) {
		b->items[i].authentic |= from->items[i].authentic;
		b->items[i].endorsers |= from->items[i].endorsers;
	}
}

/* Parse a batch without verifying the digests in the message. Return NULL if out of memory. */
static struct pbft_batch *parse_unverified(const struct pbft_core *c, const struct pbft_packet *pkt,
					   const struct pbft_verdict *verdict)
{
	const struct pbft_pre_prepare *m = pkt->data;
	struct pbft_batch *b = batch_alloc(le32_to_cpu(m->count));
	struct pbft_inner in;
	bool more;

	if (!b)
		return NULL;
	b->seq = pkt->head.seq;
	b->time = le64_to_cpu(m->time);
	b->digest = m->digest;
	b->buf = pbft_buf_get(pkt->buf);
	b->sealed = verdict;
	for (more = pbft_inner_first(pkt->data, pkt->len, c->n, &in); more;
	     more = pbft_inner_next(pkt->data, pkt->len, c->n, &in)) {
		struct pbft_batch_item *it = &b->items[in.index];
		const struct pbft_entry *e = (const void *)((const u8 *)pkt->data + in.off);

		it->client = le32_to_cpu(e->client);
		it->session = le64_to_cpu(e->session);
		it->t = le64_to_cpu(e->t);
		b->digests[in.index] = e->digest;
		if (!in.data) {
			b->missing++;
			b->sealed = false;
			continue;
		}
		it->msg = (const void *)in.data;
		it->msg_len = in.len;
		it->authentic = verdict && test_bit(in.index, verdict->inner_ok);
		b->sealed &= it->authentic;
	}
	return b;
}

struct pbft_batch *pbft_batch_parse(const struct pbft_core *c, const struct pbft_packet *pkt,
				    const struct pbft_verdict *verdict)
{
	const struct pbft_pre_prepare *m = pkt->data;
	struct pbft_batch *b = parse_unverified(c, pkt, verdict);
	u32 i;

	if (!b)
		return NULL;
	for (i = 0; i < b->count; i++) {
		const struct pbft_batch_item *it = &b->items[i];

		if (it->msg && !(verdict && test_bit(i, verdict->digest_ok)))
			pbft_request_digest(&b->digests[i], it->client, it->session,
					    it->t, it->msg->op,
					    le32_to_cpu(it->msg->op_len));
	}
	pbft_batch_digest(&b->digest, b->seq, b->time, b->digests, b->count);
	if (!pbft_digest_eq(&b->digest, &m->digest)) {
		pbft_batch_put(b);
		return NULL;
	}
	return b;
}

struct pbft_batch *pbft_batch_own(const struct pbft_core *c, const struct pbft_packet *pkt)
{
	return parse_unverified(c, pkt, NULL);
}

const struct pbft_copy *pbft_batch_copy(struct pbft_batch *b)
{
	static const struct pbft_copy null;
	struct pbft_iov macs[PBFT_COPY_STEP];
	struct pbft_digest d;
	u32 i, n = 0;

	if (!b)
		return &null;
	for (i = 0; !b->copied && i < b->count; i++) {
		const struct pbft_batch_item *it = &b->items[i];
		u32 len = le32_to_cpu(it->msg->hdr.length);

		macs[n++] = (struct pbft_iov){ (const u8 *)it->msg + len, it->msg_len - len };
		if (n < PBFT_COPY_STEP && i + 1 < b->count)
			continue;
		pbft_copy_next(&d, i < PBFT_COPY_STEP, macs, n);
		memcpy(&b->copy, &d, sizeof(b->copy));
		n = 0;
	}
	b->copied = true;
	return &b->copy;
}

/* Is item @i a duplicate of an earlier item of the batch? */
static bool repeats(const struct pbft_batch *b, u32 i)
{
	const struct pbft_batch_item *it = &b->items[i], *o;

	for (o = b->items; o < it; o++)
		if (o->t == it->t && o->client == it->client &&
		    o->session == it->session)
			return true;
	return false;
}

#define MARKS	(4 * PBFT_BATCH_MAX)

/*
 * Check that the batch's timestamp is in range, and that its requests are distinct and have
 * non-zero session and operation numbers. A bitmap of hashes finds possible duplicates, so a
 * request with a new hash needs no comparison.
 */
bool pbft_batch_valid(const struct pbft_batch *b)
{
	DECLARE_BITMAP(marks, MARKS) = {};
	u32 i;

	/*
	 * Each later batch must have a later timestamp, so reject one that leaves too little room
	 * before an overflow.
	 */
	if (b->time > S64_MAX / 2)
		return false;
	for (i = 0; i < b->count; i++) {
		const struct pbft_batch_item *it = &b->items[i];

		if (!it->session || !it->t)
			return false;
		/*
		 * Client ids and request numbers are usually both consecutive. The factor 97 keeps
		 * them from hashing to the same bits.
		 */
		if (__test_and_set_bit((it->client + 97 * it->t) % MARKS, marks) &&
		    repeats(b, i))
			return false;
	}
	return true;
}

u32 pbft_batch_wire_size(const struct pbft_batch *b)
{
	u32 size = sizeof(struct pbft_pre_prepare), i;

	for (i = 0; i < b->count; i++)
		size += sizeof(struct pbft_entry) + ALIGN(b->items[i].msg_len, 8);
	return size;
}

bool pbft_batch_fits(const struct pbft_core *c, const struct pbft_batch *b)
{
	return pbft_batch_wire_size(b) <= pbft_batch_limit(&c->cfg) && pbft_batch_valid(b);
}

/*
 * Write @b to @dst as a PRE-PREPARE or BATCH with every request inline, which takes
 * pbft_batch_wire_size() bytes. No request of @b may be missing.
 */
void pbft_batch_write(void *dst, const struct pbft_wire_id *id, u8 type, u32 sender,
		      u64 view, const struct pbft_batch *b)
{
	struct pbft_pre_prepare *m = dst;
	u8 *p = m->entries;
	u32 i;

	pbft_wire_header(&m->hdr, id, type, pbft_batch_wire_size(b), sender, view, b->seq);
	m->digest = b->digest;
	m->time = cpu_to_le64(b->time);
	m->count = cpu_to_le32(b->count);
	m->reserved = 0;
	for (i = 0; i < b->count; i++) {
		const struct pbft_batch_item *it = &b->items[i];
		struct pbft_entry *e = (void *)p;
		u32 padded = ALIGN(it->msg_len, 8);

		e->len = cpu_to_le32(it->msg_len);
		e->client = cpu_to_le32(it->client);
		e->session = cpu_to_le64(it->session);
		e->t = cpu_to_le64(it->t);
		e->digest = b->digests[i];
		memcpy(e->request, it->msg, it->msg_len);
		memset(e->request + it->msg_len, 0, padded - it->msg_len);
		p += sizeof(*e) + padded;
	}
}

/*
 * Like pbft_batch_write(), but into a new buffer. Return NULL if a request of @b is missing, or if
 * out of memory.
 */
struct pbft_buf *pbft_batch_message(const struct pbft_core *c, u8 type, u64 view,
				    const struct pbft_batch *b)
{
	u32 size = pbft_batch_wire_size(b);
	struct pbft_buf *buf;

	if (b->missing)
		return NULL;
	buf = pbft_buf_alloc(size);
	if (!buf)
		return NULL;
	buf->len = size;
	pbft_batch_write(buf->data, &c->wire, type, c->self, view, b);
	return buf;
}

u64 pbft_batch_memory(const struct pbft_batch *b)
{
	u64 size = sizeof(*b) + (b->buf ? b->buf->cap : 0);
	u32 i;

	for (i = 0; i < b->count; i++)
		size += sizeof(b->items[i]) + sizeof(struct pbft_digest) +
			(b->items[i].buf ? b->items[i].buf->cap : 0);
	return size;
}
