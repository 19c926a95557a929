/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Follows whether the cluster serves this gateway, by the gateway's operations and by probes, and
 * logs each change. Health pages, errors and gauges all show this one state.
 */
#ifndef PBFT_GATEWAY_COMMON_MONITOR_H
#define PBFT_GATEWAY_COMMON_MONITOR_H

#include <linux/types.h>
#include <pbft/client.h>

#include "lib/util/clock.h"

/* How often a gateway that has connections asks the cluster something. */
#define PROBE_INTERVAL	NSEC_PER_SEC
/* A probe that has no answer after this time means an outage. */
#define OUTAGE_TIME	(5 * NSEC_PER_SEC)

/* What -ESTALE means. The gateway then exits. */
#define SAME_CLIENT_TEXT \
	"another program uses the same client id: give each program its own id and key"

enum cluster_state {
	CLUSTER_UNKNOWN,
	CLUSTER_SERVES,
	CLUSTER_HOLDS_BACK,	/* it works, but our role waits for its share */
	/* In the following states the gateway is not ready. */
	CLUSTER_NOT_ORDERING,	/* it still answers reads */
	CLUSTER_NO_QUORUM,
	CLUSTER_REVOKED_US,
	CLUSTER_WRONG_SERVICE,
};

/* Both are operations without an effect. At most one of each kind is outstanding. */
enum probe_kind { PROBE_READ, PROBE_ORDER, PROBE_KINDS };

enum probe_result { PROBE_FAILED, PROBE_ANSWERED, PROBE_WRONG_SERVICE };

struct monitor {
	/* The gateway sets these, and zeroes the rest. */
	struct pbft_client *client;
	u32 id;
	const char *service;	/* the one that the gateway needs */
	/* Submit a probe without a timeout, and return true. Its callback calls monitor_probed(). */
	bool (*send)(struct monitor *m, enum probe_kind kind);

	enum cluster_state state;
	bool revoked, wrong_service;
	u64 answered_at, ordered_at;
	u64 share_logged_at;
	u64 reverted, too_large;	/* the sessions that @client has given up, by cause */
	struct probe {
		u64 since;	/* from then on we have waited for an answer; 0: we do not */
		u64 sent_at;
		bool outstanding;
	} probe[PROBE_KINDS];
};

/* Record that the cluster has answered an operation, for which it may have been @ordered. */
void monitor_answered(struct monitor *m, bool ordered);
/* Record the -errno of an operation. */
void monitor_failed(struct monitor *m, int err);
void monitor_probed(struct monitor *m, enum probe_kind kind, enum probe_result result);
/* Call this at least once in PROBE_INTERVAL. An @idle gateway probes less often. */
void monitor_tick(struct monitor *m, bool idle, u64 now);
/*
 * Return 1 if the gateway is ready: if one of its operations was ordered within PROBE_INTERVAL, or
 * if f + 1 replicas say that its probe waits for the role's share. Return -EAGAIN while a probe has
 * to decide that, which takes at most OUTAGE_TIME, and otherwise 0.
 */
int monitor_readiness(struct monitor *m);
/* Say why the gateway is not ready. The text is valid until the next call. */
const char *monitor_explain(const struct monitor *m);

static inline bool cluster_is_down(const struct monitor *m)
{
	return m->state > CLUSTER_HOLDS_BACK;
}

static inline bool cluster_is_up(const struct monitor *m)
{
	return m->state != CLUSTER_UNKNOWN && !cluster_is_down(m);
}

static inline bool cluster_lacks_quorum(const struct monitor *m)
{
	return m->state == CLUSTER_NO_QUORUM;
}

#endif /* PBFT_GATEWAY_COMMON_MONITOR_H */
