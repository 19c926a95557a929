/* SPDX-License-Identifier: GPL-2.0 */
/* The ledger's tree in the state. Functions return 0 or a fatal -errno. */
#ifndef PBFT_SERVICES_MVCC_LEDGER_H
#define PBFT_SERVICES_MVCC_LEDGER_H

#include "lib/ledger/entry.h"
#include "lib/ledger/tree.h"
#include "mvcc.h"

struct mvcc_tree {
	u64 restored;		/* as in struct mvcc; a restore begins another tree */
	u64 base;		/* the number of entries in those earlier trees */
	u64 receipt_bytes;	/* of the records of all receipts */
	struct mvcc_pos sealed;	/* the first event that is not in the tree */
	struct pbft_frontier frontier;
};

int mvcc_tree_load(struct mvcc *m, struct mvcc_tree *t);
int mvcc_tree_store(struct mvcc *m, const struct mvcc_tree *t);
/* Let the daemon sign the tree's head once the batch has committed. */
int mvcc_tree_offer(struct mvcc *m, const struct mvcc_tree *t);

/* Append @line to the tree. Its record counts against the room for receipts of @payer, unless 0. */
int mvcc_tree_add_line(struct mvcc *m, struct mvcc_tree *t, struct span line, u32 payer);
/* Append an entry of @kind about @revision, by the present client. */
int mvcc_tree_add_remark(struct mvcc *m, struct mvcc_tree *t, enum pbft_entry_kind kind, u64 revision);
/* Record that the events from @before->sealed to @t->sealed have been appended, under @seed. */
int mvcc_tree_note_run(struct mvcc *m, const struct mvcc_tree *before, const struct mvcc_tree *t,
		       const struct pbft_digest *seed);
/* Return MVCC_NO_RECEIPTS or PBFT_MVCC_NO_SPACE if @payer has no room for another receipt. */
int mvcc_tree_check_room(struct mvcc *m, const struct mvcc_tree *t, u32 payer);
/* Return PBFT_MVCC_DENIED unless the client may read all keys. */
int mvcc_check_auditor(struct mvcc *m);

#endif /* PBFT_SERVICES_MVCC_LEDGER_H */
