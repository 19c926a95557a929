// SPDX-License-Identifier: GPL-2.0
/* The command table, and dispatch to the replicas or to the gateway's own handlers. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "gateway.h"

bool command_arg(struct conn *c, uint32_t i, const uint8_t **s, uint32_t *len)
{
	size_t at = 0;

	do {
		if (!resp_arg(&c->resp.command, &at, s, len))
			return false;
	} while (i--);
	return true;
}

bool command_is(struct conn *c, uint32_t i, const char *word)
{
	const uint8_t *s;
	uint32_t len;

	return command_arg(c, i, &s, &len) && len == strlen(word) &&
	       !strncasecmp((const char *)s, word, len);
}

struct command {
	const char *name;
	int arity;		/* counts the command's name too; -N means at least N */
	void (*run)(struct conn *c);
	enum within_multi {
		REFUSED,
		QUEUED,		/* queued until EXEC, at which the replicas execute it */
		AT_ONCE,
	} within;
	bool has_data;		/* it reads or writes keys */
};

static const struct command local[] = {
	{ "auth", -2, local_auth, REFUSED, false },
	{ "client", -2, local_client, REFUSED, false },
	{ "command", -1, local_command, REFUSED, false },
	{ "config", -2, local_config, REFUSED, false },
	{ "discard", 1, multi_discard, AT_ONCE, false },
	{ "echo", 2, local_echo, QUEUED, false },
	{ "exec", 1, multi_exec, AT_ONCE, false },
	{ "flushall", -1, scan_flush, REFUSED, true },
	{ "flushdb", -1, scan_flush, REFUSED, true },
	{ "hello", -1, local_hello, REFUSED, false },
	{ "hscan", -3, scan_hscan, REFUSED, true },
	{ "info", -1, info_info, REFUSED, false },
	{ "keys", 2, keys_keys, REFUSED, true },
	{ "multi", 1, multi_begin, AT_ONCE, false },
	{ "ping", -1, local_ping, QUEUED, false },
	{ "quit", -1, local_quit, AT_ONCE, false },
	{ "reset", 1, local_reset, AT_ONCE, false },
	{ "scan", -2, scan_scan, REFUSED, true },
	{ "select", 2, local_select, REFUSED, false },
	{ "unwatch", 1, multi_unwatch, REFUSED, false },
	{ "watch", -2, multi_watch, AT_ONCE, true },
};

struct remote {
	const char *name;
	int arity;
	bool reads;
};

static const struct remote remote[] = {
#define X(name, arity, reads, first, last, step) { #name, arity, reads },
	PBFT_REDIS_COMMANDS(X)
#undef X
};

static const struct command *find_local(struct conn *c)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(local); i++)
		if (command_is(c, 0, local[i].name))
			return &local[i];
	return NULL;
}

static int compare(const void *name, const void *command)
{
	return strcasecmp(name, ((const struct remote *)command)->name);
}

static const struct remote *find_remote(struct conn *c)
{
	char name[16];
	const uint8_t *s;
	uint32_t len;

	if (!command_arg(c, 0, &s, &len) || len >= sizeof(name) || memchr(s, 0, len))
		return NULL;
	memcpy(name, s, len);
	name[len] = 0;
	return bsearch(name, remote, ARRAY_SIZE(remote), sizeof(*remote), compare);
}

static bool arity_ok(const struct conn *c, int arity)
{
	return arity < 0 ? c->resp.argc >= (uint32_t)-arity : c->resp.argc == (uint32_t)arity;
}

/*
 * May an error reply be sent now? Replies must stay in order, so return false if an earlier command
 * still awaits its reply. Otherwise mark any open MULTI as failed, and return true.
 */
static bool may_refuse(struct conn *c)
{
	if (c->n)
		return false;
	c->broken |= c->multi;
	return true;
}

static bool wrong_arity(struct conn *c, const char *name)
{
	if (!may_refuse(c))
		return false;
	reply_error(c, "ERR wrong number of arguments for '%s' command", name);
	return true;
}

static bool unknown(struct conn *c)
{
	const uint8_t *s = NULL;
	uint32_t len = 0;

	if (!may_refuse(c))
		return false;
	command_arg(c, 0, &s, &len);
	reply_error(c, "ERR unknown command '%.*s': pbft-redis has strings, hashes, lists and transactions",
		    len < 100 ? (int)len : 100, (const char *)s);
	return true;
}

static bool too_large(struct conn *c)
{
	if (!may_refuse(c))
		return false;
	reply_error(c, "ERR a command has at most 60 KiB");
	return true;
}

/* Some clients go on after a refused SELECT, with commands that are not meant for database 0. */
static bool wrong_database(struct conn *c)
{
	if (!may_refuse(c))
		return false;
	reply_error(c, "ERR this connection has asked for another database, but there is only database 0: send SELECT 0 to use that");
	return true;
}

/*
 * Does the command look like part of an HTTP request? A malicious web page can make a browser send
 * commands to this port, but only after an HTTP header.
 */
static bool is_browser(struct conn *c)
{
	return command_is(c, 0, "post") || command_is(c, 0, "host:");
}

static bool run_local(struct conn *c, const struct command *cmd)
{
	if (!arity_ok(c, cmd->arity))
		return wrong_arity(c, cmd->name);
	if (c->elsewhere && cmd->has_data)
		return wrong_database(c);
	if (c->n)
		return false;
	if (c->multi && cmd->within == QUEUED) {
		multi_queue(c);
	} else if (c->multi && cmd->within == REFUSED) {
		c->broken = true;
		c->elsewhere |= cmd->run == local_select && !command_is(c, 1, "0");
		reply_error(c, "ERR '%s' is not possible within MULTI", cmd->name);
	} else {
		cmd->run(c);
	}
	return true;
}

bool command_take(struct conn *c)
{
	const struct command *cmd;
	const struct remote *r;

	if (c->resp.too_large)
		return too_large(c);
	cmd = find_local(c);
	if (cmd)
		return run_local(c, cmd);
	if (is_browser(c)) {
		c->quit = true;
		return true;
	}
	r = find_remote(c);
	if (!r)
		return unknown(c);
	if (!arity_ok(c, r->arity))
		return wrong_arity(c, r->name);
	if (c->elsewhere && !command_is(c, 0, "time"))
		return wrong_database(c);
	if (c->multi) {
		multi_queue(c);
		return true;
	}
	if (op_add(c, &c->resp.command, !r->reads)) {
		c->needs_clock |= !strcmp(r->name, "ttl") || !strcmp(r->name, "pttl");
		return true;
	}
	if (c->n)
		/*
		 * The command does not fit in this operation, so it waits for the next operation.
		 */
		return false;
	reply_error(c, "ERR a command has at most 60 KiB, including the watched keys");
	return true;
}
