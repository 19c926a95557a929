// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink: the messages between a replica in the kernel and the daemon that executes its batches.
 * The kernel's messages are validated and dispatched to callbacks. The daemon's answers are sent
 * without waiting for an acknowledgment.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "core/journal/journal.h"
#include "priv.h"
#include "ring.h"

/* ---- daemon to kernel ------------------------------------------------- */

struct bind_arg {
	struct pbft_nl *nl;
	struct pbft_nl_bound *out;
	struct nl_ring *ring;	/* a new ring, which moves to nl->ring if BIND succeeds */
	bool id, mtu;
	bool rest;		/* PBFT_A_REST, by which a module of 0.5.0 or later shows itself */
};

static int on_bound(void *arg, struct nlmsghdr *nlh)
{
	struct bind_arg *ba = arg;
	const struct nlattr *a;
	int rem;

	/*
	 * Discard the messages that were queued while we waited for this reply to BIND. The kernel
	 * sent them before the reply, so they belong to an earlier binding.
	 */
	pbft_nl_drop_stash(ba->nl);
	pbft_nl_ring_free(ba->nl->ring);
	ba->nl->ring = ba->ring;
	ba->ring = NULL;
	ba->out->cache = 0;
	nl_for_each(a, nlh, rem) {
		if (nla_type(a) == PBFT_A_ID)
			ba->id = pbft_nl_u32(a, &ba->out->id);
		else if (nla_type(a) == PBFT_A_PEER_MTU)
			ba->mtu = pbft_nl_u32(a, &ba->out->peer_mtu);
		else if (nla_type(a) == PBFT_A_BATCH_LIMIT)
			pbft_nl_u32(a, &ba->out->batch_limit);
		else if (nla_type(a) == PBFT_A_CACHE)
			pbft_nl_u32(a, &ba->out->cache);
		else if (nla_type(a) == PBFT_A_REST)
			ba->rest = true;
	}
	return 0;
}

void pbft_nl_use_ring(struct pbft_nl *nl, u32 size)
{
	nl->ring_size = size;
}

void pbft_nl_use_extensions(struct pbft_nl *nl, bool use)
{
	nl->extensions = use;
}

void pbft_nl_use_at_vote(struct pbft_nl *nl, bool use)
{
	nl->at_vote = use;
}

static int put_ring(struct nl_msg *msg, struct bind_arg *ba)
{
	struct pbft_nl_ring named = { .size = ba->nl->ring_size };

	ba->ring = pbft_nl_ring_new(named.size, ba->nl->extensions, ba->nl->fd);
	if (!ba->ring)
		return pbft_nl_fail(ba->nl, -errno, "cannot create the ring that is shared with the kernel: %s", strerror(errno));
	named.address = (uintptr_t)ba->ring->shared;
	named.bell = ba->ring->bell;
	nla_put(msg, PBFT_A_RING, sizeof(named), &named);
	if (ba->ring->answers)
		nla_put_flag(msg, PBFT_A_ANSWER_RING);
	return 0;
}

int pbft_nl_bind(struct pbft_nl *nl, const char *name,
		 const struct pbft_nl_head *head, bool tentative, struct pbft_nl_bound *out)
{
	struct bind_arg ba = { .nl = nl, .out = out };
	struct nl_msg *msg;
	int rc;

	msg = pbft_nl_msg(nl, PBFT_CMD_BIND, NLM_F_ACK, 256 + strlen(name));
	if (!msg)
		return -ENOMEM;
	nla_put_string(msg, PBFT_A_NAME, name);
	nla_put(msg, PBFT_A_HEAD, sizeof(*head), head);
	if (tentative)
		nla_put_flag(msg, PBFT_A_TENTATIVE);
	if (nl->at_vote)
		nla_put_flag(msg, PBFT_A_AT_VOTE);
	if (nl->extensions)
		nla_put_u32(msg, PBFT_A_JOURNAL_VERSION, PBFT_JOURNAL_LATEST);
	rc = nl->ring_size ? put_ring(msg, &ba) : 0;
	if (rc) {
		nlmsg_free(msg);
		return rc;
	}
	rc = pbft_nl_transact(nl, msg, on_bound, &ba);
	pbft_nl_ring_free(ba.ring);
	if (rc ? rc == -EINVAL && strstr(nl->error, NL_UNKNOWN_ATTRIBUTE) : !ba.rest)
		return pbft_nl_fail(nl, -EPROTONOSUPPORT, NL_OLD_MODULE);
	if (rc)
		return rc;
	if (!ba.id || !ba.mtu)
		return pbft_nl_fail(nl, -EBADMSG,
				    "the kernel's answer to BIND is malformed");
	nl->id = out->id;
	out->entries = out->cache && nl->extensions;
	return 0;
}

static struct nl_msg *daemon_msg(struct pbft_nl *nl, u8 cmd, u32 id, size_t room)
{
	struct nl_msg *msg = pbft_nl_msg(nl, cmd, 0, room + 64);

	if (msg)
		nla_put_u32(msg, PBFT_A_ID, id);
	return msg;
}

static int post_state(struct pbft_nl *nl, u8 cmd, u32 id, u64 seq,
		      const u8 digest[PBFT_DIGEST_LEN])
{
	struct nl_msg *msg = daemon_msg(nl, cmd, id, 64);

	if (!msg)
		return -ENOMEM;
	nla_put_u64(msg, PBFT_A_SEQ, seq);
	nla_put(msg, PBFT_A_DIGEST, PBFT_DIGEST_LEN, digest);
	return pbft_nl_post(nl, msg);
}

int pbft_nl_checkpointed(struct pbft_nl *nl, u32 id, u64 seq,
			 const u8 digest[PBFT_DIGEST_LEN])
{
	return post_state(nl, PBFT_CMD_CHECKPOINTED, id, seq, digest);
}

int pbft_nl_state_installed(struct pbft_nl *nl, u32 id, u64 seq,
			    const u8 digest[PBFT_DIGEST_LEN])
{
	return post_state(nl, PBFT_CMD_STATE_INSTALLED, id, seq, digest);
}

int pbft_nl_fetch_progress(struct pbft_nl *nl, u32 id, u64 seq, u64 done, u64 total)
{
	struct nl_msg *msg = daemon_msg(nl, PBFT_CMD_FETCH_PROGRESS, id, 64);

	if (!msg)
		return -ENOMEM;
	nla_put_u64(msg, PBFT_A_SEQ, seq);
	nla_put_u64(msg, PBFT_A_FETCH_DONE, done);
	nla_put_u64(msg, PBFT_A_FETCH_TOTAL, total);
	return pbft_nl_post(nl, msg);
}

int pbft_nl_usage(struct pbft_nl *nl, u32 id, u64 seq, const struct pbft_nl_usage *usage)
{
	struct nl_msg *msg = daemon_msg(nl, PBFT_CMD_USAGE, id, 64);

	if (!msg)
		return -ENOMEM;
	nla_put_u64(msg, PBFT_A_SEQ, seq);
	nla_put(msg, PBFT_A_USAGE, sizeof(*usage), usage);
	return pbft_nl_post(nl, msg);
}

int pbft_nl_recovery(struct pbft_nl *nl, u32 id, const struct pbft_nl_recovery *r)
{
	struct nl_msg *msg = daemon_msg(nl, PBFT_CMD_RECOVERY, id, 128);
	struct nlattr *nest;

	if (!msg)
		return -ENOMEM;
	nla_put_u64(msg, PBFT_A_SEQ, r->seq);
	nest = nla_nest_start(msg, PBFT_A_RECOVERY | NLA_F_NESTED);
	nla_put_u32(msg, PBFT_RECOVERY_A_STATE, r->state);
	if (r->scheduled)
		nla_put_flag(msg, PBFT_RECOVERY_A_SCHEDULED);
	nla_put_u32(msg, PBFT_RECOVERY_A_TOTAL, r->total);
	nla_put_u32(msg, PBFT_RECOVERY_A_CHECKED, r->checked);
	nla_put_u32(msg, PBFT_RECOVERY_A_DAMAGED, r->damaged);
	nla_put_u32(msg, PBFT_RECOVERY_A_REPAIRED, r->repaired);
	nla_nest_end(msg, nest);
	return pbft_nl_post(nl, msg);
}

int pbft_nl_peer_send_gso(struct pbft_nl *nl, u32 id, u32 peer, const void *data, u32 len,
			  u32 each)
{
	struct nl_msg *msg = daemon_msg(nl, PBFT_CMD_PEER_SEND, id, len + 64);

	if (!msg)
		return -ENOMEM;
	nla_put_u32(msg, PBFT_A_PEER_ID, peer);
	if (each < len)
		nla_put_u32(msg, PBFT_A_PEER_MTU, each);
	if (nla_put(msg, PBFT_A_DATA, len, data)) {
		nlmsg_free(msg);
		return pbft_nl_fail(nl, -EMSGSIZE,
				    "cannot send %u bytes to a peer: they do not fit in a netlink message",
				    len);
	}
	return pbft_nl_post(nl, msg);
}

/* ---- kernel to daemon --------------------------------------------------- */

struct dispatch {
	struct pbft_nl *nl;
	const struct pbft_nl_daemon_ops *ops;
	void *arg;
	int count;
};

/* The bit for an attribute in daemon_attrs.have. The compiler warns if @attr exceeds 63. */
#define HAS(attr) (1ull << (attr))

/* The attributes of any message to the daemon. @have is the bitmap of those present. */
struct daemon_attrs {
	u64 have;
	u32 id, peer;
	u64 seq, peers;
	u64 proposed_time;	/* it precedes the requests */
	struct pbft_nl_head head;
	u8 digest[PBFT_DIGEST_LEN];
	const void *data;
	u32 data_len;
	u32 level;
	const char *text;
	u32 n_ops;
	struct pbft_nl_op ops[PBFT_BATCH_MAX];
};

static bool get_request(struct daemon_attrs *d, const struct nlattr *a)
{
	struct pbft_nl_request head;
	struct pbft_nl_op *op;

	if (d->n_ops == PBFT_BATCH_MAX || (size_t)nla_len(a) < sizeof(head))
		return false;
	memcpy(&head, nla_data(a), sizeof(head));
	op = &d->ops[d->n_ops++];
	op->client = head.client;
	op->flags = head.flags;
	op->session = head.session;
	op->t = head.t;
	op->proposed_time = d->proposed_time;
	op->op = (const char *)nla_data(a) + sizeof(head);
	op->op_len = nla_len(a) - sizeof(head);
	return true;
}

static bool get_attr(struct daemon_attrs *d, const struct nlattr *a)
{
	switch (nla_type(a)) {
	case PBFT_A_ID:
		return pbft_nl_u32(a, &d->id);
	case PBFT_A_SEQ:
		return pbft_nl_u64(a, &d->seq);
	case PBFT_A_HEAD:
		return pbft_nl_bytes(a, &d->head, sizeof(d->head));
	case PBFT_A_DIGEST:
		return pbft_nl_bytes(a, d->digest, sizeof(d->digest));
	case PBFT_A_PEERS:
		return pbft_nl_u64(a, &d->peers);
	case PBFT_A_PROPOSED_TIME:
		return pbft_nl_u64(a, &d->proposed_time);
	case PBFT_A_PEER_ID:
		return pbft_nl_u32(a, &d->peer);
	case PBFT_A_DATA:
		d->data = nla_data(a);
		d->data_len = nla_len(a);
		return true;
	case PBFT_A_LEVEL:
		return pbft_nl_u32(a, &d->level);
	case PBFT_A_TEXT:
		d->text = nla_data(a);
		return memchr(d->text, 0, nla_len(a));
	case PBFT_A_REQUEST:
		return get_request(d, a);
	default:
		return true;
	}
}

static bool get_attrs(struct daemon_attrs *d, const struct nlmsghdr *nlh)
{
	const struct nlattr *a;
	int rem;

	d->have = 0;
	d->n_ops = 0;
	d->proposed_time = 0;
	d->level = 0;
	d->text = NULL;
	nl_for_each(a, nlh, rem) {
		if (!get_attr(d, a))
			return false;
		/* @have has only 64 bits, but this file tests for no attribute above 63. */
		if (nla_type(a) < 64)
			d->have |= HAS(nla_type(a));
	}
	return true;
}

static u64 required(u8 cmd)
{
	switch (cmd) {
	case PBFT_CMD_APPLY:
		return HAS(PBFT_A_ID) | HAS(PBFT_A_HEAD);
	case PBFT_CMD_SNAPSHOT:
	case PBFT_CMD_DISCARD:
	case PBFT_CMD_UNDO:
	case PBFT_CMD_CONFIRM:
		return HAS(PBFT_A_ID) | HAS(PBFT_A_SEQ);
	case PBFT_CMD_FETCH_STATE:
		return HAS(PBFT_A_ID) | HAS(PBFT_A_HEAD) | HAS(PBFT_A_DIGEST) |
		       HAS(PBFT_A_PEERS);
	case PBFT_CMD_PEER_RECV:
		return HAS(PBFT_A_ID) | HAS(PBFT_A_PEER_ID) | HAS(PBFT_A_DATA);
	case PBFT_CMD_REVALIDATE:
	case PBFT_CMD_REKEYED:
	case PBFT_CMD_LOG:
		return HAS(PBFT_A_ID);
	case PBFT_CMD_READ:
		return HAS(PBFT_A_ID) | HAS(PBFT_A_REQUEST);
	default:
		return 0;
	}
}

static void call_read(struct dispatch *dp, const struct daemon_attrs *d)
{
	const struct pbft_nl_op *op = &d->ops[0];
	const struct pbft_read read = {
		.client = op->client, .owed = op->flags & PBFT_RF_STORED,
		.session = op->session, .t = op->t, .op = op->op, .op_len = op->op_len,
	};

	if (dp->ops->read)
		dp->ops->read(dp->arg, d->id, &read);
}

static void call(struct dispatch *dp, u8 cmd, const struct daemon_attrs *d)
{
	const struct pbft_nl_daemon_ops *ops = dp->ops;

	switch (cmd) {
	case PBFT_CMD_APPLY:
		if (ops->apply)
			ops->apply(dp->arg, d->id, &d->head, d->ops, d->n_ops,
				   d->have & HAS(PBFT_A_TENTATIVE));
		break;
	case PBFT_CMD_UNDO:
		if (ops->undo)
			ops->undo(dp->arg, d->id, d->seq);
		break;
	case PBFT_CMD_CONFIRM:
		if (ops->confirm)
			ops->confirm(dp->arg, d->id, d->seq);
		break;
	case PBFT_CMD_SNAPSHOT:
		if (ops->snapshot)
			ops->snapshot(dp->arg, d->id, d->seq);
		break;
	case PBFT_CMD_DISCARD:
		if (ops->discard)
			ops->discard(dp->arg, d->id, d->seq);
		break;
	case PBFT_CMD_FETCH_STATE:
		if (ops->fetch_state)
			ops->fetch_state(dp->arg, d->id, &d->head, d->digest,
					 d->peers);
		break;
	case PBFT_CMD_PEER_RECV:
		if (ops->peer_recv)
			ops->peer_recv(dp->arg, d->id, d->peer, d->data,
				       d->data_len);
		break;
	case PBFT_CMD_REVALIDATE:
		if (ops->revalidate)
			ops->revalidate(dp->arg, d->id);
		break;
	case PBFT_CMD_REKEYED:
		if (ops->rekeyed)
			ops->rekeyed(dp->arg, d->id);
		break;
	case PBFT_CMD_LOG:
		if (ops->log && d->text)
			ops->log(dp->arg, d->id, d->level, d->text);
		break;
	case PBFT_CMD_READ:
		call_read(dp, d);
		break;
	}
}

/* Report to the daemon that the kernel has rejected one of its answers with the error @nlh. */
static void refused(struct dispatch *dp, const struct nlmsghdr *nlh)
{
	char text[256];
	int err = pbft_nl_error_of(nlh, NULL, text, sizeof(text));

	if (err && dp->ops->refused)
		dp->ops->refused(dp->arg,
				 dp->nl->posted[nlh->nlmsg_seq % NL_POSTED],
				 err, text);
}

static int on_message(void *arg, struct nlmsghdr *nlh)
{
	struct dispatch *dp = arg;
	struct daemon_attrs d;
	u64 need;

	if (nlh->nlmsg_type == NLMSG_ERROR) {
		refused(dp, nlh);
		dp->count++;
		return 0;
	}
	need = required(nl_cmd(nlh));
	if (!need)
		return 0;	/* this command is not meant for a daemon */
	if (!get_attrs(&d, nlh) || (d.have & need) != need)
		return pbft_nl_fail(dp->nl, -EBADMSG,
				    "the kernel sent a malformed message (command %u)",
				    nl_cmd(nlh));
	if (nl_cmd(nlh) != PBFT_CMD_READ)
		pbft_nl_send_gathered(dp->nl);
	call(dp, nl_cmd(nlh), &d);
	dp->count++;
	return 0;
}

static int ring_damaged(struct pbft_nl *nl)
{
	return pbft_nl_fail(nl, -EBADMSG, "the ring that is shared with the kernel is corrupt");
}

/*
 * Dispatch up to @max messages from the ring, or all if @max is 0. Stop at an NLMSG_OVERRUN marker,
 * which means that the next message was sent on the socket instead.
 */
static int from_ring(struct dispatch *dp, unsigned int max)
{
	struct nl_ring *ring = dp->nl->ring;
	u32 began = ring->head, used = pbft_nl_ring_used(ring), count = 0;
	int rc = 0;

	while (!rc && ring->head - began < used && (!max || count < max)) {
		struct nlmsghdr *nlh = pbft_nl_ring_first(ring);

		if (!nlh)
			return ring_damaged(dp->nl);
		if (nlh->nlmsg_type == NLMSG_OVERRUN)
			break;
		if (nlh->nlmsg_type != NLMSG_NOOP) {
			rc = nl_is_ours(dp->nl, nlh) ? on_message(dp, nlh) : ring_damaged(dp->nl);
			count++;
		}
		pbft_nl_ring_pop(ring, nlh);
	}
	return rc;
}

/* Drain the ring first, so that a message on the socket never overtakes one in the ring. */
static int on_socket_message(void *arg, struct nlmsghdr *nlh)
{
	struct dispatch *dp = arg;
	const struct nlmsghdr *mark;
	int rc = from_ring(dp, 0);

	if (rc)
		return rc;
	if (nlh->nlmsg_type != NLMSG_ERROR && nl_cmd(nlh) == PBFT_CMD_APPLY) {
		mark = pbft_nl_ring_first(dp->nl->ring);
		if (!mark || mark->nlmsg_type != NLMSG_OVERRUN)
			return ring_damaged(dp->nl);
		pbft_nl_ring_pop(dp->nl->ring, mark);
	}
	return on_message(dp, nlh);
}

static int from_both(struct dispatch *dp, unsigned int max)
{
	struct pbft_nl *nl = dp->nl;
	int rc = 0;

	if (pbft_nl_ring_woken(nl->ring) || nl->stash)
		rc = pbft_nl_receive(nl, max, on_socket_message, dp);
	if (rc >= 0)
		rc = from_ring(dp, max);
	pbft_nl_ring_rearm(nl->ring);
	return rc;
}

bool pbft_nl_pending(const struct pbft_nl *nl)
{
	return nl->ring && pbft_nl_ring_used(nl->ring);
}

bool pbft_nl_wait_ring(struct pbft_nl *nl, int ms)
{
	if (nl->ring)
		pbft_nl_ring_wait(nl->ring, ms);
	return nl->ring;
}

bool pbft_nl_answer_and_wait(struct pbft_nl *nl)
{
	return nl->ring && pbft_nl_ring_answer_and_wait(nl->ring, nl->id);
}

int pbft_nl_dispatch(struct pbft_nl *nl, const struct pbft_nl_daemon_ops *ops,
		     void *arg, unsigned int max)
{
	struct dispatch dp = { .nl = nl, .ops = ops, .arg = arg };
	int rc = nl->ring ? from_both(&dp, max) : pbft_nl_receive(nl, max, on_message, &dp);

	return rc < 0 ? rc : dp.count;
}
