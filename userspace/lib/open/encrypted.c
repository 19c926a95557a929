// SPDX-License-Identifier: GPL-2.0
/*
 * Encrypts the messages between an unregistered (open) client and a voter's daemon.
 *
 * Each message is sent with a salt, which is a MAC of the message and of random bytes. The
 * message's encryption key is a MAC of that salt. So no key encrypts two different messages, even
 * if the random bytes repeat. The cipher's nonce can therefore be zero.
 *
 * A third MAC authenticates answers (wire.c). For domain separation, the inputs of the three MACs
 * have different lengths.
 */
#include <errno.h>
#include <sys/random.h>

#include "encrypted.h"

#define QUERY_HEAD	offsetof(struct pbft_open_query, since)

enum direction { QUERY = 1, ANSWER };

static const u8 nonce[PBFT_NONCE_LEN];

static bool set_key(struct pbft_aead *aead, const struct pbft_mac_key *k, u8 direction,
		    const u8 salt[PBFT_MAC_LEN])
{
	u8 input[2 + PBFT_MAC_LEN] = { direction }, key[PBFT_KEY_LEN];
	bool ok;

	memcpy(input + 2, salt, PBFT_MAC_LEN);
	pbft_mac(k, input, sizeof(input), key);
	input[1] = 1;
	pbft_mac(k, input, sizeof(input), key + PBFT_MAC_LEN);
	ok = pbft_aead_set_key(aead, key);
	explicit_bzero(key, sizeof(key));
	return ok;
}

/* Encrypt @msg in place, except for its first @head bytes. @size includes the trailer. */
static int encrypt_message(void *msg, u32 head, u32 size, const struct pbft_mac_key *k,
			   u8 direction)
{
	const u32 len = size - sizeof(struct pbft_open_trailer);
	struct pbft_open_trailer *t = (void *)((u8 *)msg + len);
	u8 input[1 + PBFT_DIGEST_LEN + PBFT_MAC_LEN] = { direction };
	struct pbft_aead aead = { 0 };
	struct pbft_digest d;
	bool ok;

	pbft_hash(&d, &(struct pbft_iov){ msg, len }, 1);
	memcpy(input + 1, &d, sizeof(d));
	/* The random bytes serve only to make two encryptions of one message look different. */
	if (getrandom(input + 1 + sizeof(d), PBFT_MAC_LEN, 0) != PBFT_MAC_LEN)
		return -EIO;
	pbft_mac(k, input, sizeof(input), t->salt);
	ok = set_key(&aead, k, direction, t->salt) &&
	     pbft_aead_encrypt(&aead, nonce, msg, head, (u8 *)msg + head, len - head, t->tag);
	pbft_aead_free(&aead);
	return ok ? 0 : -ENOMEM;
}

static int decrypt_message(void *msg, u32 head, u32 size, const struct pbft_mac_key *k,
			   u8 direction)
{
	const u32 len = size - sizeof(struct pbft_open_trailer);
	const struct pbft_open_trailer *t = (void *)((u8 *)msg + len);
	struct pbft_aead aead = { 0 };
	bool ok;

	if (!set_key(&aead, k, direction, t->salt))
		return -ENOMEM;
	ok = pbft_aead_decrypt(&aead, nonce, msg, head, (u8 *)msg + head, len - head, t->tag);
	pbft_aead_free(&aead);
	return ok ? 0 : -EBADMSG;
}

int pbft_open_encrypt_query(struct pbft_open_encrypted_query *e, const struct pbft_mac_key *k)
{
	return encrypt_message(e, QUERY_HEAD, pbft_open_encrypted_query_len(&e->q), k,
			       QUERY);
}

int pbft_open_decrypt_query(struct pbft_open_encrypted_query *e, const struct pbft_mac_key *k)
{
	return decrypt_message(e, QUERY_HEAD, pbft_open_encrypted_query_len(&e->q), k,
			       QUERY);
}

int pbft_open_encrypt_answer(struct pbft_open_encrypted_answer *e, const struct pbft_open_answer *a,
			     const struct pbft_mac_key *k)
{
	e->len = cpu_to_le16(pbft_open_answer_len(a));
	memcpy(e->rest, a, pbft_open_answer_len(a));
	return encrypt_message(e, sizeof(e->len), pbft_open_encrypted_answer_len(e), k, ANSWER);
}

int pbft_open_decrypt_answer(struct pbft_open_encrypted_answer *e, u32 len,
			     const struct pbft_mac_key *k, struct pbft_open_answer *a)
{
	int rc;

	if (len < sizeof(e->len))
		return -EAGAIN;
	if (le16_to_cpu(e->len) > sizeof(*a) || len > pbft_open_encrypted_answer_len(e))
		return -EBADMSG;
	if (len < pbft_open_encrypted_answer_len(e))
		return -EAGAIN;
	rc = decrypt_message(e, sizeof(e->len), len, k, ANSWER);
	if (rc)
		return rc;
	memcpy(a, e->rest, le16_to_cpu(e->len));
	return le16_to_cpu(e->len);
}
