/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Lets a client verify that a snapshot file holds one of the cluster's checkpoints. A snapshot is
 * identified by a hash, its id. Each daemon keeps the ids of its recent checkpoints in a file
 * beside its database. The client asks about an id in an ordered operation. It accepts only a
 * result that f + 1 replicas send, so that one of them is correct.
 *
 * The file of ids differs between replicas, so it must not affect the replicated state, which
 * includes stored results. The query is therefore encoded as a membership operation of an unknown
 * type. Every replica refuses it and stores that refusal, exactly as older releases do. A daemon
 * that knows the id sends a confirmation instead, but only in its reply to the client.
 */
#ifndef PBFT_SNAPSHOT_ATTEST_H
#define PBFT_SNAPSHOT_ATTEST_H

#include "lib/ledger/statement.h"
#include "store/store.h"

#define PBFT_MEMBERS_ATTEST	0x80

/*
 * A client's query whether snapshot @id is the checkpoint at @seq. A replica confirms that by
 * returning the same bytes.
 */
struct pbft_attest_op {
	char magic[8] __nonstring;	/* always PBFT_MEMBERS_MAGIC */
	u8 code;		/* always PBFT_MEMBERS_ATTEST */
	__le64 seq;
	u8 id[PBFT_DIGEST_LEN];
} __packed;

/*
 * Compute the id of a snapshot from its state digest and log position. The id is the same on all
 * replicas.
 */
struct pbft_digest pbft_state_id(u64 cluster, const struct pbft_log_head *head,
				 const struct pbft_digest *root);
struct pbft_attest_op pbft_attest_op(u64 seq, const struct pbft_digest *id);

/*
 * Record the id of the checkpoint at @head, so that this replica can later confirm a snapshot of it
 * to a client. Errors are ignored, and only prevent that confirmation.
 */
void pbft_attest_record(const struct pbft_store *st, const struct pbft_log_head *head,
			const struct pbft_digest *root);
/* Likewise for any statement. The daemon will sign it, so its batch must have committed. */
void pbft_attest_statement(const struct pbft_store *st, const struct pbft_statement *s);
/* Has the daemon of the database @dir recorded @s? This is thread-safe. */
bool pbft_attest_knows(const char *dir, u64 cluster, const struct pbft_statement *s);
/*
 * Answer clients' queries whether a snapshot is one of our checkpoints. Executing such a query
 * always yields a refusal, because the checkpoints that a replica remembers must not affect the
 * replicated state. If we know the checkpoint, replace the refusal in @res with a confirmation. The
 * results of @reqs are the last @count in @res.
 */
void pbft_attest_answer(const struct pbft_store *st, const struct pbft_store_req *reqs, u32 count,
			struct pbft_store_results *res);

#endif /* PBFT_SNAPSHOT_ATTEST_H */
