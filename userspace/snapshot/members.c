// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps a restore with an outdated cluster file from bringing back a revoked client. Each client in
 * the file must be one that the snapshot's cluster served, or one that the operator names with
 * --new-client. The check is skipped for an unrelated cluster, which shares neither a key nor the
 * cluster id with the snapshot's. The rules of access control carry over to any cluster.
 *
 * A founding file of pbftctl init is taken as it is, because its fingerprint covers its clients and
 * their roles.
 */
#include <errno.h>

#include "format.h"

static bool is_registered(const struct pbft_cluster *c, const struct pbft_node *client)
{
	return !client->relay && !pbft_cluster_member_of_client(c, client->id);
}

u32 pbft_last_client_id(const struct pbft_cluster *c)
{
	u64 last = c->change ? pbft_invited_id(c) - 1 : c->restored.last_client;

	for (const struct pbft_node *n = c->clients; n < c->clients + c->n_clients; n++)
		if (is_registered(c, n))
			last = max_t(u64, last, n->id);
	return min_t(u64, last, PBFT_CLIENT_ID_MAX);
}

static bool descends(const struct pbft_cluster *file, const struct pbft_cluster *old)
{
	for (u32 i = 0; i < file->n_clients; i++)
		if (pbft_cluster_by_key(old, file->clients[i].public_key))
			return true;
	for (u32 i = 0; i < file->n_replicas; i++)
		if (pbft_cluster_by_key(old, file->replicas[i].public_key))
			return true;
	for (u32 i = 0; i < file->n_admins; i++)
		if (pbft_cluster_admin(old, file->admins[i].sign_key))
			return true;
	return file->cfg.cluster == old->cfg.cluster;
}

static bool may_serve(const struct pbft_node *client, const struct pbft_cluster *old,
		      const struct pbft_restore_opts *o)
{
	const struct pbft_node *was = pbft_cluster_by_key(old, client->public_key);

	for (u32 i = 0; i < o->n_new_clients; i++)
		if (o->new_clients[i] == client->id)
			return true;
	return was && !was->removed;
}

/* Return "client ID", with the name if it has one. The text is valid until the next call. */
static const char *label(const struct pbft_node *client)
{
	static char text[sizeof(client->name) + 32];

	snprintf(text, sizeof(text), client->name[0] ? "client %u (%s)" : "client %u", client->id,
		 client->name);
	return text;
}

static void warn(const struct pbft_restore_opts *o, const char *who, const char *why)
{
	char text[PBFT_ERR_MAX];

	snprintf(text, sizeof(text), "%s %s", who, why);
	if (o->warn)
		o->warn(text);
}

/*
 * Remove from @c the clients that are unknown or revoked in the snapshot's membership @old, unless
 * --new-client names them. If @c has no administrators, fail instead of removing them. Also remove
 * the clients that @c itself marks as revoked, because each mark holds a batch number from the old
 * cluster's log.
 */
static int drop_clients(struct pbft_cluster *c, const struct pbft_cluster *old,
			const struct pbft_restore_opts *o, char *err)
{
	u32 kept = 0;

	for (u32 i = 0; i < c->n_clients; i++) {
		const struct pbft_node *client = &c->clients[i];

		if (client->removed)
			continue;
		if (!old || !is_registered(c, client) || may_serve(client, old, o))
			c->clients[kept++] = *client;
		else if (c->n_admins)
			warn(o, label(client),
			     "is not served, because it was revoked or unknown when the snapshot was saved; --new-client admits it");
		else
			return pbft_snap_fail(err, -EINVAL,
					      "%s was revoked or unknown when the snapshot was saved: remove it from the cluster file, or admit it by --new-client %u",
					      label(client), client->id);
	}
	c->n_clients = kept;
	return 0;
}

/* Unlike pbft_cluster_by_key(), this is not misled by a member that has copied a client's key. */
static const struct pbft_node *client_with_key(const struct pbft_cluster *c, const u8 key[32])
{
	for (const struct pbft_node *n = c->clients; n < c->clients + c->n_clients; n++)
		if (is_registered(c, n) && !n->removed && !memcmp(n->public_key, key, 32))
			return n;
	return NULL;
}

/*
 * Return the name of the client's role. A role follows its key. An unknown key may be a rotated one,
 * so it gets the role of its id, but never inherits all rights.
 */
static const char *role_of(const struct pbft_node *client, const struct pbft_members *old,
			   const struct pbft_restore_opts *o)
{
	const struct pbft_node *was = client_with_key(old->now, client->public_key);
	const struct pbft_role *role = pbft_rules_role(old->rules, (was ?: client)->id);

	if (!was)
		warn(o, label(client), role ?
		     "has another key than in the snapshot, and keeps the role of its id" :
		     "has a key that the snapshot's cluster did not serve, and no rights until \"pbftctl apply assign\" gives it a role, or all");
	if (role)
		return role->name;
	return was || o->new_are_unrestricted ? PBFT_NO_ROLE : PBFT_UNDECIDED_ROLE;
}

static int keep_rules(struct pbft_members *m, const struct pbft_members *old,
		      const struct pbft_restore_opts *o, bool founding, char *err)
{
	char why[PBFT_REFUSAL_MAX] = "out of memory for the roles";
	struct buf draft;
	int rc;

	if (!m->now->n_admins)
		return pbft_snap_fail(err, -EINVAL,
				      "the snapshot has roles, which a cluster file without an [Admin] section cannot keep: use pbftctl init --from");
	pbft_rules_draft(&draft, old->rules);
	for (u32 i = 0; i < old->rules->n_assigned; i++)
		pbft_rules_assign(&draft, old->rules->assigned[i].client, PBFT_NO_ROLE);
	for (u32 i = 0; !founding && i < m->now->n_clients; i++) {
		const struct pbft_node *c = &m->now->clients[i];

		if (is_registered(m->now, c))
			pbft_rules_assign(&draft, c->id, role_of(c, old, o));
	}
	rc = pbft_rules_finish(&m->rules, &draft, why);
	return rc ? pbft_snap_fail(err, rc, "%s", why) : 0;
}

int pbft_restored_members(struct pbft_members *m, const struct pbft_snap_info *info,
			  const struct pbft_restore_opts *o, char *err)
{
	const struct pbft_cluster *old = info->members.now;
	const bool founding = pbft_founds_with(o->cluster, info);
	int rc = pbft_cluster_copy(&m->now, o->cluster, err, PBFT_ERR_MAX);

	if (founding || (old && !descends(o->cluster, old)))
		old = NULL;
	rc = rc ?: drop_clients(m->now, old, o, err);
	if (!rc && info->members.rules)
		rc = keep_rules(m, &info->members, o, founding, err);
	/* Roles that the old cluster began with, and has changed since, must not come back. */
	for (u32 i = 0; !rc && !founding && info->members.rules && i < m->now->n_clients; i++) {
		m->now->clients[i].role[0] = 0;
		m->now->clients[i].allow[0] = 0;
	}
	for (u32 i = 0; !rc && old && i < o->cluster->n_admins; i++) {
		char who[32];

		snprintf(who, sizeof(who), "administrator %u", o->cluster->admins[i].id);
		if (!pbft_cluster_admin(old, o->cluster->admins[i].sign_key))
			warn(o, who, "was not an administrator when the snapshot was saved, and is one now");
	}
	if (!rc && o->cluster->n_admins && pbft_members_encode(m))
		rc = pbft_snap_fail(err, -ENOMEM, "out of memory for the members");
	if (rc || !o->cluster->n_admins)
		pbft_members_free(m);
	return rc;
}
