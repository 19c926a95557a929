/* SPDX-License-Identifier: GPL-2.0 */
/* pbft-service-check: operations executed twice, and what came of each. */
#ifndef PBFT_TOOLS_SERVICE_CHECK_H
#define PBFT_TOOLS_SERVICE_CHECK_H

#include "services/exec/exec.h"
#include "services/exec/record.h"
#include "lib/cli/cli.h"

struct piece {
	u8 *data;		/* NULL: there is none */
	size_t len;
};

/* What an operation has come to. */
struct outcome {
	u8 status;
	struct piece result;
	struct change {
		struct piece key, value;
	} *changes;		/* in the order of keys */
	u32 n;
};

void outcome_free(struct outcome *o);
/* The order of changes. */
int by_key(const void *a, const void *b);

struct batch {
	struct pbft_log_head head;
	struct pbft_store_req reqs[PBFT_BATCH_MAX];
	const struct pbft_store_req *due[PBFT_BATCH_MAX];
	const u8 *open_keys[PBFT_BATCH_MAX];
	u32 count;
};

/* Return false if it is none. @rest: the file behind @f. */
bool batch_parse(struct batch *b, const struct pbft_frame *f, struct pbft_recorded rest);

/* A service, and a state of its own. */
struct side {
	struct pbft_run_opts opts;
	const struct pbft_service_ops *ops;
	struct pbft_store *st;
	u64 batches;
	char dir[256];
	char err[PBFT_ERR_MAX + 256];
};

/* These return 0, or -errno with s->err. */
int side_open(struct side *s);
/* Another process of the service goes on. */
int side_anew(struct side *s);
int side_put(struct side *s, const void *key, u32 klen, const void *value, u32 vlen);
/* The service is to execute @count operations of @b, from @first on; then each of them. */
int side_begin(struct side *s, const struct batch *b, u32 first, u32 count);
int side_execute(struct side *s, const struct batch *b, u32 i, struct outcome *out);
void side_close(struct side *s);

/* The verdict, as a sentence or in JSON. */
void tell_same(u32 operations, u32 batches);
void tell_differs(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/* Print how they differ, in a sentence that begins with @what. Return false if they do not. */
bool tell_difference(const char *what, const struct outcome *a, const struct outcome *b);
/* At most @max bytes of it, which are 60 or less, in quotes, from @from on. */
const char *quoted(const void *data, size_t len, size_t from, size_t max);

#endif /* PBFT_TOOLS_SERVICE_CHECK_H */
