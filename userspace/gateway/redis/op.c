// SPDX-License-Identifier: GPL-2.0
/*
 * Packs Redis commands into operations for the cluster, and submits them. lib/ops/redis_commands.h
 * defines the format.
 */
#include <asm/byteorder.h>
#include <errno.h>
#include <pbft/kv.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "gateway.h"
#include "lib/util/clock.h"

/*
 * Return the length of the header that precedes an operation's commands: our clock, the opcode, the
 * flags, and a string with the watched keys and their checksums.
 */
static size_t head_len(const struct conn *c)
{
	return PBFT_REDIS_CLOCK_LEN + 2 + 4 + c->marks.len;
}

size_t op_room(const struct conn *c)
{
	return PBFT_OP_MAX - head_len(c);
}

static void begin(struct conn *c)
{
	const uint8_t head[PBFT_REDIS_CLOCK_LEN + 2] = {
		PBFT_REDIS_CLOCK_OP, [PBFT_REDIS_CLOCK_LEN] = PBFT_REDIS_OP,
	};

	buf_reset(&c->op);
	buf_add(&c->op, head, sizeof(head));
	buf_add_string(&c->op, c->marks.data, c->marks.len);
	c->writes = false;
	c->atomic = false;
	c->optional = false;
	/* Who reads one key with an expiry time is likely to read more, so save the question. */
	c->needs_clock = c->clock_asked_at && now_ns() < c->clock_asked_at + NSEC_PER_SEC;
	c->part_len = 0;
}

bool op_add(struct conn *c, const struct buf *command, bool writes)
{
	if (!c->n)
		begin(c);
	/* Reads that do not fit in a datagram would be ordered. */
	if (c->op.len + command->len >
	    (c->n && !c->writes && !writes ? pbft_client_read_max(c->gateway->client) : PBFT_OP_MAX))
		return false;
	buf_add(&c->op, command->data, command->len);
	c->writes |= writes;
	c->n++;
	return true;
}

void op_add_tokens(struct conn *c, const struct token *tokens, uint32_t count, bool writes)
{
	uint32_t i;

	begin(c);
	buf_add_u32(&c->op, count);
	for (i = 0; i < count; i++)
		buf_add_string(&c->op, tokens[i].s, tokens[i].len);
	c->writes = writes;
	/* Without it, a scan would end its page before the first key that has an expiry time. */
	c->needs_clock = true;
	c->n = 1;
}

/* ---- answers --------------------------------------------------------------------- */

/* Reply with the error @why to each client command in the connection's failed operation. */
static void failed(struct conn *c, const char *why)
{
	uint32_t n = c->n;

	c->n = 0;
	if (c->optional) {
		c->answer(c, NULL);
		return;
	}
	if (c->answer != op_answered)
		n = 1;
	while (n--)
		reply_error(c, "%s", why);
}

/* Return the bytes of the first @n commands of the operation, or of all if it has fewer. */
static size_t commands_len(const struct conn *c, uint32_t n)
{
	const uint8_t *first = c->op.data + head_len(c), *s;
	struct pbft_kv_reader r;
	uint32_t argc, len;

	pbft_kv_read_init(&r, first, c->op.len - head_len(c));
	while (n-- && !pbft_kv_read_u32(&r, &argc))
		while (argc-- && !pbft_kv_read_string(&r, &s, &len))
			;
	return r.p - first;
}

/*
 * The replicas may reach a limit, and execute only the first commands. Then send the rest in parts
 * of twice as many, so that no command goes through the log again and again.
 */
void op_answered(struct conn *c, const struct answer *a)
{
	size_t len;

	buf_add(&c->out, a->data, a->len);
	c->n = a->done ? c->n - a->done : 0;
	if (!c->n)
		return;
	len = commands_len(c, a->done);
	c->op.len -= len;
	memmove(c->op.data + head_len(c), c->op.data + head_len(c) + len, c->op.len - head_len(c));
	c->part_len = head_len(c) + commands_len(c, 2 * a->done);
	op_send(c, op_answered);
}

static void not_redis(struct conn *c)
{
	failed(c, "ERR the cluster's answer is not from the service redis: does it run another service?");
}

/*
 * Report that the replicas refused the whole operation, because it was malformed or was a
 * transaction that exceeded a limit or the role.
 */
static void refused(struct conn *c, const char *why, int len)
{
	char text[256];

	if (pbft_is_revoked_text(why, len)) {
		failed(c, "ERR " PBFT_REVOKED_TEXT);
		return;
	}
	if (pbft_is_denied_text(why, len)) {
		const int skip = strlen(PBFT_DENIED_TEXT);

		snprintf(text, sizeof(text), "NOPERM %.*s", len - skip, why + skip);
		failed(c, text);
		return;
	}
	if (len < 4 || memcmp(why, "ERR ", 4)) {
		not_redis(c);
		return;
	}
	snprintf(text, sizeof(text), "%s%.*s", c->atomic ? "EXECABORT " : "", len, why);
	failed(c, text);
}

static void handle_result(struct conn *c, uint8_t status, const uint8_t *data, uint32_t len)
{
	struct answer a;
	struct pbft_kv_reader r;
	uint8_t changed;

	pbft_kv_read_init(&r, data, len);
	if (status == PBFT_REFUSED && pbft_is_busy_text(data, len)) {
		c->needs_clock = true;
		c->clock_asked_at = now_ns();
		op_send(c, c->answer);
	} else if (status == PBFT_REFUSED && c->has_clock && len && *data == PBFT_KV_INVALID) {
		c->gateway->no_clock_until = now_ns() + NSEC_PER_SEC;
		op_send(c, c->answer);
	} else if (status == PBFT_REFUSED) {
		refused(c, (const char *)data, len);
	} else if (status != PBFT_DONE || pbft_kv_read_u8(&r, &changed) || changed > 1 ||
		   pbft_kv_read_u32(&r, &a.done) || a.done > c->n ||
		   (!a.done && !(changed && c->atomic))) {
		not_redis(c);
	} else if (!resp_has_replies(r.p, r.end - r.p, a.done)) {
		failed(c, "ERR this may have been executed, but the replies are incomplete: a hash has a wrong size, which cluster version 7 corrects");
	} else {
		c->changed |= changed;
		a.data = r.p;
		a.len = r.end - r.p;
		c->answer(c, &a);
	}
}

static void done(void *arg, int err, uint8_t status, const void *result, uint32_t len)
{
	struct conn *c = arg;
	struct gateway *f = c->gateway;
	char why[1100];

	c->busy = false;
	if (err == -ESTALE)
		f->failed = SAME_CLIENT_TEXT;
	if (err == -ECANCELED)	/* the gateway is exiting */
		return;
	note_result(f, c->writes, err, status, result, len);
	latencies_add(&f->latencies, now_ns() - c->since);
	f->failures += !!err;
	if (c->fd < 0) {
		f->sweep = true;
	} else if (err) {
		snprintf(why, sizeof(why), "ERR it is not known whether this was executed: %s",
			 pbft_client_explain(f->client, err));
		failed(c, why);
	} else {
		handle_result(c, status, result, len);
	}
	op_send_waiting(f);
	conn_run(c);
}

/* ---- sending --------------------------------------------------------------------- */

static uint64_t timeout_of(const struct conn *c)
{
	return c->optional ? min_t(uint64_t, c->gateway->timeout, OUTAGE_TIME) : c->gateway->timeout;
}

static int submit(struct conn *c)
{
	struct gateway *f = c->gateway;
	const bool wanted = c->writes || c->needs_clock;
	const __le64 clock = cpu_to_le64(clock_ns(CLOCK_REALTIME) / NSEC_PER_MSEC);
	const size_t len = c->part_len ?: c->op.len;
	size_t skip;

	c->has_clock = wanted && now_ns() >= f->no_clock_until;
	skip = c->has_clock ? 0 : PBFT_REDIS_CLOCK_LEN;
	memcpy(c->op.data + 1, &clock, sizeof(clock));
	c->op.data[PBFT_REDIS_CLOCK_LEN + 1] = (c->proto == 3 ? PBFT_REDIS_RESP3 : 0) |
					       (c->atomic ? PBFT_REDIS_ATOMIC : 0) |
					       (wanted ? 0 : PBFT_REDIS_MAY_ASK);
	return (c->writes ? pbft_client_submit : pbft_client_read)(f->client, c->op.data + skip,
								   len - skip, timeout_of(c), done, c);
}

static void wait_for_slot(struct conn *c)
{
	struct gateway *f = c->gateway;

	c->waiting = NULL;
	*f->waiting_end = c;
	f->waiting_end = &c->waiting;
}

/* If the submission has failed with @err, fail the commands of the operation. */
static void sent(struct conn *c, int err)
{
	if (!err)
		return;
	c->busy = false;
	c->gateway->failures++;
	if (err == -ESTALE)
		c->gateway->failed = SAME_CLIENT_TEXT;
	failed(c, err == -EMSGSIZE ? "ERR a command has at most 60 KiB" :
		  err == -ESTALE ? "ERR another program uses the same client id" :
		  err == -ETIMEDOUT ? "ERR the cluster does not answer: this was not executed" :
				      "ERR out of memory");
}

void op_send(struct conn *c, answer_fn answer)
{
	int err = c->op.lost ? -ENOMEM : 0;

	c->answer = answer;
	c->busy = true;
	c->since = now_ns();
	if (!err)
		err = c->gateway->waiting ? -EAGAIN : submit(c);
	if (err == -EAGAIN)
		wait_for_slot(c);
	else
		sent(c, err);
}

/*
 * Submit the operations that wait for room in the client's request window. The event loop calls
 * this on every pass, because room can appear without any callback: an operation that has timed out
 * keeps its place until the cluster answers it.
 */
void op_send_waiting(struct gateway *f)
{
	struct conn *c;
	int err;

	while ((c = f->waiting)) {
		err = c->fd < 0 ? 0 : submit(c);
		if (err == -EAGAIN && now_ns() - c->since >= timeout_of(c))
			err = -ETIMEDOUT;
		if (err == -EAGAIN)
			break;
		f->waiting = c->waiting;
		if (!f->waiting)
			f->waiting_end = &f->waiting;
		if (c->fd < 0) {
			c->busy = false;
			f->sweep = true;
		} else if (err) {
			sent(c, err);
			conn_run(c);
		}
	}
}
