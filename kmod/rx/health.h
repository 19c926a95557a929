/* SPDX-License-Identifier: GPL-2.0 */
/* An instance's health monitor (core/health/monitor.h), and the REPORTs that it exchanges. */
#ifndef PBFT_RX_HEALTH_H
#define PBFT_RX_HEALTH_H

#include "receive.h"

/*
 * Create the health monitor, free it, and update the checksums of the nodes' keys that it reports.
 * Call all three functions under pbft_net.mutex.
 */
int pbft_health_init(struct pbft_instance *inst);
void pbft_health_exit(struct pbft_instance *inst);
void pbft_health_nodes_changed(struct pbft_instance *inst);

/* Send the queries in @out to all replicas, and drop their references. */
void pbft_health_query_all(struct pbft_instance *inst, const struct pbft_reports *out);
/*
 * Process an authenticated health REPORT. @from is its source address, to which a client's query is
 * answered, or NULL if that is unknown. Call this under rcu_read_lock(), and with bottom halves
 * disabled unless @from is NULL.
 */
void pbft_health_recv(struct pbft_instance *inst, const struct pbft_rx *rx,
		      const struct pbft_path *from);
/*
 * Notify the health monitor of a datagram that failed validation or authentication. Return false if
 * the monitor does not track the reason @drop, or if the rate limit is exceeded. Under RCU.
 */
bool pbft_health_refused(struct pbft_instance *inst, const struct pbft_rx *rx, enum pbft_drop drop);

#endif /* PBFT_RX_HEALTH_H */
