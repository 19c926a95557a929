/* SPDX-License-Identifier: GPL-2.0 */
/* The parts of pbftd: parts.c makes and ends them, and main.c goes round between them. */
#ifndef PBFT_PBFTD_DAEMON_H
#define PBFT_PBFTD_DAEMON_H

#include "pbftd/app/app.h"
#include "pbftd/backend/control.h"
#include "pbftd/app/limit_voter.h"
#include "pbftd/monitor/file_watch.h"
#include "pbftd/monitor/metrics.h"
#include "pbftd/monitor/sd_notify.h"
#include "pbftd/open/relay.h"
#include "pbftd/membership/manager.h"

struct daemon {
	struct options o;
	struct pbft_manager manager;
	struct pbft_relay_client relay;
	struct pbft_limit_voter limit_voter;
	struct pbft_store *store;
	struct pbft_backend *backend;	/* NULL: we stand by, and the next three are NULL, too */
	struct pbft_app *app;
	struct pbft_control *control;	/* these two may be NULL */
	struct pbft_metrics *metrics;
	int sigfd;		/* of signals that end us */
	int hupfd;
	u64 usage_at;		/* when the backend is told next */
	int pidfd;		/* the locked file with our pid; -1: there is none */
	u64 status_at;		/* of the last status file */
	int status_rc;		/* ... and what became of it */
	u64 executed;		/* batches up to here may have been executed before the store was opened */
	bool careful;		/* nothing is tentative: the service has failed */
	bool ready;		/* the log says so */
	struct pbft_watchdog watchdog;
	struct pbft_file_watch files;
	char err[PBFT_ERR_MAX + 256];
};

/* Open what is not open, in the epoch that the papers lead to. Return 0, or -errno with d->err. */
int pbft_daemon_open(struct daemon *d);
/* Can a voter that could not listen on its endpoint do so now? */
bool pbft_daemon_endpoint_is_back(struct daemon *d);
/* After each binding: vote on the store's limit, and serve open clients. Returns likewise. */
int pbft_daemon_bound(struct daemon *d);
/* Close the clients by which this daemon submits operations, because nobody will poll them. */
void pbft_daemon_close_clients(struct daemon *d);
/* Close the replica, and after a failure of the service its state, to be opened anew. */
void pbft_daemon_rest(struct daemon *d);
void pbft_daemon_close(struct daemon *d);
/* Return @rc. If it is negative, d->err gets the papers' sentence. */
int pbft_config_error(struct daemon *d, int rc);

#endif /* PBFT_PBFTD_DAEMON_H */
