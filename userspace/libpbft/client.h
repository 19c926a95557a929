/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What programs in this tree, and the library's own users of a client, have besides <pbft/client.h>.
 * They may also access the fields of struct pbft_cluster.
 */
#ifndef PBFT_LIBPBFT_CLIENT_H
#define PBFT_LIBPBFT_CLIENT_H

#include <linux/types.h>
#include <pbft/client.h>

#include "lib/config/cluster.h"

/* Believe @replica by itself, because it is this machine's own. */
void pbft_client_trust(struct pbft_client *c, u32 replica);
/* Send from @addr. Call this before the first operation. Return 0 or -errno. */
int pbft_client_bind(struct pbft_client *c, const struct sockaddr_storage *addr, socklen_t len);

/* Return the cluster of the client's present epoch. Any call that receives may free it. */
const struct pbft_cluster *pbft_client_cluster(const struct pbft_client *c);
const u8 *pbft_client_public_key(const struct pbft_client *c);
/* Like pbft_shared_secret(), with the client's key. It needs a cluster that has administrators. */
int pbft_client_secret(const struct pbft_client *c, const struct pbft_node *peer, u8 secret[32]);

/* ---- reads ----------------------------------------------------------------------------- */

/*
 * Send a packed READ that the caller has encoded, and whose result it will split. It cannot be
 * ordered, because its operations have no place in the window. So where pbft_client_read() would
 * order it, this returns -EAGAIN, or passes that to @done.
 */
int pbft_client_read_packed(struct pbft_client *c, const void *op, u32 len, pbft_done_fn done,
			    void *arg);
/*
 * Like pbft_client_read(), for a read that continues a large transfer, and whose result no later
 * write changes. The caller keeps the results that it expects within pbft_client_bulk_window(),
 * and has at most PBFT_CLIENT_BULK_READS outstanding.
 */
int pbft_client_read_bulk(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			  pbft_done_fn done, void *arg);
#define PBFT_CLIENT_BULK_READS	48
u32 pbft_client_bulk_window(const struct pbft_client *c);
/* Return the last committed batch, according to the replies to the last long poll. */
u64 pbft_client_last_batch(const struct pbft_client *c);

/* ---- for code that builds its own tasks from operations -------------------------------- */

/* Return how often the cluster has lost operations that it had acknowledged. */
u64 pbft_client_reversions(const struct pbft_client *c);
bool pbft_client_in_callback(const struct pbft_client *c);
/* Count tasks that begin or end. A child of fork() takes no client over that has any. */
void pbft_client_count_tasks(struct pbft_client *c, int change);
/* In a child of fork(), get a session of its own. Return false if it has none. */
bool pbft_client_claim(struct pbft_client *c);
/* Return how often that has replaced the session. */
u32 pbft_client_generation(const struct pbft_client *c);

/* Return when an operation with @timeout expires, or 0 (never) if @timeout is 0 or overflows. */
static inline u64 expires_at(u64 now, u64 timeout)
{
	return timeout && timeout < U64_MAX - now ? now + timeout : 0;
}

/* ---- pbftctl doctor -------------------------------------------------------------------- */

struct pbft_audit_result {
	/* Per replica: how many of its replies could be compared with an agreed result. */
	u32 compared[PBFT_N_MAX];
	/* Per replica: how many of those replies contradict the agreed result. */
	u32 wrong[PBFT_N_MAX];
	/* Bitmap of the replicas whose wrong replies prove that they are faulty. */
	u64 proven;
};

/* Ask all replicas from now on. If @ordered is set, reads are ordered like writes. Return 0. */
int pbft_audit_begin(struct pbft_client *c, bool ordered);
/* Wait briefly for late replies, and add the findings since pbft_audit_begin() to @result. */
void pbft_audit_end(struct pbft_client *c, struct pbft_audit_result *result);

#endif /* PBFT_LIBPBFT_CLIENT_H */
