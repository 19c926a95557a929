/* SPDX-License-Identifier: GPL-2.0 */
/* The interface of a service. The store records its name; apply/ calls its functions. */
#ifndef PBFT_STORE_SERVICE_OPS_H
#define PBFT_STORE_SERVICE_OPS_H

#include "store.h"

#define PBFT_SERVICE_NAME_MAX	15
#define PBFT_OP_WRITES_MAX	(1u << 20)	/* bytes, with what they replace */

struct pbft_op;

struct pbft_service_ops {
	const char *name;	/* 1 to 15 of a-z, 0-9 and '-' */
	bool refuses;		/* after it has written: with APP_ERROR, nothing of that stays */
	bool reads;		/* it answers operations that were sent as reads, alike for all clients */
	bool confines;		/* an open client has the key-value store, and only its own keys there */
	/*
	 * Optional: these will be executed next, in this order. Functions return 0 or -errno
	 * with st->err: the replica cannot go on.
	 */
	int (*begin)(const struct pbft_service_ops *s, struct pbft_store *st,
		     const struct pbft_log_head *head, const struct pbft_store_req *const *reqs,
		     u32 count);
	int (*execute)(const struct pbft_service_ops *s, struct pbft_op *op);
	/*
	 * Optional, for one that may fail by itself: execute() then returns PBFT_SERVICE_FAILED.
	 * Begin anew, to find out by itself which operation it was. 0 or -errno.
	 */
	int (*again)(const struct pbft_service_ops *s);
	/* Required with again(): is the last failure one that more time or memory would not avoid? */
	bool (*crashed)(const struct pbft_service_ops *s);
};

static inline const char *pbft_store_service_name(const struct pbft_store *st)
{
	return st->service ? st->service->name : "kv";
}

/* Is the service the plain key-value store? No other service may have its name. */
static inline bool pbft_store_is_kv(const struct pbft_store *st)
{
	return !strcmp(pbft_store_service_name(st), "kv");
}

#endif /* PBFT_STORE_SERVICE_OPS_H */
