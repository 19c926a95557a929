/* SPDX-License-Identifier: GPL-2.0 */
/* The components of pbftd. setup.c creates and destroys them, and main.c runs the event loop. */
#ifndef PBFT_PBFTD_DAEMON_H
#define PBFT_PBFTD_DAEMON_H

#include "pbftd/app/app.h"
#include "pbftd/backend/control.h"
#include "pbftd/app/limit_voter.h"
#include "pbftd/monitor/file_watch.h"
#include "pbftd/monitor/metrics.h"
#include "pbftd/monitor/reclaim.h"
#include "pbftd/monitor/reporter.h"
#include "pbftd/monitor/sd_notify.h"
#include "pbftd/open/relay.h"
#include "pbftd/membership/addresses.h"
#include "pbftd/membership/manager.h"

struct daemon {
	struct options o;
	struct pbft_manager manager;
	struct pbft_addresses addresses;
	struct pbft_relay_client relay;
	struct pbft_limit_voter limit_voter;
	struct pbft_store *store;
	struct pbft_backend *backend;	/* NULL on a standby, as are @app, @control and @metrics */
	struct pbft_app *app;
	struct pbft_control *control;	/* @control and @metrics may be NULL */
	struct pbft_metrics *metrics;
	int sigfd;		/* signalfd for the signals that stop the daemon */
	int hupfd;
	u64 usage_at;		/* time of the next usage report to the backend */
	int pidfd;		/* the locked pidfile, or -1 */
	u64 status_at;		/* when the status file was last written */
	int status_rc;		/* result of the last write of the status file */
	/* An earlier run of pbftd may have executed and answered the batches up to this number. */
	u64 executed;
	bool no_tentative;	/* tentative execution is off, because the service has failed */
	bool ready;		/* we have seen that the replica votes, and have logged that */
	struct pbft_watchdog watchdog;
	struct pbft_file_watch files;
	struct pbft_reclaim reclaim;
	struct pbft_reporter reporter;
	struct pbft_activity_file activity;
	char err[PBFT_ERR_MAX + 256];
};

/*
 * Advance to the latest epoch for which a certificate is stored, and open the components that are
 * not open yet. Return 0, or -errno with a message in d->err.
 */
int pbft_daemon_open(struct daemon *d);
/* Return true if this voter failed to listen on its endpoint earlier, but can listen there now. */
bool pbft_daemon_endpoint_is_back(struct daemon *d);
/*
 * Call each time that the daemon has attached to its replica. The daemon then starts to vote on the
 * store's size limit and to serve open (unregistered) clients. Return 0, or -errno with d->err.
 */
int pbft_daemon_bound(struct daemon *d);
/*
 * Close the clients through which this daemon submits its own operations to the cluster. Call this
 * before a wait during which the event loop does not poll them.
 */
void pbft_daemon_close_clients(struct daemon *d);
/* Call before a requested shutdown. If our replica is the primary, let the next one take over. */
void pbft_daemon_hand_over(struct daemon *d);
/* Close the replica for a restart. If the service has failed, close the store as well. */
void pbft_daemon_stop_replica(struct daemon *d);
void pbft_daemon_close(struct daemon *d);
/* Return @rc. If it is negative, copy the node configuration's error message to d->err. */
int pbft_config_error(struct daemon *d, int rc);

#endif /* PBFT_PBFTD_DAEMON_H */
