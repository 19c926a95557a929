/* SPDX-License-Identifier: GPL-2.0 */
/* pbft-kv: what its files share. */
#ifndef PBFT_KV_TOOL_H
#define PBFT_KV_TOOL_H

#include <errno.h>
#include <linux/kernel.h>
#include <pbft/client.h>
#include <pbft/key.h>
#include <pbft/kv.h>
#include <pbft/open.h>
#include <stdio.h>
#include <string.h>

#include "words/words.h"

enum exit_code {
	EXIT_DONE = 0,
	EXIT_NO = 1,		/* the answer is no: not found, conflict, differs */
	EXIT_USAGE = 2,		/* wrong arguments, files or keys */
	EXIT_CLUSTER = 3,	/* no answer, or none that can be used */
	EXIT_OUTPUT = 4,	/* what there is to say cannot be written */
};

struct tool {
	struct pbft_cluster *cluster;
	u32 id;
	u8 key[32];		/* wiped when the client has it */
	struct pbft_client *client;	/* NULL for status, which begins no session */
	struct pbft_open_client *open;	/* in its place, with --open */
	u64 timeout;		/* ns for one operation; 0: wait for ever */
	bool nul;		/* records end with NUL, not newline */
	bool quiet;
	bool logged;		/* put is done when its order is final */
	const char *acked;	/* file of acknowledged keys, or NULL */
	bool lost;		/* ... that cannot be written */
};

/* Around a call that waits for the cluster. */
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

/* One operation: by @call, or as an open client. Return an exit status, after complaining. */
int call_cluster(struct tool *t, call_fn call, const void *op, u32 len, u8 *status, void **result,
		 u32 *result_len);

/* A value or a result on standard output; @name is for JSON. */
void print_value(const struct tool *t, const char *name, const void *data, u32 len);

/* ---- records.c: input ------------------------------------------------ */

struct record {
	const u8 *key, *value;
	u32 klen, vlen;
	u32 index;		/* place in the input */
};

struct records {
	u8 *data;		/* the whole input; records point into it */
	size_t len;
	u8 *keys;		/* or into this, where keys had to be made up */
	struct record *v;
	u32 count, cap;
};

/* false after complaining. "-" is standard input. */
bool records_load(struct records *r, const char *path, bool nul);
bool records_load_dpkg(struct records *r, const char *path);
/* Keys alone, one a line (or NUL-terminated). */
bool records_load_keys(struct records *r, const char *path, bool nul);
/* May keys be appended to the list @path, if there is one? @cut: its last one has no end. */
bool records_may_append(const char *path, bool nul, bool *cut);
void records_free(struct records *r);

/* Order by key, equal keys by place in the input. */
void records_sort(struct records *r);
int record_key_cmp(const struct record *a, const struct record *b);

/* ---- pipeline.c: many operations at a time ---------------------------- */

struct pipeline {
	struct tool *tool;
	const char *verb;	/* "loaded", for the progress line */
	u64 total;
	void *arg;
	/* Write operation @i; bytes, or -errno. */
	int (*encode)(struct pipeline *p, u64 i, void *out, size_t cap);
	/* Its result, in any order. false stops the pipeline. */
	bool (*result)(struct pipeline *p, u64 i, u8 status, const void *data,
		       u32 len);
	u64 next, done;
	bool failed;
};

/* Run all operations; false if one failed, after complaining. */
bool pipeline_run(struct pipeline *p);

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

#endif /* PBFT_KV_TOOL_H */
