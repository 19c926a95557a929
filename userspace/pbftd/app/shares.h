/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rests of the roles that have a share (Documentation/internals/fairness.rst). The daemon makes a
 * role's reads rest. The replica does that for its ordered requests, which are only counted here.
 */
#ifndef PBFT_PBFTD_APP_SHARES_H
#define PBFT_PBFTD_APP_SHARES_H

#include "core/core.h"
#include "lib/health/daemon_report.h"
#include "lib/membership/members.h"

/* Times are in ns. */
struct pbft_rests {
	u64 until;	/* the end of the last rest */
	u64 total;
};

struct pbft_shares {
	/* By the number of the share. A change of the rules may give that to another role. */
	struct pbft_share_use {
		u64 role;	/* its id */
		struct pbft_rests ordered, reads;
	} use[PBFT_SHARES_MAX + 1];
};

/* Return the record of @role, or NULL if that has no share or is NULL. */
struct pbft_share_use *pbft_share_use(struct pbft_shares *s, const struct pbft_role *role);
/* Let a rest follow the earlier ones, but end at most @most after @now. */
void pbft_rests_add(struct pbft_rests *r, u64 rest, u64 most, u64 now);
/* Count the rest after an ordered request, as the replica will take it. */
void pbft_shares_count(struct pbft_shares *s, const struct pbft_rules *rules, struct pbft_rest rest,
		       u64 timeout);
void pbft_shares_report(struct pbft_shares *s, const struct pbft_rules *rules,
			struct pbft_share_reports *out);

#endif /* PBFT_PBFTD_APP_SHARES_H */
