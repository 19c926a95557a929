// SPDX-License-Identifier: GPL-2.0
/*
 * Implements SCAN, HSCAN and FLUSHALL. The result of a scan names the key after which to continue.
 * Redis clients expect a numeric cursor, so the gateway maps that key to a number.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "gateway.h"

#define CURSORS		1024	/* how many recent SCAN cursors stay valid */
#define OPTIONS_MAX	32	/* of one command; finding each takes a pass over those before */

struct cursor {
	uint64_t number;
	uint8_t name[256];
	uint32_t len;
};

struct cursors {
	struct cursor v[CURSORS];
	uint64_t last;
};

/* ---- cursors --------------------------------------------------------------------- */

/*
 * Return the table of SCAN cursors, allocating it on first use. The numbers start at random, so
 * that no cursor of another process is accepted. They have 52 bits, which a double can hold.
 */
static struct cursors *cursors_of(struct gateway *f)
{
	uint64_t first;

	if (!f->cursors && getrandom(&first, sizeof(first), 0) == sizeof(first)) {
		f->cursors = calloc(1, sizeof(*f->cursors));
		if (f->cursors)
			f->cursors->last = first >> 12;
	}
	return f->cursors;
}

/* Remember the key @name under a new cursor number. Return that number, or 0 if out of memory. */
static uint64_t cursor_save(struct gateway *f, struct token name)
{
	struct cursors *all = cursors_of(f);
	struct cursor *c;

	if (!all || name.len > sizeof(c->name))
		return 0;
	c = &all->v[++all->last % CURSORS];
	c->number = all->last;
	c->len = name.len;
	memcpy(c->name, name.s, name.len);
	return c->number;
}

static bool cursor_lookup(struct gateway *f, uint64_t number, struct token *name)
{
	struct cursors *all = cursors_of(f);
	struct cursor *c;

	*name = (struct token){ "", 0 };
	if (!number)
		return true;
	c = all ? &all->v[number % CURSORS] : NULL;
	if (!c || c->number != number)
		return false;
	*name = (struct token){ c->name, c->len };
	return true;
}

/* ---- answers --------------------------------------------------------------------- */

void scan_unexpected(struct conn *c, const struct answer *a)
{
	if (a->len && *a->data == '-')
		buf_add(&c->out, a->data, a->len);
	else
		reply_error(c, "ERR the replicas' answer cannot be read: do they have another version?");
}

/* ---- SCAN ------------------------------------------------------------------------ */

static void scanned(struct conn *c, const struct answer *a)
{
	const uint8_t *p = a->data, *end = p + a->len;
	struct token next;
	long long parts;
	char number[24];
	uint64_t cursor;
	bool last;

	c->n = 0;
	if (!resp_number(&p, end, '*', &parts) || !resp_string(&p, end, &next, &last)) {
		scan_unexpected(c, a);
		return;
	}
	cursor = last ? 0 : cursor_save(c->gateway, next);
	/*
	 * Fail if no cursor could be saved, because 0 would tell the client that the scan is over.
	 */
	if (!last && !cursor) {
		reply_error(c, "ERR out of memory");
		return;
	}
	snprintf(number, sizeof(number), "%llu", (unsigned long long)cursor);
	buf_printf(&c->out, "*2\r\n");
	reply_text(c, number);
	buf_add(&c->out, p, end - p);
}

static bool cursor_arg(struct conn *c, uint32_t i, struct token *from)
{
	const uint8_t *s;
	uint64_t number = 0;
	uint32_t len, at;

	if (!command_arg(c, i, &s, &len) || !len || len > 19)
		return false;
	for (at = 0; at < len; at++) {
		if (s[at] < '0' || s[at] > '9')
			return false;
		number = number * 10 + s[at] - '0';
	}
	return cursor_lookup(c->gateway, number, from);
}

/* Parse the options that follow the cursor. */
static bool options(struct conn *c, uint32_t i, struct token *count, struct token *pattern,
		    struct token *type)
{
	struct token *to;

	if (c->resp.argc > i + 2 * OPTIONS_MAX)
		return false;
	for (; i < c->resp.argc; i += 2) {
		if (command_is(c, i, "match"))
			to = pattern;
		else if (command_is(c, i, "count"))
			to = count;
		else if (type && command_is(c, i, "type"))
			to = type;
		else
			return false;
		if (!command_arg(c, i + 1, (const uint8_t **)&to->s, &to->len))
			return false;
	}
	return true;
}

void scan_scan(struct conn *c)
{
	struct token tokens[] = { { "scan", 4 }, { "", 0 }, { "10", 2 }, { "*", 1 }, { "", 0 } };

	if (!cursor_arg(c, 1, &tokens[1])) {
		reply_error(c, "ERR invalid cursor: begin again with 0");
	} else if (!options(c, 2, &tokens[2], &tokens[3], &tokens[4])) {
		reply_error(c, "ERR syntax error");
	} else {
		op_add_tokens(c, tokens, ARRAY_SIZE(tokens), false);
		op_send(c, scanned);
	}
}

void scan_hscan(struct conn *c)
{
	struct token tokens[] = { { "hscan", 5 }, { "", 0 }, { "", 0 }, { "10", 2 }, { "*", 1 } };

	if (!command_arg(c, 1, (const uint8_t **)&tokens[1].s, &tokens[1].len) ||
	    !cursor_arg(c, 2, &tokens[2])) {
		reply_error(c, "ERR invalid cursor: begin again with 0");
	} else if (!options(c, 3, &tokens[3], &tokens[4], NULL)) {
		reply_error(c, "ERR syntax error");
	} else {
		op_add_tokens(c, tokens, ARRAY_SIZE(tokens), false);
		op_send(c, scanned);
	}
}

/* ---- FLUSHALL -------------------------------------------------------------------- */

static void flushed(struct conn *c, const struct answer *a);

/* Before cluster version 7, an operation deletes only some keys, and says where to continue. */
static void flush_from(struct conn *c, struct token from)
{
	const struct token tokens[] = { { "flushall", 8 }, from };

	op_add_tokens(c, tokens, ARRAY_SIZE(tokens), true);
	op_send(c, flushed);
}

static void flushed(struct conn *c, const struct answer *a)
{
	const uint8_t *p = a->data;
	struct token next;
	bool last;

	c->n = 0;
	if (!resp_string(&p, p + a->len, &next, &last))
		scan_unexpected(c, a);
	else if (last)
		buf_printf(&c->out, "+OK\r\n");
	else
		flush_from(c, next);
}

void scan_flush(struct conn *c)
{
	if (c->resp.argc > 2 ||
	    (c->resp.argc == 2 && !command_is(c, 1, "async") && !command_is(c, 1, "sync")))
		reply_error(c, "ERR syntax error");
	else
		flush_from(c, (struct token){ "", 0 });
}
