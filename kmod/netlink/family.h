/* SPDX-License-Identifier: GPL-2.0 */
/* The generic netlink family, and what its files share. */
#ifndef PBFT_NETLINK_FAMILY_H
#define PBFT_NETLINK_FAMILY_H

#include "event/status.h"
#include "lib/extack.h"
#include "lib/genl.h"

int pbft_netlink_init(void);
void pbft_netlink_exit(void);

/* The instance that PBFT_A_NAME names, or NULL with *@err set. Under pbft_net.mutex. */
struct pbft_instance *pbft_genl_instance(struct genl_info *info, int *err);

/*
 * An administrative command. run() is called with pbft_net.mutex held, and @inst is the instance
 * that PBFT_A_NAME names.
 */
struct pbft_command {
	int (*run)(struct sk_buff *skb, struct genl_info *info, struct pbft_instance *inst);
	bool creates;	/* run() looks up the instance itself, and may create it */
	bool waits;	/* run() may wait for disk I/O */
};

/*
 * Run @command, either now or just before the sender returns to userspace (see command.c). The
 * calling netlink handler must return this function's result.
 */
int pbft_genl_command(struct sk_buff *skb, struct genl_info *info,
		    const struct pbft_command *command);

/* set.c: configuration */
int pbft_genl_set(struct sk_buff *skb, struct genl_info *info);

/* daemon.c: messages from the daemon */
int pbft_genl_bind(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_executed(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_checkpointed(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_state_installed(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_peer_send(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_fetch_progress(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_recovery(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_read_done(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_answers(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_usage(struct sk_buff *skb, struct genl_info *info);

/* health.c: SURVEY */
int pbft_genl_health_query(struct sk_buff *skb, struct genl_info *info);

/* get.c: GET */
int pbft_genl_get(struct sk_buff *skb, struct genl_info *info);
int pbft_genl_get_start(struct netlink_callback *cb);
int pbft_genl_get_dump(struct sk_buff *skb, struct netlink_callback *cb);

#endif /* PBFT_NETLINK_FAMILY_H */
