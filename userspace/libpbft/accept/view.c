// SPDX-License-Identifier: GPL-2.0
/* Learns the view, and so the primary, from the replicas' messages. */
#include "accept.h"

void pbft_accept_follow(struct accept *a, const struct pbft_config *cfg)
{
	*a = (struct accept){ .trusted = a->trusted, .read_only = cfg->read_only, .t_max = cfg->t_max };
	pbft_voters_init(&a->voters, cfg);
}

/*
 * Record the view that @sender reports. Adopt the highest view that f + 1 replicas have reached,
 * since one of them is correct. Byzantine replicas can thus neither raise nor lower our view. The
 * median of the f + 1 replies to a single request would not give that guarantee.
 */
void pbft_accept_view(struct accept *a, u32 sender, u64 view, u64 now)
{
	struct reported_view *from = &a->reported[sender];
	bool same = from->view == view && from->at && still_counts(a, from->at, now);
	u64 views[PBFT_N_MAX], known = 0;
	u32 i;

	from->view = view;
	from->at = now;
	if (same)
		return;
	for (i = 0; i < a->voters.n; i++) {
		views[i] = a->reported[i].view;
		if (a->reported[i].at && still_counts(a, a->reported[i].at, now))
			known |= BIT_ULL(i);
	}
	if (known & a->trusted)
		a->view = views[__ffs64(a->trusted)];
	else if (pbft_has_honest(&a->voters, known))
		a->view = pbft_honest_bound(&a->voters, known, views);
}
