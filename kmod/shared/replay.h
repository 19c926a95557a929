/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The replay filter: a hash table of the AEAD tags of recently accepted datagrams. Tags are
 * pseudorandom, so one word of a tag selects the bucket and another is stored. A bucket evicts its
 * oldest entry first. A fresh datagram is mistaken for a replay with probability 2^-30. A node with
 * a key can choose its own tags. It can thus evict entries, or make us drop a datagram that it has
 * seen in transit. That is no worse than a network that duplicates or loses datagrams.
 *
 * CPUs share the table without a lock, so a race can lose an entry. That is no worse than an
 * eviction: a replay of that datagram reaches the protocol, which tolerates duplicates.
 */
#ifndef PBFT_SHARED_REPLAY_H
#define PBFT_SHARED_REPLAY_H

#include "crypt.h"

#define PBFT_REPLAY_BUCKETS	16384
#define PBFT_REPLAY_WAYS	4

/* A filter that is all zero is empty and ready for use. */
struct pbft_replay {
	u32 bucket[PBFT_REPLAY_BUCKETS][PBFT_REPLAY_WAYS];
};

static inline u32 *pbft_replay_bucket(struct pbft_replay *r, const u8 *tag, u32 *entry)
{
	u32 index;

	memcpy(&index, tag, sizeof(index));
	memcpy(entry, tag + sizeof(index), sizeof(*entry));
	return r->bucket[index % PBFT_REPLAY_BUCKETS];
}

static inline bool pbft_replay_seen(struct pbft_replay *r, const u8 *tag)
{
	u32 entry, i;
	const u32 *bucket = pbft_replay_bucket(r, tag, &entry);

	for (i = 0; i < PBFT_REPLAY_WAYS; i++) {
		if (READ_ONCE(bucket[i]) == entry)
			return true;
	}
	return false;
}

/*
 * Call this only for an authenticated datagram, so that a forgery can neither evict an entry nor
 * make a later genuine datagram look like a replay.
 */
static inline void pbft_replay_add(struct pbft_replay *r, const u8 *tag)
{
	u32 entry, i;
	u32 *bucket = pbft_replay_bucket(r, tag, &entry);

	for (i = PBFT_REPLAY_WAYS - 1; i; i--)
		WRITE_ONCE(bucket[i], READ_ONCE(bucket[i - 1]));
	WRITE_ONCE(bucket[0], entry);
}

#endif /* PBFT_SHARED_REPLAY_H */
