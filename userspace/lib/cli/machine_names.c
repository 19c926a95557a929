// SPDX-License-Identifier: GPL-2.0
#include <stdio.h>
#include <string.h>

#include "machine_names.h"
#include "values.h"

/* A later one is a better match. */
enum match { NO_MATCH, WITHOUT_DOMAIN, AT_OTHER_PORT, FULL_MATCH, MATCHES };

static enum match compare(const struct pbft_node *node, const char *name)
{
	char endpoint[PBFT_ENDPOINT_TEXT_LEN];
	const char *rest = endpoint + strnlen(name, sizeof(endpoint));

	if (!*name || strncasecmp(pbft_node_endpoint(endpoint, node), name, strlen(name)))
		return NO_MATCH;
	if (!*rest || !strcmp(rest, ":" DEFAULT_PORT))
		return FULL_MATCH;
	if (rest == strrchr(endpoint, ':'))
		return AT_OTHER_PORT;
	return node->host[0] && *rest == '.' ? WITHOUT_DOMAIN : NO_MATCH;
}

static u32 rank(const struct pbft_cluster *c, u32 id, const char *name, enum member_kind kind)
{
	const enum match match = compare(&c->replicas[id], name);
	const bool fits = kind == (id < c->n_replicas ? VOTING_MEMBER : STANDBY_MEMBER);

	return match && fits ? MATCHES + match : match;
}

const struct pbft_node *find_machine(const struct pbft_cluster *c, const char *name,
				     enum member_kind kind, char *err, size_t errlen)
{
	const struct pbft_node *best = NULL, *rival = NULL;
	char a[PBFT_ENDPOINT_TEXT_LEN], b[PBFT_ENDPOINT_TEXT_LEN];
	u32 top = 0;

	for (u32 id = 0; id < pbft_cluster_members(c); id++) {
		const u32 own = rank(c, id, name, kind);

		if (own > top) {
			top = own;
			best = &c->replicas[id];
			rival = NULL;
		} else if (own && own == top) {
			rival = &c->replicas[id];
		}
	}
	if (!best)
		snprintf(err, errlen, "%.100s is neither the id nor the machine of a replica; \"pbftctl members\" lists them",
			 name);
	else if (rival)
		snprintf(err, errlen, "%.100s matches several replicas, such as %s and %s: give one of these, or the id",
			 name, pbft_node_endpoint(a, best), pbft_node_endpoint(b, rival));
	return rival ? NULL : best;
}

bool find_replica_id(const struct pbft_cluster *c, const char *word, u32 *id, char *err, size_t errlen)
{
	const struct pbft_node *node;
	u64 number;

	if (!parse_value(&number, word, NUMBER(0, PBFT_N_MAX - 1))) {
		*id = number;
		return true;
	}
	node = find_machine(c, word, ANY_MEMBER, err, errlen);
	if (node)
		*id = node->id;
	return node;
}
