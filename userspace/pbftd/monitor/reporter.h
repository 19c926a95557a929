/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Exchanges daemon reports (lib/health/daemon_report.h). Voters send theirs through the replicas,
 * which authenticate them. A standby has no replica, so it publishes a signed one by TCP.
 *
 * The exchange is rare and serves only the log, until pbftctl doctor connects to one daemon. Then
 * all voters also measure the loss from each peer, and test their TCP connections.
 */
#ifndef PBFT_PBFTD_MONITOR_REPORTER_H
#define PBFT_PBFTD_MONITOR_REPORTER_H

#include "lib/certificate/fetch.h"
#include "self_check.h"

struct pbft_reporter {
	struct pbft_self_check check;
	int fd;			/* the socket for pbftctl doctor, or -1 */
	u64 due;

	/* The rest lasts from pbft_reporter_begin() to pbft_reporter_end(). */
	struct pbft_backend *backend;	/* NULL on a standby */
	struct pbft_daemon_health *reports;	/* NULL: the reporter does not run */
	u64 began;
	u64 received_at[PBFT_N_MAX], answered_at[PBFT_N_MAX];
	u64 asking_until;	/* until then, doctor counts as connected to this daemon */
	u64 measuring_until;	/* until then, doctor counts as connected to some daemon */
	u64 ask_at, probe_at, connect_at;
	u32 probes;		/* the number of our last probe */
	struct pbft_probes {
		u32 first, last, count;
	} from[PBFT_N_MAX];
	u64 owed;		/* peers that wait for our report */
	struct pbft_cert_fetch tcp;
	u64 connecting_since;	/* 0: no round of connections is pending */
	u64 no_tcp;		/* peers that the last round of TCP connections did not reach */
	bool tcp_checked;	/* a round has ended since doctor connected, so @no_tcp is valid */
	u64 tcp_suspect, tcp_logged;
	u64 split_seq, split_logged;	/* a checkpoint at which no quorum agrees */
};

/* @b is NULL on a standby. Failure is not fatal: pbftctl doctor then gets no reports. */
void pbft_reporter_begin(struct pbft_reporter *r, struct pbft_store *st, struct pbft_backend *b);
void pbft_reporter_end(struct pbft_reporter *r);
/* Call in every event-loop iteration, and no later than r->due. */
void pbft_reporter_tick(struct pbft_reporter *r, u64 now);
/* Call when r->fd is readable. */
void pbft_reporter_serve(struct pbft_reporter *r);

#endif /* PBFT_PBFTD_MONITOR_REPORTER_H */
