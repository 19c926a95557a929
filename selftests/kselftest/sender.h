/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The send path of a Byzantine node. It sends any message under that node's keys, whole or in
 * fragments, with valid or invalid MACs. It never receives.
 */
#ifndef PBFT_SENDER_H
#define PBFT_SENDER_H

#include "core/base/buf.h"
#include "lib/config/cluster.h"
#include "lib/crypto/link.h"

#define SENDER_MAX	(PBFT_MSG_MAX + PBFT_N_MAX * PBFT_MAC_LEN)

struct sender {
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	u32 self;
	int fd;
	struct pbft_mac_key key[PBFT_N_MAX];	/* of what we send to each replica */
	struct pbft_link link[PBFT_N_MAX];	/* with encryption */
	/* datagrams sent, and those that the socket refused */
	u64 said, lost;
};

/* @private_key is that of node @self. @cluster must outlive the sender. Returns 0 or -errno. */
int sender_open(struct sender *m, const struct pbft_cluster *cluster, u32 self,
		const u8 private_key[32]);
/* The same with the key file @path. On failure @err holds an error message. */
int sender_open_file(struct sender *m, const struct pbft_cluster *cluster, u32 self,
		     const char *path, char *err, size_t errlen);
void sender_close(struct sender *m);

/*
 * Append the authentication for receiver @to to the message at @msg, which must have space for
 * it. @spoil selects the entries of an authenticator that are made invalid; for a single MAC any
 * bit does. Return the total length.
 */
u32 sender_seal(struct sender *m, void *msg, u32 to, u64 spoil);

/*
 * One datagram to replica @to. In a cluster with encryption, what begins like a message is
 * encrypted, and gets an invalid tag if its single MAC is invalid. Anything else is sent as it is.
 */
void sender_datagram(struct sender *m, u32 to, const void *data, u32 len);

/* A sealed message, in fragments of @mtu if it is longer. */
void sender_send(struct sender *m, u32 to, const void *msg, u32 len, u32 mtu);

/* One fragment of a message, with a good MAC whatever its fields say. */
void sender_fragment(struct sender *m, u32 to, struct pbft_fragment *frag);

#endif /* PBFT_SENDER_H */
