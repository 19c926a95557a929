/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Detects a second daemon with this member's key, as on a clone of the machine. Peers cannot tell
 * the two apart. So each daemon regularly connects by TCP to its own Endpoint, where it normally
 * reaches itself. If it reaches another daemon, both learn of each other.
 *
 * The greetings are authenticated with the private key, which only these daemons have.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_CLONE_H
#define PBFT_PBFTD_MEMBERSHIP_CLONE_H

#include <pthread.h>

#include "pbftd/config/node_config.h"

#define PBFT_GREETING_MAGIC	"pbftself"

struct pbft_greeting {
	char magic[8] __nonstring;
	__le64 run;		/* a random number that identifies the sender's process */
	__le64 clock;		/* the sender's wall clock, so that a replay is recognized */
	char who[128];		/* the sender's process id and host name, for the log */
	struct pbft_digest mac;
};

struct pbft_clone_check {
	/* The lock protects the following fields, which the listeners' threads also use. */
	pthread_mutex_t lock;
	struct pbft_digest secret;
	struct pbft_greeting ours;	/* ours.run is 0 until the first tick */
	struct pbft_greeting other;	/* the last greeting of another daemon */
	u64 other_at;			/* when it arrived; 0: never */

	/* Only the main thread uses the remaining fields. */
	bool found;		/* another daemon has greeted us lately */
	bool connected;		/* @fd is open */
	bool sent;
	int fd;
	u64 asked_at;
};

/* Greet our Endpoint if that is due, and update c->found. Return when to call again. */
u64 pbft_clone_tick(struct pbft_clone_check *c, const struct pbft_node_config *p, u64 now);
/* Process the untrusted greeting @g, and replace it with ours. Return false if it is forged. */
bool pbft_clone_answer(struct pbft_clone_check *c, struct pbft_greeting *g);
void pbft_clone_end(struct pbft_clone_check *c);

#endif /* PBFT_PBFTD_MEMBERSHIP_CLONE_H */
