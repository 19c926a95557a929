// SPDX-License-Identifier: GPL-2.0
/* The settings of a new cluster, and why the arguments of init or genconf give no valid file. */
#include <netdb.h>
#include <strings.h>

#include "lib/cli/suggest.h"
#include "lib/config/setting.h"
#include "new_cluster.h"

/*
 * The settings that differ from the defaults, which cannot change because existing cluster files
 * rely on them. One is left out if the user sets it. fit.c has those that limit each other.
 */
static const struct preset {
	const char *key, *value;
} presets[] = {
	{ "ReadOnly", "yes" },
	{ "StateFormat", "2" },
	{ "Encrypt", "yes" },
	{ "Mac", PBFT_MAC_STANDARD },
};

void print_new_settings(FILE *f, const struct values *set)
{
	for (int i = 0; i < set->count; i++)
		fprintf(f, "%s\n", set->v[i]);
	for (const struct preset *p = presets; p < presets + ARRAY_SIZE(presets); p++)
		if (!is_set(set, p->key))
			fprintf(f, "%s = %s\n", p->key, p->value);
	print_fitting_settings(f, set);
}

char *new_cluster_text(const struct pbft_cluster *c)
{
	char *text = pbft_cluster_text(c), *file;
	int settings;

	if (!text || c->encrypt || !c->has_encrypt)
		return text;
	settings = strstr(text, "\n\n") + 1 - text;
	if (asprintf(&file, "%.*sEncrypt = no\n%s", settings, text, text + settings) < 0)
		file = NULL;
	free(text);
	return file;
}

int parse_weights(const struct command *cmd, const char *list, u64 *weight, u32 count)
{
	char *rest = strdupa(list);
	u32 i;

	for (i = 0; rest && i < count; i++)
		if (parse_value(&weight[i], strsep(&rest, ","), NUMBER(1, PBFT_WEIGHT_MAX)))
			break;
	if (rest || i < count)
		return usage_error(cmd, "--weights %s: not a number from 1 to %u for each of %u replicas",
				   list, PBFT_WEIGHT_MAX, count);
	return 0;
}

/* Return the option in @set that is line number @line of @text, or NULL. */
static const char *option_at(const char *text, unsigned long line, const struct values *set)
{
	size_t len;

	for (; line > 1 && strchr(text, '\n'); line--)
		text = strchr(text, '\n') + 1;
	len = strcspn(text, "\n");
	for (int i = 0; i < set->count; i++)
		if (strlen(set->v[i]) == len && !memcmp(set->v[i], text, len))
			return set->v[i];
	return NULL;
}

/* Suggest a setting, if the @option of --set names none. */
static const char *similar_setting(const char *option)
{
	char name[64];
	struct suggestion s = { .typed = name };

	snprintf(name, sizeof(name), "%.*s", (int)strcspn(option, " ="), option);
	for_each_setting(k)
		suggest(&s, k->name);
	return s.distance ? did_you_mean(&s) : "";
}

int parse_new_cluster(const struct command *cmd, struct pbft_cluster *c, const char *text,
		      const struct values *set, u32 replicas)
{
	char err[512], *why;
	const char *option;

	if (!pbft_cluster_parse(c, "", text, err, sizeof(err))) {
		warn_unknown_mac(cmd, c);
		return 0;
	}
	/* The message begins with ":LINE: ", or with ": " if it is about the whole file. */
	option = option_at(text, strtoul(err + 1, NULL, 10), set);
	why = strchr(err, ' ') + 1;
	if (option)
		return failed(cmd, "--set %s: %s%s; a setting is written like Timeout=500ms, and man 5 pbft-cluster lists them",
			      option, why, similar_setting(option));
	if (replicas < PBFT_N_MIN_BYZANTINE && !c->cfg.crash_only && strstr(why, "number of replicas"))
		return failed(cmd, "%s, and is %u: a Byzantine fault needs four machines; with --set FaultModel=crash, three tolerate a crash",
			      why, replicas);
	if (strstr(why, "Approvals must be"))
		return failed(cmd, "%s: each card brings one, and init with machines makes one, to which \"pbftctl apply admin\" adds others",
			      why);
	return failed(cmd, "%s%s", why, !strstr(why, "same Endpoint") ? fitting_values(set) :
		      ": name each machine once, or give replicas on one machine different ports");
}

static bool is_loopback(const void *address)
{
	const struct sockaddr_in6 *v6 = address;
	const struct sockaddr_in *v4 = address;

	if (v4->sin_family == AF_INET)
		return ntohl(v4->sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
	return v6->sin6_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr);
}

static bool says_loopback(const struct pbft_node *node)
{
	return node->host[0] ? !strcasecmp(node->host, "localhost") : is_loopback(&node->endpoint);
}

static bool resolves_to_loopback(const struct pbft_node *node)
{
	const struct addrinfo hints = { .ai_family = node->endpoint.ss_family };
	struct addrinfo *found;
	bool loopback;

	if (!node->host[0] || getaddrinfo(node->host, NULL, &hints, &found))
		return false;
	loopback = is_loopback(found->ai_addr);
	freeaddrinfo(found);
	return loopback;
}

/*
 * A name that resolves to a loopback address may stand on either side. Many machines resolve their
 * own name so, while the others reach them by it.
 */
const char *mixed_loopback(const struct pbft_cluster *c)
{
	char a[PBFT_ENDPOINT_TEXT_LEN], b[PBFT_ENDPOINT_TEXT_LEN];
	const struct pbft_node *end = c->replicas + pbft_cluster_members(c);
	const struct pbft_node *local = c->replicas, *other = c->replicas;
	static char text[3 * PBFT_ENDPOINT_TEXT_LEN];

	while (local < end && !says_loopback(local))
		local++;
	if (local == end)
		return NULL;
	while (other < end && (says_loopback(other) || resolves_to_loopback(other)))
		other++;
	if (other == end)
		return NULL;
	snprintf(text, sizeof(text), "%s is a loopback address, which the machine %s cannot reach",
		 pbft_node_endpoint(a, local), pbft_node_endpoint(b, other));
	return text;
}
