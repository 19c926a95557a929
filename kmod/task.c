// SPDX-License-Identifier: GPL-2.0
/* A task for the daemon as a netlink message. */
#include "netlink.h"
#include "task.h"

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

static int requests_put(struct sk_buff *skb, const struct pbft_batch *batch)
{
	struct pbft_batch_req req;
	struct nlattr *attr;
	u32 i;

	for (i = 0; batch && i < pbft_batch_count(batch); i++) {
		struct pbft_nl_request nl = {};

		pbft_batch_req(batch, i, &req);
		nl.client = req.client;
		nl.flags = req.flags;
		nl.session = req.session;
		nl.t = req.t;
		attr = nla_reserve(skb, PBFT_A_REQUEST, sizeof(nl) + req.op_len);
		if (!attr)
			return -EMSGSIZE;
		memcpy(nla_data(attr), &nl, sizeof(nl));
		memcpy(nla_data(attr) + sizeof(nl), req.op, req.op_len);
	}
	return 0;
}

static int head_put(struct sk_buff *skb, const struct pbft_log_head *h)
{
	struct pbft_nl_head head = pbft_genl_head_of(h);

	return nla_put(skb, PBFT_A_HEAD, sizeof(head), &head);
}

static int seq_put(struct sk_buff *skb, const struct pbft_log_head *h)
{
	return nla_put_u64_64bit(skb, PBFT_A_SEQ, h->seq, PBFT_A_PAD);
}

static int task_put(struct sk_buff *skb, const struct pbft_task *task)
{
	switch (task->type) {
	case PBFT_OUT_TENTATIVE:
		if (nla_put_flag(skb, PBFT_A_TENTATIVE))
			return -EMSGSIZE;
		fallthrough;
	case PBFT_OUT_APPLY:
		return head_put(skb, &task->head) ?:
		       requests_put(skb, task->batch);
	case PBFT_OUT_FETCH_STATE:
		return head_put(skb, &task->head) ?:
		       nla_put(skb, PBFT_A_DIGEST, PBFT_DIGEST_LEN, task->digest.b) ?:
		       nla_put_u64_64bit(skb, PBFT_A_PEERS, task->to, PBFT_A_PAD);
	}
	return seq_put(skb, &task->head);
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
	}
	return PBFT_CMD_FETCH_STATE;
}

/* Room for every attribute of a task but its requests. */
#define TASK_ROOM (nla_total_size(sizeof(u32)) + nla_total_size(0) + \
		   nla_total_size(sizeof(struct pbft_nl_head)) + \
		   nla_total_size(PBFT_DIGEST_LEN) + \
		   2 * nla_total_size_64bit(sizeof(u64)))

size_t pbft_task_size(const struct pbft_task *task)
{
	return TASK_ROOM + requests_size(task->batch);
}

struct sk_buff *pbft_task_message(const struct pbft_instance *inst,
				  const struct pbft_task *task, size_t size, u32 portid,
				  gfp_t gfp)
{
	struct sk_buff *skb = genlmsg_new(size, gfp);
	void *hdr;

	if (!skb)
		return NULL;
	hdr = genlmsg_put(skb, portid, 0, &pbft_genl_family, 0, task_cmd(task));
	if (!hdr || nla_put_u32(skb, PBFT_A_ID, inst->id) || task_put(skb, task)) {
		nlmsg_free(skb);
		return NULL;
	}
	genlmsg_end(skb, hdr);
	return skb;
}

struct sk_buff *pbft_word_message(const struct pbft_instance *inst, u8 cmd, u32 portid)
{
	struct sk_buff *skb;
	void *hdr;

	skb = genlmsg_new(nla_total_size(sizeof(u32)), GFP_KERNEL);
	if (!skb)
		return NULL;
	hdr = genlmsg_put(skb, portid, 0, &pbft_genl_family, 0, cmd);
	if (!hdr || nla_put_u32(skb, PBFT_A_ID, inst->id)) {
		nlmsg_free(skb);
		return NULL;
	}
	genlmsg_end(skb, hdr);
	return skb;
}
