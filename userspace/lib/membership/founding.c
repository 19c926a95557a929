// SPDX-License-Identifier: GPL-2.0
/* The first membership of a cluster, and the rosters of its epochs. */
#include "members.h"

static int add_role(struct buf *draft, const struct pbft_node *client, char *why)
{
	char rules[sizeof(client->allow)], *rest = strcpy(rules, client->allow);
	int rc = pbft_role_name_check(client->role, why);

	pbft_rules_assign(draft, client->id, client->role);
	while (!rc && *rest) {
		char *prefix = strsep(&rest, "\n");
		const char *access = strsep(&prefix, " ");

		if (!prefix || strchr(prefix, ' '))
			return pbft_refusal(why, "client %u: a line Allow has read or write, and a prefix",
					    client->id);
		rc = pbft_access_parse(&(enum pbft_access){}, access, why) ?:
		     pbft_rules_allow(draft, client->role, access, prefix, why);
	}
	return rc;
}

static int add_roles(struct pbft_members *m, char *why)
{
	const struct pbft_cluster *c = m->now;
	struct pbft_rules *rules;
	struct buf draft;
	int rc = 0;

	pbft_rules_draft(&draft, m->rules);
	for (u32 i = 0; !rc && pbft_cluster_is_founding(c) && i < c->n_clients; i++)
		if (c->clients[i].role[0])
			rc = add_role(&draft, &c->clients[i], why);
	rc = rc ?: pbft_rules_finish(&rules, &draft, why);
	buf_free(&draft);
	if (rc)
		return rc;
	pbft_rules_put(m->rules);
	m->rules = rules;
	return 0;
}

int pbft_members_found(struct pbft_members *m, struct buf *roster, char *why)
{
	const int rc = add_roles(m, why) ?: pbft_roster_first(m->now, &m->ledger.roster, roster);

	m->now->fingerprint = m->ledger.roster;
	m->changed = true;
	return rc;
}

int pbft_members_of_file(struct pbft_members *m, const struct pbft_cluster *file, char *why)
{
	struct pbft_digest fingerprint;
	const int rc = pbft_cluster_fingerprint(file, &fingerprint);

	if (rc)
		return rc == -ENOMEM ? rc : pbft_refusal(why, PBFT_EDITED_FOUNDING);
	return pbft_cluster_copy(&m->now, file, why, PBFT_REFUSAL_MAX);
}

void pbft_members_next_roster(const struct pbft_members *m, struct buf *out)
{
	struct pbft_roster r;

	pbft_roster_of(&r, m->next, &m->ledger.roster);
	pbft_roster_print(out, &r);
}

void pbft_members_next_link(const struct pbft_members *m, struct buf *out)
{
	struct pbft_roster signers;
	struct buf text = {};

	pbft_roster_of(&signers, m->now, &m->ledger.roster);
	pbft_members_next_roster(m, &text);
	pbft_note_print(out, span_of(&text), &signers, &m->ledger.next);
	out->lost |= text.lost;
	buf_free(&text);
}
