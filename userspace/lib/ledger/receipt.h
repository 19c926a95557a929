/* SPDX-License-Identifier: GPL-2.0 */
/* A receipt is a C2SP tlog-proof of the last entry of a tree, which is of the kind "holds". */
#ifndef PBFT_LIB_LEDGER_RECEIPT_H
#define PBFT_LIB_LEDGER_RECEIPT_H

#include "entry.h"
#include "tree.h"

#define PBFT_RECEIPT_MAGIC	"c2sp.org/tlog-proof@v1"
#define PBFT_RECEIPT_MAX	(2 * PBFT_CHAIN_MAX)

struct pbft_receipt_parts {
	struct span entry, salt, value, chain, checkpoint;
	struct pbft_frontier before;	/* the tree without the entry */
};

/* Append the text of a receipt to @out. The caller checks out->lost. */
void pbft_receipt_print(struct buf *out, const struct pbft_receipt_parts *p);

/* What a verified receipt says. */
struct pbft_proved {
	struct pbft_ledger_entry entry;
	struct pbft_slice value;
	struct pbft_chain chain;
	struct pbft_signers signers;
	/* The memory into which those point. */
	struct buf extra;
	u8 key[PBFT_MVCC_LONG_KEY_MAX];
};

/*
 * Verify the untrusted @text, which may have been saved with CRLF, a byte-order mark, or other blanks
 * at its ends. Return as the functions of chain.h. Always free @p.
 */
int pbft_receipt_read(struct pbft_proved *p, struct span text, const struct pbft_trust *trust, char *why);
void pbft_proved_free(struct pbft_proved *p);

#endif /* PBFT_LIB_LEDGER_RECEIPT_H */
