/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbft-redis multiplexes the connections of Redis clients over one client of the cluster.
 *
 * A connection has at most one operation (a PBFT request) outstanding. The commands that arrive
 * meanwhile are batched into its next operation, so they are executed and answered in order.
 */
#ifndef PBFT_GATEWAY_REDIS_GATEWAY_H
#define PBFT_GATEWAY_REDIS_GATEWAY_H

#include <linux/kernel.h>
#include <pbft/client.h>

#include "lib/util/buf.h"
#include "lib/ops/redis_commands.h"
#include "lib/util/stream_server.h"
#include "gateway/common/metrics.h"
#include "gateway/common/monitor.h"
#include "gateway/common/peer.h"
#include "resp.h"

/* The Redis version whose command behaviour the gateway follows and reports. */
#define REDIS_VERSION	"7.0.0"

struct conn;
struct cursors;
struct gateway;
struct runtime;

/* The replicas' result for a connection's operation. */
struct answer {
	uint32_t done;		/* number of commands executed */
	const uint8_t *data;	/* the RESP replies to those commands */
	uint32_t len;
};

typedef void (*answer_fn)(struct conn *c, const struct answer *a);

struct conn {
	struct gateway *gateway;
	struct conn *next, *prev;
	struct conn *waiting;	/* next connection that waits for room in the request window */
	int fd;			/* -1: closed */
	struct peer peer;
	uint64_t close_at;	/* the output is shut down, and the peer has until then to close */
	uint64_t id;
	char name[64];
	bool elsewhere;		/* the client has asked for a database other than 0 */
	int proto;		/* RESP version: 2 or 3 */
	/* @readable: the socket may have input. @ended: the client has sent EOF. */
	bool readable, ended;
	bool quit;		/* close the connection once @out is written */
	/* How many more times this connection may read input in this pass of the event loop. */
	uint32_t turns;
	/*
	 * The connection has reached its limit on socket reads (@turns) in this pass of the event
	 * loop. It continues to read in the next pass.
	 */
	bool again;

	uint8_t in[RESP_LINE_MAX];
	size_t in_len;
	/* Commands that are not executed yet, because the client is not reading its replies. */
	struct buf backlog;
	size_t backlog_at;	/* bytes of @backlog already moved to @in */
	bool overflow;		/* the backlog was too large, and has been discarded */
	struct resp resp;
	bool have;		/* @resp holds a complete command that is not dispatched yet */
	struct buf out;
	size_t held;		/* what the gateway has counted for all these buffers */

	/* The operation being built: commands for the replicas, and the handler of their result. */
	struct buf op;
	uint32_t n;		/* number of commands in @op */
	size_t part_len;	/* if not 0, only so many bytes of @op are sent */
	bool writes, atomic;
	bool needs_clock, has_clock;	/* @op should carry our clock; it was sent with it */
	uint64_t clock_asked_at;	/* when the replicas last asked for it */
	bool optional;		/* if @op fails or takes OUTAGE_TIME, @answer is called with NULL */
	bool busy;		/* @op is outstanding, or waits for room in the request window */
	uint64_t since;
	answer_fn answer;

	/* The state of MULTI and WATCH (multi.c). */
	bool multi, broken;	/* @broken: a command could not be queued, so EXEC fails */
	struct buf queue;
	uint32_t queued;
	struct buf marks;
	bool changed;		/* a watched key has changed */
	uint32_t unwatched;	/* WATCH commands that have not succeeded, and so abort EXEC */

	/* The state of a KEYS command, which collects its keys over several operations (keys.c). */
	struct buf found;
	uint32_t count, restarts;
	uint8_t pattern[256];
	uint32_t pattern_len;
};

struct gateway {
	struct pbft_client *client;
	uint64_t timeout;	/* time limit for one operation, in ns */
	uint64_t no_clock_until;	/* the cluster is below version 7, and takes no clock */
	int epoll;
	uint64_t next_id;
	uint32_t conns, conns_max;
	struct conn *first;
	struct conn *waiting, **waiting_end;
	struct cursors *cursors;	/* SCAN cursors given to clients (scan.c) */
	/* conn_sweep() has work to do, because a connection was closed or must continue to read. */
	bool sweep;
	bool stopping;		/* no further command begins */
	const char *failed;	/* message of a fatal error, or NULL */

	struct monitor monitor;
	size_t held;		/* bytes in the buffers of all connections */

	/* The pages of --listen-metrics, and their counters (pages.c). */
	struct pbft_server pages;	/* its request is NULL unless it is open */
	time_t started;
	uint64_t commands, failures, refused;
	struct latencies latencies;
};

/* ---- conn.c ---------------------------------------------------------------------- */

void conn_accept(struct gateway *f, int listener);
/* Handle the epoll @events of a connection. */
void conn_event(struct conn *c, uint32_t events);
/* Execute the commands that have arrived, and write the pending replies. */
void conn_run(struct conn *c);
/*
 * Free the closed connections. Also resume those that reached their limit on socket reads in the
 * last pass of the event loop.
 */
void conn_sweep(struct gateway *f);
/* While the gateway stops, close the connections whose commands have been answered. */
void conn_drain(struct gateway *f);
void conn_close_all(struct gateway *f);

void reply_error(struct conn *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void reply_bulk(struct conn *c, const void *s, size_t len);
void reply_text(struct conn *c, const char *s);
void reply_map(struct conn *c, uint32_t pairs);
void reply_nil(struct conn *c);

/* ---- op.c ------------------------------------------------------------------------ */

/*
 * Append a command, encoded as in struct resp, to the connection's next operation. Return false if
 * it does not fit.
 */
bool op_add(struct conn *c, const struct buf *command, bool writes);
/* Return the bytes that the connection's next operation has for commands. */
size_t op_room(const struct conn *c);
void op_add_tokens(struct conn *c, const struct token *tokens, uint32_t count, bool writes);
void op_send(struct conn *c, answer_fn answer);
/*
 * Submit the operations that wait for room in the cluster client's request window, and fail those
 * that have waited too long.
 */
void op_send_waiting(struct gateway *f);
/* Return CLOCK_MONOTONIC in ns, the clock that libpbft uses for deadlines. */
/* The answer_fn for commands that were forwarded unchanged: pass their replies to the client. */
void op_answered(struct conn *c, const struct answer *a);

/* ---- command.c ------------------------------------------------------------------- */

/* Dispatch the parsed command. Return false if it must wait for the outstanding operation. */
bool command_take(struct conn *c);
/* Return true if argument @i equals @word, ignoring case. */
bool command_is(struct conn *c, uint32_t i, const char *word);
bool command_arg(struct conn *c, uint32_t i, const uint8_t **s, uint32_t *len);

/* ---- local.c: commands that the gateway answers itself --------------------------- */

void local_ping(struct conn *c);
void local_echo(struct conn *c);
void local_select(struct conn *c);
void local_hello(struct conn *c);
void local_auth(struct conn *c);
void local_client(struct conn *c);
void local_command(struct conn *c);
void local_config(struct conn *c);
void local_quit(struct conn *c);
void local_reset(struct conn *c);

/* ---- info.c ---------------------------------------------------------------------- */

void info_info(struct conn *c);

/* ---- probe.c --------------------------------------------------------------------- */

/* Record the outcome of an operation, as a pbft_done_fn gets it. Return true if it is an answer. */
bool note_result(struct gateway *f, bool ordered, int err, uint8_t status, const void *result,
		 uint32_t len);
bool send_probe(struct monitor *m, enum probe_kind kind);

/* ---- pages.c --------------------------------------------------------------------- */

/* Serve the address of --listen-metrics, if there is one. Return false after reporting an error. */
bool pages_open(struct gateway *f, struct runtime *rt);
/* Answer the requests that wait for monitor_readiness(). */
void pages_retry(struct gateway *f);
void pages_close(struct gateway *f);

/* ---- multi.c --------------------------------------------------------------------- */

void multi_begin(struct conn *c);
void multi_exec(struct conn *c);
void multi_discard(struct conn *c);
void multi_watch(struct conn *c);
void multi_unwatch(struct conn *c);
/* Discard the transaction and the watched keys. */
void multi_end(struct conn *c);
/* Queue the parsed command in the transaction. */
void multi_queue(struct conn *c);

/* ---- scan.c ---------------------------------------------------------------------- */

void scan_scan(struct conn *c);
void scan_hscan(struct conn *c);
void scan_flush(struct conn *c);
/* Forward an error from the replicas, and report any other unexpected result as an error. */
void scan_unexpected(struct conn *c, const struct answer *a);

/* ---- keys.c ---------------------------------------------------------------------- */

void keys_keys(struct conn *c);

#endif /* PBFT_GATEWAY_REDIS_GATEWAY_H */
