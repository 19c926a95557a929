// SPDX-License-Identifier: GPL-2.0
/* Parses the lines of a cluster file that begin with PBFT_MARK. print.c writes them. */
#include <ctype.h>
#include <errno.h>

#include "parser.h"

static bool is_printable(const char *text)
{
	while (isascii(*text) && isprint(*text))
		text++;
	return !*text;
}

/* Store @value, which must be one word, in a field of @size bytes that is still empty. */
static bool set_word(char *field, size_t size, const char *value)
{
	if (*field || strchr(value, ' ') || strlen(value) >= size)
		return false;
	strcpy(field, value);
	return true;
}

static bool set_name(struct parser *p, struct pbft_node *n, const char *value)
{
	return pbft_is_client_name(value) && set_word(n->name, sizeof(n->name), value);
}

static bool set_role(struct parser *p, struct pbft_node *n, const char *value)
{
	return pbft_is_client_name(value) && set_word(n->role, sizeof(n->role), value);
}

static bool add_rule(struct parser *p, struct pbft_node *n, const char *value)
{
	const size_t used = strlen(n->allow);

	if (!n->role[0] || used + strlen(value) + 1 >= sizeof(n->allow))
		return false;
	sprintf(n->allow + used, "%s\n", value);
	return true;
}

static bool set_fingerprint(struct parser *p, struct pbft_node *n, const char *value)
{
	struct pbft_digest *d = &p->c->fingerprint;

	return !pbft_digest_is_set(d) && pbft_digest_from_text(d, value) && pbft_digest_is_set(d);
}

static bool set_service(struct parser *p, struct pbft_node *n, const char *value)
{
	return set_word(p->c->service, sizeof(p->c->service), value);
}

static bool set_restored(struct parser *p, struct pbft_node *n, const char *value)
{
	struct pbft_restored *r = &p->c->restored;
	char word[7][2 * PBFT_DIGEST_LEN + 2];
	u64 last_client;

	if (pbft_digest_is_set(&r->snapshot) ||
	    sscanf(value, "%65s %65s %65s %65s %65s %65s %65s", word[0], word[1], word[2], word[3],
		   word[4], word[5], word[6]) != 6 ||
	    !pbft_number_from_text(&last_client, word[5], PBFT_CLIENT_ID_MAX))
		return false;
	r->confirmed = !strcmp(word[2], "confirmed");
	r->last_client = last_client;
	return pbft_digest_from_text(&r->snapshot, word[0]) && pbft_digest_is_set(&r->snapshot) &&
	       pbft_digest_from_text(&r->from, word[1]) &&
	       (r->confirmed || !strcmp(word[2], "unconfirmed")) &&
	       pbft_number_from_text(&r->time, word[3], U64_MAX) &&
	       pbft_number_from_text(&r->revision, word[4], U64_MAX);
}

static const struct marked {
	const char *key;
	u32 sections;
	bool (*set)(struct parser *p, struct pbft_node *n, const char *value);
	const char *expected;
} keys[] = {
	{ "Name", BIT(SEC_CLIENT) | BIT(SEC_REPLICA) | BIT(SEC_ADMIN), set_name,
	  "the name of a client or owner" },
	{ "Role", BIT(SEC_CLIENT), set_role, "the name of a role" },
	{ "Allow", BIT(SEC_CLIENT), add_rule, "a short rule that follows the line Role" },
	{ "Fingerprint", BIT(SEC_CLUSTER), set_fingerprint, "64 hexadecimal digits" },
	{ "Service", BIT(SEC_CLUSTER), set_service, "a service" },
	{ "Restored", BIT(SEC_CLUSTER), set_restored, "what pbftctl init --from writes" },
};

int pbft_parser_marked(struct parser *p, const char *key, const char *value)
{
	for (const struct marked *k = keys; k < keys + ARRAY_SIZE(keys); k++) {
		if (!(k->sections & BIT(p->section)) || strcmp(k->key, key))
			continue;
		if (!*value || !is_printable(value) ||
		    !k->set(p, p->section == SEC_CLUSTER ? NULL : &p->entries[p->n_entries - 1].node,
			    value))
			return fail(p, p->line, -EINVAL, "%s = %.100s: not %s, or the line appears twice",
				    key, value, k->expected);
	}
	return p->rc;
}
