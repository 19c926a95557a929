// SPDX-License-Identifier: GPL-2.0
/*
 * Handles messages from the daemon: BIND, execution results, state digests, the progress of a state
 * transfer or proactive recovery, and datagrams for other daemons. If the daemon sends an invalid
 * answer, its state can no longer be trusted, so the instance stops and reports the reason.
 */
#include <linux/slab.h>
#include "daemon/answer.h"
#include "daemon/deliver.h"
#include "journal/journal.h"
#include "tx/send.h"
#include "family.h"
#include "daemon/ring.h"
#include "lib/trace.h"

/* ---- BIND: a daemon attaches to an instance ------------------------------- */

static int refuse_bind(struct genl_info *info, int err)
{
	struct nlattr *head = info->attrs[PBFT_A_HEAD];

	switch (err) {
	case -ENETDOWN:
		return pbft_refuse(info->extack, NULL, err,
				   "the instance is down: bring it up first");
	case -EBUSY:
	case -EEXIST:
		return pbft_refuse(info->extack, NULL, -EBUSY,
				   "another daemon is bound to this instance");
	case -ESTALE:
		return pbft_refuse(info->extack, head, err,
				   "the instance came up as a new cluster, but this application already has state: bring it down, remove its journal, and bring it up without --genesis");
	case -EBADMSG:
		return pbft_refuse(info->extack, head, err,
				   "the application's state belongs to another cluster: its hash chain differs from that of the replicated log");
	}
	return pbft_refuse(info->extack, NULL, err, "the core refuses the application (error %d)",
			   -err);
}

static struct sk_buff *bind_reply(struct genl_info *info,
				  const struct pbft_instance *inst)
{
	struct sk_buff *msg = genlmsg_new(GENLMSG_DEFAULT_SIZE, GFP_KERNEL);
	void *hdr;

	if (!msg)
		return NULL;
	hdr = genlmsg_put_reply(msg, info, &pbft_genl_family, 0, PBFT_CMD_BIND);
	if (!hdr || nla_put_u32(msg, PBFT_A_ID, inst->id) ||
	    nla_put_u32(msg, PBFT_A_BATCH_LIMIT, pbft_batch_limit(&inst->conf.core)) ||
	    (inst->daemon.cache && nla_put_u32(msg, PBFT_A_CACHE, PBFT_CACHE_BYTES)) ||
	    nla_put_flag(msg, PBFT_A_COSTS) || nla_put_u32(msg, PBFT_A_REST, 0) ||
	    nla_put_u64_64bit(msg, PBFT_A_PROPOSED_TIME, 0, PBFT_A_PAD) ||
	    nla_put_u32(msg, PBFT_A_PEER_MTU, pbft_peer_mtu(inst))) {
		nlmsg_free(msg);
		return NULL;
	}
	genlmsg_end(msg, hdr);
	return msg;
}

static int bind(struct sk_buff *skb, struct genl_info *info,
		struct pbft_instance *inst)
{
	const struct nlattr *journal = info->attrs[PBFT_A_JOURNAL_VERSION];
	struct pbft_ring *ring = NULL;
	struct pbft_log_head head;
	struct pbft_nl_head nl;
	struct sk_buff *reply;
	int err;

	if (inst->conf.service != PBFT_SERVICE_DAEMON)
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "this instance runs the null service, which needs no daemon");
	nla_memcpy(&nl, info->attrs[PBFT_A_HEAD], sizeof(nl));
	head.seq = nl.seq;
	head.time = nl.time;
	memcpy(head.chain.b, nl.chain, sizeof(head.chain.b));
	if (!inst->up)
		return refuse_bind(info, -ENETDOWN);
	if (info->attrs[PBFT_A_RING])
		ring = pbft_ring_open(skb, info);
	if (IS_ERR(ring))
		return PTR_ERR(ring);
	reply = bind_reply(info, inst);
	if (!reply) {
		pbft_ring_close(ring);
		return pbft_refuse(info->extack, NULL, -ENOMEM,
				   "no memory for the answer");
	}

	/* Hold deliver_mutex, so that the daemon gets BIND's reply before its first batch. */
	mutex_lock(&inst->deliver_mutex);
	err = pbft_daemon_bind(inst, info->snd_portid, NETLINK_CB(skb).sk, &head,
			       nla_get_flag(info->attrs[PBFT_A_TENTATIVE]),
			       nla_get_flag(info->attrs[PBFT_A_AT_VOTE]), ring);
	if (err) {
		pbft_ring_close(ring);
		nlmsg_free(reply);
	} else {
		if (inst->disk && journal)
			WRITE_ONCE(inst->disk->durable.readable, nla_get_u32(journal));
		genlmsg_reply(reply, info);
	}
	mutex_unlock(&inst->deliver_mutex);
	/*
	 * Undo the binding if another thread has closed the socket meanwhile. The socket's release
	 * notifier may have run too early to see the binding. The barrier orders the binding before
	 * this check.
	 */
	smp_mb();
	if (!err && sock_flag(NETLINK_CB(skb).sk, SOCK_DEAD))
		pbft_daemon_unbind(inst, info->snd_portid, true);
	return err ? refuse_bind(info, err) : 0;
}

int pbft_genl_bind(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command command = { .run = bind };

	if (!info->attrs[PBFT_A_HEAD])
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_HEAD is missing: the application's log position");
	return pbft_genl_command(skb, info, &command);
}

/* ---- the daemon's answers ------------------------------------------------- */

/* The instance that PBFT_A_ID names, or NULL. Under RCU. */
static struct pbft_instance *instance_by_id(struct genl_info *info)
{
	struct pbft_net *pn = pbft_pernet(genl_info_net(info));

	return xa_load(&pn->instances, nla_get_u32(info->attrs[PBFT_A_ID]));
}

struct answer {
	u8 cmd;
	u64 seq;
	struct pbft_digest digest;
	const struct pbft_fetch_progress *progress;
	const struct pbft_recovery_report *recovery;
	const struct pbft_nl_usage *usage;
	struct pbft_answer results;	/* the contents of an EXECUTED or READ_DONE */
};

static int answer_core(struct pbft_instance *inst, struct pbft_core *core,
		       u64 now, const struct answer *a)
{
	static const char * const stop_reasons[] = {
		[PBFT_CMD_CHECKPOINTED] = "the daemon gave a state digest that was not asked for",
		[PBFT_CMD_STATE_INSTALLED] = "the daemon installed a state that was not asked for",
	};
	struct pbft_cache *cache = inst->daemon.cache;
	int err = -EINVAL;

	switch (a->cmd) {
	case PBFT_CMD_EXECUTED:
	case PBFT_CMD_READ_DONE:
		return pbft_answer_apply(inst, &a->results);
	case PBFT_CMD_ANSWERS:
		return 0;	/* pbft_unlock_and_act() drains the answer ring */
	case PBFT_CMD_CHECKPOINTED:
		err = pbft_checkpointed(core, now, a->seq, &a->digest);
		break;
	case PBFT_CMD_STATE_INSTALLED:
		pbft_cache_advance(cache, a->seq, NULL);
		err = pbft_state_installed(core, now, a->seq, &a->digest);
		break;
	case PBFT_CMD_FETCH_PROGRESS:
		inst->daemon.progress = *a->progress;
		err = 0;
		break;
	case PBFT_CMD_USAGE:
		pbft_monitor_usage(inst->monitor, now, a->usage);
		return 0;
	case PBFT_CMD_RECOVERY:
		/*
		 * Cached READ results may have been computed from a damaged state that the daemon
		 * has now repaired.
		 */
		pbft_cache_invalidate(cache);
		pbft_recovery_report(inst, core, a->recovery);
		err = 0;
		break;
	}
	trace_pbft_answer(inst, a->cmd, a->seq, err);
	if (err)
		pbft_stop(core, stop_reasons[a->cmd]);
	return err;
}

/*
 * Was a message from the daemon lost before its answer @a? The daemon answers through a shared ring
 * or through its socket. Before it uses the socket, it sends PBFT_CMD_ANSWERS to make us drain the
 * ring. So if the ring still holds answers, that command was lost. A message was also lost if the
 * answer for an earlier batch is missing.
 */
static bool follows_lost(const struct pbft_daemon *d, const struct answer *a)
{
	return a->cmd != PBFT_CMD_ANSWERS && ((d->ring && pbft_ring_has_answers(d->ring)) ||
					      pbft_answer_follows_lost(d, a->cmd, a->seq));
}

/* Apply an answer, which must come from the socket that is bound to the instance. */
static int answer(struct genl_info *info, const struct answer *a)
{
	/*
	 * PBFT_CMD_ANSWERS has no PBFT_A_SEQ, and for that command info->attrs[] is too short to be
	 * indexed with it.
	 */
	const struct nlattr *seq = a->cmd == PBFT_CMD_ANSWERS ? NULL : info->attrs[PBFT_A_SEQ];
	struct pbft_instance *inst;
	struct pbft_core *core;
	int err = -ENOENT;
	u64 now;

	rcu_read_lock();
	inst = instance_by_id(info);
	if (inst) {
		core = pbft_lock_core(inst, &now);
		if (!core || !pbft_daemon_is(inst, info->snd_portid))
			err = -ENOTCONN;
		else if (inst->stopped)
			err = -ESHUTDOWN;
		else if (inst->daemon.ring_err)
			err = inst->daemon.ring_err;
		else if (follows_lost(&inst->daemon, a))
			err = -ECONNRESET;
		else
			err = answer_core(inst, core, now, a);
		pbft_unlock_and_act(inst);
		if (err == -ECONNRESET)
			pbft_daemon_unbind(inst, info->snd_portid, false);
	}
	rcu_read_unlock();

	switch (err) {
	case 0:
		return 0;
	case -ENOENT:
		return pbft_refuse(info->extack, info->attrs[PBFT_A_ID], err,
				   "no instance has this id");
	case -ENOTCONN:
		return pbft_refuse(info->extack, info->attrs[PBFT_A_ID], err,
				   "this socket is not bound to the instance");
	case -ECONNRESET:
		return pbft_refuse(info->extack, seq, -ENOTCONN,
				   "an earlier answer was lost: bind again");
	case -ESHUTDOWN:
		return pbft_refuse(info->extack, NULL, err,
				   "the instance has stopped");
	}
	return pbft_refuse(info->extack, seq, err,
			   "unexpected answer from the daemon: the instance stops");
}

/*
 * Parse the attributes that every answer of the daemon has: the instance's id and, except in
 * PBFT_CMD_ANSWERS, a sequence number.
 */
static int answer_head(struct genl_info *info, u8 cmd, struct answer *a)
{
	if (!info->attrs[PBFT_A_ID])
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_ID is missing: the instance, from BIND's reply");
	memset(a, 0, sizeof(*a));
	a->cmd = cmd;
	if (cmd == PBFT_CMD_ANSWERS)
		return 0;
	if (!info->attrs[PBFT_A_SEQ])
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_SEQ is missing");
	a->seq = nla_get_u64(info->attrs[PBFT_A_SEQ]);
	a->results.cmd = cmd;
	a->results.seq = a->seq;
	return 0;
}

int pbft_genl_answers(struct sk_buff *skb, struct genl_info *info)
{
	struct answer a;

	return answer_head(info, PBFT_CMD_ANSWERS, &a) ?: answer(info, &a);
}

/*
 * Parse the daemon's hints for the read cache: the invalidation tags in attribute @type, and the
 * results that it offers for caching in PBFT_A_ENTRIES.
 */
static int hints_parse(struct genl_info *info, u16 type, struct pbft_answer *a)
{
	const struct nlattr *attr = info->attrs[type], *entries = info->attrs[PBFT_A_ENTRIES];

	if (entries)
		a->entries = (struct pbft_entries){ nla_data(entries), nla_len(entries) };
	if (!attr)
		return 0;
	if (nla_len(attr) % sizeof(u16))
		return pbft_refuse(info->extack, attr, -EINVAL, "the list of cache invalidation tags has an odd length: each tag has two bytes");
	a->tags = (struct pbft_tags){ nla_data(attr), nla_len(attr) / sizeof(u16) };
	return 0;
}

static int result_parse(struct genl_info *info, const struct nlattr *attr,
			struct pbft_result *res)
{
	/* The netlink policy guarantees that @attr holds at least a struct pbft_nl_result. */
	u32 status = pbft_result_decode(attr, res);

	if (status > PBFT_ST_APP_ERROR)
		return pbft_refuse(info->extack, attr, -EINVAL,
				   "%u is not a valid result status", status);
	if (res->len > PBFT_OP_MAX)
		return pbft_refuse(info->extack, attr, -EMSGSIZE,
				   "a result of %u bytes exceeds the maximum of %u",
				   res->len, PBFT_OP_MAX);
	return 0;
}

/* Allocate an array for the results in the message, up to the maximum of a batch. */
static struct pbft_result *results_alloc(struct genl_info *info)
{
	struct nlattr *attr;
	u32 count = 0;
	int rem;

	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem)
		count += nla_type(attr) == PBFT_A_RESULT;
	return kvcalloc(min_t(u32, count, PBFT_BATCH_MAX), sizeof(struct pbft_result),
			GFP_KERNEL);
}

static int results_parse(struct genl_info *info, struct pbft_result *results,
			 u32 *count)
{
	struct nlattr *attr;
	int rem, err;

	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem) {
		if (nla_type(attr) == PBFT_A_REST && !pbft_rest_decode(attr, results, *count))
			return pbft_refuse(info->extack, attr, -EINVAL,
					   "PBFT_A_REST must follow a result");
		if (nla_type(attr) != PBFT_A_RESULT)
			continue;
		if (*count == PBFT_BATCH_MAX)
			return pbft_refuse(info->extack, attr, -E2BIG,
					   "more results than a batch has requests");
		err = result_parse(info, attr, &results[*count]);
		if (err)
			return err;
		(*count)++;
	}
	return 0;
}

/* Stop the instance, because a daemon that has sent malformed results cannot be trusted. */
static void stop_instance(struct genl_info *info, const char *reason)
{
	struct pbft_instance *inst;
	struct pbft_core *core;
	u64 now;

	rcu_read_lock();
	inst = instance_by_id(info);
	if (inst) {
		core = pbft_lock_core(inst, &now);
		if (core && pbft_daemon_is(inst, info->snd_portid))
			pbft_stop(core, reason);
		pbft_unlock_and_act(inst);
	}
	rcu_read_unlock();
}

int pbft_genl_executed(struct sk_buff *skb, struct genl_info *info)
{
	struct pbft_result *results;
	struct answer a;
	int err;

	err = answer_head(info, PBFT_CMD_EXECUTED, &a) ?:
	      hints_parse(info, PBFT_A_CHANGED, &a.results);
	if (err)
		return err;
	if (info->attrs[PBFT_A_ROOM])
		a.results.space_until = nla_get_u64(info->attrs[PBFT_A_ROOM]);
	results = results_alloc(info);
	if (!results)
		return pbft_refuse(info->extack, NULL, -ENOMEM,
				   "no memory for the results: send them again");
	err = results_parse(info, results, &a.results.count);
	a.results.results = results;
	if (err)
		stop_instance(info, "the daemon sent too many or malformed results for a batch");
	else
		err = answer(info, &a);
	kvfree(results);
	return err;
}

static int answer_digest(struct genl_info *info, u8 cmd)
{
	struct answer a;
	int err;

	err = answer_head(info, cmd, &a);
	if (err)
		return err;
	if (!info->attrs[PBFT_A_DIGEST])
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_DIGEST is missing");
	nla_memcpy(a.digest.b, info->attrs[PBFT_A_DIGEST], sizeof(a.digest.b));
	return answer(info, &a);
}

int pbft_genl_checkpointed(struct sk_buff *skb, struct genl_info *info)
{
	return answer_digest(info, PBFT_CMD_CHECKPOINTED);
}

int pbft_genl_state_installed(struct sk_buff *skb, struct genl_info *info)
{
	return answer_digest(info, PBFT_CMD_STATE_INSTALLED);
}

/* ---- reports of progress and storage usage -------------------------------- */

/*
 * The progress of a state transfer is only displayed, so an invalid report is rejected but does not
 * stop the instance.
 */
int pbft_genl_fetch_progress(struct sk_buff *skb, struct genl_info *info)
{
	struct nlattr *done = info->attrs[PBFT_A_FETCH_DONE];
	struct nlattr *total = info->attrs[PBFT_A_FETCH_TOTAL];
	struct pbft_fetch_progress p;
	struct answer a;
	int err;

	err = answer_head(info, PBFT_CMD_FETCH_PROGRESS, &a);
	if (err)
		return err;
	if (!done || !total)
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_FETCH_DONE and PBFT_A_FETCH_TOTAL are both needed");
	p.seq = a.seq;
	p.done = nla_get_u64(done);
	p.total = nla_get_u64(total);
	if (p.done > p.total)
		return pbft_refuse(info->extack, done, -EINVAL,
				   "invalid fetch progress: %llu bytes of %llu", p.done, p.total);
	a.progress = &p;
	return answer(info, &a);
}

int pbft_genl_usage(struct sk_buff *skb, struct genl_info *info)
{
	struct pbft_nl_usage usage;
	struct answer a;
	int err;

	err = answer_head(info, PBFT_CMD_USAGE, &a);
	if (err)
		return err;
	if (!info->attrs[PBFT_A_USAGE])
		return pbft_refuse(info->extack, NULL, -EINVAL, "PBFT_A_USAGE is missing");
	nla_memcpy(&usage, info->attrs[PBFT_A_USAGE], sizeof(usage));
	a.usage = &usage;
	return answer(info, &a);
}

static u32 number(const struct nlattr *attr)
{
	return attr ? nla_get_u32(attr) : 0;
}

/* Parse a report on a proactive recovery. The netlink policy has validated each attribute. */
static int recovery_parse(struct genl_info *info, struct pbft_recovery_report *r)
{
	struct nlattr *nest = info->attrs[PBFT_A_RECOVERY];
	struct nlattr *a[PBFT_RECOVERY_A_MAX + 1];
	int err = nla_parse_nested(a, PBFT_RECOVERY_A_MAX, nest, NULL, info->extack);

	if (err)
		return err;
	r->scheduled = a[PBFT_RECOVERY_A_SCHEDULED];
	r->state = number(a[PBFT_RECOVERY_A_STATE]);
	r->total = number(a[PBFT_RECOVERY_A_TOTAL]);
	r->checked = number(a[PBFT_RECOVERY_A_CHECKED]);
	r->damaged = number(a[PBFT_RECOVERY_A_DAMAGED]);
	r->repaired = number(a[PBFT_RECOVERY_A_REPAIRED]);
	if (!r->state)
		return pbft_refuse(info->extack, nest, -EINVAL,
				   "PBFT_RECOVERY_A_STATE is missing");
	if (r->checked > r->total || r->damaged > r->checked ||
	    r->repaired > r->damaged)
		return pbft_refuse(info->extack, nest, -EINVAL,
				   "invalid page counts: %u repaired, %u damaged, %u checked, %u in all",
				   r->repaired, r->damaged, r->checked, r->total);
	return 0;
}

int pbft_genl_recovery(struct sk_buff *skb, struct genl_info *info)
{
	struct pbft_recovery_report r = {};
	struct answer a;
	int err;

	err = answer_head(info, PBFT_CMD_RECOVERY, &a);
	if (err)
		return err;
	if (!info->attrs[PBFT_A_RECOVERY])
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_RECOVERY is missing");
	err = recovery_parse(info, &r);
	if (err)
		return err;
	r.seq = a.seq;
	a.recovery = &r;
	return answer(info, &a);
}

/* ---- the daemon's answers to READs ---------------------------------------- */

int pbft_genl_read_done(struct sk_buff *skb, struct genl_info *info)
{
	struct nlattr *req = info->attrs[PBFT_A_REQUEST];
	struct nlattr *since = info->attrs[PBFT_A_SINCE];
	struct nlattr *result = info->attrs[PBFT_A_RESULT];
	struct pbft_result res;
	struct answer a;
	int err;

	err = answer_head(info, PBFT_CMD_READ_DONE, &a) ?:
	      hints_parse(info, PBFT_A_TOPICS, &a.results);
	if (err)
		return err;
	if (!req || !since)
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_REQUEST and PBFT_A_SINCE are both needed");
	if (result) {
		err = result_parse(info, result, &res);
		if (err)
			return err;
		a.results.results = &res;
	}
	pbft_read_decode(req, &a.results);
	a.results.since = nla_get_u64(since);
	return answer(info, &a);
}

/* ---- datagrams between daemons ------------------------------------------------------ */

static int peer_send(struct genl_info *info, struct pbft_instance *inst)
{
	struct nlattr *data = info->attrs[PBFT_A_DATA];
	struct nlattr *id = info->attrs[PBFT_A_PEER_ID];
	struct nlattr *cut = info->attrs[PBFT_A_PEER_MTU];
	u32 len = nla_len(data), each = cut ? min(len, nla_get_u32(cut)) : len;
	int err;

	if (READ_ONCE(inst->daemon.portid) != info->snd_portid)
		return pbft_refuse(info->extack, info->attrs[PBFT_A_ID],
				   -ENOTCONN,
				   "this socket is not bound to the instance");
	if (each > pbft_peer_mtu(inst))
		return pbft_refuse(info->extack, data, -EMSGSIZE,
				   "a datagram of %u bytes exceeds the maximum of %u",
				   each, pbft_peer_mtu(inst));
	if (len > each * PBFT_PEER_SEND_MAX)
		return pbft_refuse(info->extack, cut, -E2BIG,
				   "%u bytes do not fit into the maximum of %u datagrams of %u bytes",
				   len, PBFT_PEER_SEND_MAX, each);
	err = pbft_tx_peer_data(inst, nla_get_u32(id), nla_data(data), len, each);
	switch (err) {
	case 0:
		return 0;
	case -EDESTADDRREQ:
		return pbft_refuse(info->extack, id, err,
				   "%u is not another replica of the cluster",
				   nla_get_u32(id));
	case -ENETDOWN:
		return pbft_refuse(info->extack, NULL, err,
				   "the instance is down");
	}
	return pbft_refuse(info->extack, NULL, err, "no memory for the datagram");
}

int pbft_genl_peer_send(struct sk_buff *skb, struct genl_info *info)
{
	struct pbft_instance *inst;
	int err;

	if (!info->attrs[PBFT_A_ID] || !info->attrs[PBFT_A_PEER_ID] ||
	    !info->attrs[PBFT_A_DATA])
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_ID, PBFT_A_PEER_ID and PBFT_A_DATA are all needed");
	rcu_read_lock();
	inst = instance_by_id(info);
	err = inst ? peer_send(info, inst) :
		     pbft_refuse(info->extack, info->attrs[PBFT_A_ID], -ENOENT,
				 "no instance has this id");
	rcu_read_unlock();
	return err;
}
