/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The checks that a member runs before it submits READY. An epoch that cannot order requests cannot
 * order the change that would repair it either, so a change waits until its members have verified
 * that the new epoch can work.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_READINESS_H
#define PBFT_PBFTD_MEMBERSHIP_READINESS_H

#include "lib/certificate/fetch.h"
#include "pbftd/config/node_config.h"

/* All zero at first, and again for each change. */
struct pbft_readiness {
	/* Probes the endpoints of the next epoch's voters. */
	struct pbft_cert_fetch endpoints;
	struct pbft_cert_fetch requirements;	/* fetches the requirements of the current voters */
	u64 other_version;	/* voters whose version of the service this daemon lacks */
	u32 version;		/* the version that @other_version run */
	u64 answered, other_service;	/* those that replied; those with another service */
	u64 state_bytes[PBFT_N_MAX], clock_error[PBFT_N_MAX];
	char service[16];		/* the service that @other_service run */
	u64 asked_at;
	u64 round_trip;			/* ns: the fastest of our own operations; 0: unknown */
	/* The smallest difference seen between a batch's agreed time and our clock, in ns. */
	u64 clock_offset;
	u64 seq;			/* the last batch that was measured */
	bool module_probed;
};

/* Publish what a machine needs to run the state in @st. Return 0, or -errno with p->err. */
int pbft_requirements_publish(struct pbft_node_config *p, const struct pbft_store *st);

/* Record that one of this member's operations was ordered and answered in @ns nanoseconds. */
void pbft_readiness_round_trip(struct pbft_readiness *r, u64 ns);
/* Measure our clock against the agreed time. Call soon after a batch while a change is pending. */
void pbft_readiness_batch(struct pbft_readiness *r, const struct pbft_log_head *head);
/* Does the check of @next need pbft_readiness_round_trip()? */
bool pbft_readiness_needs_probe(const struct pbft_cluster *now, const struct pbft_cluster *next);
/*
 * Return 0 if this member has found that @next can work. Otherwise return -errno with the reason in
 * p->err. Answers arrive in the background, so the caller tries again.
 */
int pbft_readiness_check(struct pbft_readiness *r, struct pbft_node_config *p, struct pbft_store *st,
			 const struct pbft_cluster *next, u64 now);
void pbft_readiness_end(struct pbft_readiness *r);

#endif /* PBFT_PBFTD_MEMBERSHIP_READINESS_H */
