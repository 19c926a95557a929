/* SPDX-License-Identifier: GPL-2.0 */
/* pbft-service-check: executes operations twice and compares their outcomes. */
#ifndef PBFT_TOOLS_SERVICE_CHECK_H
#define PBFT_TOOLS_SERVICE_CHECK_H

#include "apply/packed.h"
#include "services/exec/exec.h"
#include "services/exec/record.h"
#include "lib/cli/cli.h"

struct piece {
	u8 *data;		/* NULL if absent, as for the value of a deleted key */
	size_t len;
};

/* The outcome of an operation: its status, its result and its writes. */
struct outcome {
	u8 status;
	struct piece result;
	struct change {
		struct piece key, value;
	} *changes;		/* sorted by key */
	u32 n;
};

void outcome_free(struct outcome *o);
/* Compare two changes by key, for sorting. */
int by_key(const void *a, const void *b);

struct batch {
	struct pbft_log_head head;
	struct pbft_store_req reqs[PBFT_BATCH_OPS_MAX];
	const struct pbft_store_req *due[PBFT_BATCH_OPS_MAX];
	const u8 *open_keys[PBFT_BATCH_OPS_MAX];
	u32 count;
};

/*
 * Decode the recorded frame @f into @b. Return false if it is not a valid batch. @rest is the part
 * of the file after @f, which has the keys of the batch's unregistered clients.
 */
bool batch_parse(struct batch *b, const struct pbft_frame *f, struct pbft_recorded rest);

/*
 * The check executes all operations twice. A side is one of the two runs: an instance of the
 * service with its own state.
 */
struct side {
	struct pbft_run_opts opts;
	const struct pbft_service_ops *ops;
	struct pbft_store *st;
	u64 batches;
	char dir[256];
	char err[PBFT_ERR_MAX + 256];
};

/* The side_*() functions that return int return 0, or -errno with a message in s->err. */
int side_open(struct side *s);
/* Replace the service's process by a new one. */
int side_restart(struct side *s);
int side_put(struct side *s, const void *key, u32 klen, const void *value, u32 vlen);
/*
 * Announce @count operations of @b, starting at @first, to the service. Then run each of them with
 * side_execute().
 */
int side_begin(struct side *s, const struct batch *b, u32 first, u32 count);
int side_execute(struct side *s, const struct batch *b, u32 i, struct outcome *out);
void side_close(struct side *s);

/* Print the verdict as text or in JSON. */
void print_same(u32 operations, u32 batches);
void print_differs(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/* Print how two outcomes differ, after the prefix @what. Return false if they are equal. */
bool print_difference(const char *what, const struct outcome *a, const struct outcome *b);
/* Quote at most @max bytes of @data, starting at @from. @max must not exceed 60. */
const char *quoted(const void *data, size_t len, size_t from, size_t max);

#endif /* PBFT_TOOLS_SERVICE_CHECK_H */
