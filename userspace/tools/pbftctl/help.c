// SPDX-License-Identifier: GPL-2.0
#include "help.h"
#include "lib/cli/suggest.h"
#include "lib/config/setting.h"
#include "lib/membership/change.h"

static const struct group {
	const char *title;
	const struct command *commands[14];	/* ends with NULL */
} groups[] = {
	{ "Look at the cluster", { &cmd_cluster, &cmd_doctor, &cmd_members } },
	{ "Set it up, and change it", {
		&cmd_card, &cmd_init, &cmd_check, &cmd_join, &cmd_begin, &cmd_invite, &cmd_apply,
	} },
	{ "Make backups, and check proofs", { &cmd_snapshot, &cmd_verify } },
	{ "Look after a replica, on its machine", {
		&cmd_top, &cmd_show, &cmd_wait, &cmd_step_down, &cmd_compact, &cmd_recover,
	} },
	{ "Make a change that several administrators sign", { &cmd_change, &cmd_sign, &cmd_submit } },
	{ "Examine a replica in depth", { &cmd_monitor, &cmd_trace, &cmd_journal } },
	{ "Set up by hand", {
		&cmd_genkey, &cmd_pubkey, &cmd_genconf, &cmd_found, &cmd_setconf,
		&cmd_syncconf, &cmd_reload, &cmd_showconf, &cmd_rotate_key, &cmd_up, &cmd_down, &cmd_del,
	} },
};

/*
 * Commands that people know from etcdctl and other tools. The first row counts that has the first
 * word, and either the second word or none.
 */
static const struct habit {
	const char *words, *second, *advice;
} habits[] = {
	{ "member", "add", "use \"pbftctl invite MACHINE --add\"" },
	{ "member", "remove", "use \"pbftctl apply remove MACHINE\"" },
	{ "member", "promote", "use \"pbftctl apply add MACHINE\"" },
	{ "member", "update", "use \"pbftctl apply move MACHINE ENDPOINT\"" },
	{ "member", NULL, "use \"pbftctl members\"" },
	{ "status health endpoint info", NULL, "\"pbftctl cluster\" shows the machines, and \"pbftctl doctor\" diagnoses problems" },
	{ "alarm", NULL, "use \"pbftctl doctor\"" },
	{ "version -v", NULL, "use \"pbftctl --version\"" },
	{ "put get delete txn watch lease lock elect", NULL, "pbft-kv reads and writes the data: see \"pbft-kv --help\"" },
	{ "list ls", NULL, "\"pbftctl members\" lists the members, and \"pbft-kv list\" the keys" },
	{ "compaction", NULL, "\"pbft-kv compact REVISION\" discards history" },
	{ "defrag", NULL, "use \"pbftctl compact NAME\" on each replica's machine" },
	{ "move-leader", NULL, "use \"pbftctl step-down\" on the primary's machine" },
	{ "user auth", NULL, "each client has a key: use \"pbftctl invite NAME --client --role ROLE\"" },
	{ "role roles", NULL, "use \"pbftctl apply allow ROLE read|write PREFIX\"; \"pbftctl members\" shows the roles" },
	{ "backup save", NULL, "use \"pbftctl snapshot save FILE\"" },
	{ "restore", NULL, "use \"pbftctl init MACHINE... --from SNAPSHOT\"" },
	{ "make-mirror", NULL, "\"pbft-kv dump\" and \"pbft-kv load\" copy keys" },
	{ "start stop restart", NULL, "use systemctl on the replica's machine, with the unit pbft@r" },
	{ "log logs", NULL, "use \"journalctl -u pbft@r\" on the replica's machine" },
};

static bool is_among(const char *word, const char *words)
{
	for (size_t len; *words; words += len + !!words[len]) {
		len = strcspn(words, " ");
		if (len == strlen(word) && !memcmp(word, words, len))
			return true;
	}
	return false;
}

static const char *advice(char **words)
{
	static char text[128];

	for (const struct habit *h = habits; h < habits + ARRAY_SIZE(habits); h++)
		if (is_among(words[0], h->words) &&
		    (!h->second || (words[1] && !strcmp(words[1], h->second))))
			return h->advice;
	if (words[0][0] == '-')
		return "options follow the command, as in \"pbftctl members -c FILE\"";
	if (!pbft_step_kind(words[0]))
		return NULL;
	snprintf(text, sizeof(text), "it is a step of a change: use \"pbftctl apply %s %s\"", words[0],
		 pbft_step_kind(words[0])->args);
	return text;
}

const struct command *find_command(char **words)
{
	struct suggestion s = { .typed = words[0] };
	const char *instead = advice(words);

	for (const struct group *g = groups; g < groups + ARRAY_SIZE(groups); g++) {
		for (const struct command *const *cmd = g->commands; *cmd; cmd++) {
			if (!strcmp((*cmd)->name, words[0]))
				return *cmd;
			suggest(&s, (*cmd)->name);
		}
	}
	failed(NULL, "unknown command %s%s; %s", words[0], instead ? "" : did_you_mean(&s),
	       instead ?: "\"pbftctl help\" lists the commands");
	exit(EXIT_USAGE);
}

void print_commands(FILE *f)
{
	fprintf(f, "usage: pbftctl COMMAND [ARGUMENTS]\n");
	for (const struct group *g = groups; g < groups + ARRAY_SIZE(groups); g++) {
		fprintf(f, "\n%s:\n", g->title);
		for (const struct command *const *cmd = g->commands; *cmd; cmd++)
			fprintf(f, "  %-11s %s\n", (*cmd)->name, (*cmd)->summary);
	}
	fprintf(f, "\nSee `pbftctl COMMAND --help` for details, and `pbftctl --version`.\n"
		   "`pbftctl help steps` and `pbftctl help settings` list what apply can change.\n"
		   "NAME is a replica on this machine; join calls it r. A NAME that contains a slash,\n"
		   "such as ./db, is the database of a userspace replica. Keys and values are the\n"
		   "job of pbft-kv. All commands accept --json, which also applies to errors.\n"
		   "Exit status: 0 success, 1 failure, 2 usage error, 3 timeout.\n");
}

/* Shell completion reads these lists. */
bool print_topic(const char *topic)
{
	const struct pbft_step_kind *kind;

	if (!strcmp(topic, "steps")) {
		puts("The steps of a change, which `pbftctl apply --help` explains:");
		for (size_t i = 0; (kind = pbft_step_kind_at(i)); i++)
			printf("  %s%s%s\n", kind->name, kind->n_args ? " " : "", kind->args);
		return true;
	}
	if (strcmp(topic, "settings"))
		return false;
	puts("The keys of `apply set` and `init --set`, which pbft-cluster(5) explains:");
	for_each_setting(k)
		if (!(k->flags & PBFT_SF_NO_STEP))
			printf("  %s\n", k->name);
	puts("Only `init --set` takes:");
	for_each_setting(k)
		if (k->flags & PBFT_SF_NO_STEP && k->kind == PBFT_VALUE_FORMAT)
			printf("  %s\n", k->name);
	return true;
}
