/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An open client is a client whose key is not registered in the cluster file. The cluster needs
 * OpenClients = yes. See pbft_open_client(3). An open client has one outstanding operation, and
 * only one thread at a time may use it. Any number of open clients may share a key.
 */
#ifndef PBFT_PUBLIC_OPEN_H
#define PBFT_PUBLIC_OPEN_H

#include <pbft/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_OPEN_OP_MAX	4096	/* max. bytes of an operation */
#define PBFT_OPEN_RESULT_MAX	8192	/* an operation with a longer result is refused */

struct pbft_open_client;

/*
 * Create a client, without sending anything. @cluster must outlive it. If @private_key is NULL,
 * a new key is generated. Return 0 or -errno; -EACCES if the cluster file lacks OpenClients =
 * yes.
 */
int pbft_open_client_new(struct pbft_open_client **client, const struct pbft_cluster *cluster,
			 const uint8_t *private_key);
/* Free @client, which may be NULL. */
void pbft_open_client_free(struct pbft_open_client *client);

/* The public key by which the service knows this client. Return 0 or -errno. */
int pbft_open_client_key(const struct pbft_open_client *client, uint8_t public_key[32]);

/*
 * Like pbft_client_call(). It computes the proof of work if the cluster requires one. The
 * operation executes at most once. Return 0 or -errno. After -ETIMEDOUT the operation may have
 * executed or may still execute, even after later ones. After -ESTALE it may have executed, but
 * the cluster no longer has a record of it.
 */
int pbft_open_client_call(struct pbft_open_client *client, const void *op, uint32_t len,
			  uint64_t timeout, uint8_t *status, void **result, uint32_t *result_len);

/* Return the error message for @err, valid until the next call. @client may be NULL. */
const char *pbft_open_client_explain(struct pbft_open_client *client, int err);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_OPEN_H */
