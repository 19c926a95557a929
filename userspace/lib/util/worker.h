/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Runs a blocking function for an event loop, one call at a time. The first call creates a thread,
 * which then waits for further calls until the worker is freed.
 */
#ifndef PBFT_LIB_UTIL_WORKER_H
#define PBFT_LIB_UTIL_WORKER_H

#include <stdbool.h>

struct pbft_worker;

/* Prepare to call @fn with @arg. Return NULL if that fails. */
struct pbft_worker *pbft_worker_new(int (*fn)(void *arg), void *arg);
/* Wait for a running call, and free @w, which may be NULL. */
void pbft_worker_free(struct pbft_worker *w);
/* Begin a call, after collecting the previous one. Return false if no thread can be started. */
bool pbft_worker_start(struct pbft_worker *w);
/* Return a descriptor that is readable while a finished call waits to be collected. */
int pbft_worker_fd(const struct pbft_worker *w);
bool pbft_worker_has_finished(const struct pbft_worker *w);
/* Wait until the call has finished, and return its result. */
int pbft_worker_collect(struct pbft_worker *w);

#endif /* PBFT_LIB_UTIL_WORKER_H */
