/* SPDX-License-Identifier: GPL-2.0 */
/* Follows whether the cluster serves this gateway, and logs each change. */
#ifndef PBFT_GATEWAY_COMMON_OUTAGE_H
#define PBFT_GATEWAY_COMMON_OUTAGE_H

#include <linux/types.h>
#include <pbft/client.h>

#include "lib/util/clock.h"

/* How often a gateway that has connections asks the cluster something. */
#define PROBE_INTERVAL	NSEC_PER_SEC
/* An outage begins when a probe is outstanding, and nothing has been answered for this long. */
#define OUTAGE_TIME	(5 * NSEC_PER_SEC)

struct outage {
	struct pbft_client *client;
	u32 id;
	const char *service;	/* the one that the gateway needs */
	u64 answered_at;
	/* The gateway sets these two when it sends a probe, and clears @probing at its end. */
	u64 probed_at;
	bool probing;
	bool no_quorum, wrong_service;
	bool revoked;		/* the gateway clears this when a probe succeeds */
};

/* Record an answer of the cluster, which may be from @wrong_service. */
void outage_answered(struct outage *o, bool wrong_service);
/* Record the error of an operation. Return true if it is the first sign of a revoked key. */
bool outage_revoked(struct outage *o, int err);
/* Call this periodically. Return true if an outage has just begun. */
bool outage_begins(struct outage *o, u64 now);
/* Say why the cluster does not serve this gateway. The text is valid until the next call. */
const char *outage_explain(const struct outage *o);

static inline bool outage_is_known(const struct outage *o)
{
	return o->no_quorum || o->wrong_service || o->revoked;
}

static inline bool cluster_is_up(const struct outage *o)
{
	return o->answered_at && !outage_is_known(o);
}

#endif /* PBFT_GATEWAY_COMMON_OUTAGE_H */
