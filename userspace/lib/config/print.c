// SPDX-License-Identifier: GPL-2.0
/* Prints a cluster file, and formats sets of replicas for messages. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "lib/crypto/crypto.h"
#include "lib/crypto/sign.h"
#include "lib/util/hex.h"
#include "setting.h"

const char *pbft_replicas_to_text(char text[PBFT_REPLICAS_TEXT_LEN], u64 set)
{
	const char *before = hweight64(set) > 1 ? "replicas " : "replica ";
	char *at = text;

	*at = 0;
	for (; set; set &= set - 1) {
		at += sprintf(at, "%s%lu", before, (unsigned long)__ffs64(set));
		before = hweight64(set) == 2 ? " and " : ", ";
	}
	return text;
}

struct pbft_digest_text pbft_digest_text(const struct pbft_digest *d)
{
	struct pbft_digest_text text = { "-" };

	if (pbft_digest_is_set(d))
		pbft_to_hex(text.s, d->b, sizeof(d->b));
	return text;
}

bool pbft_digest_from_text(struct pbft_digest *d, const char *text)
{
	*d = (struct pbft_digest){};
	return !strcmp(text, "-") ||
	       (pbft_from_hex(d->b, sizeof(d->b), text) && !text[2 * sizeof(d->b)]);
}

void pbft_print_marked(FILE *f, const char *key, const char *value)
{
	if (*value)
		fprintf(f, PBFT_MARK "%s = %s\n", key, value);
}

static void print_node(FILE *f, const char *section, const struct pbft_node *n)
{
	char key[PBFT_KEY_TEXT_LEN + 1], endpoint[PBFT_ENDPOINT_TEXT_LEN];

	pbft_key_to_text(key, n->public_key);
	fprintf(f, "\n[%s]\nId = %u\nPublicKey = %s\n", section, n->id, key);
	/* The kernel also reports endpoints of clients, but those are not configuration. */
	if (n->id >= PBFT_CLIENT_ID_MIN || !n->endpoint.ss_family)
		return;
	fprintf(f, "Endpoint = %s\n", pbft_node_endpoint(endpoint, n));
}

static void print_sign_key(FILE *f, const struct pbft_node *n)
{
	char key[PBFT_KEY_TEXT_LEN + 1];

	pbft_key_to_text(key, n->sign_key);
	fprintf(f, "SignKey = %s\n", key);
	pbft_print_marked(f, "Name", n->name);
}

static void print_role(FILE *f, const struct pbft_node *client)
{
	pbft_print_marked(f, "Role", client->role);
	for (const char *rule = client->allow; *rule; rule = strchr(rule, '\n') + 1)
		fprintf(f, PBFT_MARK "Allow = %.*s\n", (int)strcspn(rule, "\n"), rule);
}

static void print_founding(FILE *f, const struct pbft_cluster *c)
{
	const struct pbft_restored *r = &c->restored;

	if (pbft_digest_is_set(&c->fingerprint))
		pbft_print_marked(f, "Fingerprint", pbft_digest_text(&c->fingerprint).s);
	pbft_print_marked(f, "Service", c->service);
	if (pbft_digest_is_set(&r->snapshot))
		fprintf(f, PBFT_MARK "Restored = %s %s %s %" PRIu64 " %" PRIu64 " %u\n",
			pbft_digest_text(&r->snapshot).s, pbft_digest_text(&r->from).s,
			r->confirmed ? "confirmed" : "unconfirmed", r->time, r->revision,
			r->last_client);
}

static void print_admins(FILE *f, const struct pbft_cluster *c)
{
	for (u32 i = 0; i < c->n_admins; i++) {
		fprintf(f, "\n[Admin]\nId = %u\n", c->admins[i].id);
		print_sign_key(f, &c->admins[i]);
	}
}

static void print_nodes(FILE *f, const struct pbft_cluster *c)
{
	for (u32 i = 0; i < pbft_cluster_members(c); i++) {
		print_node(f, "Replica", &c->replicas[i]);
		if (c->cfg.weight[i] > 1)
			fprintf(f, "Weight = %u\n", c->cfg.weight[i]);
		if (!c->n_admins)
			continue;
		print_sign_key(f, &c->replicas[i]);
		fprintf(f, "Serial = %u\n", c->replicas[i].serial);
	}
	for (u32 i = 0; i < c->n_clients; i++) {
		if (c->clients[i].relay || pbft_cluster_member_of_client(c, c->clients[i].id))
			continue;
		print_node(f, "Client", &c->clients[i]);
		pbft_print_marked(f, "Name", c->clients[i].name);
		if (pbft_cluster_is_founding(c))
			print_role(f, &c->clients[i]);
		if (c->clients[i].removed)
			fprintf(f, "Removed = %" PRIu64 "\n", c->clients[i].removed);
	}
}

void pbft_cluster_print(FILE *f, const struct pbft_cluster *c)
{
	char text[PBFT_VALUE_TEXT_LEN];

	fputs("[Cluster]\n", f);
	for_each_setting(k)
		if ((!(k->flags & PBFT_SF_ADMIN) || c->n_admins) &&
		    (!(k->flags & PBFT_SF_IF_SET) || pbft_setting_value(k, c)))
			fprintf(f, "%s = %s\n", k->name, pbft_setting_text(text, k, c));
	if (c->n_admins)
		print_founding(f, c);
	print_admins(f, c);
	print_nodes(f, c);
}

char *pbft_cluster_text(const struct pbft_cluster *c)
{
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);
	bool bad;

	if (!f)
		return NULL;
	pbft_cluster_print(f, c);
	bad = ferror(f);
	if (!fclose(f) && !bad)
		return text;
	free(text);
	return NULL;
}

int pbft_cluster_digest(const struct pbft_cluster *c, struct pbft_digest *digest)
{
	struct pbft_cluster bare = *c;
	char *text;

	bare.fingerprint = (struct pbft_digest){};
	text = pbft_cluster_text(&bare);
	if (!text)
		return -ENOMEM;
	*digest = pbft_hash_labelled("pbft file v1", text, strlen(text));
	free(text);
	return 0;
}
