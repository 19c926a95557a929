/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The table of the recent requests of open (unregistered) clients, which is part of the replicated
 * state. Functions return 0, or -errno.
 */
#ifndef PBFT_APPLY_OPEN_CLIENTS_H
#define PBFT_APPLY_OPEN_CLIENTS_H

#include "lib/open/open.h"
#include "service.h"

/*
 * A handle on the table of open (unregistered) clients' recent requests. It is valid until the next
 * write to the state.
 */
struct pbft_relayed_table {
	struct pbft_open_table table;
	/*
	 * The last batch that had an unregistered client's request, and the timestamp of that
	 * batch.
	 */
	u64 seq, time;
	u64 before;		/* the table's next free position when batch @seq began */
	struct pbft_store *st;
	/* The request ids in row @row of the table; NULL: no row was read yet. */
	const u8 *ids;
	u32 row;
	int err;		/* the error of table.id_at(), if any */
};

int pbft_relayed_table(struct pbft_store *st, struct pbft_relayed_table *b);
/*
 * Read how many requests of open clients each voter may still submit (relay) on their behalf. The
 * stored quotas may date from an earlier epoch.
 */
int pbft_apply_relay_quotas(struct pbft_store *st, struct pbft_open_relay_quotas *a);
const void *pbft_relayed_id(struct pbft_open_table *table, u32 slot);	/* its table.id_at() */
int pbft_relayed_result(struct pbft_store *st, u32 slot, struct pbft_result *res);

/*
 * A request that a voter has submitted on behalf of an open (unregistered) client, and its slot in
 * the table of such requests.
 */
struct pbft_relayed {
	enum pbft_open_entry entry;
	u32 slot;
	struct pbft_store_req req;	/* the open client's own request, if it is admitted */
	const u8 *key;
};

bool pbft_apply_is_relayed(const struct pbft_store *st, const struct pbft_store_req *req);
int pbft_relayed_enter(struct pbft_store *st, const struct pbft_log_head *head,
		       const struct pbft_store_req *req, struct pbft_relayed *r);
/*
 * Execute @op, an operation of an open (unregistered) client, with lower limits on the sizes of the
 * store and the result. The caller rolls back a refused operation.
 */
int pbft_relayed_execute(struct pbft_op *op);
/* Store the result of @op in its @slot of the request table. Call this in execution order. */
int pbft_relayed_save_result(struct pbft_store *st, u32 slot, const struct pbft_op *op);

/*
 * Execute a key-value operation of an open (unregistered) client, confined to the keys under that
 * client's own prefix (open_namespace.c).
 */
int pbft_confined_execute(const struct pbft_service_ops *s, struct pbft_op *op);
/* Is @session one of the reserved sessions that have open clients' results? */
bool pbft_holds_relayed_results(u32 session);

#endif /* PBFT_APPLY_OPEN_CLIENTS_H */
