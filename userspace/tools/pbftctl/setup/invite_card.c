// SPDX-License-Identifier: GPL-2.0
/* Invites a card: proposes what it has and the cluster lacks. No private key is involved. */
#include "invite.h"

/*
 * Anybody can make a card with any name and any client's public key, so it must not get what the
 * cluster has under that name. Only a client may come back as an organisation.
 */
static const char *holder_of_name(const struct pbft_members *m, const char *name, bool has_client)
{
	const struct pbft_cluster *c = m->now;

	for (u32 i = 0; i < c->n_admins; i++)
		if (!strcasecmp(c->admins[i].name, name))
			return "an administrator with another key";
	for (u32 i = 0; i < pbft_cluster_members(c); i++)
		if (!strcasecmp(c->replicas[i].name, name))
			return "the owner of a machine";
	if (has_client)
		return NULL;
	for (u32 i = 0; i < c->n_clients; i++)
		if (!c->clients[i].removed && !strcasecmp(c->clients[i].name, name))
			return "a client with another key";
	return pbft_rules_have_role(m->rules, name) ? "a role" : NULL;
}

/* Without --role, the client gets the role that a founder's has. */
static void add_client(struct invite *v, const struct pbft_card *card)
{
	if (!v->role && !pbft_rules_have_role(admin_members(v->session)->rules, card->name))
		add_step(v, "allow %s read * allow %s write /%s/", card->name, card->name, card->name);
	admit_client(v, card->client, card->name, v->role ?: card->name);
}

/* If a majority had to sign, it still has to. */
static void add_admin(struct invite *v, const struct pbft_card *card)
{
	const struct pbft_cluster *c = admin_cluster(v->session);
	const u32 majority = (c->n_admins + 1) / 2 + 1;
	char key[PBFT_KEY_TEXT_LEN + 1];

	pbft_key_to_text(key, card->admin);
	add_step(v, "admin %u %s", c->admins[c->n_admins - 1].id + 1, key);
	add_owner(v, card->admin, card->name);
	if (c->approvals == c->n_admins / 2 + 1 && c->approvals != majority)
		add_step(v, "set Approvals=%u", majority);
}

static int add_machines(struct invite *v, const struct pbft_card *card)
{
	const struct pbft_cluster *c = admin_cluster(v->session);
	int rc = 0;

	if (v->replace && card->n_machines != 1)
		return usage_error(v->cmd, "--replace needs a card with one machine, and %s has %u: its owner runs pbftctl card %s MACHINE",
				   v->name, card->n_machines, card->name);
	if (v->add && !card->n_machines)
		return usage_error(v->cmd, "--add needs a card with a machine, and %s has none", v->name);
	for (const struct pbft_node *m = card->machine; !rc && m < card->machine + card->n_machines; m++) {
		const struct pbft_node *node = pbft_cluster_member(c, m->sign_key);

		if (!node || node->id >= c->n_replicas)
			rc = admit_machine(v, m, card->name);
	}
	return rc;
}

static int add_card(struct invite *v, const struct pbft_card *card)
{
	const struct pbft_members *m = admin_members(v->session);
	const struct pbft_node *admin = pbft_cluster_admin(m->now, card->admin);
	const struct pbft_node *client = pbft_cluster_by_key(m->now, card->client);
	const char *holder = admin ? NULL :
			     holder_of_name(m, card->name, client && !strcmp(client->name, card->name));

	if (holder)
		return failed(v->cmd, "%s may be forged, because %s is the name of %s in the cluster. A newcomer needs another name; for a lost key, see the steps admin and rotate of pbftctl apply",
			      v->name, card->name, holder);
	if (admin && admin->name[0] && strcmp(admin->name, card->name))
		return failed(v->cmd, "%s has the name %s, but its key is that of %s", v->name, card->name,
			      admin->name);
	if (client && client->removed && (v->client || !admin))
		return failed(v->cmd, "the client of %s was revoked: it needs a new card in a new directory",
			      v->name);
	if (!admin && !v->client)
		add_admin(v, card);
	if (!client && (v->client || !admin))
		add_client(v, card);
	return v->client ? 0 : add_machines(v, card);
}

int invite_card(struct invite *v)
{
	struct pbft_card card;
	int rc = load_card(v->cmd, &card, v->name) ?: add_card(v, &card);
	const bool changes = v->steps.len;

	rc = rc ?: propose(v);
	if (rc && rc != EXIT_UNSIGNED)
		return rc;
	if (!rc && wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, "cluster_file", v->conf.s);
		put_bool(o, "changed", changes);
		print_json(o);
	}
	if (wants_json)
		return rc;
	printf("%s %s needs the updated cluster file, for: pbftctl join CLUSTERFILE --fingerprint F\n",
	       rc ? "After that," : changes ? "Now" : "The cluster has all of this card.", card.name);
	if (v->add || v->replace)
		printf("The new machine becomes a voter if it joins within ten minutes of the submission.\n");
	return rc;
}
