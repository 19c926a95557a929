/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the files of pbft-bench. */
#ifndef PBFT_TOOLS_BENCH_BENCH_H
#define PBFT_TOOLS_BENCH_BENCH_H

#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>
#include <pbft/mvcc.h>
#include <stdio.h>
#include <string.h>

#include "hist.h"
#include "lib/util/clock.h"
#include "lib/cli/cli.h"
#include "lib/cli/connect.h"

enum workload {
	LOAD_ECHO,		/* requests and replies of a given size */
	LOAD_PUT,
	LOAD_GET,
	LOAD_MIX,		/* PUT and GET */
};

enum exit_code {
	EXIT_DONE = 0,
	EXIT_ERRORS = 1,	/* some operations failed */
	EXIT_USAGE = 2,
	EXIT_NOTHING = 3,	/* nothing could be measured */
	EXIT_OUTPUT = 4,	/* the results cannot be written */
};

struct config {
	struct login login;
	const char *json, *history;
	/* The directory of the clients' keys. If NULL, all clients share the key of @login. */
	const char *keys;
	u32 clients;
	u32 first_id;		/* with @keys */
	u32 depth;		/* operations outstanding for each client */
	enum workload workload;
	const char *workload_name;
	u32 request_len, reply_len;	/* LOAD_ECHO: payload bytes */
	u32 key_space, value_len, read_percent;
	u64 ops;		/* operations to measure; 0: measure for @seconds */
	u64 seconds, warmup;	/* durations of the measurement and of the warm-up, in ns */
	u64 interval;		/* ns; 0: no periodic output */
	/*
	 * Operations started per second (open loop). If 0, each starts when another ends (closed
	 * loop).
	 */
	double rate;
	u64 timeout;		/* ns, for one operation */
	bool sequential;	/* keys are used in order */
	bool logged;		/* count a write as done once it is ordered, before it executes */
	bool mvcc;		/* send the requests of <pbft/mvcc.h>, as pbft-etcd does */
	bool one_socket;	/* all clients share one socket */
	bool no_offload;	/* disable GSO and GRO */
};

struct bench;
struct bench_client;

struct bench_op {
	struct bench_client *client;
	bool busy;
	bool measured;
	bool read;
	u64 due;		/* when the operation was due; its latency counts from here */
	u64 invoked;
	u32 key;
	u64 number;		/* for a PUT, makes the value unique for this client */
};

struct bench_client {
	struct bench *bench;
	struct pbft_client *client;
	struct pbft_mvcc *mvcc;	/* with --mvcc */
	u32 id;
	u32 label;		/* in values and the history; unique also if clients share @id */
	u32 busy;
	u64 rng;
	u64 number;
	struct bench_op *ops;	/* an array of config.depth operations */
};

enum phase {
	PHASE_WARMUP,
	PHASE_MEASURE,
	PHASE_DRAIN,
};

struct bench {
	struct config cfg;
	struct pbft_cluster *cluster;
	/* The socket that all clients share, or NULL if each has its own. */
	struct pbft_transport *transport;
	struct bench_client *clients;
	u32 count;
	enum phase phase;
	/* Identifies this run, so that its values differ from earlier ones. */
	u64 run;
	u64 measure_start, measure_end;
	u64 issued, completed;	/* operations that count for the measurement */
	/* With --logged: number of writes counted as done once ordered, before they executed. */
	u64 logged;
	u64 errors, errors_warmup;
	bool explained;		/* the cause of the first failure has been printed */
	u64 result_bytes;
	/* With --rate: when the first operation was due, and how many have been started since. */
	u64 arrivals_start, arrivals;
	u32 next_client;
	u64 at_interval, since_interval;
	u64 cpu_start;
	double cpu_seconds;
	u64 *timeline;		/* the number of operations completed in each interval */
	u32 intervals;
	FILE *history;
	int history_lost;	/* errno of the first failed write to @history, or 0 */
	bool json_lost;
	struct hist hist;
};

/* Parse the command line (options.c). Exit after the help or a usage error. */
void read_config(int argc, char **argv, struct config *cfg);

/* workload.c */
/* Submit the next operation of op->client. Return 0 or an error. */
int workload_submit(struct bench *b, struct bench_op *op);
/* Append @op to the history. @result is its word there, or NULL if the result was malformed. */
void history_add(struct bench *b, const struct bench_op *op, u64 now, int err, const char *result);
bool history_open(struct bench *b);
bool history_close(struct bench *b);

/* run.c */
/* @op has ended. @err and @status are as in pbft_done_fn, and @result as in history_add(). */
void bench_op_done(struct bench_op *op, int err, u8 status, const char *result, u32 len);
bool bench_run(struct bench *b);
u64 cpu_ns(void);

/* report.c */
void report_table(const struct bench *b, FILE *out);
/* Write the results to @path, or to stdout for "-". Return false after reporting an error. */
bool report_json(struct bench *b, const char *path);

#endif /* PBFT_TOOLS_BENCH_BENCH_H */
