/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Checks that the configuration of the next epoch can work. A member runs these checks before it
 * submits READY, the operation for which a membership change waits. A mistake must be found in
 * advance: a cluster that cannot order requests cannot order the change that would repair it.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_READINESS_H
#define PBFT_PBFTD_MEMBERSHIP_READINESS_H

#include "lib/certificate/fetch.h"
#include "pbftd/config/node_config.h"

/* The results of our checks of the next epoch. Reset to zero for each membership change. */
struct pbft_readiness {
	/* Probes the endpoints of the next epoch's voters. */
	struct pbft_cert_fetch endpoints;
	/* Fetches the voters' service name and version, state size and clock readings. */
	struct pbft_cert_fetch requirements;
	/* Voters that run a service version which this daemon does not have. */
	u64 other_version;
	u32 version;		/* the service version that the voters in @other_version run */
	/*
	 * Bitmaps of the voters that have replied, and of those among them that run a different
	 * service than ours.
	 */
	u64 answered, other_service;
	u64 state_bytes[PBFT_N_MAX], clock_error[PBFT_N_MAX];
	char service[16];		/* the service that the voters in @other_service run */
	u64 clock[PBFT_N_MAX];		/* the time that each voter has reported last */
	/*
	 * Bitmap of the voters whose entry in @clock is known to be recent, because it has changed
	 * since their first reply.
	 */
	u64 clock_is_current;
	u64 asked_at;
	u64 round_trip;			/* our fastest operation's latency in ns; 0: unknown */
	/* The smallest difference seen between a batch's timestamp and our clock, in ns. */
	u64 clock_offset;
	/* The last batch whose timestamp we have compared with our clock. */
	u64 seq;
	bool module_probed;
};

/*
 * Publish what a new voter needs to know: our service, its version, the state's size and our clock.
 * Return 0, or -errno with a message in p->err.
 */
int pbft_requirements_publish(struct pbft_node_config *p, const struct pbft_store *st);

/* Record that one of this member's operations was ordered and answered in @ns nanoseconds. */
void pbft_readiness_round_trip(struct pbft_readiness *r, u64 ns);
/*
 * Compare our clock with the timestamp of the batch at @head. While a membership change is pending,
 * call this soon after a batch has executed.
 */
void pbft_readiness_batch(struct pbft_readiness *r, u64 seq, u64 time);
/* Does @next shorten a timeout or ClockSkew, so that we must measure an operation's latency? */
bool pbft_readiness_needs_probe(const struct pbft_cluster *now, const struct pbft_cluster *next);
/*
 * Check that the next epoch's configuration @next can work. Return 0, or -errno with the reason in
 * p->err. Call again after a failure, because peers' answers may still be on their way.
 */
int pbft_readiness_check(struct pbft_readiness *r, struct pbft_node_config *p, struct pbft_store *st,
			 const struct pbft_cluster *next, u64 now);
void pbft_readiness_end(struct pbft_readiness *r);

#endif /* PBFT_PBFTD_MEMBERSHIP_READINESS_H */
