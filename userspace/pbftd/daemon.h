/* SPDX-License-Identifier: GPL-2.0 */
/* setup.c creates and destroys the components of pbftd, and main.c runs the event loop. */
#ifndef PBFT_PBFTD_DAEMON_H
#define PBFT_PBFTD_DAEMON_H

#include "pbftd/app/app.h"
#include "pbftd/membership/manager.h"
#include "pbftd/monitor/activity.h"

/* Does --db need pbft-convert? Then log the command. Call this before any file is written. */
bool pbft_daemon_needs_conversion(struct daemon *d);
/* Begin the tasks of the process (tasks.c). Return 0, or -errno with a message in d->err. */
int pbft_daemon_begin(struct daemon *d);
/*
 * Advance to the latest epoch for which a certificate is stored, and open the components that are
 * not open yet. Return 0, or -errno with a message in d->err.
 */
int pbft_daemon_open(struct daemon *d);
/* Return true if this voter failed to listen on its endpoint earlier, but can listen there now. */
bool pbft_daemon_endpoint_is_back(struct daemon *d);
/* Call each time that the daemon has attached to its replica. Return 0, or -errno with d->err. */
int pbft_daemon_bound(struct daemon *d);
/* Call before a wait without a working replica, to stop submitting operations to the cluster. */
void pbft_daemon_close_clients(struct daemon *d);
/* Call before a requested shutdown. If our replica is the primary, let the next one take over. */
void pbft_daemon_hand_over(struct daemon *d);
/* Call after that. Wait briefly for the commit of a tentative batch, and execute no further one. */
void pbft_daemon_await_commit(struct daemon *d);
/*
 * The daemon has met the error @rc, with d->err. Return PBFT_RESTART_REPLICA if that is a failure of
 * d->store which opening it again may mend, and otherwise -errno.
 */
int pbft_daemon_store_failed(struct daemon *d, int rc);
/* Close the replica for a restart. If the service has failed, close the store as well. */
void pbft_daemon_stop_replica(struct daemon *d);
void pbft_daemon_close(struct daemon *d);

static inline int pbft_config_error(struct daemon *d, int rc)
{
	return pbft_daemon_error(d, rc, d->config->err);
}

#endif /* PBFT_PBFTD_DAEMON_H */
