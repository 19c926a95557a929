// SPDX-License-Identifier: GPL-2.0
/*
 * Decides when an open (unregistered) client has enough matching replies from voters to accept
 * them.
 */
#include "core/base/quorum.h"
#include "open.h"

static bool enough(const struct pbft_config *cfg, u64 voters, bool quorum)
{
	return (quorum ? pbft_is_quorum : pbft_has_survivor)(PBFT_VOTERS(cfg), voters);
}

static int accept_value(const struct pbft_config *cfg, const struct pbft_open_responses *h, u64 now,
			bool quorum,
			bool (*same)(const struct pbft_open_response *a,
				     const struct pbft_open_response *b))
{
	for (u64 one = h->voters; one; one &= one - 1) {
		u64 with = 0;

		for (u64 other = one; other; other &= other - 1)
			if (now - h->from[__ffs64(other)].at < cfg->t_max &&
			    same(&h->from[__ffs64(one)], &h->from[__ffs64(other)]))
				with |= BIT_ULL(__ffs64(other));
		if (with && enough(cfg, with, quorum))
			return __ffs64(one);
	}
	return -1;
}

static bool same_challenge(const struct pbft_open_response *a, const struct pbft_open_response *b)
{
	return a->challenge.stamp && !memcmp(&a->challenge, &b->challenge, sizeof(a->challenge));
}

/*
 * The client accepts a proof-of-work challenge only from a quorum. A smaller set could consist of
 * the Byzantine voters and one correct voter that lags far behind. That set could agree on an
 * expired challenge.
 */
int pbft_open_accept_challenge(const struct pbft_config *cfg, const struct pbft_open_responses *h,
			       u64 now)
{
	return accept_value(cfg, h, now, true, same_challenge);
}

static bool same_status(const struct pbft_open_response *a, const struct pbft_open_response *b)
{
	return a->request_status != PBFT_OPEN_PENDING && a->request_status == b->request_status &&
	       pbft_digest_eq(&a->outcome, &b->outcome);
}

/*
 * Normally f + 1 voters must agree on the request's status. With ReadOnly = yes a quorum must,
 * because reads are then not ordered: the quorum that answers a later read must include a correct
 * voter that has executed the request.
 */
int pbft_open_accept_status(const struct pbft_config *cfg, const struct pbft_open_responses *h,
			    u64 now)
{
	return accept_value(cfg, h, now, cfg->read_only, same_status);
}
