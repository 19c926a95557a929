// SPDX-License-Identifier: GPL-2.0
/* Invites a client. The change that registers it also assigns its role. */
#include <unistd.h>

#include "invite.h"
#include "tools/pbftctl/members/show_roles.h"

u32 admit_client(struct invite *v, const u8 public_key[32], const char *name, const char *role)
{
	const struct pbft_cluster *c = admin_cluster(v->session);
	char key[PBFT_KEY_TEXT_LEN + 1];
	u32 id = pbft_invited_id(c);

	for (const struct pbft_node *old = c->clients; old < c->clients + c->n_clients; old++)
		if (!old->removed && !strcmp(old->name, name))
			failed(v->cmd, "warning: client %u has the name %s too, and its key stays valid until \"pbftctl apply revoke %u\"",
			       old->id, name, old->id);
	while (pbft_cluster_client(c, id))
		id++;
	pbft_key_to_text(key, public_key);
	add_step(v, "client %u %s", id, key);
	if (pbft_names_client(name))
		add_step(v, "name %u %s", id, name);
	else
		failed(v->cmd, "warning: the name %s would be taken for an id, so the client has only its id, %u",
		       name, id);
	if (role)
		add_step(v, "assign %u %s", id, role);
	return id;
}

/* If an earlier invite has left a bundle whose key is still valid, take its key and id. */
static int read_old_client(struct invite *v, const struct pbft_cluster *c, u32 *id)
{
	const struct pbft_node *owner;
	struct bundle old;
	int rc;

	if (access(v->bundle.s, F_OK))
		return 0;
	rc = bundle_read(v->cmd, &old, v->bundle.s);
	if (rc || old.cluster.cfg.cluster != c->cfg.cluster || old.role != BUNDLE_CLIENT)
		rc = failed(v->cmd, "%s exists, and is no bundle of a client of this cluster: choose another name, or move it away",
			    v->bundle.s);
	owner = rc ? NULL : bundle_key_owner(c, old.key);
	if (owner) {
		*id = owner->id;
		memcpy(v->b.key, old.key, sizeof(old.key));
	}
	bundle_free(&old);
	return rc;
}

/* The key may have waited for other administrators, who have registered it meanwhile. */
static int register_client(struct invite *v, u32 *id)
{
	const struct pbft_members *m = admin_members(v->session);
	const struct pbft_node *known;
	struct pbft_node keys;

	if (!v->role && pbft_rules_in_use(m->rules))
		return usage_error(v->cmd, "the cluster has roles, so say what the client may do: give --role ROLE, or --role " PBFT_NO_ROLE " for all rights");
	if (take_new_key(v, &keys))
		return EXIT_FAILED;
	known = bundle_key_owner(m->now, v->b.key);
	*id = known ? known->id : admit_client(v, keys.public_key, v->name, v->role);
	return propose(v);
}

static void report(const struct invite *v, u32 id, const struct pbft_role *role)
{
	warn_of_empty_role(v->cmd, role);
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, "bundle", v->bundle.s);
		put_u64(o, "client", id);
		put_string(o, "role", role ? role->name : "");
		print_json(o);
		return;
	}
	if (role)
		printf("Client %u has the role %s.\n", id, role->name);
	else
		printf("Client %u has no role, and may read and write everything.\n", id);
	printf("Copy %s to its machine, and run there: pbftctl join BUNDLE\n", v->bundle.s);
}

int invite_client(struct invite *v)
{
	u32 id = 0;
	int rc = read_old_client(v, admin_cluster(v->session), &id) ?: id ? 0 : register_client(v, &id);
	const struct pbft_role *role = pbft_rules_role(admin_members(v->session)->rules, id);

	if (!rc && v->role && strcmp(role ? role->name : PBFT_NO_ROLE, v->role))
		return failed(v->cmd, "%s has the key of client %u, which lacks the role %s: choose another name, or use \"pbftctl apply assign %u %s\"",
			      v->bundle.s, id, v->role, id, v->role);
	rc = rc ?: write_bundle(v, admin_cluster(v->session), BUNDLE_CLIENT);
	if (!rc)
		report(v, id, role);
	return rc;
}
