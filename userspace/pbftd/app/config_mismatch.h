/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Log the effects of cluster files that differ between nodes, where this replica itself keeps
 * working: refused clients, unreachable endpoints, and settings that are allowed to differ. All
 * data comes from health queries, so kernel and userspace replicas are treated alike.
 */
#ifndef PBFT_PBFTD_APP_CONFIG_MISMATCH_H
#define PBFT_PBFTD_APP_CONFIG_MISMATCH_H

#include "lib/health/query.h"

#define PBFT_CLIENTS_LOGGED	16

struct pbft_backend;

/* Begins as all zeros. */
struct pbft_mismatch {
	struct {
		u32 id;
		u8 drop;
		u64 at;
	} clients[PBFT_CLIENTS_LOGGED];	/* refusals that were logged recently */
	u8 ignored[PBFT_N_MAX];		/* queries in a row that a live replica has not answered */
	u32 settings[PBFT_N_MAX];	/* logged as differing, by enum pbft_setting */
};

/* Call with the result of each health query. */
void pbft_mismatch_check(struct pbft_mismatch *m, const struct pbft_health_query *s, u64 now);
/*
 * Call once for each query of the other replicas, @age ns after it was sent.
 * Return: true if a live replica has not answered, so that the next query should follow soon.
 */
bool pbft_mismatch_queried(struct pbft_mismatch *m, struct pbft_backend *b,
			   const struct pbft_health_query *s, u64 age);

#endif /* PBFT_PBFTD_APP_CONFIG_MISMATCH_H */
