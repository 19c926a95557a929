/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rule by which a client accepts LOGGED replies, which say that an operation's order is final
 * although it has not executed yet. Shared by libpbft and the simulator.
 */
#ifndef PBFT_CORE_BASE_LOGGED_CERT_H
#define PBFT_CORE_BASE_LOGGED_CERT_H

#include "quorum.h"

/* The fields of one replica's REPLY that pbft_accept_logged() needs. */
struct pbft_timed_vote {
	u64 view, seq;
	u8 status;		/* enum pbft_reply_status */
	bool tentative;
	u8 from;
};

/**
 * pbft_accept_logged() - do these replies prove that the operation's order is final?
 * @v: the cluster's voters
 * @read_only: the cluster has the read-only path enabled
 * @votes: the replies, each from a different replica
 * @count: number of replies
 *
 * Return: 0 if the replies do not prove it. Otherwise a sequence number: the operation executes in
 * that batch or in an earlier one.
 */
u64 pbft_accept_logged(const struct pbft_voters *v, bool read_only, const struct pbft_timed_vote *votes,
		       u32 count);

#endif /* PBFT_CORE_BASE_LOGGED_CERT_H */
