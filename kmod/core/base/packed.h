/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The format of packed operations (Documentation/develop/wire-format.rst). A client sends several
 * operations as the operation of one REQUEST or READ, and receives their results as one result. The
 * core orders such a request like any other.
 */
#ifndef PBFT_CORE_BASE_PACKED_H
#define PBFT_CORE_BASE_PACKED_H

#include "wire.h"

/*
 * Operations that begin with these bytes are handled by pbftd itself, not by the service, and must
 * not appear inside a packed request.
 */
#define PBFT_RESERVED_PREFIX	"\0pbft"
#define PBFT_PACKED_MAGIC	PBFT_RESERVED_PREFIX "pk\1"
#define PBFT_DEFERRED_MAGIC	PBFT_RESERVED_PREFIX "pr\1"
#define PBFT_PACKED_MAX		PBFT_CLIENT_WINDOW	/* max. operations in one packed request */

struct pbft_packed {
	char magic[8] __nonstring;	/* PBFT_PACKED_MAGIC */
	/*
	 * The slot that the first packed operation occupies in the client's window of outstanding
	 * operations. It is 0 in a READ.
	 */
	u8 first;
	u8 count;
	u8 ops[];		/* struct pbft_packed_op, without padding */
} __packed;

struct pbft_packed_op {
	__le16 len;
	u8 op[];
} __packed;

/*
 * The result of a request that carries several operations is a sequence of these entries.
 * Consecutive equal results must share one entry.
 */
struct pbft_packed_result {
	/* PBFT_ST_OK, PBFT_ST_APP_ERROR, PBFT_PACKED_ALONE or PBFT_PACKED_DEFERRED. */
	u8 status;
	u8 count;		/* how many operations share this result */
	__le16 len;
	u8 result[];
} __packed;

/*
 * The status of one operation in a READ that carries several (a packed READ). It tells the client
 * to send that operation again in a message of its own.
 */
#define PBFT_PACKED_ALONE	0x80
/*
 * Status in a packed REQUEST's result: this operation's result did not fit, and the entry holds its
 * pbft_result_digest() instead. The client fetches it with a struct pbft_deferred_op.
 */
#define PBFT_PACKED_DEFERRED	0x81

/*
 * The operation by which a client fetches a result that did not fit into the reply to a request
 * with several operations (PBFT_PACKED_DEFERRED).
 */
struct pbft_deferred_op {
	char magic[8] __nonstring;	/* PBFT_DEFERRED_MAGIC */
	u8 index;		/* the operation's index in the client's window */
} __packed;

/*
 * A client submits this operation to ask whether it may send several operations in one REQUEST. The
 * result PBFT_PACKED_MAGIC means yes. The query is encoded as a membership operation of a new type,
 * which earlier releases refuse as unknown.
 */
#define PBFT_PACKING_QUERY	PBFT_RESERVED_PREFIX "op\1\x81"

#define pbft_op_begins_with(op, len, prefix) \
	pbft_has_prefix(op, len, prefix, sizeof(prefix) - 1)

static inline bool pbft_has_prefix(const void *op, u32 len, const char *prefix, u32 prefix_len)
{
	return len >= prefix_len && !memcmp(op, prefix, prefix_len);
}

static inline u32 pbft_packed_op_len(const struct pbft_packed_op *o)
{
	return le16_to_cpu(o->len);
}

static inline const struct pbft_packed_op *pbft_packed_first(const struct pbft_packed *p)
{
	return (const void *)p->ops;
}

static inline const struct pbft_packed_op *pbft_packed_next(const struct pbft_packed_op *o)
{
	return (const void *)(o->op + pbft_packed_op_len(o));
}

/* Return the number of operations in the packed operation @op, or 0 if @op is not a valid one. */
static inline u32 pbft_packed_check(const void *op, u32 len)
{
	const struct pbft_packed *p = op;
	const struct pbft_packed_op *o;
	u32 i;

	if (len < sizeof(*p) || !pbft_op_begins_with(op, len, PBFT_PACKED_MAGIC) ||
	    p->first >= PBFT_CLIENT_WINDOW || p->count > PBFT_PACKED_MAX)
		return 0;
	len -= sizeof(*p);
	for (i = 0, o = pbft_packed_first(p); i < p->count; i++, o = pbft_packed_next(o)) {
		if (len < sizeof(*o) || len - sizeof(*o) < pbft_packed_op_len(o) ||
		    pbft_op_begins_with(o->op, pbft_packed_op_len(o), PBFT_RESERVED_PREFIX))
			return 0;
		len -= sizeof(*o) + pbft_packed_op_len(o);
	}
	return len ? 0 : p->count;
}

/* Return the number of operations in request @m (several if it is packed), for statistics. */
static inline u32 pbft_request_ops(const struct pbft_request *m)
{
	const u32 len = le32_to_cpu(m->op_len);

	if (likely(len < sizeof(PBFT_PACKING_QUERY) - 1 || m->op[0] || m->op[1] != 'p'))
		return 1;
	if (pbft_op_begins_with(m->op, len, PBFT_PACKING_QUERY) ||
	    pbft_op_begins_with(m->op, len, PBFT_DEFERRED_MAGIC))
		return 0;
	return pbft_packed_check(m->op, len) ?: 1;
}

/*
 * The state for building a packed result in @out, which has space for PBFT_OP_MAX bytes. The caller
 * initializes the other fields to zero.
 */
struct pbft_packed_writer {
	u8 *out;
	u32 len;
	struct pbft_packed_result *last;
};

/*
 * Does a result of @len bytes fit into the reply to a request with several operations? Space must
 * remain for at least a digest of each of the @later results that follow it.
 */
static inline bool pbft_packed_fits(const struct pbft_packed_writer *w, u32 len, u32 later)
{
	const u32 header = sizeof(struct pbft_packed_result);

	return w->len + header + len + later * (header + PBFT_DIGEST_LEN) <= PBFT_OP_MAX;
}

static inline void pbft_packed_add(struct pbft_packed_writer *w, u8 status, const void *result,
				   u32 len)
{
	struct pbft_packed_result *r = w->last;

	if (r && r->status == status && le16_to_cpu(r->len) == len &&
	    (!len || !memcmp(r->result, result, len))) {
		r->count++;
		return;
	}
	r = (void *)(w->out + w->len);
	r->status = status;
	r->count = 1;
	r->len = cpu_to_le16(len);
	if (len)
		memcpy(r->result, result, len);
	w->len += sizeof(*r) + len;
	w->last = r;
}

#endif /* PBFT_CORE_BASE_PACKED_H */
