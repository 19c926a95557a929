/* SPDX-License-Identifier: GPL-2.0 */
/* How does an authentic datagram get from one client to a replica, and back? */
#ifndef PBFT_LIBPBFT_CHANNEL_CHANNEL_H
#define PBFT_LIBPBFT_CHANNEL_CHANNEL_H

#include "core/base/frag.h"
#include "lib/crypto/link.h"
#include "lib/util/clock.h"
#include "port.h"

#define REPLY_MAX	(sizeof(struct pbft_reply) + PBFT_OP_MAX + PBFT_MAC_LEN)

struct rx_key {
	u8 id;
	struct pbft_mac_key key;
};

struct peer {
	struct pbft_mac_key tx;
	/*
	 * Keys for verifying this replica's messages: [0] for its latest key generation, and [1]
	 * for the previous one.
	 */
	struct rx_key rx[2];
	u64 rx_old_until;
	struct pbft_link link;	/* used only if the cluster encrypts */
	u8 shared[32];
	u8 public_key[32];
	/* When this replica's last message arrived, whether or not we verified its MAC. */
	u64 seen_at;
	bool heard;
	/* When we sent the first HELLO that this replica has not answered, or 0. */
	u64 asked;
	/* The tables for reassembling its replies; NULL until a fragment arrives. */
	struct pbft_reasm *reasm;
};

struct channel {
	struct port *port;
	const struct pbft_cluster *cluster;	/* that of the port, once the keys are derived */
	u32 id;			/* the client's id in the cluster file */
	u32 n;
	u32 capacity;		/* of @peers */
	struct peer *peers;
	enum pbft_mac_kind mac;
	u8 public_key[32];
	u8 private_key[32];	/* kept only to derive the keys of later epochs */
	u64 rng;
};

/* Return a random number below @limit. It is not fit for keys. */
static inline u64 channel_random(struct channel *ch, u64 limit)
{
	u64 z = ch->rng += 0x9e3779b97f4a7c15ull;	/* splitmix64 */

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ z >> 27) * 0x94d049bb133111ebull;
	z ^= z >> 31;
	return limit ? z % limit : 0;
}

/*
 * Return true if the replica has never answered, or has left a HELLO unanswered for at least half
 * of Timeout.
 */
static inline bool channel_is_silent(const struct channel *ch, u32 replica, u64 now)
{
	const struct peer *p = &ch->peers[replica];

	return !p->heard || (p->asked && now >= p->asked + ch->cluster->cfg.t_base / 2);
}

/* ---- keys.c: errors are those of pbft_client_open() ------------------------------------ */

/* Check that the cluster of @port has this client. Call pbft_channel_close() also after a failure. */
int pbft_channel_open(struct channel *ch, struct port *port, u32 id, const u8 private_key[32]);
void pbft_channel_close(struct channel *ch);
/* Make room for @n replicas. */
int pbft_channel_reserve(struct channel *ch, u32 n);
/* Derive the keys for the replicas of the port's cluster. */
int pbft_channel_follow(struct channel *ch, const u8 private_key[32]);
/* Keep a child of fork() from repeating its parent's nonces. */
void pbft_channel_reseed(struct channel *ch);
/* Decrypt a datagram in place. Return true if it is authentic. */
bool pbft_channel_decrypt(struct channel *ch, void *data, const struct pbft_crypt_head *h, u64 now);
/* Verify the MAC of a replica's message, and record that its sender is alive. */
bool pbft_channel_authentic(struct channel *ch, const void *data, const struct pbft_head *head,
			    u64 now);
/* Add an authentic fragment of a REPLY. Return the whole message, or NULL and perhaps *@drop. */
struct pbft_buf *pbft_channel_reassemble(struct channel *ch, const struct pbft_fragment *m,
					 u32 sender, enum pbft_drop *drop);
/* Return the bitmap of the replicas for which channel_is_silent() holds. */
u64 pbft_channel_silent(const struct channel *ch, u64 now);

/* ---- send.c ---------------------------------------------------------------------------- */

/*
 * Queue a message for the replicas in @to. @data must not change before pbft_port_flush(). With
 * @mac, each copy gets its receiver's MAC, unless the cluster encrypts.
 */
void pbft_channel_send(struct channel *ch, u64 to, const void *data, u32 len, bool mac);
/* Write one MAC for each replica behind the @len bytes of the request @m. */
void pbft_channel_seal(struct channel *ch, struct pbft_request *m, u32 len);
/* Queue fragment @index of the message @data. */
void pbft_channel_send_fragment(struct channel *ch, u64 to, u32 sender, const void *data, u32 len,
				u32 index);
/* Call this once for each transmission of a message in fragments. */
void pbft_channel_count_fragmented(struct channel *ch);

#endif /* PBFT_LIBPBFT_CHANNEL_CHANNEL_H */
