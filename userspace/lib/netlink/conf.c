// SPDX-License-Identifier: GPL-2.0
/* Netlink: the administrative commands. attrs.c encodes their attributes. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "priv.h"

static int set(struct pbft_nl *nl, const char *name, const struct pbft_nl_setup *setup)
{
	size_t nodes = setup->cluster->n_replicas + setup->cluster->n_clients;
	struct nl_msg *msg;
	int rc;

	msg = pbft_nl_msg(nl, PBFT_CMD_SET, NLM_F_ACK,
			  4096 + strlen(name) + 128 * nodes);
	if (!msg)
		return -ENOMEM;
	if (pbft_nl_setup_put(msg, name, setup)) {
		explicit_bzero(nlmsg_hdr(msg), nlmsg_hdr(msg)->nlmsg_len);
		nlmsg_free(msg);
		return pbft_nl_fail(nl, -EMSGSIZE,
				    "the configuration does not fit in a netlink message");
	}
	nlmsg_get(msg);
	rc = pbft_nl_transact(nl, msg, NULL, NULL);
	explicit_bzero(nlmsg_hdr(msg), nlmsg_hdr(msg)->nlmsg_len);
	nlmsg_free(msg);
	return rc;
}

static bool has_host_names(const struct pbft_cluster *c)
{
	for (u32 id = 0; id < c->n_replicas; id++)
		if (c->replicas[id].host[0])
			return true;
	return false;
}

int pbft_nl_set(struct pbft_nl *nl, const char *name,
		const struct pbft_nl_setup *setup)
{
	struct pbft_nl_instance *in = NULL;
	struct pbft_nl_setup s = *setup;
	int rc;

	if (nl->control)
		s.private_key = NULL;	/* a userspace replica keeps its own key */
	if (has_host_names(s.cluster) && !pbft_nl_get(nl, name, &in) && in &&
	    in->st.state != PBFT_STATE_DOWN)
		s.running = &in->cluster;
	rc = set(nl, name, &s);
	if (rc == -EINVAL && strstr(nl->error, NL_UNKNOWN_ATTRIBUTE))
		pbft_nl_fail(nl, rc, NL_OLD_MODULE);
	pbft_nl_instance_free(in);
	return rc;
}

/* ---- commands that take an instance's name and few other attributes ---------- */

struct nl_msg *pbft_nl_named(struct pbft_nl *nl, u8 cmd, const char *name)
{
	struct nl_msg *msg;

	msg = pbft_nl_msg(nl, cmd, NLM_F_ACK, strlen(name) + 64);
	if (msg)
		nla_put_string(msg, PBFT_A_NAME, name);
	return msg;
}

static int named_command(struct pbft_nl *nl, u8 cmd, const char *name)
{
	struct nl_msg *msg = pbft_nl_named(nl, cmd, name);

	return msg ? pbft_nl_transact(nl, msg, NULL, NULL) : -ENOMEM;
}

int pbft_nl_del(struct pbft_nl *nl, const char *name)
{
	return named_command(nl, PBFT_CMD_DEL, name);
}

int pbft_nl_down(struct pbft_nl *nl, const char *name)
{
	return named_command(nl, PBFT_CMD_DOWN, name);
}

int pbft_nl_recover(struct pbft_nl *nl, const char *name)
{
	return named_command(nl, PBFT_CMD_RECOVER, name);
}

int pbft_nl_step_down(struct pbft_nl *nl, const char *name, bool leaving)
{
	struct nl_msg *msg = pbft_nl_named(nl, PBFT_CMD_STEP_DOWN, name);

	if (!msg)
		return -ENOMEM;
	if (leaving)
		nla_put_flag(msg, PBFT_A_LEAVING);
	return pbft_nl_transact(nl, msg, NULL, NULL);
}

int pbft_nl_force_checkpoint(struct pbft_nl *nl, const char *name)
{
	return named_command(nl, PBFT_CMD_FORCE_CHECKPOINT, name);
}

int pbft_nl_reload(struct pbft_nl *nl, const char *name)
{
	return named_command(nl, PBFT_CMD_SET, name);
}

u32 pbft_own_ifindex(void)
{
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof(int);
	int ifindex = 0;

	if (fd < 0)
		return 0;
	getsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &ifindex, &len);
	close(fd);
	return ifindex;
}

int pbft_nl_up(struct pbft_nl *nl, const char *name, const struct pbft_nl_up *up)
{
	struct nl_msg *msg = pbft_nl_named(nl, PBFT_CMD_UP, name);
	const u32 ifindex = pbft_own_ifindex();
	int rc;

	if (!msg)
		return -ENOMEM;
	if (up->genesis)
		nla_put_flag(msg, PBFT_A_GENESIS);
	if (up->journal_mode != PBFT_JOURNAL_NONE) {
		nla_put_u32(msg, PBFT_A_JOURNAL_FD, up->journal_fd);
		nla_put_u32(msg, PBFT_A_JOURNAL_MODE, up->journal_mode);
	}
	if (ifindex)
		nla_put_u32(msg, PBFT_A_IFINDEX, ifindex);
	rc = pbft_nl_transact(nl, msg, NULL, NULL);
	if (rc == -EINVAL && ifindex && strstr(nl->error, NL_UNKNOWN_ATTRIBUTE))
		pbft_nl_fail(nl, rc, "this module cannot run a replica in a VRF: load the module of this release");
	return rc;
}

int pbft_nl_set_key(struct pbft_nl *nl, const char *name, u8 key_id)
{
	struct nl_msg *msg = pbft_nl_named(nl, PBFT_CMD_SET_KEY, name);

	if (!msg)
		return -ENOMEM;
	nla_put_u8(msg, PBFT_A_KEY_ID, key_id);
	return pbft_nl_transact(nl, msg, NULL, NULL);
}

struct get_arg {
	struct pbft_nl *nl;
	struct pbft_nl_instance **list;
};

/*
 * Return the list entry for the instance that @nlh describes, and add one if there is none. An
 * instance with many clients is sent in several messages, each of which has its name.
 */
static struct pbft_nl_instance *instance_of(struct get_arg *ga,
					    const struct nlmsghdr *nlh)
{
	struct pbft_nl_instance **pos = ga->list;
	struct pbft_nl_status st = { 0 };

	if (!pbft_nl_status_parse(&st, nlh))
		return NULL;
	while (*pos && strcmp((*pos)->st.name, st.name))
		pos = &(*pos)->next;
	if (!*pos)
		*pos = calloc(1, sizeof(**pos));
	return *pos;
}

static int on_instance(void *arg, struct nlmsghdr *nlh)
{
	struct get_arg *ga = arg;
	struct pbft_nl_instance *in = instance_of(ga, nlh);
	int rc = in ? pbft_nl_instance_parse(in, nlh) : -EBADMSG;

	if (rc == -ENOMEM)
		return pbft_nl_fail(ga->nl, rc, "out of memory");
	if (rc)
		return pbft_nl_fail(ga->nl, rc,
				    "the kernel sent a malformed instance description");
	in->cluster.cfg.self = in->st.self;
	in->cluster.cfg.genesis = in->st.flags & PBFT_F_GENESIS;
	return 0;
}

static int get_once(struct pbft_nl *nl, const char *name,
		    struct pbft_nl_instance **out)
{
	struct get_arg ga = { nl, out };
	struct nl_msg *msg;
	int rc;

	*out = NULL;
	msg = pbft_nl_msg(nl, PBFT_CMD_GET, name ? NLM_F_ACK : NLM_F_DUMP,
			  64 + (name ? strlen(name) : 0));
	if (!msg)
		return -ENOMEM;
	if (name)
		nla_put_string(msg, PBFT_A_NAME, name);
	rc = pbft_nl_transact(nl, msg, on_instance, &ga);
	if (rc) {
		pbft_nl_instance_free(*out);
		*out = NULL;
	}
	return rc;
}

int pbft_nl_get(struct pbft_nl *nl, const char *name,
		struct pbft_nl_instance **out)
{
	int rc, tries = 0;

	do {	/* retry if the list changed during the dump */
		rc = get_once(nl, name, out);
	} while (rc == -EAGAIN && ++tries < 20);
	for (struct pbft_nl_instance *in = *out; in; in = in->next) {
		qsort(in->cluster.clients, in->cluster.n_clients,
		      sizeof(*in->cluster.clients), pbft_node_by_id);
		pbft_cluster_hide_limit_clients(&in->cluster);
		pbft_cluster_find_relays(&in->cluster);
	}
	return rc;
}

void pbft_nl_instance_free(struct pbft_nl_instance *list)
{
	while (list) {
		struct pbft_nl_instance *in = list;

		list = in->next;
		for (u32 i = 0; i < in->n_peers; i++)
			free(in->peers[i].counters.c);
		free(in->peers);
		free(in->counters.c);
		pbft_cluster_free(&in->cluster);
		free(in);
	}
}
