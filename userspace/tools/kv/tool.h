/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the files of pbft-kv. */
#ifndef PBFT_TOOLS_KV_TOOL_H
#define PBFT_TOOLS_KV_TOOL_H

#include <errno.h>
#include <linux/kernel.h>
#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>
#include <pbft/open.h>
#include <stdio.h>
#include <string.h>

#include "records.h"
#include "lib/cli/cli.h"
#include "lib/cli/connect.h"

#define DPKG_STATUS	"/var/lib/dpkg/status"

enum exit_code {
	EXIT_DONE = 0,
	EXIT_NO = 1,		/* the answer is no: not found, conflict, differs */
	EXIT_USAGE = 2,		/* wrong arguments, files or keys */
	EXIT_CLUSTER = 3,	/* no answer, or none that can be used */
	EXIT_OUTPUT = 4,	/* the output cannot be written */
};

struct tool {
	struct pbft_cluster *cluster;
	struct login login;
	struct pbft_client *client;	/* NULL for "pbft-kv status", which needs no session */
	struct pbft_open_client *open;	/* used instead of @client with --open */
	struct pbft_mvcc *mvcc;		/* the client of the service mvcc, which uses @client */
	u64 timeout;		/* ns for one operation; 0: wait for ever */
	bool nul;		/* records end with NUL, not newline */
	bool backup;		/* --backup: the format with a record count and a checksum */
	bool exact;		/* --exact: accept lines that can be read in several ways */
	bool quiet;
	/* --logged: a put is done once it is committed, without waiting for its execution. */
	bool logged;
	/* --acked: the file that lists the keys whose writes were acknowledged, or NULL. */
	const char *acked;
	bool lost;		/* writing to @acked has failed */
	const char *file;	/* file that holds the value for put, or NULL */
	bool prefix;		/* --prefix: select all keys that begin with the given key */
	/* The values of --rev, --lease, --ttl and --count, or 0 if they are not given. */
	s64 revision, lease, ttl, count;
	u64 wait;		/* how long to wait for a lock, in ns; U64_MAX: no limit */
};

/* Call waiting() before and waited() after a call that blocks on the cluster, to show progress. */
static inline bool waiting(const struct tool *t)
{
	return !t->quiet && progress_begin("waiting for the cluster");
}

static inline void waited(bool shown)
{
	if (shown)
		progress_end();
}

typedef int (*call_fn)(struct pbft_client *client, const void *op, u32 len, u64 timeout,
		       u8 *status, void **result, u32 *result_len);

/*
 * Run one operation through @call or, with --open, as an unregistered client. Report errors, and
 * return an exit status.
 */
int call_cluster(struct tool *t, call_fn call, const void *op, u32 len, u8 *status, void **result,
		 u32 *result_len);

/* Print a value or a result to standard output. With --json it becomes the field @name. */
void print_value(const struct tool *t, const char *name, const void *data, u32 len);

/* ---- pipeline.c: many operations at a time ---------------------------- */

/* A record whose operation has no result yet. */
struct pending {
	struct pipeline *p;
	u64 number;
	u32 klen, vlen;
	const u8 *value;	/* it follows the key */
	u8 key[];
};

struct pipeline {
	struct tool *tool;
	bool stores;		/* put the records; otherwise get their keys */
	bool needs_mvcc;	/* as in struct records; pipeline_run() may also set it */
	u64 total;
	void *arg;
	/* Read the next record. Return false after reporting an error. */
	bool (*read)(struct pipeline *p, struct record *r);
	/*
	 * Handle an operation's success, in any order. @found is the value that a get has found, or
	 * NULL. Return false to stop.
	 */
	bool (*result)(struct pipeline *p, const struct pending *item, const struct pbft_slice *found);
	bool choosing;			/* whether to set @needs_mvcc is not decided yet */
	u64 next, done;
	struct pending *waiting;	/* it has been read, but cannot be submitted yet */
	u32 busy;			/* the number of outstanding operations */
	size_t bytes;			/* of their records */
	void *keys;			/* those being stored on mvcc, in a tree of tsearch(3) */
	int status;
};

/* Run all operations. Return an exit status, after reporting a failure. */
int pipeline_run(struct pipeline *p);

/* ---- dump_redis.c: finds Redis data that a dump cannot hold ----------- */

struct dump_redis {
	struct tool *tool;
	struct dump *dump;
	bool active;		/* the cluster runs the service redis */
};

/* The next two functions return false after reporting that the cluster gave no usable answer. */
bool dump_redis_begin(struct dump_redis *r, struct tool *t, struct dump *dump, const char *prefix);
/* Dump @count records. Report those that are hashes or lists, or have an expiry time. */
bool dump_redis_records(struct dump_redis *r, const struct record *records, u32 count);

/* ---- commands --------------------------------------------------------- */

int cmd_put(struct tool *t, int argc, char **argv);
int cmd_get(struct tool *t, int argc, char **argv);
int cmd_del(struct tool *t, int argc, char **argv);
int cmd_cas(struct tool *t, int argc, char **argv);
int cmd_list(struct tool *t, int argc, char **argv);
int cmd_dump(struct tool *t, int argc, char **argv);
int cmd_load(struct tool *t, int argc, char **argv);
int cmd_verify(struct tool *t, int argc, char **argv);
int cmd_load_dpkg(struct tool *t, int argc, char **argv);
int cmd_verify_dpkg(struct tool *t, int argc, char **argv);
int cmd_call(struct tool *t, int argc, char **argv);
int cmd_status(struct tool *t, int argc, char **argv);
int cmd_follow(struct tool *t, int argc, char **argv);
int cmd_range(struct tool *t, int argc, char **argv);
int cmd_watch(struct tool *t, int argc, char **argv);
int cmd_txn(struct tool *t, int argc, char **argv);
int cmd_revision(struct tool *t, int argc, char **argv);
int cmd_compact(struct tool *t, int argc, char **argv);
int cmd_lease(struct tool *t, int argc, char **argv);
int cmd_lock(struct tool *t, int argc, char **argv);
int cmd_elect(struct tool *t, int argc, char **argv);
int cmd_leader(struct tool *t, int argc, char **argv);
int cmd_log(struct tool *t, int argc, char **argv);
int cmd_receipt(struct tool *t, int argc, char **argv);

#endif /* PBFT_TOOLS_KV_TOOL_H */
