/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Exchanges health reports (lib/health/daemon_report.h) between the daemons. A voter's daemon sends
 * its report through its replica, which authenticates it. A standby runs no replica, so it signs
 * its report and serves it by TCP.
 *
 * Normally reports are exchanged rarely, only to log problems. While pbftctl doctor is connected to
 * any daemon, all voters also measure the packet loss from each peer and test their TCP
 * connections.
 */
#ifndef PBFT_PBFTD_MONITOR_REPORTER_H
#define PBFT_PBFTD_MONITOR_REPORTER_H

#include "activity.h"
#include "lib/certificate/fetch.h"
#include "self_check.h"

struct pbft_reporter {
	struct pbft_self_check check;
	int fd;			/* the socket for pbftctl doctor, or -1 */
	u64 due;

	/* The fields below are valid from pbft_reporter_begin() to pbft_reporter_end(). */
	struct pbft_backend *backend;	/* NULL on a standby */
	struct pbft_daemon_health *reports;	/* the members' last reports; NULL: not running */
	struct pbft_activity_file *activity;
	u64 began;
	u64 received_at[PBFT_N_MAX], answered_at[PBFT_N_MAX];
	/* Until this time we assume that pbftctl doctor is still querying this daemon. */
	u64 asking_until;
	/*
	 * Measure packet loss until this time. It is measured only while pbftctl doctor is querying
	 * this or another daemon.
	 */
	u64 measuring_until;
	u64 ask_at, probe_at, connect_at;
	u32 probes;		/* sequence number of our last packet loss probe */
	struct pbft_probes {
		u32 first, last, count;
	} from[PBFT_N_MAX];
	u64 owed;		/* peers that wait for our report */
	struct pbft_cert_fetch tcp;
	u64 connecting_since;	/* when the running TCP check of the peers began, or 0 */
	u64 no_tcp;		/* peers that the last TCP check did not reach */
	/* A TCP check has finished since pbftctl doctor connected, so @no_tcp is valid. */
	bool tcp_checked;
	u64 tcp_suspect, tcp_logged;
	/*
	 * @split_seq is the last checkpoint at which we saw that no quorum agrees on the state
	 * digest. @split_logged is the last checkpoint whose disagreement we have logged.
	 */
	u64 split_seq, split_logged;
};

/*
 * Start exchanging health reports with the other daemons. @b is NULL on a standby. If this fails,
 * the daemon keeps running, but cannot answer pbftctl doctor.
 */
void pbft_reporter_begin(struct pbft_reporter *r, struct pbft_store *st, struct pbft_backend *b,
			 struct pbft_activity_file *activity);
void pbft_reporter_end(struct pbft_reporter *r);
/* Send the reports and probes that are due. Call in every loop iteration, and by r->due. */
void pbft_reporter_tick(struct pbft_reporter *r, u64 now);
/* Send the members' reports to a connecting pbftctl doctor. Call when r->fd is readable. */
void pbft_reporter_serve(struct pbft_reporter *r);

#endif /* PBFT_PBFTD_MONITOR_REPORTER_H */
