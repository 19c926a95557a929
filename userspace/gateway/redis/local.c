// SPDX-License-Identifier: GPL-2.0
/* Commands that the gateway answers itself, mostly the handshakes of client libraries. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "gateway.h"

static void reply_ok(struct conn *c)
{
	buf_printf(&c->out, "+OK\r\n");
}

void local_ping(struct conn *c)
{
	const uint8_t *s;
	uint32_t len;

	if (c->resp.argc > 2)
		reply_error(c, "ERR wrong number of arguments for 'ping' command");
	else if (cluster_is_down(&c->gateway->monitor))
		reply_error(c, "MASTERDOWN %s", monitor_explain(&c->gateway->monitor));
	else if (command_arg(c, 1, &s, &len))
		reply_bulk(c, s, len);
	else
		buf_printf(&c->out, "+PONG\r\n");
}

void local_echo(struct conn *c)
{
	const uint8_t *s;
	uint32_t len;

	if (command_arg(c, 1, &s, &len))
		reply_bulk(c, s, len);
}

void local_select(struct conn *c)
{
	c->elsewhere = !command_is(c, 1, "0");
	if (c->elsewhere)
		reply_error(c, "ERR DB index is out of range: there is only database 0");
	else
		reply_ok(c);
}

void local_quit(struct conn *c)
{
	reply_ok(c);
	c->quit = true;
}

void local_reset(struct conn *c)
{
	multi_end(c);
	c->elsewhere = false;
	c->proto = 2;
	c->name[0] = 0;
	buf_printf(&c->out, "+RESET\r\n");
}

/*
 * As in a Redis without a password, the user "default" has any password, and no other user exists.
 * If argument @i names another, reply with an error and return false.
 */
static bool accept_user(struct conn *c, uint32_t i)
{
	const uint8_t *s;
	uint32_t len;

	if (command_arg(c, i, &s, &len) && len == strlen("default") && !memcmp(s, "default", len))
		return true;
	reply_error(c, "WRONGPASS invalid username-password pair or user is disabled. pbft-redis has only the user default");
	return false;
}

/*
 * Redis refuses a password without a user, which only some clients survive. It protects nothing
 * here either, so accept it too.
 */
void local_auth(struct conn *c)
{
	if (c->resp.argc > 3)
		reply_error(c, "ERR syntax error");
	else if (c->resp.argc == 2 || accept_user(c, 1))
		reply_ok(c);
}

/* ---- HELLO ----------------------------------------------------------------------- */

static bool set_name(struct conn *c, uint32_t i)
{
	const uint8_t *s;
	uint32_t len, at;

	if (!command_arg(c, i, &s, &len))
		return false;
	for (at = 0; at < len; at++)
		if (s[at] < '!' || s[at] > '~')
			break;
	if (at < len || len >= sizeof(c->name)) {
		reply_error(c, "ERR Client names cannot contain spaces, newlines or special characters, and have less than %zu bytes",
			    sizeof(c->name));
		return false;
	}
	memcpy(c->name, s, len);
	c->name[len] = 0;
	return true;
}

/* Parse the options of HELLO. If one is refused, reply with an error and return false. */
static bool hello_options(struct conn *c)
{
	uint32_t i;

	for (i = 2; i < c->resp.argc; i++) {
		if (i > 6) {
			reply_error(c, "ERR Syntax error in HELLO");
			return false;
		}
		if (command_is(c, i, "auth") && i + 2 < c->resp.argc) {
			if (!accept_user(c, i + 1))
				return false;
			i += 2;
			continue;
		}
		if (!command_is(c, i, "setname") || i + 1 == c->resp.argc) {
			reply_error(c, "ERR Syntax error in HELLO");
			return false;
		}
		if (!set_name(c, ++i))
			return false;
	}
	return true;
}

void local_hello(struct conn *c)
{
	const bool three = command_is(c, 1, "3");

	if (c->resp.argc > 1 && !three && !command_is(c, 1, "2")) {
		reply_error(c, "NOPROTO unsupported protocol version");
		return;
	}
	if (!hello_options(c))
		return;
	if (c->resp.argc > 1)
		c->proto = three ? 3 : 2;
	reply_map(c, 7);
	reply_text(c, "server");
	reply_text(c, "redis");
	reply_text(c, "version");
	reply_text(c, REDIS_VERSION);
	reply_text(c, "proto");
	buf_printf(&c->out, ":%d\r\n", c->proto);
	reply_text(c, "id");
	buf_printf(&c->out, ":%llu\r\n", (unsigned long long)c->id);
	reply_text(c, "mode");
	reply_text(c, "standalone");
	reply_text(c, "role");
	reply_text(c, "master");
	reply_text(c, "modules");
	buf_printf(&c->out, "*0\r\n");
}

/* ---- CLIENT ---------------------------------------------------------------------- */

void local_client(struct conn *c)
{
	if (command_is(c, 1, "id") && c->resp.argc == 2) {
		buf_printf(&c->out, ":%llu\r\n", (unsigned long long)c->id);
	} else if (command_is(c, 1, "getname") && c->resp.argc == 2) {
		if (c->name[0])
			reply_text(c, c->name);
		else
			reply_nil(c);
	} else if (command_is(c, 1, "setname") && c->resp.argc == 3) {
		if (set_name(c, 2))
			reply_ok(c);
	} else if (command_is(c, 1, "setinfo") && c->resp.argc == 4) {
		reply_ok(c);
	} else {
		reply_error(c, "ERR CLIENT supports only ID, GETNAME, SETNAME and SETINFO");
	}
}

/* ---- COMMAND --------------------------------------------------------------------- */

struct info {
	const char *name;
	int arity;
	bool reads;
	int first, last, step;
};

static const struct info infos[] = {
#define X(name, arity, reads, first, last, step) { #name, arity, reads, first, last, step },
	PBFT_REDIS_COMMANDS(X)
#undef X
};

static void reply_info(struct conn *c, const struct info *i)
{
	buf_printf(&c->out, "*6\r\n");
	reply_text(c, i->name);
	buf_printf(&c->out, ":%d\r\n*1\r\n+%s\r\n:%d\r\n:%d\r\n:%d\r\n", i->arity,
		   i->reads ? "readonly" : "write", i->first, i->last, i->step);
}

static void command_info(struct conn *c)
{
	uint32_t i;
	size_t at;

	if (c->resp.argc > 2 + ARRAY_SIZE(infos)) {
		reply_error(c, "ERR too many command names");
		return;
	}
	buf_printf(&c->out, "*%u\r\n", c->resp.argc - 2);
	for (i = 2; i < c->resp.argc; i++) {
		for (at = 0; at < ARRAY_SIZE(infos) && !command_is(c, i, infos[at].name); at++)
			;
		if (at < ARRAY_SIZE(infos))
			reply_info(c, &infos[at]);
		else
			buf_printf(&c->out, c->proto == 3 ? "_\r\n" : "*-1\r\n");
	}
}

void local_command(struct conn *c)
{
	size_t at;

	if (c->resp.argc == 1) {
		buf_printf(&c->out, "*%zu\r\n", ARRAY_SIZE(infos));
		for (at = 0; at < ARRAY_SIZE(infos); at++)
			reply_info(c, &infos[at]);
	} else if (command_is(c, 1, "count")) {
		buf_printf(&c->out, ":%zu\r\n", ARRAY_SIZE(infos));
	} else if (command_is(c, 1, "info")) {
		command_info(c);
	} else if (command_is(c, 1, "docs")) {
		reply_map(c, 0);	/* empty, so that redis-cli uses its built-in help */
	} else {
		reply_error(c, "ERR COMMAND supports only COUNT, INFO and DOCS");
	}
}

/* ---- CONFIG ---------------------------------------------------------------------- */

/* The settings that benchmarks and client libraries query. */
static const char *const settings[][2] = {
	{ "appendonly", "yes" },
	{ "databases", "1" },
	{ "maxmemory", "0" },
	{ "proto-max-bulk-len", "60416" },
	{ "save", "" },
	{ "timeout", "0" },
};

void local_config(struct conn *c)
{
	const bool all = command_is(c, 2, "*");
	uint32_t found = 0;
	size_t i;

	if (!command_is(c, 1, "get") || c->resp.argc != 3) {
		reply_error(c, "ERR CONFIG supports only GET, with one name or *: the cluster file has the settings");
		return;
	}
	for (i = 0; i < ARRAY_SIZE(settings); i++)
		found += all || command_is(c, 2, settings[i][0]);
	reply_map(c, found);
	for (i = 0; i < ARRAY_SIZE(settings); i++) {
		if (!all && !command_is(c, 2, settings[i][0]))
			continue;
		reply_text(c, settings[i][0]);
		reply_text(c, settings[i][1]);
	}
}
