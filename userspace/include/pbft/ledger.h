/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The ledger of the service mvcc: who has changed which key, and proofs that convince an outsider.
 * pbft_ledger(3) describes the functions.
 *
 * They block, and return 0, a positive enum pbft_mvcc_error, or -errno. After a failure, @why has a
 * message. A @timeout is in ns and applies to each step; 0 is no limit.
 */
#ifndef PBFT_PUBLIC_LEDGER_H
#define PBFT_PUBLIC_LEDGER_H

#include <pbft/mvcc.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_PROOF_WHY_MAX	400	/* the size of each @why */

/* Who has made a change, and when. A field that is not known is 0 or empty. */
struct pbft_author {
	uint64_t time;		/* as the replicas have agreed on it, in ns since 1970 */
	uint32_t client;	/* there is none when a lease expires */
	char key[45];		/* the client's public key at that time, in base64 */
	char name[101];
};

struct pbft_logged {
	int64_t revision;
	bool deleted;
	struct pbft_slice key;
	struct pbft_author author;
};

/* A result other than 0 ends the reading, and is returned. */
typedef int (*pbft_logged_fn)(void *arg, const struct pbft_logged *change);

/* Call @fn for each change that the client may read, from @revision or, for 0, the oldest one. */
int pbft_ledger_log(struct pbft_client *client, int64_t revision, uint64_t timeout, pbft_logged_fn fn,
		    void *arg, char *why);

struct pbft_archived {
	uint64_t entries;	/* how many were added */
	int64_t revision;	/* the archive has all events up to this one, unless it has a hole */
	bool begins_late;	/* this new archive lacks events that were compacted before */
	bool hole;		/* entries have been lost since the last update */
	bool fork;		/* the cluster's history does not continue that of the archive */
	bool is_local;		/* a failure is one of the directory, and not of the cluster */
};

/* Create the archive @dir, or bring it up to date. The client must be allowed to read all keys. */
int pbft_ledger_archive(struct pbft_client *client, const char *dir, uint64_t timeout,
			struct pbft_archived *result, char *why);

/* Get a receipt for the present value of @key. The caller frees the string *@text. */
int pbft_receipt_fetch(struct pbft_client *client, const void *key, size_t len, uint64_t timeout,
		       char **text, char *why);

/* What a receipt proves. Later releases may add fields at the end. */
struct pbft_receipt {
	struct pbft_slice key, value;
	int64_t revision;	/* of the put */
	struct pbft_author author;
	/* The key still had the value at this revision and time. */
	int64_t held_revision;
	uint64_t held_time;
	uint32_t epoch;		/* of the voters that have signed */
	bool crash_only;	/* they trust each other, so one intruder could have made them sign */
	bool restored;		/* the cluster has begun with a snapshot */
	bool unconfirmed;	/* no quorum had signed that snapshot */
	char fingerprint[65];
};

/*
 * Verify the untrusted @text against a cluster file of any epoch, a fingerprint in hexadecimal, or
 * both. Return -EBADMSG unless it is a valid receipt of that cluster. The caller frees *@receipt.
 */
int pbft_receipt_verify(struct pbft_receipt **receipt, const void *text, size_t len,
			const struct pbft_cluster *cluster, const char *fingerprint, char *why);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_LEDGER_H */
