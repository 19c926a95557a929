// SPDX-License-Identifier: GPL-2.0
/* PBFT_CMD_SURVEY: returns the last health REPORT of each replica, and asks for new ones. */
#include "family.h"
#include "rx/health.h"

/* Add the replicas' health reports and our latency histograms to @msg. Under inst->lock. */
static int health_put(struct sk_buff *msg, struct pbft_monitor *w, const struct pbft_core *core,
		      u64 now)
{
	const struct pbft_config *cfg = pbft_config_of(core);
	struct nlattr *attr;
	u32 i;

	for (i = 0; i < w->n; i++) {
		attr = nla_reserve(msg, PBFT_A_SEEN, sizeof(struct pbft_seen));
		if (!attr)
			return -EMSGSIZE;
		pbft_report_seen(w, core, now, i, nla_data(attr));
	}
	for (i = 0; i < PBFT_PHASES; i++)
		if (nla_put(msg, PBFT_A_TIMES, sizeof(w->times[i]), &w->times[i]))
			return -EMSGSIZE;
	return nla_put_u32(msg, PBFT_A_SELF, w->self) ?:
	       nla_put(msg, PBFT_A_WEIGHTS, sizeof(cfg->weight), cfg->weight);
}

static int health_query(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst)
{
	struct pbft_reports out = {};
	struct pbft_core *core;
	struct sk_buff *msg;
	void *hdr;
	u64 now;
	int err;

	if (!inst->up)
		return pbft_refuse(info->extack, NULL, -ENETDOWN,
				   "the instance is down: bring it up first");
	msg = genlmsg_new(inst->wire.n * nla_total_size(sizeof(struct pbft_seen)) +
			  PBFT_PHASES * nla_total_size(sizeof(struct pbft_nl_times)) +
			  nla_total_size(sizeof(inst->conf.core.weight)) +
			  nla_total_size(sizeof(u32)), GFP_KERNEL);
	if (!msg)
		return pbft_refuse(info->extack, NULL, -ENOMEM, "no memory for the answer");
	hdr = genlmsg_put_reply(msg, info, &pbft_genl_family, 0, PBFT_CMD_SURVEY);
	core = pbft_lock_core(inst, &now);
	err = hdr ? health_put(msg, inst->monitor, core, now) : -EMSGSIZE;
	if (!info->attrs[PBFT_A_PASSIVE])
		pbft_report_query(inst->monitor, core, now, &out);
	pbft_unlock_and_act(inst);
	pbft_health_query_all(inst, &out);
	if (err) {
		nlmsg_free(msg);
		return err;
	}
	genlmsg_end(msg, hdr);
	return genlmsg_reply(msg, info);
}

int pbft_genl_health_query(struct sk_buff *skb, struct genl_info *info)
{
	static const struct pbft_command command = { .run = health_query };

	return pbft_genl_command(skb, info, &command);
}
