/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Fragmentation and reassembly of messages that exceed one datagram.
 *
 * Every fragment is a message of its own with one MAC, which the host verifies first. All fragments
 * of a message carry the same id. It is derived from the message's bytes, so that fragments of a
 * retransmission complete an earlier attempt. Each peer has PBFT_REASM_SLOTS reassembly slots, and
 * a new message evicts the oldest. So the memory that a peer can tie up is bounded, and does not
 * affect other peers.
 */
#ifndef PBFT_CORE_BASE_FRAG_H
#define PBFT_CORE_BASE_FRAG_H

#include "buf.h"
#include "wire.h"

#define PBFT_REASM_SLOTS	4
/* Limits and default of the setting Mtu, the most bytes in the payload of a datagram. */
#define PBFT_MTU_MIN		1024
#define PBFT_MTU_MAX		65000
#define PBFT_MTU_DEFAULT	1400
#define PBFT_FRAGS_MAX		(PBFT_MSG_MAX / 512 + 2)

struct pbft_reasm_slot {
	struct pbft_buf *buf;
	u64 id;
	u32 total;
	u32 size;
	u32 got;		/* fragments received so far */
	/* The value of pbft_reasm.calls when this slot was last used, for LRU eviction. */
	u64 used;
	unsigned long map[BITS_TO_LONGS(PBFT_FRAGS_MAX)];
};

struct pbft_reasm {
	u64 calls;
	struct pbft_reasm_slot slot[PBFT_REASM_SLOTS];
};

/* Bytes of a message that fit into one fragment, if a datagram carries @mtu bytes. */
u32 pbft_frag_size(u32 mtu);

/* Number of fragments for a message of @len bytes; 1 means that it is sent unfragmented. */
u32 pbft_frag_count(u32 mtu, u32 len);

/*
 * Return the id that all fragments of @msg carry. @msg includes its authentication. A
 * retransmission gets the same id, so that fragments of both transmissions can be combined.
 *
 * The id is taken from the MACs at the end of the message. They cover all of it, and only the
 * sender can make them collide. Two MACs are used, because in an authenticator one of them may be
 * the sender's own entry, which is empty.
 */
#define PBFT_FRAG_ID_FROM	(2u * PBFT_MAC_LEN)
u64 pbft_frag_id(const void *msg, u32 len);

/*
 * Two replies to one READ have different headers and MACs if a batch has executed between them. So
 * that their fragments still add up, the id of a READ-REPLY has the upper half PBFT_FRAG_READ, then
 * 16 bits of the result's digest, and then a tag by which the client finds the read.
 */
#define PBFT_FRAG_READ		0x52454144u

static inline u16 pbft_frag_read_tag(u32 client, u64 t)
{
	return t + client * 0x9e37;
}

/*
 * Return the index of the fragment that is sent as number @i of @count, in burst number @burst. A
 * short queue drops the end of every burst, so each begins elsewhere, and repetitions add up.
 * Fragment 0 stays first, because it tells a socket with several clients whose reply this is.
 */
static inline u32 pbft_frag_order(u32 burst, u32 count, u32 i)
{
	/* Multiples of the golden ratio spread any run of bursts evenly. */
	const u32 first = (u64)(burst * 0x9e3779b9u) * (count - 1) >> 32;

	return i ? 1 + (first + i - 1) % (count - 1) : 0;
}

/**
 * pbft_frag_build() - write fragment @index of a complete message, without MAC
 * @out: at least @mtu bytes
 * Return: bytes written (header and body; the caller appends one MAC).
 */
u32 pbft_frag_build(void *out, u32 mtu, const struct pbft_wire_id *id,
		    u32 sender, const void *msg, u32 len, u64 frag_id, u32 index);

/**
 * pbft_reasm_add() - add an authenticated fragment to its sender's reassembly slots, @r
 * @max: largest message this peer may send, in bytes
 *
 * The caller serialises calls on one @r.
 *
 * Return: the whole message, with a reference for the caller, if this fragment completed it. That
 * message has not been checked in any way. Otherwise NULL, and *@drop is the reason why the
 * fragment was refused, or PBFT_OK if it was stored or is a duplicate.
 */
struct pbft_buf *pbft_reasm_add(struct pbft_reasm *r,
				const struct pbft_fragment *frag, u32 max,
				enum pbft_drop *drop);
void pbft_reasm_drop_oldest(struct pbft_reasm *r);
void pbft_reasm_free(struct pbft_reasm *r);

#endif /* PBFT_CORE_BASE_FRAG_H */
