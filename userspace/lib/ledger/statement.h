/* SPDX-License-Identifier: GPL-2.0 */
/* What voters sign on request: the head of the ledger's tree, or the id of a snapshot. */
#ifndef PBFT_LIB_LEDGER_STATEMENT_H
#define PBFT_LIB_LEDGER_STATEMENT_H

#include "chain.h"

enum pbft_statement_kind { PBFT_STATES_TREE, PBFT_STATES_SNAPSHOT, PBFT_STATEMENT_KINDS };

struct pbft_statement {
	enum pbft_statement_kind kind;
	u64 number;			/* the tree's size, or the snapshot's batch */
	struct pbft_digest digest;	/* the tree's root, or the snapshot's id */
};

/* Append the text of the note by which the cluster with this @fingerprint states @s. */
void pbft_statement_print(struct buf *out, const struct pbft_statement *s,
			  const struct pbft_digest *fingerprint);
/* Check that @note states @s, with a quorum of @chain. Return as pbft_chain_verify(). */
int pbft_statement_verify(const struct pbft_statement *s, const struct pbft_note *note,
			  const struct pbft_chain *chain, struct pbft_signers *signers, char *why);
/* Verify the note @text, and set @s to the tree's head that it states. */
int pbft_checkpoint_verify(struct pbft_statement *s, struct span text, const struct pbft_chain *chain,
			   struct pbft_signers *signers, char *why);

#define PBFT_SIGN_MAGIC	"pbftsign"

/* Anybody may send this to a daemon by TCP. It answers with its signature, or else with zeros. */
struct pbft_sign_request {
	char magic[8] __nonstring;
	__le64 kind, number;
	struct pbft_digest digest;
};

#endif /* PBFT_LIB_LEDGER_STATEMENT_H */
