/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Every client compares each reply that it receives with the result on which the replicas agree, and
 * counts the contradictions by replica (Documentation/internals/audit.rst).
 */
#ifndef PBFT_LIBPBFT_AUDIT_H
#define PBFT_LIBPBFT_AUDIT_H

#include "client.h"
#include "core/base/types.h"

/* The results of recent operations, for the replies that arrive after the decision. */
struct audit_table {
	struct audit_record *record;	/* that of operation t is at t & @mask */
	u32 mask;
};

struct audit {
	struct audit_table requests, reads;
	struct standing *standing;	/* by replica id */
	u32 known;			/* the entries of @standing that are in use */
	/* pbftctl doctor sends each operation alone and to all replicas, and counts from zero. */
	bool thorough;
	pbft_suspicion_fn tell;
	void *arg;
};

/* What pbftctl doctor finds out. */
struct pbft_audit_result {
	/* Per replica: how many of its replies could be compared with an agreed result. */
	u32 compared[PBFT_N_MAX];
	/* Per replica: how many of those replies contradict the agreed result. */
	u32 wrong[PBFT_N_MAX];
	/* Bitmap of the replicas whose wrong replies prove that they are faulty. */
	u64 proven;
};

/* Ask all replicas from now on. If @ordered is set, reads are ordered like writes. Return 0. */
int pbft_audit_begin(struct pbft_client *c, bool ordered);
/* Wait briefly for late replies, and add the findings since pbft_audit_begin() to @result. */
void pbft_audit_end(struct pbft_client *c, struct pbft_audit_result *result);

#endif /* PBFT_LIBPBFT_AUDIT_H */
