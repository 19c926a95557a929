// SPDX-License-Identifier: GPL-2.0
/*
 * The generic netlink family "pbft": its command table, and the short administrative commands. All
 * commands need CAP_NET_ADMIN in the user namespace that owns the network namespace.
 */
#include <linux/capability.h>
#include <linux/file.h>
#include <linux/mm.h>
#include <linux/netlink.h>
#include "daemon/deliver.h"
#include "lib/compat.h"
#include "family.h"
#include "policy.h"

/* ---- commands of administration ------------------------------------------------ */

static int do_del(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	pbft_instance_hide(inst);
	synchronize_net();
	pbft_instance_free(inst);
	return 0;
}

/* Look up the journal's descriptor in the caller's context. The caller must fput up->journal. */
static int journal_get(struct genl_info *info, struct pbft_up *up)
{
	struct nlattr *mode = info->attrs[PBFT_A_JOURNAL_MODE];
	struct nlattr *fd = info->attrs[PBFT_A_JOURNAL_FD];

	up->mode = fd ? PBFT_JOURNAL_SYNC : PBFT_JOURNAL_NONE;
	if (mode)
		up->mode = nla_get_u32(mode);
	if (!fd && up->mode == PBFT_JOURNAL_NONE)
		return 0;
	if (!fd)
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_JOURNAL_FD is missing: the journal's file descriptor");
	if (up->mode == PBFT_JOURNAL_NONE)
		return pbft_refuse(info->extack, mode, -EINVAL,
				   "a journal file descriptor was given, but the journal mode is PBFT_JOURNAL_NONE");
	up->journal = fget(nla_get_u32(fd));
	if (!up->journal)
		return pbft_refuse(info->extack, fd, -EBADF,
				   "PBFT_A_JOURNAL_FD is not an open file of the caller");
	return 0;
}

/*
 * Only the initial user namespace may bring an instance up, for two reasons. First, clients'
 * messages use memory that is not charged to any control group. Second, stopping an instance waits
 * for its journal file, which the file's owner can stall, for example with FUSE. That would block
 * everyone who waits for the namespace to be destroyed.
 */
static int refuse_up(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	return pbft_refuse(info->extack, NULL, -EPERM,
			   "bringing an instance up needs CAP_NET_ADMIN in the initial user namespace");
}

static int do_up(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	struct pbft_up up = { .genesis = info->attrs[PBFT_A_GENESIS] };
	const char *why;
	int err;

	if (inst->up)
		return pbft_refuse(info->extack, NULL, -EALREADY,
				   "the instance is up already");
	if (info->attrs[PBFT_A_IFINDEX])
		up.ifindex = nla_get_u32(info->attrs[PBFT_A_IFINDEX]);
	err = journal_get(info, &up);
	if (err)
		return err;
	err = pbft_instance_up(inst, &up, &why);
	if (up.journal)
		fput(up.journal);
	return err ? pbft_refuse_text(info->extack, NULL, err, why) : 0;
}

static int do_down(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	const char *why;

	if (!inst->up)
		return pbft_refuse(info->extack, NULL, -EALREADY,
				   "the instance is down already");
	why = pbft_instance_down(inst);
	return why ? pbft_refuse(info->extack, NULL, -EIO, "it is down, but %s", why) : 0;
}

static int do_set_key(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	struct nlattr *attr = info->attrs[PBFT_A_KEY_ID];
	u32 peer;
	int err;
	u8 id;

	if (!attr)
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_KEY_ID is missing");
	id = nla_get_u8(attr);
	if (id == inst->key_id)
		return 0;
	if (!pbft_key_newer(id, inst->key_id))
		return pbft_refuse(info->extack, attr, -EINVAL,
				   "key generation %u is older than %u: others would refuse it",
				   id, inst->key_id);
	err = pbft_rekey(inst, id, &peer);
	if (err == -ENOKEY)
		return pbft_refuse(info->extack, attr, err,
				   "node %u has no raw key of generation %u",
				   peer, id);
	if (err)
		return pbft_refuse(info->extack, attr, err,
				   "no key of generation %u for node %u (error %d)",
				   id, peer, -err);
	inst->conf.key_id = id;
	pbft_daemon_rekeyed(inst);
	return 0;
}

static int do_recover(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	int err;

	if (inst->conf.service != PBFT_SERVICE_DAEMON)
		return pbft_refuse(info->extack, NULL, -EINVAL,
				   "this instance runs the null service, which has no state to recover");
	err = pbft_recovery_request(inst);
	switch (err) {
	case -ENETDOWN:
		return pbft_refuse(info->extack, NULL, err,
				   "the instance is down: bring it up first");
	case -ESHUTDOWN:
		return pbft_refuse(info->extack, NULL, err,
				   "the instance has stopped");
	case -ENOTCONN:
		return pbft_refuse(info->extack, NULL, err,
				   "no daemon is bound to this instance, so the state cannot be checked");
	case -EALREADY:
		return pbft_refuse(info->extack, NULL, err,
				   "a proactive recovery is already running");
	}
	return err;
}

static int do_step_down(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	struct pbft_core *core;
	int err = -ENETDOWN;
	u64 now;

	core = pbft_lock_core(inst, &now);
	if (core)
		err = pbft_step_down(core, now, nla_get_flag(info->attrs[PBFT_A_LEAVING]));
	pbft_unlock_and_act(inst);
	if (err == -ENETDOWN)
		return pbft_refuse(info->extack, NULL, err,
				   "the instance is down: bring it up first");
	return err ? pbft_refuse(info->extack, NULL, err, "this replica cannot step down now") : 0;
}

static int do_checkpoint(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	struct pbft_core *core;
	u64 now;

	core = pbft_lock_core(inst, &now);
	if (core)
		pbft_force_checkpoint(core, now);
	pbft_unlock_and_act(inst);
	return core ? 0 : pbft_refuse(info->extack, NULL, -ENETDOWN,
				      "the instance is down: bring it up first");
}

static int nl_del(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command del = { .run = do_del, .waits = true };

	return pbft_genl_command(skb, info, &del);
}

static int nl_up(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command up = { .run = do_up, .waits = true };
	static const struct pbft_command refuse = { .run = refuse_up };

	/*
	 * Use netlink_capable(), which requires the capability of both the sender and the process
	 * that opened the socket, because the descriptor may have been passed to another process.
	 */
	return pbft_genl_command(skb, info, netlink_capable(skb, CAP_NET_ADMIN) ? &up : &refuse);
}

static int nl_down(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command down = { .run = do_down, .waits = true };

	return pbft_genl_command(skb, info, &down);
}

static int nl_set_key(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command set_key = { .run = do_set_key };

	return pbft_genl_command(skb, info, &set_key);
}

static int nl_recover(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command recover = { .run = do_recover };

	return pbft_genl_command(skb, info, &recover);
}

static int nl_step_down(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command step_down = { .run = do_step_down };

	return pbft_genl_command(skb, info, &step_down);
}

static int nl_checkpoint(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command force = { .run = do_checkpoint };

	return pbft_genl_command(skb, info, &force);
}

/* ---- the command table of the generic netlink family ---------------------- */

/* policy.c defines the attributes that each command accepts. */
#define ACCEPTS(_name) \
	.flags = GENL_UNS_ADMIN_PERM, \
	.policy = pbft_##_name##_policy, \
	.maxattr = ARRAY_SIZE(pbft_##_name##_policy) - 1

static const struct genl_ops ops[] = {
	{ .cmd = PBFT_CMD_SET, .doit = pbft_genl_set, ACCEPTS(set) },
	{
		.cmd = PBFT_CMD_GET,
		.doit = pbft_genl_get,
		.start = pbft_genl_get_start,
		.dumpit = pbft_genl_get_dump,
		ACCEPTS(get),
	},
	{ .cmd = PBFT_CMD_DEL, .doit = nl_del, ACCEPTS(del) },
	{ .cmd = PBFT_CMD_UP, .doit = nl_up, ACCEPTS(up) },
	{ .cmd = PBFT_CMD_DOWN, .doit = nl_down, ACCEPTS(down) },
	{ .cmd = PBFT_CMD_SET_KEY, .doit = nl_set_key, ACCEPTS(set_key) },
	{ .cmd = PBFT_CMD_BIND, .doit = pbft_genl_bind, ACCEPTS(bind) },
	{ .cmd = PBFT_CMD_EXECUTED, .doit = pbft_genl_executed, ACCEPTS(executed) },
	{ .cmd = PBFT_CMD_CHECKPOINTED, .doit = pbft_genl_checkpointed, ACCEPTS(checkpointed) },
	{
		.cmd = PBFT_CMD_STATE_INSTALLED,
		.doit = pbft_genl_state_installed,
		ACCEPTS(state_installed),
	},
	{ .cmd = PBFT_CMD_PEER_SEND, .doit = pbft_genl_peer_send, ACCEPTS(peer_send) },
	{
		.cmd = PBFT_CMD_FETCH_PROGRESS,
		.doit = pbft_genl_fetch_progress,
		ACCEPTS(fetch_progress),
	},
	{ .cmd = PBFT_CMD_RECOVER, .doit = nl_recover, ACCEPTS(recover) },
	{ .cmd = PBFT_CMD_RECOVERY, .doit = pbft_genl_recovery, ACCEPTS(recovery_report) },
	{ .cmd = PBFT_CMD_READ_DONE, .doit = pbft_genl_read_done, ACCEPTS(read_done) },
	{ .cmd = PBFT_CMD_SURVEY, .doit = pbft_genl_health_query, ACCEPTS(survey) },
	{ .cmd = PBFT_CMD_USAGE, .doit = pbft_genl_usage, ACCEPTS(usage) },
	{ .cmd = PBFT_CMD_STEP_DOWN, .doit = nl_step_down, ACCEPTS(step_down) },
	{ .cmd = PBFT_CMD_FORCE_CHECKPOINT, .doit = nl_checkpoint, ACCEPTS(force_checkpoint) },
	{ .cmd = PBFT_CMD_ANSWERS, .doit = pbft_genl_answers, ACCEPTS(answers) },
};

static const struct genl_multicast_group groups[] = {
	{
		.name = PBFT_GENL_MCGRP_EVENTS,
		.flags = PBFT_COMPAT_MCGRP_FLAGS,
	},
};

struct genl_family pbft_genl_family __ro_after_init = {
	.name = PBFT_GENL_NAME,
	.version = PBFT_GENL_VERSION,
	.netnsok = true,
	/* we do our own locking, so that a slow SET does not block any daemon */
	.parallel_ops = true,
	.module = THIS_MODULE,
	.ops = ops,
	.n_ops = ARRAY_SIZE(ops),
	.mcgrps = groups,
	.n_mcgrps = ARRAY_SIZE(groups),
};

int __init pbft_netlink_init(void)
{
	return genl_register_family(&pbft_genl_family);
}

void pbft_netlink_exit(void)
{
	genl_unregister_family(&pbft_genl_family);
}
