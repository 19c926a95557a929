// SPDX-License-Identifier: GPL-2.0
/*
 * Validates a parsed cluster file as a whole: node ids, keys and endpoints must be unique, and the
 * settings must be consistent with the number of replicas.
 */
#include <errno.h>
#include <linux/pbft.h>
#include <stdarg.h>

#include "core/base/frag.h"
#include "faults_text.h"
#include "parser.h"

static const char *const node_names[] = {
	[SEC_REPLICA] = "replica",
	[SEC_CLIENT] = "client",
	[SEC_ADMIN] = "admin",
};

int pbft_parser_fail(struct parser *p, u32 line, int rc, const char *fmt, ...)
{
	va_list ap;
	int n;

	if (p->rc)
		return p->rc;
	p->rc = rc;
	if (line)
		n = snprintf(p->err, p->errlen, "%s:%u: ", p->name, line);
	else
		n = snprintf(p->err, p->errlen, "%s: ", p->name);
	if (n < 0 || (size_t)n >= p->errlen)
		return rc;
	va_start(ap, fmt);
	vsnprintf(p->err + n, p->errlen - n, fmt, ap);
	va_end(ap);
	return rc;
}

static int by_id(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;

	if (x->is != y->is)
		return x->is < y->is ? -1 : 1;
	if (x->node.id != y->node.id)
		return x->node.id < y->node.id ? -1 : 1;
	return x->line < y->line ? -1 : 1;
}

static int by_key(const void *a, const void *b)
{
	const struct entry *x = *(const struct entry *const *)a;
	const struct entry *y = *(const struct entry *const *)b;
	int d = memcmp(x->node.public_key, y->node.public_key, 32);

	return d ? d : x->line < y->line ? -1 : 1;
}

static int check_ids(struct parser *p)
{
	for (u32 i = 0; i < p->n_entries; i++) {
		const struct entry *e = &p->entries[i];
		const char *what = node_names[e->is];

		if (i && e[-1].is == e->is &&
		    e[-1].node.id == e->node.id)
			return fail(p, e->line, -EINVAL,
				    "a second %s %u, the first is in line %u",
				    what, e->node.id, e[-1].line);
		if (e->is == SEC_REPLICA && e->node.id != i)
			return fail(p, e->line, -EINVAL,
				    "replica %u is listed, but there is no replica %u: ids run from 0 without gaps",
				    e->node.id, i);
	}
	return 0;
}

static int check_keys(struct parser *p)
{
	const struct entry **sorted;

	sorted = calloc(p->n_entries, sizeof(*sorted));
	if (!sorted)
		return fail(p, 0, -ENOMEM, "out of memory");
	for (u32 i = 0; i < p->n_entries; i++)
		sorted[i] = &p->entries[i];
	qsort(sorted, p->n_entries, sizeof(*sorted), by_key);
	for (u32 i = 1; i < p->n_entries && !p->rc; i++) {
		const struct entry *a = sorted[i - 1], *b = sorted[i];

		/*
		 * If administrators manage the membership, two replicas may have the same PublicKey
		 * after the first epoch, because members then choose their own keys and a faulty
		 * member may copy another's.
		 */
		if (p->c->n_admins && p->c->cfg.epoch > 1 && a->is == SEC_REPLICA && b->is == a->is)
			continue;
		if (!memcmp(a->node.public_key, b->node.public_key, 32))
			fail(p, b->line, -EINVAL,
			     "%s %u has the PublicKey of %s %u in line %u",
			     node_names[b->is], b->node.id,
			     node_names[a->is], a->node.id,
			     a->line);
	}
	free(sorted);
	return p->rc;
}

/* A replica has a single socket, so all endpoints must have the same address family. */
static int check_endpoints(struct parser *p)
{
	for (u32 i = 1; i < pbft_cluster_members(p->c); i++) {
		const struct entry *e = &p->entries[i];

		if (e->node.endpoint.ss_family !=
		    p->entries[0].node.endpoint.ss_family)
			return fail(p, e->line, -EINVAL,
				    "replica %u and replica 0 have endpoints of different families",
				    i);
		for (u32 j = 0; j < i; j++)
			if (pbft_same_endpoint(&p->entries[j].node, &e->node))
				return fail(p, max(e->line, p->entries[j].line),
					    -EINVAL,
					    "replicas %u and %u have the same Endpoint",
					    j, i);
	}
	return 0;
}

/* Move the [Admin] entries, which are sorted last, from p->entries to the cluster. */
static int take_admins(struct parser *p)
{
	struct pbft_cluster *c = p->c;

	while (p->entries[p->n_entries - 1].is == SEC_ADMIN) {
		if (!--p->n_entries)
			return fail(p, 0, -EINVAL, "there is no [Replica]");
		if (++c->n_admins > PBFT_ADMINS_MAX)
			return fail(p, 0, -E2BIG, "more than %u administrators", PBFT_ADMINS_MAX);
	}
	for (u32 i = 0; i < c->n_admins; i++)
		c->admins[i] = p->entries[p->n_entries + i].node;
	return 0;
}

/*
 * Copy the replicas' weights into the configuration. The default weight 1 is stored as 0, so that
 * equivalent configurations compare equal.
 */
static int take_weights(struct parser *p)
{
	for (u32 i = 0; i < pbft_cluster_members(p->c); i++) {
		const struct entry *e = &p->entries[i];

		if (e->weight > 1 && i >= p->c->n_replicas)
			return fail(p, e->line, -EINVAL,
				    "replica %u is a standby and cannot have a Weight: it gets that of the voter that it replaces", i);
		p->c->cfg.weight[i] = e->weight > 1 ? e->weight : 0;
	}
	return 0;
}

static int take_nodes(struct parser *p)
{
	struct pbft_cluster *c = p->c;

	c->cfg.n = c->n_replicas;	/* the setting Voters */
	c->n_replicas = 0;
	while (c->n_replicas < p->n_entries && p->entries[c->n_replicas].is == SEC_REPLICA)
		c->n_replicas++;
	c->n_clients = p->n_entries - c->n_replicas;
	if (c->n_clients > PBFT_CLUSTER_CLIENTS_MAX)
		return fail(p, p->entries[p->n_entries - 1].line, -E2BIG,
			    "%u clients, more than %u", c->n_clients,
			    PBFT_CLUSTER_CLIENTS_MAX);
	/*
	 * Leave space for two implicit clients per replica: one through which its daemon submits
	 * its own operations, and one through which it submits those of open (unregistered)
	 * clients. n_entries already includes n_replicas once.
	 */
	c->clients = calloc(p->n_entries + c->n_replicas, sizeof(*c->clients));
	if (!c->clients)
		return fail(p, 0, -ENOMEM, "out of memory");
	for (u32 i = 0; i < c->n_replicas; i++)
		c->replicas[i] = p->entries[i].node;
	for (u32 i = 0; i < c->n_clients; i++)
		c->clients[i] = p->entries[c->n_replicas + i].node;
	if (c->cfg.n > c->n_replicas)
		return fail(p, p->cluster_line, -EINVAL, "Voters = %u, but there are %u replicas",
			    c->cfg.n, c->n_replicas);
	c->cfg.n = c->cfg.n ?: c->n_replicas;
	c->n_standbys = c->n_replicas - c->cfg.n;
	c->n_replicas = c->cfg.n;
	return take_weights(p);
}

int pbft_parser_validate(struct parser *p)
{
	struct pbft_cluster *c = p->c;
	const char *wrong;
	char why[128];

	if (!p->cluster_line)
		return fail(p, 0, -EINVAL, "there is no [Cluster]");
	if (!p->n_entries)
		return fail(p, 0, -EINVAL, "there is no [Replica]");
	qsort(p->entries, p->n_entries, sizeof(*p->entries), by_id);
	if (check_ids(p) || take_admins(p) || check_keys(p) || take_nodes(p) || check_endpoints(p))
		return p->rc;
	if (pbft_cluster_complete(c, why, sizeof(why)))
		return fail(p, p->cluster_line, -EINVAL, "%s", why);
	if (!p->faults_set)
		c->cfg.f = pbft_default_faults(&c->cfg);
	if (c->mtu < PBFT_MTU_MIN || c->mtu > PBFT_MTU_MAX)
		return fail(p, p->cluster_line, -EINVAL,
			    "Mtu must be from %u to %u", PBFT_MTU_MIN, PBFT_MTU_MAX);
	if (c->recovery &&
	    (c->recovery < PBFT_RECOVERY_MIN || c->recovery > PBFT_RECOVERY_MAX))
		return fail(p, p->cluster_line, -EINVAL,
			    "Recovery must be 0 or from 1s to 366 days");
	wrong = pbft_config_check(&c->cfg);
	if (wrong)
		return fail(p, p->cluster_line, -EINVAL, "%s", wrong);
	return 0;
}
