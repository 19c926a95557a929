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
	struct pbft_mac_key key[PBFT_N_MAX];	/* MAC key for messages to each replica */
	struct pbft_link link[PBFT_N_MAX];	/* encryption state for each replica */
	/* Numbers of datagrams that were sent (@sent) and that the socket refused (@lost). */
	u64 sent, lost;
};

/* @private_key is that of node @self. @cluster must outlive the sender. Returns 0 or -errno. */
int sender_open(struct sender *m, const struct pbft_cluster *cluster, u32 self,
		const u8 private_key[32]);
/* Like sender_open(), with the key from the file @path. On failure @err holds a message. */
int sender_open_file(struct sender *m, const struct pbft_cluster *cluster, u32 self,
		     const char *path, char *err, size_t errlen);
void sender_close(struct sender *m);

/*
 * Append the MAC or authenticator for receiver @to to the message at @msg, which must have space
 * for it. Bit i of @spoil corrupts MAC i of an authenticator. A single MAC is corrupted if @spoil
 * is nonzero. Return the total length.
 */
u32 sender_seal(struct sender *m, void *msg, u32 to, u64 spoil);

/*
 * Send one datagram to replica @to. If the cluster uses encryption and @data begins with a PBFT
 * header, encrypt it; a message with an invalid single MAC then gets an invalid authentication tag.
 * Any other data is sent unchanged.
 */
void sender_datagram(struct sender *m, u32 to, const void *data, u32 len);

/* Send a message whose MACs are already appended, in fragments if it is longer than @mtu. */
void sender_send(struct sender *m, u32 to, const void *msg, u32 len, u32 mtu);

/* Send one fragment with a valid MAC, even if its fields are inconsistent. */
void sender_fragment(struct sender *m, u32 to, struct pbft_fragment *frag);

#endif /* PBFT_SENDER_H */
