/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The format of an encrypted datagram, without the cipher and SipHash, which each host provides:
 *
 *	header (48, authenticated) | ciphertext | tag (16) | nonce (12) | receiver (4)
 *
 * The header is the message's own, with PBFT_WIRE_ENCRYPTED and with the period of the key in
 * its reserved field. The ciphertext is the body and, if the type has one, the authenticator. The
 * tag takes the place of a single MAC. Documentation/internals/encryption.rst explains why this is
 * secure.
 */
#ifndef PBFT_SHARED_CRYPT_H
#define PBFT_SHARED_CRYPT_H

#include "core/base/hash.h"
#include "core/base/kdf.h"
#include "core/base/wire.h"
#include "siphash.h"

#define PBFT_TAG_LEN		16
#define PBFT_NONCE_LEN		12
#define PBFT_NONCE_KEY_LEN	16	/* bytes of the SipHash key from which nonces are made */
/* Encryption keys change with each period of wall-clock time, which lasts 2^10 seconds. */
#define PBFT_PERIOD_SHIFT	10
#define PBFT_PERIOD_MAX		0xffffffu

/* Key derivation labels (struct pbft_kdf) for a period's encryption key and its nonce key. */
#define PBFT_KDF_TRAFFIC	"pbft aead key v1"
#define PBFT_KDF_NONCE		"pbft nonce key 1"

struct pbft_crypt_trailer {
	u8 tag[PBFT_TAG_LEN];
	u8 nonce[PBFT_NONCE_LEN];
	/* Node id of the receiver; a sub-client uses its registered client's id. */
	__le32 receiver;
} __packed;

/*
 * The most bytes that encryption adds to a message. A message with a single MAC grows by only half
 * of this, because the tag replaces the MAC.
 */
#define PBFT_CRYPT_OVERHEAD	((u32)sizeof(struct pbft_crypt_trailer))

/* The plaintext fields of a well-formed encrypted datagram. None of them is authenticated yet. */
struct pbft_crypt_head {
	struct pbft_head head;
	u32 period, receiver;
	u32 text_len;		/* bytes of ciphertext */
	u32 msg_len;		/* bytes of the decrypted message, for pbft_wire_check() */
};

/* The longest message, with its authentication, that fits into one datagram. */
static inline u32 pbft_datagram_capacity(u32 mtu, bool encrypt)
{
	return encrypt ? mtu - PBFT_CRYPT_OVERHEAD : mtu;
}

static inline u32 pbft_period(u64 seconds)
{
	return seconds >> PBFT_PERIOD_SHIFT & PBFT_PERIOD_MAX;
}

/*
 * Convert @k from the key derivation input for a MAC key to the input for a key of time period
 * @period. @label selects the encryption key or the nonce key.
 */
void pbft_crypt_kdf(struct pbft_kdf *k, const char *label, u32 period);

/*
 * A long message that leaves in several datagrams is hashed only once, and their nonces are derived
 * from that hash. No receiver may be able to make two messages collide, so the hash has 128 bits,
 * and a key that only the sender knows.
 */
struct pbft_message_hash {
	u8 b[PBFT_SIPHASH_LEN];
};

/* The input from which such a datagram's nonce is derived. */
struct pbft_nonce_input {
	u8 label[4];		/* where a whole datagram has PBFT_MAGIC */
	__le32 counter;
	struct pbft_message_hash hash;
	/* The start of the datagram: its header and, in a fragment, its place in the message. */
	u8 start[sizeof(struct pbft_fragment)];
};

/* Up to this many bytes, it is about as cheap to hash a message again for each receiver. */
#define PBFT_HASH_ONCE_ABOVE	256

/* Derive the key for pbft_crypt_hash() from this node's @private_key. */
void pbft_crypt_hash_key(struct pbft_digest *key, const u8 private_key[32]);

/* Hash the header and body of @msg, a message with a single MAC. */
void pbft_crypt_hash(struct pbft_message_hash *hash, const struct pbft_digest *key,
		     const void *msg, u32 len);

/*
 * Prepare a message for encryption, in two steps. @len counts the header and plaintext at @msg,
 * which are followed by space for the trailer. @counter must differ for each datagram under one
 * key.
 *
 * pbft_crypt_begin() returns the bytes that the caller must hash with SipHash-2-4 under the nonce
 * key. They are in @msg if @whole is NULL, and otherwise in @space. @whole is the hash of the
 * message of which @msg is a copy or a fragment.
 *
 * pbft_crypt_set_nonce() takes the caller's @hash and returns the trailer. The caller then encrypts
 * in place with the trailer's nonce, and fills in its tag.
 */
struct pbft_iov pbft_crypt_begin(void *msg, u32 len, u32 period, u32 counter,
				 const struct pbft_message_hash *whole,
				 struct pbft_nonce_input *space);
struct pbft_crypt_trailer *pbft_crypt_set_nonce(void *msg, u32 len, u64 hash, u32 receiver);

/*
 * Store @hash in the MAC field of a message that will be sent in fragments. With encryption the
 * message needs no MAC, and no receiver verifies this field. But pbft_frag_id() takes the
 * fragments' id from it, and that id must depend on the whole message. @hash is the SipHash of the
 * message's struct pbft_message_hash under the nonce key, so that one receiver's ids tell nothing
 * about those of another.
 */
static inline void pbft_crypt_mark(void *msg, u32 len, u64 hash)
{
	const __le64 mark[2] = { cpu_to_le64(hash), 0 };

	memcpy((u8 *)msg + len, mark, sizeof(mark));
}

/*
 * Is this a well-formed encrypted datagram of this cluster? Return PBFT_OK, after which the
 * ciphertext and the trailer lie within its @len bytes, or the reason to drop it. Any context.
 */
enum pbft_drop pbft_crypt_check(const struct pbft_wire_id *id, const void *data, u32 len,
				struct pbft_crypt_head *out);

static inline struct pbft_crypt_trailer *pbft_crypt_trailer(const void *data,
							    const struct pbft_crypt_head *h)
{
	return (void *)((u8 *)data + sizeof(struct pbft_hdr) + h->text_len);
}

/* The counter with which the nonce of a well-formed datagram begins. */
static inline u32 pbft_crypt_counter(const void *data, const struct pbft_crypt_head *h)
{
	__le32 counter;

	memcpy(&counter, pbft_crypt_trailer(data, h)->nonce, sizeof(counter));
	return le32_to_cpu(counter);
}

/* After decryption in place, restore the header fields that encryption has changed. */
static inline void pbft_crypt_restore(void *data)
{
	struct pbft_hdr *h = data;

	h->version = PBFT_WIRE_VERSION;
	h->reserved = 0;
}

/*
 * Build a notice for a client whose HELLO @h was dropped because its Encrypt setting differs from
 * ours (@drop). The notice is a bare header, whose version field shows our setting. It is not
 * authenticated, so clients use it only to explain a timeout. Return false for any other drop.
 */
bool pbft_crypt_notice(struct pbft_hdr *out, const struct pbft_wire_id *id, u32 self,
		       const struct pbft_hdr *h, enum pbft_drop drop);

/*
 * With encryption, if a REQUEST's operation is longer than this, its authenticator covers a short
 * summary with the request's digest (struct pbft_request_summary) instead of the whole message, so
 * that the operation is hashed only once.
 */
#define PBFT_SUMMARY_ABOVE	256

struct pbft_request_summary {
	u8 label[8];
	u8 fixed[sizeof(struct pbft_request)];
	struct pbft_digest digest;
};

/*
 * The digest of a long REQUEST, which is computed while its MAC is verified. A replica passes it on
 * to the core, so that the operation is hashed only once. @valid is false for all other messages.
 */
struct pbft_request_hash {
	bool valid;
	struct pbft_digest digest;
};

/*
 * Return the bytes that the MACs of a well-formed message cover. That is the message itself or, for
 * a long REQUEST with encryption, @summary, which this function builds. *@len is the length of the
 * message's header and body on entry, and that of the returned bytes on return. Also fill in @hash,
 * unless it is NULL.
 */
const void *pbft_mac_input(bool encrypt, const void *msg, u32 *len,
			   struct pbft_request_summary *summary, struct pbft_request_hash *hash);

#endif /* PBFT_SHARED_CRYPT_H */
