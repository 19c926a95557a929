/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Logs signs that another node's cluster file differs from ours in a way that does not stop this
 * replica. The signs are refused clients, unreachable endpoints and unequal settings. They are
 * found in the replicas' health reports, so this works for both kernel and userspace replicas.
 */
#ifndef PBFT_PBFTD_LOOP_CONFIG_MISMATCH_H
#define PBFT_PBFTD_LOOP_CONFIG_MISMATCH_H

#include "lib/health/query.h"

#define PBFT_CLIENTS_LOGGED	16

struct pbft_backend;

/* What has been logged already, so that it is not repeated. Initially all zero. */
struct pbft_mismatch {
	struct {
		u32 id;
		u8 drop;
		u64 at;
	} clients[PBFT_CLIENTS_LOGGED];	/* clients whose rejection was logged recently */
	u8 ignored[PBFT_N_MAX];		/* per peer: consecutive unanswered health queries */
	u32 settings[PBFT_N_MAX];	/* per peer: bitmap of the settings logged as different */
};

/* Log rejected clients and differing settings that the health query @s shows. */
void pbft_mismatch_check(struct pbft_mismatch *m, const struct pbft_health_query *s, u64 now);
/*
 * Update m->ignored for the peers that are alive but have not answered our last health query, which
 * was sent @age ns ago. Log a peer that ignores several queries in a row, because we probably have
 * a wrong endpoint for it. Call once per query. Return true if any live peer has not answered; the
 * caller should then send the next query soon.
 */
bool pbft_mismatch_queried(struct pbft_mismatch *m, struct pbft_backend *b,
			   const struct pbft_health_query *s, u64 age);

#endif /* PBFT_PBFTD_LOOP_CONFIG_MISMATCH_H */
