// SPDX-License-Identifier: GPL-2.0
/* Updates the replica's peer addresses when their host names resolve to new ones. */
#include "lib/config/resolve.h"
#include "lib/log/log.h"
#include "lib/netlink/netlink.h"
#include "pbftd/config/node_config.h"
#include "pbftd/loop/task.h"

#define INTERVAL	(500 * NSEC_PER_MSEC)

struct pbft_addresses {
	/* The value of pbft_resolver_changes() when we last gave the replica new addresses. */
	u64 changes;
	u64 unresolved;			/* voters whose failed lookup has been logged */
	/*
	 * The cluster file as last read, or NULL. In a cluster without administrators we read the
	 * file again whenever it is modified, because pbftctl reload does not tell the daemon.
	 */
	struct pbft_cluster *reread;
	struct timespec modified;
	struct sockaddr_storage logged[PBFT_N_MAX];
};

/*
 * Return the cluster file in use. If the cluster has administrators, that is the file agreed in the
 * log. Otherwise the operator may edit the local file and run pbftctl reload, which reconfigures a
 * kernel instance without telling the daemon. So read that file again if it was modified.
 */
static const struct pbft_cluster *current(struct pbft_addresses *a,
					  const struct pbft_node_config *p)
{
	const char *path = p->o->user.cluster_path;
	struct pbft_cluster *c = NULL;
	struct stat sb;

	if (pbft_has_admins(p))
		return p->cluster;
	if (!stat(path, &sb) && S_ISREG(sb.st_mode) &&
	    memcmp(&sb.st_mtim, &a->modified, sizeof(a->modified))) {
		a->modified = sb.st_mtim;
		if (!pbft_cluster_open(&c, path, NULL, 0) &&
		    !pbft_cluster_check_reload(p->cluster, c, p->o->user.self, NULL, 0))
			swap(a->reread, c);
		pbft_cluster_close(c);
	}
	return a->reread ?: p->cluster;
}

static u64 named_peers(const struct pbft_cluster *c, u32 self)
{
	u64 set = 0;

	for (u32 id = 0; id < c->n_replicas; id++)
		set |= (u64)(id != self && c->replicas[id].host[0]) << id;
	return set;
}

/*
 * Return the peers whose address may be stale, because we receive nothing from them or they do not
 * answer our health queries. The second test is needed because a peer whose address has changed can
 * still send to us.
 */
static u64 silent_peers(struct pbft_backend *b)
{
	struct pbft_health_query *s = malloc(sizeof(*s));
	u64 set = U64_MAX;

	if (s && b->ops->query_health(b, s, false)) {
		set = REPORTED(s, b->self, unanswered);
		for (u32 id = 0; id < s->n; id++)
			set |= (u64)!pbft_health_receives(s, b->self, id) << id;
	}
	free(s);
	return set;
}

static void log_change(struct pbft_addresses *a, const struct pbft_node *node, bool has_address)
{
	const char *why = pbft_node_unresolved(node);
	char text[PBFT_ENDPOINT_TEXT_LEN];
	struct sockaddr_storage addr;
	const bool known = pbft_node_address(node, U64_MAX, &addr);
	const u64 bit = BIT_ULL(node->id);

	if (why && !(a->unresolved & bit))
		pbft_log(LOG_WARNING, "cannot resolve %s, the host name of replica %u: %s; %s", node->host,
			 node->id, why, has_address ? "its last address stays in use" :
						      "nothing is sent to it until the name resolves");
	a->unresolved = why ? a->unresolved | bit : a->unresolved & ~bit;
	if (!known || !memcmp(&addr, &a->logged[node->id], sizeof(addr)))
		return;
	a->logged[node->id] = addr;
	pbft_endpoint_to_text(text, &addr);
	pbft_log(LOG_INFO, "the host name of replica %u, %s, resolves to %s", node->id, node->host, text);
}

static int run(struct pbft_task *t, u64 now)
{
	const struct pbft_node_config *p = t->d->config;
	struct pbft_backend *b = t->d->backend;
	struct pbft_addresses *a = t->state;
	struct sockaddr_storage addr[PBFT_N_MAX];
	const struct pbft_cluster *c;
	u64 named, silent, changes, known;
	struct pbft_nl_instance *in;

	c = p->cluster ? current(a, p) : NULL;
	named = c ? named_peers(c, b->self) : 0;
	if (!named)
		return 0;
	changes = pbft_resolver_changes();
	silent = silent_peers(b);
	for_each_replica(id, named)
		pbft_node_address(&c->replicas[id], silent >> id & 1 ? PBFT_RESOLVE_SILENT :
								       PBFT_RESOLVE_NORMAL, addr);
	if (changes == a->changes)
		return 0;
	in = b->ops->instance(b);
	if (!in)
		return 0;
	known = pbft_cluster_next_addresses(c, &in->cluster, addr);
	pbft_nl_instance_free(in);
	if (b->ops->set_addresses(b, named, addr))
		return 0;
	a->changes = changes;
	for_each_replica(id, named)
		log_change(a, &c->replicas[id], known >> id & 1);
	return 0;
}

static void end(struct pbft_task *t)
{
	pbft_cluster_close(((struct pbft_addresses *)t->state)->reread);
}

const struct pbft_task_ops pbft_addresses_task = {
	.size = sizeof(struct pbft_addresses), .period = INTERVAL, .run = run, .end = end,
};
