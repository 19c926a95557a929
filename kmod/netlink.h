/* SPDX-License-Identifier: GPL-2.0 */
/* The generic netlink family, and what its files share. */
#ifndef PBFT_NETLINK_H
#define PBFT_NETLINK_H

#include <net/genetlink.h>
#include "instance.h"

extern struct genl_family pbft_genl_family;

int pbft_netlink_init(void);
void pbft_netlink_exit(void);

/*
 * Refuse, in a sentence for a person. @attr: what it is about, or NULL. Returns
 * @err, so that a refusal is one statement. (refuse.c)
 */
__printf(4, 5)
int pbft_refuse(struct netlink_ext_ack *extack, const struct nlattr *attr,
		int err, const char *fmt, ...);

/* The same with a sentence as it is, of any length, which lives for ever. */
int pbft_refuse_text(struct netlink_ext_ack *extack, const struct nlattr *attr,
		     int err, const char *text);

/* PBFT_A_NAME names this instance; NULL when refused. Under pbft_net.mutex. */
struct pbft_instance *pbft_genl_instance(struct genl_info *info, int *err);

/* One of administration. @inst: the instance of PBFT_A_NAME; pbft_net.mutex is held. */
struct pbft_command {
	int (*run)(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst);
	bool creates;	/* finds the instance itself: it may be new */
	bool waits;	/* for a disk */
};

/* From a handler, whose result is what this returns. */
int pbft_genl_command(struct sk_buff *skb, struct genl_info *info,
		    const struct pbft_command *command);
/* Run it, and wait as long as that takes. */
int pbft_command_run(struct sk_buff *skb, struct genl_info *info,
		     const struct pbft_command *command);
/* Run and answer it outside of generic netlink (later.c). False: that cannot be. */
bool pbft_command_later(struct sk_buff *skb, struct genl_info *info,
			const struct pbft_command *command);

/* netlink.c: administration; setup.c: configuration */
int pbft_genl_set(struct sk_buff *skb, struct genl_info *info);

/* daemon.c: what a daemon says */
int pbft_genl_bind(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_executed(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_checkpointed(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_state_installed(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_peer_send(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_fetch_progress(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_recovery(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_read_done(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_usage(struct sk_buff *skb, struct genl_info *info);

/* survey.c */
int pbft_genl_survey(struct sk_buff *skb, struct genl_info *info);

/* dump.c: GET */
int pbft_genl_get(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_get_start(struct netlink_callback *cb);
int pbft_genl_get_dump(struct sk_buff *skb, struct netlink_callback *cb);

/* ---- status.c: attributes that GET and EVENT share ----------------------- */

struct pbft_state_now {
	u32 state;		/* enum pbft_state */
	u8 key_id;
	bool genesis;
	struct pbft_status st;	/* zero when down */
	struct pbft_difference differs;	/* no setting: none is known */
	struct pbft_fetch_progress progress;	/* of st.fetch_target; total 0: not told */
	struct pbft_recovery_told recovery;
};

/* With @core (not NULL: the instance is up) under inst->lock. */
void pbft_state_take(const struct pbft_instance *inst,
		     const struct pbft_core *core, struct pbft_state_now *now);
int pbft_state_put(struct sk_buff *skb, const struct pbft_instance *inst,
		   const struct pbft_state_now *now);

static inline struct pbft_nl_head pbft_genl_head_of(const struct pbft_log_head *h)
{
	struct pbft_nl_head head = { .seq = h->seq, .time = h->time };

	memcpy(head.chain, h->chain.b, sizeof(head.chain));
	return head;
}

#endif /* PBFT_NETLINK_H */
