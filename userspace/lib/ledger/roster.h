/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A roster lists the voters of one epoch, for somebody who verifies their signatures. The SHA-256 of
 * a cluster's first roster is its fingerprint (Documentation/develop/ledger-format.rst).
 */
#ifndef PBFT_LIB_LEDGER_ROSTER_H
#define PBFT_LIB_LEDGER_ROSTER_H

#include "lib/config/cluster.h"
#include "span.h"

struct pbft_roster {
	u64 cluster;
	u32 epoch;
	/* The hash of the previous roster. In the first, the digest of the founding file. */
	struct pbft_digest follows;
	bool crash_only;
	u32 quorum, n;
	struct pbft_roster_voter {
		u32 weight;
		u8 sign_key[32], public_key[32];
		char owner[PBFT_CLIENT_NAME_MAX + 1];
	} voter[PBFT_N_MAX];
	/* Only in the first roster of a restored cluster, and only the first three fields. */
	struct pbft_restored restored;
};

/* Set @r to the roster of @c that follows the one with the hash @follows. */
void pbft_roster_of(struct pbft_roster *r, const struct pbft_cluster *c,
		    const struct pbft_digest *follows);
/* Append the text of @r to @out. The caller checks out->lost. */
void pbft_roster_print(struct buf *out, const struct pbft_roster *r);
/* Parse the roster with which @rest begins, and remove it. Return 0, -EBADMSG or -ENOMEM. */
int pbft_roster_parse(struct pbft_roster *r, struct span *rest);
struct pbft_digest pbft_roster_hash(struct span text);

static inline u64 pbft_roster_all(const struct pbft_roster *r)
{
	return U64_MAX >> (64 - r->n);
}

u32 pbft_roster_weight(const struct pbft_roster *r, u64 voters);
/* Do @r and @c agree on the epoch, its voters, their weights and the quorum? */
bool pbft_roster_matches(const struct pbft_roster *r, const struct pbft_cluster *c);

/*
 * Compute the fingerprint of a cluster whose ledger begins with the configuration @c, and append its
 * first roster to @text unless that is NULL. Return 0 or -ENOMEM.
 */
int pbft_roster_first(const struct pbft_cluster *c, struct pbft_digest *fingerprint,
		      struct buf *text);
/*
 * Get the fingerprint of the cluster file @c, or zero if it has none. That of a founding file is
 * computed. Return 0, -ENOMEM, or -EBADMSG if such a file states another.
 */
int pbft_cluster_fingerprint(const struct pbft_cluster *c, struct pbft_digest *fingerprint);

#define PBFT_EDITED_FOUNDING \
	"the founding file was edited or has lost a line, because it no longer has the fingerprint that it states: get it again, or let pbftctl init write another"

#endif /* PBFT_LIB_LEDGER_ROSTER_H */
