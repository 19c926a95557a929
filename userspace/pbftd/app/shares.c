// SPDX-License-Identifier: GPL-2.0
#include <stdio.h>

#include "lib/util/clock.h"
#include "shares.h"

_Static_assert(sizeof(((struct pbft_share_report *)0)->role) > PBFT_ROLE_NAME_MAX, "a name must fit");

struct pbft_share_use *pbft_share_use(struct pbft_shares *s, const struct pbft_role *role)
{
	struct pbft_share_use *use = role && role->percent ? &s->use[role->share] : NULL;

	if (use && use->role != role->id)
		*use = (struct pbft_share_use){ .role = role->id };
	return use;
}

void pbft_rests_add(struct pbft_rests *r, u64 rest, u64 most, u64 now)
{
	const u64 from = max(r->until, now);

	r->until = min(from + rest, now + most);
	r->until = max(r->until, from);
	r->total += r->until - from;
}

void pbft_shares_count(struct pbft_shares *s, const struct pbft_rules *rules, struct pbft_rest rest,
		       u64 timeout)
{
	struct pbft_share_use *use = pbft_share_use(s, rules ? rules->shared[rest.share] : NULL);

	if (use)
		pbft_rests_add(&use->ordered, rest.us * 1000ull, timeout / PBFT_REST_PART, now_ns());
}

/* The part of a rest that is still to come does not count yet. */
static u64 rested(const struct pbft_rests *r, u64 now)
{
	return r->total - (r->until - min(r->until, now));
}

void pbft_shares_report(struct pbft_shares *s, const struct pbft_rules *rules,
			struct pbft_share_reports *out)
{
	const u64 now = now_ns();

	out->count = rules ? rules->n_shares : 0;
	for (u32 i = 0; i < out->count; i++) {
		const struct pbft_role *role = rules->shared[i + 1];
		const struct pbft_share_use *use = pbft_share_use(s, role);

		out->of[i] = (struct pbft_share_report){
			.percent = role->percent,
			.ordered = rested(&use->ordered, now), .reads = rested(&use->reads, now),
		};
		snprintf(out->of[i].role, sizeof(out->of[i].role), "%s", role->name);
	}
}
