// SPDX-License-Identifier: GPL-2.0
/* Netlink: converts configuration and status to attributes and back, with the same tables. */
#include <errno.h>
#include <stdio.h>

#include "core/base/setting_kinds.h"
#include "lib/config/resolve.h"
#include "priv.h"

enum field_kind {
	F_U8,
	F_U32,
	F_U64,
	F_BYTES,		/* exactly size bytes */
	F_STRING,		/* a string of at most size bytes, including its NUL */
};

struct field {
	u16 attr;
	u8 kind;
	u16 size;
	size_t offset;
};

#define STATUS(attr, kind, member) { attr, kind, \
	sizeof(((struct pbft_nl_status *)0)->member), \
	offsetof(struct pbft_nl_status, member) }
#define INSTANCE(attr, kind, member) { attr, kind, \
	sizeof(((struct pbft_nl_instance *)0)->member), \
	offsetof(struct pbft_nl_instance, member) }

static const struct field status_fields[] = {
	STATUS(PBFT_A_NAME, F_STRING, name),
	STATUS(PBFT_A_SELF, F_U32, self),
	STATUS(PBFT_A_STATE, F_U32, state),
	STATUS(PBFT_A_REASON, F_STRING, reason),
	STATUS(PBFT_A_VIEW, F_U64, view),
	STATUS(PBFT_A_PRIMARY, F_U32, primary),
	STATUS(PBFT_A_FLAGS, F_U32, flags),
	STATUS(PBFT_A_STABLE, F_U64, stable),
	STATUS(PBFT_A_COMMITTED, F_U64, committed),
	STATUS(PBFT_A_HEAD, F_BYTES, head),
	STATUS(PBFT_A_CHECKPOINT, F_U64, checkpoint),
	STATUS(PBFT_A_CHECKPOINT_DIGEST, F_BYTES, checkpoint_digest),
	STATUS(PBFT_A_FETCH_TARGET, F_U64, fetch_target),
	STATUS(PBFT_A_FETCH_DONE, F_U64, fetch_done),
	STATUS(PBFT_A_FETCH_TOTAL, F_U64, fetch_total),
	STATUS(PBFT_A_RECOVER_POINT, F_U64, recover_point),
	STATUS(PBFT_A_RECOVER_VIEW, F_U64, recover_view),
	STATUS(PBFT_A_PENDING, F_U32, pending),
	STATUS(PBFT_A_MEMORY, F_U64, memory),
	STATUS(PBFT_A_KEY_ID, F_U8, key_id),
	STATUS(PBFT_A_PEER_ID, F_U32, suspect),
	STATUS(PBFT_A_DIFFERS, F_STRING, differs),
};

#define CLUSTER(attr, kind, member) { attr, kind, \
	sizeof(((struct pbft_cluster *)0)->member), \
	offsetof(struct pbft_cluster, member) }
#define HOST(key, kind, member, flags, json, description, attr, report) \
	CLUSTER(attr, PBFT_VALUE_##kind == PBFT_VALUE_MAC ? F_STRING : F_BYTES, member),
#define CORE(key, kind, member, ...) HOST(key, kind, cfg.member, __VA_ARGS__)
#define DAEMON(...)

static const struct field cluster_fields[] = {
#include "core/base/settings.h"
	CLUSTER(PBFT_A_WEIGHTS, F_BYTES, cfg.weight),
};

static const struct field instance_fields[] = {
	INSTANCE(PBFT_A_PUBLIC_KEY, F_BYTES, public_key),
	INSTANCE(PBFT_A_SERVICE, F_U32, service),
	INSTANCE(PBFT_A_NULL_REPLY, F_U32, null_reply),
	INSTANCE(PBFT_A_IFINDEX, F_U32, ifindex),
};

#define RECOVERY(attr, kind, member) { attr, kind, \
	sizeof(((struct pbft_nl_recovery *)0)->member), \
	offsetof(struct pbft_nl_recovery, member) }

static const struct field recovery_fields[] = {
	RECOVERY(PBFT_RECOVERY_A_STATE, F_U32, state),
	RECOVERY(PBFT_RECOVERY_A_SEQ, F_U64, seq),
	RECOVERY(PBFT_RECOVERY_A_TOTAL, F_U32, total),
	RECOVERY(PBFT_RECOVERY_A_CHECKED, F_U32, checked),
	RECOVERY(PBFT_RECOVERY_A_DAMAGED, F_U32, damaged),
	RECOVERY(PBFT_RECOVERY_A_REPAIRED, F_U32, repaired),
	RECOVERY(PBFT_RECOVERY_A_ENDED, F_U64, ended),
};

#define JOURNAL(attr, kind, member) { attr, kind, \
	sizeof(((struct pbft_nl_journal *)0)->member), \
	offsetof(struct pbft_nl_journal, member) }

static const struct field journal_fields[] = {
	JOURNAL(PBFT_JOURNAL_A_MODE, F_U32, mode),
	JOURNAL(PBFT_JOURNAL_A_FLAGS, F_U32, flags),
	JOURNAL(PBFT_JOURNAL_A_SIZE, F_U64, size),
	JOURNAL(PBFT_JOURNAL_A_USED, F_U64, used),
	JOURNAL(PBFT_JOURNAL_A_RECORDS, F_U64, records),
	JOURNAL(PBFT_JOURNAL_A_FRAMES, F_U64, frames),
	JOURNAL(PBFT_JOURNAL_A_SYNCS, F_U64, syncs),
	JOURNAL(PBFT_JOURNAL_A_BYTES, F_U64, bytes),
	JOURNAL(PBFT_JOURNAL_A_COMPACTIONS, F_U64, compactions),
	JOURNAL(PBFT_JOURNAL_A_REPLAYED, F_U64, replayed),
};

static int field_put(struct nl_msg *msg, const struct field *f, const void *base)
{
	const void *v = (const char *)base + f->offset;

	if (f->kind == F_STRING)
		return nla_put_string(msg, f->attr, v);
	return nla_put(msg, f->attr, f->size, v);
}

/*
 * Store attribute @a in the struct at @base, as the table @f of @count fields describes it. Return
 * 1 if it was stored, 0 if the table has no such field, or -EBADMSG.
 */
static int field_get(const struct field *f, size_t count, void *base,
		     const struct nlattr *a)
{
	void *v;

	for (; count && f->attr != nla_type(a); f++)
		count--;
	if (!count)
		return 0;
	v = (char *)base + f->offset;
	if (f->kind == F_STRING) {
		snprintf(v, f->size, "%.*s", nla_len(a),
			 (const char *)nla_data(a));
		return 1;
	}
	return pbft_nl_bytes(a, v, f->size) ? 1 : -EBADMSG;
}

static int get_recovery(struct pbft_nl_recovery *r, const struct nlattr *nest)
{
	const struct nlattr *a;
	int rem, rc;

	nla_for_each_nested(a, nest, rem) {
		if (nla_type(a) == PBFT_RECOVERY_A_SCHEDULED)
			r->scheduled = true;
		rc = field_get(recovery_fields, ARRAY_SIZE(recovery_fields), r, a);
		if (rc < 0)
			return rc;
	}
	return 1;
}

/* Store @a in @st if it is a status attribute. Return 1 if so, 0 if not, or -EBADMSG. */
static int status_attr(struct pbft_nl_status *st, const struct nlattr *a)
{
	if (nla_type(a) == PBFT_A_RECOVERY)
		return get_recovery(&st->recovery, a);
	return field_get(status_fields, ARRAY_SIZE(status_fields), st, a);
}

bool pbft_nl_status_parse(struct pbft_nl_status *st, const struct nlmsghdr *nlh)
{
	const struct nlattr *a;
	int rem;

	nl_for_each(a, nlh, rem)
		if (status_attr(st, a) < 0)
			return false;
	return st->name[0];
}

/* ---- encoding attributes -------------------------------------------------- */

static int put_fields(struct nl_msg *msg, const struct field *f, size_t count, const void *base)
{
	int rc = 0;

	while (count--)
		rc |= field_put(msg, f++, base);
	return rc;
}

static int put_counters(struct nl_msg *msg, int attr, const struct pbft_nl_counters *cs)
{
	for (u32 i = 0; i < cs->count; i++) {
		struct nlattr *nest = nla_nest_start(msg, attr | NLA_F_NESTED);

		if (!nest || nla_put_string(msg, PBFT_COUNTER_A_NAME, cs->c[i].name) ||
		    nla_put_u64(msg, PBFT_COUNTER_A_VALUE, cs->c[i].value))
			return -EMSGSIZE;
		nla_nest_end(msg, nest);
	}
	return 0;
}

/* Add node @n to @msg, with its key generation and counters from @p unless @p is NULL. */
static int put_node(struct nl_msg *msg, int attr, const struct pbft_node *n,
		    const struct pbft_nl_peer *p)
{
	struct nlattr *nest = nla_nest_start(msg, attr | NLA_F_NESTED);

	if (!nest || nla_put_u32(msg, PBFT_NODE_A_ID, n->id) ||
	    nla_put(msg, PBFT_NODE_A_PUBLIC_KEY, PBFT_PUBKEY_SIZE, n->public_key))
		return -EMSGSIZE;
	if (p && (nla_put_u8(msg, PBFT_NODE_A_KEY_ID, p->key_id) ||
		  put_counters(msg, PBFT_NODE_A_COUNTER, &p->counters)))
		return -EMSGSIZE;
	if ((attr == PBFT_A_REPLICA || (p && n->endpoint_len)) &&
	    nla_put(msg, PBFT_NODE_A_ENDPOINT, n->endpoint_len, &n->endpoint))
		return -EMSGSIZE;
	nla_nest_end(msg, nest);
	return 0;
}

/*
 * Add the replicas to @msg with numeric addresses, because the module does not resolve host names.
 * Our own entry gets the local listening address, because the module binds to that entry's
 * endpoint.
 */
static int put_replicas(struct nl_msg *msg, const struct pbft_nl_setup *s)
{
	struct sockaddr_storage addr[PBFT_N_MAX];
	int rc = 0;

	pbft_cluster_next_addresses(s->cluster, s->running, addr);
	for (u32 i = 0; i < s->cluster->n_replicas; i++) {
		struct pbft_node node = s->cluster->replicas[i];

		if (i != s->self)
			node.endpoint = addr[i];
		else if (s->listen)
			node.endpoint = *s->listen;
		rc |= put_node(msg, PBFT_A_REPLICA, &node, NULL);
	}
	return rc;
}

int pbft_nl_setup_put(struct nl_msg *msg, const char *name, const struct pbft_nl_setup *s)
{
	const struct pbft_cluster *c = s->cluster;
	int rc;

	rc = nla_put_string(msg, PBFT_A_NAME, name);
	rc |= put_fields(msg, cluster_fields, ARRAY_SIZE(cluster_fields), c);
	rc |= nla_put_u32(msg, PBFT_A_SELF, s->self);
	rc |= nla_put_u32(msg, PBFT_A_SERVICE, s->service);
	if (s->service == PBFT_SERVICE_NULL)
		rc |= nla_put_u32(msg, PBFT_A_NULL_REPLY, s->null_reply);
	if (s->private_key)
		rc |= nla_put(msg, PBFT_A_PRIVATE_KEY, PBFT_PUBKEY_SIZE,
			      s->private_key);
	rc |= put_replicas(msg, s);
	for (u32 i = 0; i < c->n_clients; i++)
		rc |= put_node(msg, PBFT_A_CLIENT, &c->clients[i], NULL);
	return rc;
}

int pbft_nl_status_put(struct nl_msg *msg, const struct pbft_nl_status *st)
{
	struct nlattr *nest = nla_nest_start(msg, PBFT_A_RECOVERY | NLA_F_NESTED);

	if (!nest || put_fields(msg, recovery_fields, ARRAY_SIZE(recovery_fields), &st->recovery) ||
	    (st->recovery.scheduled && nla_put_flag(msg, PBFT_RECOVERY_A_SCHEDULED)))
		return -EMSGSIZE;
	nla_nest_end(msg, nest);
	return put_fields(msg, status_fields, ARRAY_SIZE(status_fields), st);
}

/* in->peers must have the order in which the nodes are encoded: replicas first, then clients. */
int pbft_nl_instance_put(struct nl_msg *msg, const struct pbft_nl_instance *in)
{
	struct nlattr *nest = nla_nest_start(msg, PBFT_A_JOURNAL | NLA_F_NESTED);
	const struct pbft_nl_peer *p = in->peers, *end = p + in->n_peers;
	const struct pbft_cluster *c = &in->cluster;
	int rc;

	if (!nest || put_fields(msg, journal_fields, ARRAY_SIZE(journal_fields), &in->journal))
		return -EMSGSIZE;
	nla_nest_end(msg, nest);
	rc = pbft_nl_status_put(msg, &in->st) ?:
	     put_fields(msg, cluster_fields, ARRAY_SIZE(cluster_fields), c) ?:
	     put_fields(msg, instance_fields, ARRAY_SIZE(instance_fields), in) ?:
	     put_counters(msg, PBFT_A_COUNTER, &in->counters);
	for (u32 i = 0; !rc && i < c->n_replicas + c->n_clients; i++) {
		const bool replica = i < c->n_replicas;
		const struct pbft_node *n = replica ? &c->replicas[i] : &c->clients[i - c->n_replicas];

		rc = put_node(msg, replica ? PBFT_A_REPLICA : PBFT_A_CLIENT, n,
			      p < end && p->id == n->id ? p++ : NULL);
	}
	return rc;
}

/* ---- decoding attributes -------------------------------------------------- */

struct pbft_nl_counter *pbft_nl_counter_add(struct pbft_nl_counters *cs)
{
	struct pbft_nl_counter *c = reallocarray(cs->c, cs->count + 1, sizeof(*c));

	if (!c)
		return NULL;
	cs->c = c;
	return memset(&c[cs->count++], 0, sizeof(*c));
}

static int add_counter(struct pbft_nl_counters *cs, const struct nlattr *nest)
{
	struct pbft_nl_counter *c = pbft_nl_counter_add(cs);
	const struct nlattr *a;
	int rem;

	if (!c)
		return -ENOMEM;
	nla_for_each_nested(a, nest, rem) {
		if (nla_type(a) == PBFT_COUNTER_A_NAME)
			snprintf(c->name, sizeof(c->name), "%.*s", nla_len(a),
				 (const char *)nla_data(a));
		else if (nla_type(a) == PBFT_COUNTER_A_VALUE &&
			 !pbft_nl_u64(a, &c->value))
			return -EBADMSG;
	}
	return 0;
}

/* Find or add the peer entry for the counters of node @id. */
static struct pbft_nl_peer *peer_of(struct pbft_nl_instance *in, u32 id)
{
	struct pbft_nl_peer *p;

	if (in->n_peers && in->peers[in->n_peers - 1].id == id)
		return &in->peers[in->n_peers - 1];
	p = reallocarray(in->peers, in->n_peers + 1, sizeof(*p));
	if (!p)
		return NULL;
	in->peers = p;
	p = &in->peers[in->n_peers++];
	memset(p, 0, sizeof(*p));
	p->id = id;
	return p;
}

static int get_node(struct pbft_node *n, const struct nlattr *nest)
{
	const struct nlattr *a;
	bool id = false;
	int rem;

	memset(n, 0, sizeof(*n));
	nla_for_each_nested(a, nest, rem) {
		switch (nla_type(a)) {
		case PBFT_NODE_A_ID:
			id = pbft_nl_u32(a, &n->id);
			break;
		case PBFT_NODE_A_PUBLIC_KEY:
			if (!pbft_nl_bytes(a, n->public_key, PBFT_PUBKEY_SIZE))
				return -EBADMSG;
			break;
		case PBFT_NODE_A_ENDPOINT:
			if ((size_t)nla_len(a) > sizeof(n->endpoint))
				return -EBADMSG;
			memcpy(&n->endpoint, nla_data(a), nla_len(a));
			n->endpoint_len = nla_len(a);
			break;
		}
	}
	return id ? 0 : -EBADMSG;
}

static int get_node_peer(struct pbft_nl_instance *in, u32 id,
			     const struct nlattr *nest)
{
	struct pbft_nl_peer *p;
	const struct nlattr *a;
	int rem, rc;

	nla_for_each_nested(a, nest, rem) {
		if (nla_type(a) != PBFT_NODE_A_COUNTER &&
		    nla_type(a) != PBFT_NODE_A_KEY_ID)
			continue;
		p = peer_of(in, id);
		if (!p)
			return -ENOMEM;
		if (nla_type(a) == PBFT_NODE_A_COUNTER)
			rc = add_counter(&p->counters, a);
		else
			rc = pbft_nl_bytes(a, &p->key_id, 1) ? 0 : -EBADMSG;
		if (rc)
			return rc;
	}
	return 0;
}

static int add_replica(struct pbft_nl_instance *in, const struct nlattr *nest)
{
	struct pbft_cluster *c = &in->cluster;
	struct pbft_node n;
	int rc = get_node(&n, nest);

	if (rc)
		return rc;
	if (n.id >= PBFT_N_MAX)
		return -EBADMSG;
	c->replicas[n.id] = n;
	c->n_replicas = max(c->n_replicas, n.id + 1);
	c->cfg.n = c->n_replicas;
	return get_node_peer(in, n.id, nest);
}

static int add_client(struct pbft_nl_instance *in, const struct nlattr *nest)
{
	struct pbft_cluster *c = &in->cluster;
	struct pbft_node *list;
	int rc;

	/* Double the array whenever its length reaches a power of two. */
	if (!(c->n_clients & (c->n_clients - 1))) {
		list = reallocarray(c->clients,
				    c->n_clients ? 2 * c->n_clients : 1,
				    sizeof(*list));
		if (!list)
			return -ENOMEM;
		c->clients = list;
	}
	rc = get_node(&c->clients[c->n_clients], nest);
	if (rc)
		return rc;
	return get_node_peer(in, c->clients[c->n_clients++].id, nest);
}

static int get_journal(struct pbft_nl_journal *j, const struct nlattr *nest)
{
	const struct nlattr *a;
	int rem, rc;

	nla_for_each_nested(a, nest, rem) {
		rc = field_get(journal_fields, ARRAY_SIZE(journal_fields), j, a);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static int instance_attr(struct pbft_nl_instance *in, const struct nlattr *a)
{
	int rc;

	switch (nla_type(a)) {
	case PBFT_A_REPLICA:
		return add_replica(in, a);
	case PBFT_A_CLIENT:
		return add_client(in, a);
	case PBFT_A_COUNTER:
		return add_counter(&in->counters, a);
	case PBFT_A_JOURNAL:
		return get_journal(&in->journal, a);
	}
	rc = status_attr(&in->st, a);
	if (!rc)
		rc = field_get(cluster_fields, ARRAY_SIZE(cluster_fields),
			       &in->cluster, a);
	if (!rc)
		rc = field_get(instance_fields, ARRAY_SIZE(instance_fields), in, a);
	return rc < 0 ? rc : 0;
}

int pbft_nl_instance_parse(struct pbft_nl_instance *in, const struct nlmsghdr *nlh)
{
	const struct nlattr *a;
	int rem, rc = 0;

	nl_for_each(a, nlh, rem)
		rc = rc ?: instance_attr(in, a);
	return rc;
}
