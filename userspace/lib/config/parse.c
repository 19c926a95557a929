// SPDX-License-Identifier: GPL-2.0
/*
 * Parses the cluster file, and validates each of its lines.
 *
 * libinih splits lines into keys and values, but it reports neither line numbers nor repeated
 * sections. next_line() therefore feeds libinih one line at a time and tracks both.
 *
 * The syntax that libinih accepts depends on its build options. To get the same result everywhere,
 * next_line() itself strips comments and leading blanks, and rejects a key without a separator.
 */
#include <errno.h>
#include <ini.h>
#include <linux/pbft.h>

#include "core/base/frag.h"
#include "lib/crypto/key_file.h"
#include "lib/crypto/crypto.h"
#include "lib/ops/cluster_versions.h"
#include "faults_text.h"
#include "parser.h"
#include "setting.h"
#include "lib/util/text.h"

#define BLANKS		" \t\n\v\f\r"

static const char *const section_names[] = {
	[SEC_CLUSTER] = "Cluster",
	[SEC_REPLICA] = "Replica",
	[SEC_CLIENT] = "Client",
	[SEC_ADMIN] = "Admin",
};

/* ---- keys --------------------------------------------------------------- */

/* The kinds of values that only a node's section has. They continue enum pbft_value_kind. */
enum {
	KIND_WEIGHT = PBFT_VALUE_MAC + 1,
	KIND_PUBLIC_KEY,
	KIND_ENDPOINT,
};

struct key {
	const char *name;
	u32 kind;
	size_t offset;		/* of the value's field in struct pbft_cluster or struct entry */
	bool required;
};

#define NODE(field) offsetof(struct entry, node.field)
/* The cluster's id is the only required key of [Cluster]. */
#define HOST(name, kind, field, ...) \
	{ name, PBFT_VALUE_##kind, offsetof(struct pbft_cluster, field), \
	  PBFT_VALUE_##kind == PBFT_VALUE_ID },
#define CORE(name, kind, field, ...) HOST(name, kind, cfg.field)
#define DAEMON HOST

static const struct key cluster_keys[] = {
#include "core/base/settings.h"
};

static const struct key replica_keys[] = {
	{ "Id", PBFT_VALUE_NUMBER, NODE(id), true },
	{ "PublicKey", KIND_PUBLIC_KEY, NODE(public_key), true },
	{ "Endpoint", KIND_ENDPOINT, NODE(endpoint), true },
	{ "Weight", KIND_WEIGHT, offsetof(struct entry, weight), false },
	{ "SignKey", KIND_PUBLIC_KEY, NODE(sign_key), false },
	{ "Serial", PBFT_VALUE_NUMBER, NODE(serial), false },
};

static const struct key client_keys[] = {
	{ "Id", PBFT_VALUE_NUMBER, NODE(id), true },
	{ "PublicKey", KIND_PUBLIC_KEY, NODE(public_key), true },
	{ "Removed", PBFT_VALUE_ID, NODE(removed), false },
};

static const struct key admin_keys[] = {
	{ "Id", PBFT_VALUE_NUMBER, NODE(id), true },
	{ "SignKey", KIND_PUBLIC_KEY, NODE(sign_key), true },
};

static const struct {
	const struct key *keys;
	size_t count;
} tables[] = {
	[SEC_CLUSTER] = { cluster_keys, ARRAY_SIZE(cluster_keys) },
	[SEC_REPLICA] = { replica_keys, ARRAY_SIZE(replica_keys) },
	[SEC_CLIENT] = { client_keys, ARRAY_SIZE(client_keys) },
	[SEC_ADMIN] = { admin_keys, ARRAY_SIZE(admin_keys) },
};

/*
 * Accept the same families of MAC names as the module. Whether the algorithm exists is not checked,
 * because only the kernel knows that.
 */
static bool mac_known(const char *value)
{
	static const char *const families[] = { "hmac(", "cmac(", "blake2" };

	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		if (!strncmp(value, families[i], strlen(families[i])))
			return true;
	return !strcmp(value, PBFT_SIPHASH_NAME);
}

static int set_mac(struct parser *p, char *mac, const char *value)
{
	if (strlen(value) >= sizeof(p->c->mac))
		return fail(p, p->line, -EINVAL,
			    "Mac is longer than %zu bytes", sizeof(p->c->mac) - 1);
	if (!mac_known(value))
		return fail(p, p->line, -EINVAL,
			    "Mac = %s: neither siphash128 nor hmac(...), cmac(...) or blake2...",
			    value);
	strcpy(mac, value);
	return 0;
}

static int set_public_key(struct parser *p, const char *name, u8 *key, const char *value)
{
	static const u8 zero[32];

	if (strstr(value, PBFT_PRIVATE_MARK))
		return fail(p, p->line, -EINVAL,
			    "%s is a private key: everybody who has this file knows it, so make a new one, and write what pbftctl pubkey prints",
			    name);
	if (!pbft_key_from_text(key, value))
		return fail(p, p->line, -EINVAL, "%s is not the base64 of 32 bytes", name);
	if (!memcmp(key, zero, sizeof(zero)))
		return fail(p, p->line, -EINVAL, "%s is all zero", name);
	return 0;
}

static int set_endpoint(struct parser *p, struct pbft_node *n, const char *value)
{
	const char *wrong;

	wrong = pbft_node_set_endpoint(n, value);
	if (wrong)
		return fail(p, p->line, -EINVAL, "Endpoint %s: %s", value, wrong);
	return 0;
}

static int set_choice(struct parser *p, const struct key *k, u32 *field, const char *value,
		      const char *const words[2])
{
	if (strcmp(value, words[0]) && strcmp(value, words[1]))
		return fail(p, p->line, -EINVAL, "%s = %s: neither %s nor %s", k->name, value, words[1],
			    words[0]);
	*field = !strcmp(value, words[1]);
	return 0;
}

static int set_value(struct parser *p, const struct key *k, void *base,
		     const char *value)
{
	void *field = (char *)base + k->offset;
	u64 v;

	switch (k->kind) {
	case PBFT_VALUE_NUMBER:
		if (!pbft_number_from_text(&v, value, U32_MAX))
			return fail(p, p->line, -EINVAL,
				    "%s = %s: not a number of at most 32 bits",
				    k->name, value);
		*(u32 *)field = v;
		return 0;
	case PBFT_VALUE_ID:
		if (!pbft_number_from_text(field, value, U64_MAX))
			return fail(p, p->line, -EINVAL,
				    "%s = %s: not a number of at most 64 bits",
				    k->name, value);
		return 0;
	case PBFT_VALUE_TIME:
		if (p->plain_times ? !pbft_plain_time_from_text(field, value) :
				     !pbft_time_from_text(field, value))
			return fail(p, p->line, -EINVAL,
				    "%s = %s: not a time such as 500ms (ns, us, ms, s, min%s)",
				    k->name, value, p->plain_times ? "" : ", h, d");
		return 0;
	case PBFT_VALUE_RETENTION:
		if (!pbft_retention_from_text(field, value, p->plain_times))
			return fail(p, p->line, -EINVAL,
				    "%s = %s: neither a time such as 90min, 24h or 30d, nor forever or unset",
				    k->name, value);
		return 0;
	case PBFT_VALUE_SWITCH:
		return set_choice(p, k, field, value, (const char *const []){ "no", "yes" });
	case PBFT_VALUE_MODEL:
		return set_choice(p, k, field, value, pbft_fault_models);
	case KIND_WEIGHT:
		if (!pbft_number_from_text(&v, value, PBFT_WEIGHT_MAX) || !v)
			return fail(p, p->line, -EINVAL, "Weight = %s: not a whole number from 1 to %u",
				    value, PBFT_WEIGHT_MAX);
		*(u32 *)field = v;
		return 0;
	case PBFT_VALUE_FORMAT:
		if (strcmp(value, "1") && strcmp(value, "2"))
			return fail(p, p->line, -EINVAL, "%s = %s: neither 1 nor 2", k->name, value);
		*(u32 *)field = value[0] - '0';
		return 0;
	case PBFT_VALUE_MAC:
		return set_mac(p, field, value);
	case KIND_PUBLIC_KEY:
		return set_public_key(p, k->name, field, value);
	case KIND_ENDPOINT:
		return set_endpoint(p, &((struct entry *)base)->node, value);
	}
	return 0;
}

/* The callback that libinih calls for each key. Return 0 on error, which stops the parsing. */
static int on_key(void *user, const char *section, const char *name,
		  const char *value)
{
	struct parser *p = user;
	void *base = p->c;
	const struct key *k;
	size_t i;

	(void)section;
	if (p->rc)
		return 0;
	if (p->section == SEC_NONE) {
		/*
		 * Do not quote @name in the message, because the file may be a private key that was
		 * given by mistake. Its base64 ends with '=', so it parses as a name.
		 */
		fail(p, p->line, -EINVAL, "there is text before the first section");
		return 0;
	}
	if (p->section == SEC_CLIENT && !strcmp(name, "Name"))
		return !pbft_parser_marked(p, name, value);
	for (i = 0; i < tables[p->section].count; i++)
		if (!strcmp(tables[p->section].keys[i].name, name))
			break;
	for (size_t j = 0; i == tables[p->section].count && j < i; j++)
		if (!strcasecmp(tables[p->section].keys[j].name, name))
			fail(p, p->line, -EINVAL, "unknown key %s in [%s]: write it as %s", name,
			     section_names[p->section], tables[p->section].keys[j].name);
	if (i == tables[p->section].count) {
		fail(p, p->line, -EINVAL, "unknown key %s in [%s]", name,
		     section_names[p->section]);
		return 0;
	}
	k = &tables[p->section].keys[i];
	if (p->seen & BIT_ULL(i)) {
		fail(p, p->line, -EINVAL, "%s appears twice in this [%s]", name,
		     section_names[p->section]);
		return 0;
	}
	p->seen |= BIT_ULL(i);
	if (!*value) {
		fail(p, p->line, -EINVAL, "%s has no value", name);
		return 0;
	}
	if (p->section != SEC_CLUSTER)
		base = &p->entries[p->n_entries - 1];
	else if (k->offset == offsetof(struct pbft_cluster, cfg.f))
		p->faults_set = true;
	else if (k->offset == offsetof(struct pbft_cluster, encrypt))
		p->c->has_encrypt = true;
	return !set_value(p, k, base, value);
}

int pbft_cluster_set(struct pbft_cluster *c, const char *key, const char *value, u32 version,
		     char *err, size_t errlen)
{
	struct parser p = {
		.c = c, .name = "set", .err = err, .errlen = errlen, .section = SEC_CLUSTER,
		.plain_times = !pbft_has_rule(version, TIME_GRAMMAR),
	};

	on_key(&p, NULL, key, value);
	return p.rc;
}

/* ---- sections ------------------------------------------------------------ */

static int check_node_id(struct parser *p, const struct entry *e)
{
	if (e->is == SEC_REPLICA && e->node.id >= PBFT_N_MAX)
		return fail(p, e->line, -EINVAL,
			    "replica id %u: ids run from 0 to at most %u",
			    e->node.id, PBFT_N_MAX - 1);
	if (e->is == SEC_CLIENT &&
	    (e->node.id < PBFT_CLIENT_ID_MIN || e->node.id > PBFT_CLIENT_ID_MAX))
		return fail(p, e->line, -EINVAL,
			    "client id %u: ids run from %u to %u", e->node.id,
			    PBFT_CLIENT_ID_MIN, PBFT_CLIENT_ID_MAX);
	return 0;
}

static int section_end(struct parser *p)
{
	enum section s = p->section;

	if (s == SEC_NONE)
		return 0;
	for (size_t i = 0; i < tables[s].count; i++)
		if (tables[s].keys[i].required && !(p->seen & BIT_ULL(i)))
			return fail(p, p->section_line, -EINVAL,
				    "this [%s] has no %s", section_names[s],
				    tables[s].keys[i].name);
	if (s == SEC_CLUSTER)
		return 0;
	return check_node_id(p, &p->entries[p->n_entries - 1]);
}

static int add_entry(struct parser *p)
{
	struct entry *e;

	if (p->n_entries == PBFT_N_MAX + PBFT_CLUSTER_CLIENTS_MAX)
		return fail(p, p->line, -E2BIG,
			    "more than %u replicas and clients",
			    PBFT_N_MAX + PBFT_CLUSTER_CLIENTS_MAX);
	if (p->n_entries == p->cap_entries) {
		u32 cap = p->cap_entries ? 2 * p->cap_entries : 16;

		e = reallocarray(p->entries, cap, sizeof(*e));
		if (!e)
			return fail(p, p->line, -ENOMEM, "out of memory");
		p->entries = e;
		p->cap_entries = cap;
	}
	e = &p->entries[p->n_entries++];
	memset(e, 0, sizeof(*e));
	e->is = p->section;
	e->line = p->line;
	return 0;
}

/* Finish the previous section and start the one whose header, "[Name]", is in @line. */
static int section_begin(struct parser *p, const char *line, size_t len)
{
	const char *end = memchr(line, ']', len), *rest;
	enum section s;

	if (section_end(p))
		return p->rc;
	if (!end)
		return fail(p, p->line, -EINVAL, "this section has no ]");
	for (rest = end + 1; rest < line + len; rest++) {
		if (*rest == '#' || *rest == ';')
			break;
		if (!strchr(" \t\r\n", *rest))
			return fail(p, p->line, -EINVAL,
				    "a section header must be on a line of its own");
	}
	for (s = SEC_CLUSTER; s <= SEC_ADMIN; s++)
		if (strlen(section_names[s]) == (size_t)(end - line - 1) &&
		    !memcmp(line + 1, section_names[s], end - line - 1))
			break;
	if (s > SEC_ADMIN)
		return fail(p, p->line, -EINVAL, "unknown section %.*s",
			    (int)min_t(size_t, end - line + 1, 40), line);
	p->section = s;
	p->section_line = p->line;
	p->seen = 0;
	if (s != SEC_CLUSTER)
		return add_entry(p);
	if (p->cluster_line)
		return fail(p, p->line, -EINVAL,
			    "a second [Cluster], the first is in line %u",
			    p->cluster_line);
	p->cluster_line = p->line;
	return 0;
}

static void cut_comment(char *line)
{
	for (char *c = line; *c; c++)
		if ((*c == '#' || *c == ';') && c > line && strchr(BLANKS, c[-1])) {
			*c = 0;
			return;
		}
}

/* Return the first character of @line that belongs only in a comment, or 0. */
static u32 odd_character(const char *line)
{
	const u8 *p = (const u8 *)line, *end = p + strcspn(line, "#;\n");

	for (size_t n; p < end; p += n) {
		const u32 c = pbft_text_char(p, end - p, &n);
		const bool micro = n == 2 && (c == 0xb5 || c == 0x3bc) && p[n] == 's';

		if (c >= 0x80 && !micro)
			return c;
	}
	return 0;
}

/* Pass on the @len bytes that follow PBFT_MARK, if they have the form "Key = Value". */
static void take_marked(struct parser *p, const char *start, size_t len)
{
	char line[2 * PBFT_SERVICE_TEXT_LEN], *value, *end;

	snprintf(line, sizeof(line), "%.*s", (int)len, start);
	cut_comment(line);
	value = strstr(line, " = ");
	if (!value)
		return;
	*value = 0;
	value += strlen(" = ");
	value += strspn(value, BLANKS);
	for (end = value + strlen(value); end > value && strchr(BLANKS, end[-1]);)
		*--end = 0;
	pbft_parser_marked(p, line, value);
}

/* The callback through which libinih reads: copy the next line into @buf, as fgets() would. */
static char *next_line(char *buf, int size, void *stream)
{
	struct parser *p = stream;
	const char *start, *nl;
	size_t len;
	u32 odd;

	if (p->rc || !*p->text)
		return NULL;
	nl = strchr(p->text, '\n');
	len = nl ? (size_t)(nl + 1 - p->text) : strlen(p->text);
	p->line++;
	start = p->text;
	p->text += len;
	/* A file that was pasted from a reply to a message has quotation marks. */
	while (len && (*start == ' ' || *start == '\t' || *start == '>')) {
		start++;
		len--;
	}
	if (!strncmp(start, PBFT_MARK, strlen(PBFT_MARK)))
		take_marked(p, start + strlen(PBFT_MARK), len - strlen(PBFT_MARK));
	if (strspn(start, BLANKS) >= len || *start == '#' || *start == ';') {
		/* Pass a blank or comment line as empty, so that it may be of any length. */
		strcpy(buf, "\n");
		return buf;
	}
	odd = odd_character(start);
	if (odd) {
		fail(p, p->line, -EINVAL,
		     "U+%04X appears in this line: outside of comments a cluster file is ASCII",
		     odd);
		return NULL;
	}
	if (len >= (size_t)size) {
		fail(p, p->line, -EINVAL, "this line is longer than %d bytes",
		     size - 1);
		return NULL;
	}
	if (*start == '[' && section_begin(p, start, len))
		return NULL;
	memcpy(buf, start, len);
	buf[len] = 0;
	cut_comment(buf);
	if (*start != '[' && !strpbrk(buf, "=:")) {
		fail(p, p->line, -EINVAL, "not a section, comment, or Key = Value");
		return NULL;
	}
	return buf;
}

int pbft_cluster_parse(struct pbft_cluster *c, const char *name,
		       const char *text, char *err, size_t errlen)
{
	struct parser p = {
		.c = c,
		.name = name,
		.err = err,
		.errlen = errlen,
	};
	char *plain = strdup(text);
	const char *wrong;
	int bad;

	memset(c, 0, sizeof(*c));
	if (!plain)
		return fail(&p, 0, -ENOMEM, "out of memory");
	wrong = pbft_text_plain(plain, strlen(plain));
	if (wrong)
		fail(&p, 0, -EINVAL, "%s", wrong);
	p.text = plain;
	pbft_config_default(&c->cfg);
	c->cfg.epoch = 1;
	c->mtu = PBFT_MTU_DEFAULT;
	strcpy(c->mac, PBFT_MAC_DEFAULT);
	bad = ini_parse_stream(next_line, &p, on_key, &p);
	if (bad && !p.rc)
		fail(&p, 0, -ENOMEM, "out of memory");
	if (!p.rc && !section_end(&p))
		pbft_parser_validate(&p);
	free(p.entries);
	free(plain);
	if (p.rc)
		pbft_cluster_free(c);
	return p.rc;
}
