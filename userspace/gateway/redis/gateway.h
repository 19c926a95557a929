/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbft-redis: connections of Redis clients, and one client of the cluster for all of them.
 *
 * A connection has one operation at a time. Commands that have arrived meanwhile go together
 * into the next one. So a connection's commands are executed and answered in their order.
 */
#ifndef PBFT_GATEWAY_REDIS_GATEWAY_H
#define PBFT_GATEWAY_REDIS_GATEWAY_H

#include <pbft/client.h>

#include "gateway/common/buf.h"
#include "lib/ops/redis_commands.h"
#include "resp.h"

#define ARRAY_SIZE(a)	(sizeof(a) / sizeof(*(a)))

struct conn;
struct cursors;
struct front;

/* What the replicas have answered to an operation that a connection has sent. */
struct answer {
	uint32_t done;		/* commands */
	const uint8_t *data;	/* their replies */
	uint32_t len;
};

typedef void (*answer_fn)(struct conn *c, const struct answer *a);

struct conn {
	struct front *front;
	struct conn *next, *prev;
	struct conn *waiting;	/* the next one that waits for a place in the client's window */
	int fd;			/* -1: closed */
	uint64_t id;
	char name[64];
	int proto;		/* 2 or 3 */
	bool readable, ended;	/* there may be something to read; there will be nothing more */
	bool quit;		/* close it when the output is written */
	uint32_t turns;		/* reads left */
	bool again;		/* it has had its turn, and has more to do */

	uint8_t in[RESP_LINE_MAX];
	size_t in_len;
	struct buf backlog;	/* input that was received while the client did not read */
	size_t backlog_at;	/* how much of it has been moved to @in */
	bool overflow;		/* the backlog was too large, and has been discarded */
	struct resp resp;
	bool have;		/* a command that is complete, and not taken yet */
	struct buf out;

	/* The operation: commands for the replicas, and who takes their answer. */
	struct buf op;
	uint32_t n;		/* commands in it */
	bool writes, atomic;
	bool busy;		/* it is under way, or waits for a place */
	uint64_t since;
	answer_fn answer;

	/* MULTI and WATCH (multi.c) */
	bool multi, broken;	/* broken: a command could not be queued */
	struct buf queue;
	uint32_t queued;
	struct buf marks;
	bool changed;		/* a watched key, since */

	/* What several operations find together (scan.c) */
	struct buf found;
	uint32_t count;
	uint8_t pattern[256];
	uint32_t pattern_len;
};

struct front {
	struct pbft_client *client;
	uint64_t timeout;	/* ns, for an operation */
	int epoll;
	uint64_t next_id;
	uint32_t conns, conns_max;
	struct conn *first;
	struct conn *waiting, **waiting_end;
	struct cursors *cursors;	/* scan.c */
	bool sweep;		/* conn_sweep() has something to do */
	const char *failed;	/* why there is no use in going on */
};

/* ---- conn.c ---------------------------------------------------------------------- */

void conn_accept(struct front *f, int listener);
/* By what epoll says. */
void conn_event(struct conn *c, uint32_t events);
/* Execute what has arrived, write what there is to say. */
void conn_run(struct conn *c);
/* Free those that are closed, and go on with those that have had their turn. */
void conn_sweep(struct front *f);
void conn_close_all(struct front *f);

void reply_error(struct conn *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void reply_bulk(struct conn *c, const void *s, size_t len);
void reply_text(struct conn *c, const char *s);
void reply_map(struct conn *c, uint32_t pairs);
void reply_nil(struct conn *c);

/* ---- op.c ------------------------------------------------------------------------ */

/* A command as resp.h has it; false: there is no room for it in this operation. */
bool op_add(struct conn *c, const struct buf *command, bool writes);
/* The same from words: a NULL ends them. For commands of pbft-redis's own. */
struct token {
	const void *s;
	uint32_t len;
};

void op_add_words(struct conn *c, const struct token *words, uint32_t count, bool writes);
void op_send(struct conn *c, answer_fn answer);
/* Those that wait for a place. Who has waited too long gets an error. */
void op_send_waiting(struct front *f);
/* ns, of the clock that libpbft's deadlines have */
uint64_t op_now(void);
/* The answer of commands that clients have sent as they are. */
void op_answered(struct conn *c, const struct answer *a);

/* ---- command.c ------------------------------------------------------------------- */

/* The one that has arrived. false: it has to wait for the operation of those before it. */
bool command_take(struct conn *c);
/* Is argument @i of it this word, in any case? */
bool command_is(struct conn *c, uint32_t i, const char *word);
bool command_arg(struct conn *c, uint32_t i, const uint8_t **s, uint32_t *len);

/* ---- local.c: what the front itself answers -------------------------------------- */

void local_ping(struct conn *c);
void local_echo(struct conn *c);
void local_select(struct conn *c);
void local_hello(struct conn *c);
void local_auth(struct conn *c);
void local_client(struct conn *c);
void local_command(struct conn *c);
void local_config(struct conn *c);
void local_info(struct conn *c);
void local_quit(struct conn *c);
void local_reset(struct conn *c);

/* ---- multi.c --------------------------------------------------------------------- */

void multi_begin(struct conn *c);
void multi_exec(struct conn *c);
void multi_discard(struct conn *c);
void multi_watch(struct conn *c);
void multi_unwatch(struct conn *c);
/* Neither a transaction nor a watched key is left. */
void multi_end(struct conn *c);
/* The command that has arrived is for the transaction. */
void multi_queue(struct conn *c);

/* ---- scan.c ---------------------------------------------------------------------- */

void scan_scan(struct conn *c);
void scan_hscan(struct conn *c);
void scan_keys(struct conn *c);
void scan_flush(struct conn *c);

#endif /* PBFT_GATEWAY_REDIS_GATEWAY_H */
