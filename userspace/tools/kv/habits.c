// SPDX-License-Identifier: GPL-2.0
/* See habits.h. */
#include "habits.h"
#include "tool.h"

struct habit {
	const char *words;	/* each has a blank before and after it */
	const char *remedy;
};

static const struct habit commands[] = {
	{ " set ", "use \"put KEY VALUE\"" },
	{ " rm remove ", "use \"del KEY\"" },
	{ " ls keys scan ", "use \"list [PREFIX]\"" },
	{ " endpoint health ping ", "use \"status\"" },
	{ " member members ", "\"status\" lists the replicas, and \"pbftctl change\" changes them" },
	{ " snapshot backup restore ", "use \"pbftctl snapshot\"" },
	{ " user role auth ", "use \"pbftctl invite\" for clients, and \"pbftctl change\" for roles" },
	{ " alarm check ", "use \"pbftctl doctor\"" },
	{ " version ", "use --version" },
	{ " help ", "use --help" },
};

static const struct habit options[] = {
	{ " -w --write-out --hex ", "use --json, as in \"pbft-kv --json get KEY\"" },
	{ " --discovery-srv ", "name the cluster file with -c FILE or PBFT_CLUSTER" },
	{ " --cacert --cert --user --password ", "name the client's private key with -k FILE or PBFT_KEY" },
	{ " --command-timeout --dial-timeout ", "use --timeout TIME" },
	{ " --print-value-only ", "leave it out, because \"get KEY\" prints only the value" },
	{ " --keys-only --count-only ", "use \"list [PREFIX]\", which prints a line for each key" },
	{ " --from-key ", "use \"range KEY END\"" },
	{ " --limit --order --sort-by ", "pipe the output of \"range\" through sort or head" },
	{ " --prev-kv ", "use \"txn\" with a get before the put or del" },
	{ " --consistency ", "leave it out, because every read is linearizable" },
	{ " -l --listen ", "use \"leader NAME\"" },
	{ " --keys ", "use \"lease show ID\"" },
	{ " --once ", "use \"lease renew ID\"" },
};

static const char *find_remedy(const struct habit *habits, size_t count, const char *word, size_t len)
{
	char padded[32];

	if (len > sizeof(padded) - 3 || memchr(word, ' ', len))
		return NULL;
	snprintf(padded, sizeof(padded), " %.*s ", (int)len, word);
	for (size_t i = 0; i < count; i++)
		if (strstr(habits[i].words, padded))
			return habits[i].remedy;
	return NULL;
}

const char *remedy_for_command(const char *name)
{
	return find_remedy(commands, ARRAY_SIZE(commands), name, strlen(name));
}

const char *remedy_for_option(const char *arg)
{
	if (arg[0] != '-' || !arg[1])
		return NULL;
	return find_remedy(options, ARRAY_SIZE(options), arg, arg[1] == '-' ? strcspn(arg, "=") : 2);
}

const char *remedy_for_count(const char *command, int n_args)
{
	if (!strcmp(command, "get") && n_args == 2)
		return "\"range KEY END\" reads a range";
	if (!strcmp(command, "del") && n_args == 2)
		return "\"del --prefix KEY\" and \"txn\" delete a range";
	if (!strcmp(command, "put") && n_args == 1)
		return "\"put --file - KEY\" takes the value from standard input";
	if (!strcmp(command, "put") && n_args > 2)
		return "a value with blanks needs quotation marks";
	return NULL;
}
