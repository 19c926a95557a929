/* SPDX-License-Identifier: GPL-2.0 */
/* A configuration under construction, shared by set.c and set_nodes.c. */
#ifndef PBFT_NETLINK_SET_H
#define PBFT_NETLINK_SET_H

#include <net/genetlink.h>
#include "instance.h"

/* The pending changes to an existing peer. New peers are built complete and need none. */
struct pbft_change {
	struct pbft_peer *peer;
	union pbft_addr addr;
	/* New keys that the message supplies directly (raw keys), or NULL. */
	struct pbft_key *tx, *rx;
};

struct pbft_setup {
	struct genl_info *info;
	struct pbft_instance *inst;	/* the instance to change; NULL: it is to be created */
	struct pbft_conf conf;
	struct pbft_nodes *nodes;	/* the new table of nodes; NULL: they are unchanged */
	bool same_identity;		/* the keys of the existing nodes remain valid */
	struct pbft_change *change;
	u32 n_changes;
};

static inline bool pbft_is_node(const struct nlattr *attr)
{
	return nla_type(attr) == PBFT_A_REPLICA || nla_type(attr) == PBFT_A_CLIENT;
}

/* Count the replicas and the clients that the SET message lists. */
void pbft_setup_count(const struct pbft_setup *s, u32 *replicas, u32 *clients);
/* Build the node table; s->conf is already validated. Return 0, or -errno with the extack set. */
int pbft_setup_nodes(struct pbft_setup *s, u32 count);

#endif /* PBFT_NETLINK_SET_H */
