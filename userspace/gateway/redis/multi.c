// SPDX-License-Identifier: GPL-2.0
/* Transactions: commands are queued until EXEC, and then form one atomic operation. */
#include <pbft/kv.h>
#include <string.h>

#include "gateway.h"

#define MARKS_MAX	(16 * 1024)	/* bytes that the watched keys may occupy in an operation */

void multi_end(struct conn *c)
{
	c->multi = false;
	c->broken = false;
	c->changed = false;
	c->unwatched = 0;
	c->queued = 0;
	buf_reset(&c->queue);
	buf_reset(&c->marks);
}

void multi_begin(struct conn *c)
{
	if (c->multi) {
		reply_error(c, "ERR MULTI calls can not be nested");
		return;
	}
	c->multi = true;
	buf_printf(&c->out, "+OK\r\n");
}

void multi_queue(struct conn *c)
{
	if (c->queue.len + c->resp.command.len > op_room(c)) {
		c->broken = true;
		reply_error(c, "ERR the commands of a transaction have at most 60 KiB together");
		return;
	}
	buf_add(&c->queue, c->resp.command.data, c->resp.command.len);
	c->queued++;
	buf_printf(&c->out, "+QUEUED\r\n");
}

void multi_discard(struct conn *c)
{
	if (!c->multi) {
		reply_error(c, "ERR DISCARD without MULTI");
		return;
	}
	multi_end(c);
	buf_printf(&c->out, "+OK\r\n");
}

/* ---- EXEC ------------------------------------------------------------------------ */

static void reply_none(struct conn *c)
{
	buf_printf(&c->out, c->proto == 3 ? "_\r\n" : "*-1\r\n");
}

static void executed(struct conn *c, const struct answer *a)
{
	if (c->n != a->done) {
		reply_none(c);
	} else {
		buf_printf(&c->out, "*%u\r\n", c->n);
		buf_add(&c->out, a->data, a->len);
	}
	c->n = 0;
	c->changed = false;
}

static void checked(struct conn *c, const struct answer *a)
{
	if (a->done)
		buf_printf(&c->out, "*0\r\n");
	else
		reply_none(c);
	c->n = 0;
	c->changed = false;
}

void multi_exec(struct conn *c)
{
	const uint32_t queued = c->queued;

	if (!c->multi) {
		reply_error(c, "ERR EXEC without MULTI");
	} else if (c->broken || c->queue.lost) {
		reply_error(c, "EXECABORT Transaction discarded because of previous errors.");
	} else if (c->changed || c->unwatched) {
		reply_none(c);
	} else if (!queued && !c->marks.len) {
		buf_printf(&c->out, "*0\r\n");
	} else {
		/* An empty transaction is aborted like any other, so the replicas must see it. */
		if (queued)
			op_add(c, &c->queue, true);
		else
			op_add_tokens(c, &(struct token){ "ping", 4 }, 1, true);
		c->n = queued ?: 1;
		c->atomic = true;
		multi_end(c);
		op_send(c, queued ? executed : checked);
		return;
	}
	if (c->multi)
		multi_end(c);
}

/* ---- WATCH ----------------------------------------------------------------------- */

/*
 * Parse the next checksum (mark), a RESP bulk string, from the replicas' reply to WATCH. At EXEC
 * the replicas use these checksums to detect whether a watched key has changed.
 */
static bool next_mark(const uint8_t **p, const uint8_t *end, const uint8_t **mark)
{
	static const char head[] = "$16\r\n";
	const size_t len = sizeof(head) - 1;

	if (end - *p < (ptrdiff_t)len + PBFT_REDIS_MARK + 2 || memcmp(*p, head, len))
		return false;
	*mark = *p + len;
	*p += len + PBFT_REDIS_MARK + 2;
	return true;
}

static void watched(struct conn *c, const struct answer *a)
{
	const uint8_t *p = memchr(a->data, '\n', a->len), *end = a->data + a->len, *mark, *key;
	const size_t before = c->marks.len;
	size_t at = 0;
	uint32_t len;

	c->n = 0;
	if (*a->data == '-') {
		buf_add(&c->out, a->data, a->len);
		return;
	}
	/* Take the key names from the WATCH command that is still in c->op: skip the header. */
	at = PBFT_OP_MAX - op_room(c);
	at += 4 + 4 + 5;	/* skip the argument count and the string "watch" */
	for (p = p ? p + 1 : end; next_mark(&p, end, &mark); ) {
		if (!resp_arg(&c->op, &at, &key, &len))
			break;
		buf_add_string(&c->marks, key, len);
		buf_add(&c->marks, mark, PBFT_REDIS_MARK);
	}
	if (c->marks.len <= MARKS_MAX && !c->marks.lost) {
		c->unwatched--;
		buf_printf(&c->out, "+OK\r\n");
		return;
	}
	c->marks.len = before;
	reply_error(c, "ERR too many keys are watched");
}

void multi_watch(struct conn *c)
{
	if (c->multi) {
		reply_error(c, "ERR WATCH inside MULTI is not allowed");
		return;
	}
	c->unwatched++;
	if (!op_add(c, &c->resp.command, true))
		reply_error(c, "ERR too many keys are watched");
	else
		op_send(c, watched);
}

void multi_unwatch(struct conn *c)
{
	multi_end(c);
	buf_printf(&c->out, "+OK\r\n");
}
