/* SPDX-License-Identifier: GPL-2.0 */
/* pbft-bench: what its files share. */
#ifndef PBFT_TOOLS_BENCH_BENCH_H
#define PBFT_TOOLS_BENCH_BENCH_H

#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>
#include <stdio.h>
#include <string.h>

#include "hist.h"
#include "lib/util/clock.h"
#include "lib/cli/cli.h"

enum workload {
	LOAD_ECHO,		/* requests and replies of a given size */
	LOAD_PUT,
	LOAD_GET,
	LOAD_MIX,		/* PUT and GET */
};

struct config {
	const char *cluster, *json, *history;
	const char *keys;	/* directory; NULL: one client, with ... */
	const char *key;	/* ... this one */
	u32 id;			/* ... and this id; 0: whose key it is */
	u32 first, last;	/* client ids */
	u32 depth;		/* operations outstanding for each client */
	enum workload workload;
	const char *workload_name;
	u32 request_len, reply_len;	/* LOAD_ECHO: payload bytes */
	u32 key_space, value_len, read_percent;
	u64 ops;		/* measured operations; 0: as the time allows */
	u64 seconds, warmup;	/* ns */
	u64 interval;		/* ns; 0: no periodic output */
	double rate;		/* arrivals a second, open loop; 0: closed loop */
	u64 timeout;		/* ns, for one operation */
	bool sequential;	/* keys are used in order */
	bool logged;		/* writes ask for LOGGED */
	bool one_socket;	/* for all clients */
	bool no_offload;	/* disable GSO and GRO */
};

struct bench;
struct bench_client;

struct bench_op {
	struct bench_client *client;
	bool busy;
	bool measured;
	bool read;
	u64 due;		/* when it should have started: open loop */
	u64 invoked;
	u32 key;
	u64 number;		/* PUT: of the value, unique for the client */
};

struct bench_client {
	struct bench *bench;
	struct pbft_client *client;
	u32 id;
	u32 busy;
	u64 rng;
	u64 number;
	struct bench_op *ops;	/* config.depth */
};

enum phase {
	PHASE_WARMUP,
	PHASE_MEASURE,
	PHASE_DRAIN,
};

struct bench {
	struct config cfg;
	struct pbft_cluster *cluster;
	u8 key[32];		/* of the one client, without cfg.keys */
	struct pbft_transport *transport;	/* NULL: each client has its own */
	struct bench_client *clients;
	u32 count;
	enum phase phase;
	u64 run;		/* makes values unique over runs */
	u64 measure_start, measure_end;
	u64 issued, completed;	/* measured operations */
	u64 logged;		/* of the completed: by LOGGED, not by their result */
	u64 errors, errors_warmup;
	bool explained;		/* the first failure has been explained */
	u64 result_bytes;
	u64 arrivals_start, arrivals;	/* open loop */
	u32 next_client;
	u64 at_interval, since_interval;
	u64 cpu_start;
	double cpu_seconds;
	u64 *timeline;		/* completed in each interval */
	u32 intervals;
	FILE *history;
	int history_lost;	/* errno: it cannot be written */
	bool json_lost;
	struct hist hist;
};

/* options.c: 0 to go on, else exit status + 1 */
int parse_options(int argc, char **argv, struct config *cfg);

/* workload.c */
int workload_encode(struct bench *b, struct bench_op *op, void *out, size_t cap);
/* Check the result of @op and append it to the history. @err is as in pbft_done_fn. */
bool workload_result(struct bench *b, const struct bench_op *op, u64 now, int err,
		     u8 status, const void *data, u32 len);
bool history_open(struct bench *b);
bool history_close(struct bench *b);

/* run.c */
bool bench_run(struct bench *b);
u64 cpu_ns(void);

/* report.c */
void report_table(const struct bench *b, FILE *out);
/* Return false after reporting an error. */
bool report_json(struct bench *b, const char *path);

#endif /* PBFT_TOOLS_BENCH_BENCH_H */
