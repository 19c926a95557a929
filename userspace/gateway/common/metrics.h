/* SPDX-License-Identifier: GPL-2.0 */
/* The parts of the page /metrics that all gateways have, in the text format of Prometheus. */
#ifndef PBFT_GATEWAY_COMMON_METRICS_H
#define PBFT_GATEWAY_COMMON_METRICS_H

#include <time.h>

#include "lib/util/buf.h"
#include "monitor.h"

#define LATENCY_BUCKETS	14

struct latencies {
	u64 count[LATENCY_BUCKETS + 1], sum;
};

void latencies_add(struct latencies *l, u64 ns);

/* A metric's name is @prefix followed by @name. It is a counter if it has "_total" in it. */
void metrics_describe(struct buf *out, const char *prefix, const char *name, const char *type,
		      const char *help);
void metrics_add(struct buf *out, const char *prefix, const char *name, u64 value, const char *help);
void metrics_add_latencies(struct buf *out, const char *prefix, const struct latencies *l,
			   const char *help);
/* Add what the gateway knows as a client of the cluster. */
void metrics_add_client(struct buf *out, const char *prefix, const struct monitor *m);
void metrics_add_process(struct buf *out, time_t started);

#endif /* PBFT_GATEWAY_COMMON_METRICS_H */
