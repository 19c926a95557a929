/* SPDX-License-Identifier: GPL-2.0 */
/* Executes batches of any clients' requests on one store, for the tests of their limits. */
#ifndef PBFT_TEST_REQUESTS_H
#define PBFT_TEST_REQUESTS_H

#include "apply/service.h"
#include "core/base/packed.h"
#include "core/base/subclient.h"
#include "kvstore.h"
#include "lib/ops/mvcc.h"

extern struct pbft_store *rq_store;
extern u64 rq_time;		/* of the next batch */
extern u32 rq_cost;		/* of the last request, in microseconds */
extern bool rq_tentative;	/* execute batches tentatively */

/* Abort the test if a function of the store has returned the error @err. */
void rq_must(int err);
/* Close the store, and open a new one of @service. */
void rq_open(const char *service);
void rq_reopen(void);

/* Add request @t of @session, or the client's next request, to the batch. @op is copied. */
void rq_add_at(u32 client, u64 session, u64 t, struct pbft_slice op);
void rq_add(u32 client, struct pbft_slice op);
/* Execute the batch, and return the result of its last request. */
struct pbft_slice rq_run(void);
struct pbft_slice rq_call(u32 client, struct pbft_slice op);
/* Return whether @op is answered as an unordered read. */
bool rq_reads(struct pbft_slice op);

/* Encode an operation, which is valid until the same function is called again. */
struct pbft_slice rq_packed(struct pbft_slice op, u32 copies);
struct pbft_slice rq_put(const char *key, u32 size);
struct pbft_slice rq_echo(u32 size);

static inline bool rq_contains(struct pbft_slice result, const char *text)
{
	return memmem(result.data, result.len, text, strlen(text));
}

#endif /* PBFT_TEST_REQUESTS_H */
