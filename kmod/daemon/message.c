// SPDX-License-Identifier: GPL-2.0
/*
 * Encodes messages for the daemon. The kernel's netlink helpers need an skb and read back what they
 * have written. The functions here do neither, so they can also write into memory that the daemon
 * shares.
 */
#include "lib/genl.h"
#include "message.h"

static size_t requests_size(const struct pbft_batch *batch)
{
	struct pbft_batch_req req;
	size_t size = 0;
	u32 i;

	for (i = 0; batch && i < pbft_batch_count(batch); i++) {
		pbft_batch_req(batch, i, &req);
		size += nla_total_size(sizeof(struct pbft_nl_request) + req.op_len);
	}
	return size;
}

/* Start an attribute of @len bytes at *@at, advance *@at past it, and return its payload. */
static void *attr_reserve(void **at, u16 type, u32 len)
{
	struct nlattr *attr = *at;

	*at += nla_total_size(len);
	memset(*at - NLA_ALIGNTO, 0, NLA_ALIGNTO);	/* zero the attribute's padding */
	attr->nla_len = nla_attr_size(len);
	attr->nla_type = type;
	return nla_data(attr);
}

static void attr_put(void **at, u16 type, const void *data, u32 len)
{
	memcpy(attr_reserve(at, type, len), data, len);
}

static void request_put(void **at, const struct pbft_nl_request *nl, const void *op, u32 len)
{
	void *place = attr_reserve(at, PBFT_A_REQUEST, sizeof(*nl) + len);

	memcpy(place, nl, sizeof(*nl));
	if (len)
		memcpy(place + sizeof(*nl), op, len);
}

static void requests_put(void **at, const struct pbft_batch *batch)
{
	struct pbft_batch_req req;
	u32 i;

	for (i = 0; batch && i < pbft_batch_count(batch); i++) {
		struct pbft_nl_request nl = {};

		pbft_batch_req(batch, i, &req);
		nl.client = req.client;
		nl.flags = req.flags;
		nl.session = req.session;
		nl.t = req.t;
		request_put(at, &nl, req.op, req.op_len);
	}
}

static void read_put(void **at, const struct pbft_read *read)
{
	const struct pbft_nl_request nl = {
		.client = read->client, .session = read->session, .t = read->t,
		.flags = read->owed ? PBFT_RF_STORED : 0,
	};

	request_put(at, &nl, read->op, read->op_len);
}

/* Encode @task. There is no PBFT_A_PAD, so a 64-bit value may be aligned to four bytes only. */
static void task_put(void **at, const struct pbft_task *task)
{
	struct pbft_nl_head head = pbft_genl_head_of(&task->head);
	const u64 time = pbft_batch_time(task->batch);

	switch (task->type) {
	case PBFT_OUT_TENTATIVE:
		attr_reserve(at, PBFT_A_TENTATIVE, 0);
		fallthrough;
	case PBFT_OUT_APPLY:
		attr_put(at, PBFT_A_HEAD, &head, sizeof(head));
		attr_put(at, PBFT_A_PROPOSED_TIME, &time, sizeof(time));
		requests_put(at, task->batch);
		break;
	case PBFT_OUT_FETCH_STATE:
		attr_put(at, PBFT_A_HEAD, &head, sizeof(head));
		attr_put(at, PBFT_A_DIGEST, task->digest.b, PBFT_DIGEST_LEN);
		attr_put(at, PBFT_A_PEERS, &task->to, sizeof(task->to));
		break;
	default:
		attr_put(at, PBFT_A_SEQ, &head.seq, sizeof(head.seq));
	}
}

static u8 task_cmd(const struct pbft_task *task)
{
	switch (task->type) {
	case PBFT_OUT_APPLY:
	case PBFT_OUT_TENTATIVE:
		return PBFT_CMD_APPLY;
	case PBFT_OUT_SNAPSHOT:
		return PBFT_CMD_SNAPSHOT;
	case PBFT_OUT_DISCARD:
		return PBFT_CMD_DISCARD;
	case PBFT_OUT_UNDO:
		return PBFT_CMD_UNDO;
	case PBFT_OUT_CONFIRM:
		return PBFT_CMD_CONFIRM;
	}
	return PBFT_CMD_FETCH_STATE;
}

struct pbft_message pbft_task_message(const struct pbft_task *task)
{
	return (struct pbft_message){ .cmd = task_cmd(task), .task = task };
}

/* Space for every attribute of a task except its requests. */
#define TASK_ROOM (nla_total_size(0) + nla_total_size(sizeof(struct pbft_nl_head)) + \
		   nla_total_size(PBFT_DIGEST_LEN) + nla_total_size(sizeof(u64)))

size_t pbft_message_size(const struct pbft_message *m)
{
	size_t size = NLMSG_HDRLEN + GENL_HDRLEN + nla_total_size(sizeof(u32));

	if (m->task)
		size += TASK_ROOM + requests_size(m->task->batch);
	if (m->read)
		size += nla_total_size(sizeof(struct pbft_nl_request) + m->read->op_len);
	if (m->data)
		size += nla_total_size(sizeof(m->peer)) + nla_total_size(m->len);
	if (m->line)
		size += nla_total_size(sizeof(m->line->level)) + nla_total_size(PBFT_LINE_SIZE);
	return size;
}

u32 pbft_message_write(const struct pbft_instance *inst, const struct pbft_message *m,
		       u32 portid, void *place)
{
	const struct genlmsghdr genl = { .cmd = m->cmd, .version = PBFT_GENL_VERSION };
	struct nlmsghdr nlh = { .nlmsg_type = pbft_genl_family.id, .nlmsg_pid = portid };
	void *at = place + NLMSG_HDRLEN + GENL_HDRLEN;

	attr_put(&at, PBFT_A_ID, &inst->id, sizeof(inst->id));
	if (m->task)
		task_put(&at, m->task);
	if (m->read)
		read_put(&at, m->read);
	if (m->data) {
		attr_put(&at, PBFT_A_PEER_ID, &m->peer, sizeof(m->peer));
		attr_put(&at, PBFT_A_DATA, m->data, m->len);
	}
	if (m->line) {
		attr_put(&at, PBFT_A_LEVEL, &m->line->level, sizeof(m->line->level));
		attr_put(&at, PBFT_A_TEXT, m->line->text, strlen(m->line->text) + 1);
	}
	nlh.nlmsg_len = at - place;
	memcpy(place, &nlh, sizeof(nlh));
	memcpy(place + NLMSG_HDRLEN, &genl, sizeof(genl));
	return nlh.nlmsg_len;
}

struct sk_buff *pbft_message_skb(const struct pbft_instance *inst, const struct pbft_message *m,
				 u32 portid, gfp_t gfp)
{
	struct sk_buff *skb = alloc_skb(pbft_message_size(m), gfp | __GFP_NOWARN);

	if (skb)
		skb_put(skb, pbft_message_write(inst, m, portid, skb->data));
	return skb;
}
