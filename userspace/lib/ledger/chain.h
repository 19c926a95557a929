/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A chain leads from a cluster's fingerprint to the voters of a later epoch. It is the first roster,
 * followed by each later one as a note of the previous epoch's voters.
 *
 * Functions with @why return 0, -ENOMEM, or -EBADMSG with a message there.
 */
#ifndef PBFT_LIB_LEDGER_CHAIN_H
#define PBFT_LIB_LEDGER_CHAIN_H

#include "note.h"

/* The longest chain that a verifier reads. With four voters that is over 50,000 epochs. */
#define PBFT_CHAIN_MAX	(64u << 20)

/* What a verifier knows: a fingerprint, a cluster file of any epoch, or both. */
struct pbft_trust {
	struct pbft_digest fingerprint;		/* zero: that of the file, if it has one */
	const struct pbft_cluster *file;	/* may be NULL */
};

/* A verified chain. It points into the text from which it was read. */
struct pbft_chain {
	struct span text;
	struct pbft_digest fingerprint;
	struct pbft_restored restored;		/* as in the first roster */
	u32 first_epoch, last_epoch;
	u32 trusted_epoch;			/* no earlier roster is known to be the cluster's */
	struct buf starts;			/* where each roster begins, as a size_t */
};

/* Verify each link of @text, and that it is the chain of the trusted cluster. Always free @chain. */
int pbft_chain_read(struct pbft_chain *chain, struct span text, const struct pbft_trust *trust,
		    char *why);
void pbft_chain_free(struct pbft_chain *chain);

static inline bool pbft_chain_has_epoch(const struct pbft_chain *chain, u32 epoch)
{
	return chain->starts.len && epoch >= chain->first_epoch && epoch <= chain->last_epoch;
}

/* Get the roster of an epoch of the chain. Return 0 or -ENOMEM. */
int pbft_chain_roster(const struct pbft_chain *chain, u32 epoch, struct pbft_roster *r);

/* The voters who have signed a note, and their cluster. */
struct pbft_signers {
	struct pbft_roster roster;
	u64 set;
	struct pbft_digest fingerprint;
	struct pbft_restored restored;
};

/* Find the latest roster of @chain of which a quorum has signed @note. */
int pbft_chain_verify(const struct pbft_chain *chain, const struct pbft_note *note,
		      struct pbft_signers *signers, char *why);

#endif /* PBFT_LIB_LEDGER_CHAIN_H */
