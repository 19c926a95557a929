// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink: sends the results of batches and reads to the kernel. They are the daemon's most
 * frequent messages, so they are encoded in place, without libnl: in the shared-memory answer ring
 * if there is one, and otherwise in a buffer that is sent as one datagram.
 */
#include <errno.h>

#include "priv.h"
#include "ring.h"

/* Enough bytes for the headers and the fixed-size attributes of an EXECUTED or a READ_DONE. */
#define FIXED_MAX	128

struct writer {
	struct nlmsghdr *nlh;
	u8 *at;
	enum { IN_RING, GATHERED, ALONE } where;
};

static void header_put(struct pbft_nl *nl, struct nlmsghdr *nlh, u8 cmd)
{
	*nlh = (struct nlmsghdr){
		.nlmsg_type = nl->family, .nlmsg_flags = NLM_F_REQUEST,
		.nlmsg_seq = nl_socket_use_seq(nl->sk),
	};
	*(struct genlmsghdr *)NLMSG_DATA(nlh) =
		(struct genlmsghdr){ .cmd = cmd, .version = PBFT_GENL_VERSION };
	nl->posted[nlh->nlmsg_seq % NL_POSTED] = cmd;
}

/*
 * Make the kernel read our answers from the shared ring. If the doorbell leaves some, send
 * PBFT_CMD_ANSWERS. The kernel reads only a limited number of bytes each time, so repeat the
 * command. Stop after two attempts without progress, which mean that the kernel has found an
 * invalid answer. It reports the error in reply to the second attempt.
 */
static int announce_answers(struct pbft_nl *nl)
{
	struct {
		struct nlmsghdr nlh;
		struct genlmsghdr genl;
		struct nlattr attr;
		u32 id;
	} m = { .attr = { NLA_HDRLEN + sizeof(u32), PBFT_A_ID }, .id = nl->id };
	u32 left, before, stalls = 0;
	int rc = 0;

	pbft_nl_ring_doorbell(nl->ring, nl->id);
	left = pbft_nl_ring_answers_left(nl->ring);
	while (left && !rc && stalls < 2) {
		header_put(nl, &m.nlh, PBFT_CMD_ANSWERS);
		m.nlh.nlmsg_len = sizeof(m);
		rc = pbft_nl_send_datagram(nl, &m, sizeof(m));
		before = left;
		left = pbft_nl_ring_answers_left(nl->ring);
		stalls += left == before;
	}
	return rc;
}

void pbft_nl_gather(struct pbft_nl *nl)
{
	nl->gathers = true;
	nl->gather_rc = 0;
}

void pbft_nl_send_gathered(struct pbft_nl *nl)
{
	if (nl->ring && nl->ring->answers)
		nl->gather_rc = nl->gather_rc ?: announce_answers(nl);
	else if (nl->gathered && !nl->gather_rc)
		nl->gather_rc = pbft_nl_send_datagram(nl, nl->gather, nl->gathered);
	nl->gathered = 0;
}

int pbft_nl_flush(struct pbft_nl *nl)
{
	int rc;

	pbft_nl_send_gathered(nl);
	rc = nl->gather_rc;
	nl->gather_rc = 0;
	nl->gathers = false;
	return pbft_nl_sent(nl, rc);
}

/*
 * Find space for a message of at most @size bytes: in the answer ring, in the buffer of answers
 * that are sent together, or else on the heap.
 */
static void *reserve_message(struct pbft_nl *nl, struct writer *w, size_t size)
{
	const bool ring = nl->ring && nl->ring->answers;
	void *at;

	if (ring && size <= min(nl->ring->size / 2, PBFT_RING_MESSAGE_MAX)) {
		w->where = IN_RING;
		at = pbft_nl_ring_answer_reserve(nl->ring, size);
		if (!at) {
			pbft_nl_send_gathered(nl);
			at = pbft_nl_ring_answer_reserve(nl->ring, size);
		}
		if (at)
			return at;
	}
	if (!ring && size <= NL_GATHER) {
		w->where = GATHERED;
		if (size > NL_GATHER - nl->gathered)
			pbft_nl_send_gathered(nl);
		return nl->gather + nl->gathered;
	}
	w->where = ALONE;
	return malloc(size);
}

/* Append an attribute whose value is @head followed by @data. @head_len is a multiple of four. */
static void put2(struct writer *w, u16 type, const void *head, u32 head_len, const void *data,
		 u32 len)
{
	const struct nlattr attr = { NLA_HDRLEN + head_len + len, type };
	u8 *end = w->at + NLA_ALIGN(attr.nla_len);

	memset(end - NLA_ALIGNTO, 0, NLA_ALIGNTO);
	memcpy(w->at, &attr, sizeof(attr));
	if (head_len)
		memcpy(w->at + NLA_HDRLEN, head, head_len);
	if (len)
		memcpy(w->at + NLA_HDRLEN + head_len, data, len);
	w->at = end;
}

static void put(struct writer *w, u16 type, const void *data, u32 len)
{
	put2(w, type, NULL, 0, data, len);
}

#define COST_MAX	(U32_MAX >> PBFT_RESULT_COST_SHIFT)

static void result_put(struct writer *w, const struct pbft_result *r)
{
	const u32 rest = (u32)r->rest.share << PBFT_REST_SHARE_SHIFT | r->rest.us;
	const struct pbft_nl_result head = {
		.status = r->status | min(r->cost, COST_MAX) << PBFT_RESULT_COST_SHIFT,
	};

	put2(w, PBFT_A_RESULT, &head, sizeof(head), r->data, r->len);
	if (r->rest.share)
		put(w, PBFT_A_REST, &rest, sizeof(rest));
}

static size_t hints_size(const struct pbft_cache_hints *h)
{
	return !h ? 0 : (h->tags ? h->tags->count * sizeof(u16) : 0) + h->entries.len;
}

static void hints_put(struct writer *w, u16 tags_type, const struct pbft_cache_hints *h)
{
	if (h && h->tags)
		put(w, tags_type, h->tags->tag, h->tags->count * sizeof(u16));
	if (h && h->entries.len)
		put(w, PBFT_A_ENTRIES, h->entries.data, h->entries.len);
}

/* Begin a message, write @count results into it, and reserve @more bytes for other attributes. */
static int begin(struct pbft_nl *nl, struct writer *w, u8 cmd, u32 id, u64 seq,
		 const struct pbft_result *results, u32 count, size_t more)
{
	size_t size = FIXED_MAX + more;

	for (u32 i = 0; i < count; i++) {
		if (results[i].len > PBFT_OP_MAX)
			return pbft_nl_fail(nl, -EMSGSIZE, "a result of %u bytes exceeds the limit of %u bytes",
					    results[i].len, PBFT_OP_MAX);
		size += NLA_HDRLEN + sizeof(struct pbft_nl_result) + NLA_ALIGN(results[i].len);
		size += results[i].rest.share ? NLA_HDRLEN + sizeof(u32) : 0;
	}
	w->nlh = reserve_message(nl, w, size);
	if (!w->nlh)
		return pbft_nl_fail(nl, -ENOMEM, "out of memory");
	header_put(nl, w->nlh, cmd);
	w->at = (u8 *)w->nlh + NLMSG_HDRLEN + GENL_HDRLEN;
	put(w, PBFT_A_ID, &id, sizeof(id));
	put(w, PBFT_A_SEQ, &seq, sizeof(seq));
	for (u32 i = 0; i < count; i++)
		result_put(w, &results[i]);
	return 0;
}

static int finish(struct pbft_nl *nl, struct writer *w)
{
	const u32 len = w->at - (u8 *)w->nlh;
	int rc;

	w->nlh->nlmsg_len = len;
	if (w->where == ALONE) {
		pbft_nl_send_gathered(nl);
		rc = pbft_nl_send_datagram(nl, w->nlh, len);
		free(w->nlh);
		return pbft_nl_sent(nl, rc);
	}
	if (w->where == IN_RING)
		pbft_nl_ring_answer_publish(nl->ring, len);
	else
		nl->gathered += len;
	return nl->gathers ? 0 : pbft_nl_flush(nl);
}

int pbft_nl_executed(struct pbft_nl *nl, u32 id, u64 seq, const struct pbft_result *results,
		     u32 count, u64 safe_seq, const struct pbft_cache_hints *hints)
{
	struct writer w;
	int rc = begin(nl, &w, PBFT_CMD_EXECUTED, id, seq, results, count, hints_size(hints));

	if (rc)
		return rc;
	if (safe_seq)
		put(&w, PBFT_A_ROOM, &safe_seq, sizeof(safe_seq));
	hints_put(&w, PBFT_A_CHANGED, hints);
	return finish(nl, &w);
}

int pbft_nl_read_done(struct pbft_nl *nl, u32 id, const struct pbft_read *read,
		      const struct pbft_read_answer *ans, const struct pbft_cache_hints *hints)
{
	const struct pbft_nl_request req = {
		.client = read->client, .session = read->session, .t = read->t,
		.flags = (read->owed ? PBFT_RF_STORED : 0) | (ans->stream ? PBFT_RF_STREAM : 0) |
			 (ans->rested ? PBFT_RF_RESTED : 0),
	};
	const u32 op_len = hints && hints->tags ? read->op_len : 0;
	struct writer w;
	int rc = begin(nl, &w, PBFT_CMD_READ_DONE, id, ans->seq, ans->res, !!ans->res,
		       op_len + hints_size(hints));

	if (rc)
		return rc;
	put2(&w, PBFT_A_REQUEST, &req, sizeof(req), read->op, op_len);
	put(&w, PBFT_A_SINCE, &ans->since, sizeof(ans->since));
	hints_put(&w, PBFT_A_TOPICS, hints);
	return finish(nl, &w);
}
