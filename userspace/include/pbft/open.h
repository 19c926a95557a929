/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An open client: one that nobody has registered, of a cluster with OpenClients = yes. See
 * pbft_open_client(3). It has one operation at a time, and belongs to one thread at a time.
 * Any number of them may have the same key.
 */
#ifndef PBFT_PUBLIC_OPEN_H
#define PBFT_PUBLIC_OPEN_H

#include <pbft/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_OPEN_OP_MAX	4096	/* bytes */
#define PBFT_OPEN_RESULT_MAX	8192	/* an operation with a longer result is refused */

struct pbft_open_client;

/*
 * @cluster must outlive the client. @private_key NULL: a fresh one. Nothing is sent yet.
 * Return 0 or -errno; -EACCES: the cluster file lacks OpenClients = yes.
 */
int pbft_open_client_new(struct pbft_open_client **client, const struct pbft_cluster *cluster,
			 const uint8_t *private_key);
/* NULL is allowed. */
void pbft_open_client_free(struct pbft_open_client *client);

/* The public key by which the service knows this client. Return 0 or -errno. */
int pbft_open_client_key(const struct pbft_open_client *client, uint8_t public_key[32]);

/*
 * As pbft_client_call(). It computes the proof of work, if the cluster asks for one. The operation
 * executes once at most. Return 0 or -errno. After -ETIMEDOUT it may have executed, or may still,
 * also behind later ones. After -ESTALE it may have executed, and the cluster has forgotten that.
 */
int pbft_open_client_call(struct pbft_open_client *client, const void *op, uint32_t len,
			  uint64_t timeout, uint8_t *status, void **result, uint32_t *result_len);

/* A sentence for an error of these, valid until the next call. @client may be NULL. */
const char *pbft_open_client_explain(struct pbft_open_client *client, int err);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_OPEN_H */
