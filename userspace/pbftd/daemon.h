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
	struct pbft_backend *backend;	/* NULL on a standby, as are the next three */
	struct pbft_app *app;
	struct pbft_control *control;	/* @control and @metrics may be NULL */
	struct pbft_metrics *metrics;
	int sigfd;		/* for the signals that stop the daemon */
	int hupfd;
	u64 usage_at;		/* time of the next usage report to the backend */
	int pidfd;		/* the locked file with our pid; -1: there is none */
	u64 status_at;		/* when the status file was last written */
	int status_rc;		/* result of that write */
	/* Batches up to here may have been executed before the store was opened. */
	u64 executed;
	bool no_tentative;	/* tentative execution is off, because the service has failed */
	bool ready;		/* "ready" has been logged */
	struct pbft_watchdog watchdog;
	struct pbft_file_watch files;
	struct pbft_reclaim reclaim;
	struct pbft_reporter reporter;
	char err[PBFT_ERR_MAX + 256];
};

/*
 * Switch to the latest epoch that the node configuration can reach, and open the components that
 * are not open yet. Return 0, or -errno with d->err.
 */
int pbft_daemon_open(struct daemon *d);
/* Can a voter that could not listen on its endpoint do so now? */
bool pbft_daemon_endpoint_is_back(struct daemon *d);
/*
 * Call each time that the daemon has bound to its backend. This starts voting on the store's size
 * limit and serving open clients. Return 0, or -errno with d->err.
 */
int pbft_daemon_bound(struct daemon *d);
/* Close the clients by which this daemon submits operations, because nobody will poll them. */
void pbft_daemon_close_clients(struct daemon *d);
/* The daemon was told to stop. If its replica is the primary, let the next one take over. */
void pbft_daemon_hand_over(struct daemon *d);
/* Close the replica for a restart. If the service has failed, close the store as well. */
void pbft_daemon_stop_replica(struct daemon *d);
void pbft_daemon_close(struct daemon *d);
/* Return @rc. If it is negative, copy the node configuration's error message to d->err. */
int pbft_config_error(struct daemon *d, int rc);

#endif /* PBFT_PBFTD_DAEMON_H */
