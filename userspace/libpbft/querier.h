/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A querier asks all replicas for their health reports, with a client's key. It has its own socket
 * and sends no HELLO, so it does not replace the session of a client with the same id.
 */
#ifndef PBFT_LIBPBFT_QUERIER_H
#define PBFT_LIBPBFT_QUERIER_H

#include "lib/health/query.h"

struct pbft_querier;

/* Return 0, or -errno as pbft_client_open() does. @cluster must outlive the querier. */
int pbft_querier_open(struct pbft_querier **q, const struct pbft_cluster *cluster, u32 id,
		      const u8 private_key[32]);
/*
 * Ask all replicas once, and collect reports for @ns, or with @until_all until each has sent one.
 * Return 0, or -errno after which the querier can only be closed. Return 1 if the epoch has ended;
 * the querier is then in the next one, and has no reports.
 */
int pbft_querier_round(struct pbft_querier *q, u64 ns, bool until_all);
/* The results of these two are valid until the next round. */
const struct pbft_cluster *pbft_querier_cluster(const struct pbft_querier *q);
const struct pbft_health_query *pbft_querier_reports(const struct pbft_querier *q);
/* Return the members whose daemons answer by TCP. They are asked only while a replica is silent. */
u64 pbft_querier_daemons(const struct pbft_querier *q);
void pbft_querier_close(struct pbft_querier *q);

#endif /* PBFT_LIBPBFT_QUERIER_H */
