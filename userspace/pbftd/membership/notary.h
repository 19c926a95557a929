/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Serves the ledger on the listeners' threads. It signs the statements that the daemon has recorded
 * (snapshot/attest.h) for anybody who knows them, and sends a snapshot to a client that may read all
 * keys. A process of its own does that, because LMDB lets a process open a database only once.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_NOTARY_H
#define PBFT_PBFTD_MEMBERSHIP_NOTARY_H

#include <pthread.h>

#include "lib/ledger/statement.h"
#include "lib/membership/members.h"
#include "pbftd/config/node_config.h"
#include "snapshot/stream.h"

#define PBFT_SENDERS		4	/* so many clients can get a snapshot at a time */
#define PBFT_SENDER_OPTION	"--send-snapshot"

struct pbft_notary {
	struct pbft_digest members;	/* of the last update; only the main thread uses this */
	pthread_mutex_t lock;		/* protects the rest */
	struct pbft_notary_identity {
		const char *db;		/* NULL while we are no voter of a cluster with a ledger */
		u64 cluster;
		struct pbft_digest fingerprint;
		u8 key[32];
	} is;
	struct buf readers;		/* the clients that may read all keys */
	struct {
		pid_t pid;		/* 0: none */
		u8 client[32];
	} sender[PBFT_SENDERS];
};

/* Follow the committed membership @m, and collect the senders that have ended. Return 0 or -ENOMEM. */
int pbft_notary_tick(struct pbft_notary *n, const struct pbft_node_config *p, const struct pbft_members *m);
/* Forget the key, and serve nobody until the next tick. */
void pbft_notary_end(struct pbft_notary *n);

/* Set @signature to ours, or to zeros. */
void pbft_notary_sign(struct pbft_notary *n, const struct pbft_sign_request *rq,
		      u8 signature[PBFT_SIGNATURE_LEN]);
/* If the untrusted @rq is authentic and allowed, start a sender with a copy of the socket @fd. */
void pbft_notary_send(struct pbft_notary *n, const struct pbft_save_request *rq, int fd);

/* ---- sender.c -------------------------------------------------------------------------- */

/* Start a process that sends a checkpoint of @db that includes the batch @since. Return its id, or 0. */
pid_t pbft_sender_start(const char *db, u64 since, const u8 secret[32], int fd);
/* That process is pbftd with PBFT_SENDER_OPTION, and calls this. Return its exit status. */
int pbft_sender_main(void);

#endif /* PBFT_PBFTD_MEMBERSHIP_NOTARY_H */
