/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Encrypted messages between an unregistered (open) client and a voter's daemon (wire.h), for a
 * cluster with Encrypt = yes. A message consists of a plaintext header, the ciphertext and a
 * trailer. Each message has its own key, which is derived from a salt in the trailer.
 */
#ifndef PBFT_LIB_OPEN_ENCRYPTED_H
#define PBFT_LIB_OPEN_ENCRYPTED_H

#include "lib/crypto/aead.h"
#include "wire.h"

#define PBFT_OPEN_ENCRYPTED_MAGIC	"pbftopn2"

struct pbft_open_trailer {
	u8 salt[PBFT_MAC_LEN];
	u8 tag[PBFT_TAG_LEN];
};

/*
 * The fields of @q up to and including reply_key are plaintext. The rest of @q and the request are
 * encrypted, and the trailer follows the last byte of the request.
 */
struct pbft_open_encrypted_query {
	struct pbft_open_query q;
	u8 rest[sizeof(struct pbft_open_request) + sizeof(struct pbft_open_trailer)];
} __packed;

/* Only @len is plaintext. @rest holds @len bytes of encrypted answer, and then the trailer. */
struct pbft_open_encrypted_answer {
	__le16 len;
	u8 rest[sizeof(struct pbft_open_answer) + sizeof(struct pbft_open_trailer)];
} __packed;

static inline u32 pbft_open_encrypted_query_len(const struct pbft_open_query *q)
{
	return sizeof(*q) + le16_to_cpu(q->request_len) + sizeof(struct pbft_open_trailer);
}

static inline u32 pbft_open_encrypted_answer_len(const struct pbft_open_encrypted_answer *e)
{
	return sizeof(e->len) + le16_to_cpu(e->len) + sizeof(struct pbft_open_trailer);
}

/* Encrypt or decrypt a query in place. Its request_len must fit the buffer. Return 0 or -errno. */
int pbft_open_encrypt_query(struct pbft_open_encrypted_query *e,
			    const struct pbft_mac_key *k);
int pbft_open_decrypt_query(struct pbft_open_encrypted_query *e,
			    const struct pbft_mac_key *k);

/* Encrypt the answer @a into @e. Return 0 or -errno. */
int pbft_open_encrypt_answer(struct pbft_open_encrypted_answer *e, const struct pbft_open_answer *a,
			     const struct pbft_mac_key *k);
/*
 * Decrypt the @len untrusted bytes at @e into *@a. Return the length of that answer, -EAGAIN if
 * more bytes are needed, -ENOMEM or -EBADMSG.
 */
int pbft_open_decrypt_answer(struct pbft_open_encrypted_answer *e, u32 len,
			     const struct pbft_mac_key *k, struct pbft_open_answer *a);

#endif /* PBFT_LIB_OPEN_ENCRYPTED_H */
