/* SPDX-License-Identifier: GPL-2.0 */
/* The client's side of the ledger. Functions return as those of <pbft/ledger.h>, but -ENOMEM has no message. */
#ifndef PBFT_LIBPBFT_LEDGER_PRIV_H
#define PBFT_LIBPBFT_LEDGER_PRIV_H

#include "lib/ledger/entry.h"
#include "lib/ledger/tree.h"

/* One job of a client. */
struct ledger {
	struct pbft_client *client;
	u64 timeout;
	char *why;
	struct buf result;		/* of the last operation */
	struct mvcc_reader fields;	/* the unread part of it */
	struct buf rosters;
	struct pbft_chain chain;	/* points into @rosters */
	struct buf note;		/* the result of ledger_sign() */
};

#define LEDGER(c, ns, message)	{ .client = (c), .timeout = (ns), .why = (message) }

/* ---- call.c ---------------------------------------------------------------------------- */

/* Free what @l holds, explain -ENOMEM, and return @rc. */
int ledger_end(struct ledger *l, int rc);
u64 ledger_deadline(const struct ledger *l);
int ledger_malformed(struct ledger *l);
/* Have the membership operation @code ordered. Return -EOPNOTSUPP if the cluster has no ledger. */
int ledger_call_members(struct ledger *l, u8 code, const void *body, u32 len);

/* Begin an operation of mvcc in a buffer on the stack. */
#define LEDGER_OP(opcode) { \
	(u8[64 + PBFT_MVCC_LONG_KEY_MAX]) { MVCC_MAGIC_LONG, opcode }, 64 + PBFT_MVCC_LONG_KEY_MAX, 2 }
/* Execute it, and repeat it while the service is busy. */
int ledger_order(struct ledger *l, const struct pbft_kv_writer *op);
int ledger_read(struct ledger *l, const struct pbft_kv_writer *op);
/* Replace @value by the @len bytes that the event at @pos has written. */
int ledger_read_value(struct ledger *l, struct mvcc_pos pos, u32 len, struct buf *value);

/* ---- sign.c ---------------------------------------------------------------------------- */

/* Make sure that l->chain leads to the epoch in which the client is. */
int ledger_fetch_chain(struct ledger *l);
/* Fetch it in any case, and verify it by @trust instead of the client's cluster file. */
int ledger_fetch_chain_for(struct ledger *l, const struct pbft_trust *trust);
/*
 * Set l->note to @s with a quorum's signatures. Return -EAGAIN if they are lacking after @patience,
 * as when a voter has skipped the batch or the epoch has ended.
 */
int ledger_sign(struct ledger *l, const struct pbft_statement *s, u64 patience);
/* Call @order, which yields a statement, and get that signed. Repeat both until the timeout. */
int ledger_prove(struct ledger *l, int (*order)(struct ledger *l, struct pbft_statement *s));
/* Like ledger_sign(), without a client. It appends to @note, and @chain must have the epoch of @c. */
int pbft_statement_collect(struct buf *note, const struct pbft_statement *s,
			   const struct pbft_chain *chain, const struct pbft_cluster *c, u64 patience,
			   char *why);

/* ---- log.c ----------------------------------------------------------------------------- */

/* Called with a put or a deletion that lacks its commitment. @value is empty unless it was asked for. */
typedef int ledger_event_fn(struct ledger *l, struct pbft_ledger_entry *e, struct mvcc_pos pos,
			    struct pbft_slice value);

/* Read the events from @from to @until. @flags are those of MVCC_OP_LOG. */
int ledger_read_events(struct ledger *l, struct mvcc_pos from, struct mvcc_pos until, u8 flags,
		       ledger_event_fn *fn);

#endif /* PBFT_LIBPBFT_LEDGER_PRIV_H */
