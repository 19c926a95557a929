// SPDX-License-Identifier: GPL-2.0
/* Explains why the arguments of init or genconf give no valid cluster file. */
#include "new_cluster.h"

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
		return failed(cmd, "--set %s: %s; a setting is written like Timeout=500ms, and man 5 pbft-cluster lists them",
			      option, why);
	if (replicas < PBFT_N_MIN_BYZANTINE && !c->cfg.crash_only && strstr(why, "number of replicas"))
		return failed(cmd, "%s, and is %u: a Byzantine fault needs four machines; with --set FaultModel=crash, three tolerate a crash",
			      why, replicas);
	return failed(cmd, "%s", why);
}
