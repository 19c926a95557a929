/* SPDX-License-Identifier: GPL-2.0 */
/* The book of open clients, as a part of the state. All return 0, or -errno with st->err. */
#ifndef PBFT_APPLY_OPEN_CLIENTS_H
#define PBFT_APPLY_OPEN_CLIENTS_H

#include "lib/open/open.h"
#include "service.h"

/* It is valid until the next write. */
struct pbft_store_open_table {
	struct pbft_open_table table;
	u64 seq, time;		/* of the last batch with an operation of a relay */
	u64 before;		/* book.is.next before that batch */
	struct pbft_store *st;
	const u8 *ids;		/* of @row; NULL: none was read */
	u32 row;
	int err;		/* of book.id_at() */
};

int pbft_store_open_table(struct pbft_store *st, struct pbft_store_open_table *b);
/* As they are stored: of any epoch. */
int pbft_store_relay_quotas(struct pbft_store *st, struct pbft_open_relay_quotas *a);
int pbft_store_open_result(struct pbft_store *st, u32 place, struct pbft_result *res);

/* An operation of a relay. */
struct pbft_relayed {
	enum pbft_open_entry entry;
	u32 place;
	struct pbft_store_req req;	/* the open client's, if it is admitted */
	const u8 *key;
};

bool pbft_store_is_relayed(const struct pbft_store *st, const struct pbft_store_req *req);
int pbft_store_open_enter(struct pbft_store *st, const struct pbft_log_head *head,
			  const struct pbft_store_req *req, struct pbft_relayed *r);
/* The service executes it, within the limits of open clients. The caller undoes a refusal. */
int pbft_store_open_execute(struct pbft_op *op);
/* For each that has taken a place, in their order. */
int pbft_store_open_keep(struct pbft_store *st, u32 place, const struct pbft_op *op);

/* service_confine.c: an operation of the key-value store, on the keys of its open client. */
int pbft_confined_execute(const struct pbft_service_ops *s, struct pbft_op *op);

#endif /* PBFT_APPLY_OPEN_CLIENTS_H */
