// SPDX-License-Identifier: GPL-2.0
/* Builds and validates encrypted datagrams: see crypt.h. */
#include "crypt.h"

_Static_assert(PBFT_TAG_LEN == PBFT_MAC_LEN, "the tag takes the place of a MAC");

void pbft_crypt_kdf(struct pbft_kdf *k, const char *label, u32 period)
{
	memcpy(k->label, label, sizeof(k->label));
	k->period[0] = period;
	k->period[1] = period >> 8;
	k->period[2] = period >> 16;
}

void pbft_crypt_hash_key(struct pbft_digest *key, const u8 private_key[32])
{
	static const char label[] = "pbft hash key v1";
	const struct pbft_iov iov[] = { { label, sizeof(label) }, { private_key, 32 } };

	pbft_hash(key, iov, ARRAY_SIZE(iov));
}

void pbft_crypt_hash(struct pbft_message_hash *hash, const struct pbft_digest *key,
		     const void *msg, u32 len)
{
	struct pbft_siphash_key sip;

	pbft_siphash_key_set(&sip, key->b);
	pbft_siphash(&sip, msg, len, hash->b);
}

struct pbft_iov pbft_crypt_begin(void *msg, u32 len, u32 period, u32 counter,
				 const struct pbft_message_hash *whole,
				 struct pbft_nonce_input *space)
{
	const __le32 count = cpu_to_le32(counter), field = cpu_to_le32(period);
	u8 *h = msg;	/* access the header by bytes, because it may be unaligned */

	h[offsetof(struct pbft_hdr, version)] = PBFT_WIRE_ENCRYPTED;
	memcpy(h + offsetof(struct pbft_hdr, reserved), &field, sizeof(field));
	/*
	 * The nonce is derived from a hash of the message and the counter. Store the counter after
	 * the message, where the tag will go, so that the hash has one contiguous input.
	 */
	memcpy((u8 *)msg + len, &count, sizeof(count));
	if (!whole || len < sizeof(space->start))
		return (struct pbft_iov){ msg, len + sizeof(count) };
	memcpy(space->label, "hash", sizeof(space->label));
	space->counter = count;
	space->hash = *whole;
	memcpy(space->start, msg, sizeof(space->start));
	return (struct pbft_iov){ space, sizeof(*space) };
}

struct pbft_crypt_trailer *pbft_crypt_set_nonce(void *msg, u32 len, u64 hash, u32 receiver)
{
	struct pbft_crypt_trailer *t = (void *)((u8 *)msg + len);
	const __le64 rest = cpu_to_le64(hash);

	memcpy(t->nonce, t->tag, sizeof(__le32));
	memcpy(t->nonce + sizeof(__le32), &rest, sizeof(rest));
	t->receiver = cpu_to_le32(receiver);
	return t;
}

static enum pbft_drop check_identity(const struct pbft_wire_id *id, const struct pbft_hdr *h)
{
	if (le32_to_cpu(h->magic) != PBFT_MAGIC)
		return PBFT_DROP_MAGIC;
	if (h->version != PBFT_WIRE_ENCRYPTED && h->version != PBFT_WIRE_VERSION)
		return PBFT_DROP_VERSION;
	if (!h->type || h->type > PBFT_TYPE_MAX)
		return PBFT_DROP_TYPE;
	if (le64_to_cpu(h->cluster) != id->cluster)
		return PBFT_DROP_CLUSTER;
	if (le32_to_cpu(h->epoch) != id->epoch)
		return PBFT_DROP_EPOCH;
	return h->version == PBFT_WIRE_VERSION ? PBFT_DROP_PLAINTEXT : PBFT_OK;
}

enum pbft_drop pbft_crypt_check(const struct pbft_wire_id *id, const void *data, u32 len,
				struct pbft_crypt_head *out)
{
	const struct pbft_hdr *h = data;
	enum pbft_drop drop;
	u32 body, auth, plain;

	if (len < sizeof(*h))
		return PBFT_DROP_SHORT;
	drop = check_identity(id, h);
	if (drop != PBFT_OK)
		return drop;
	body = le32_to_cpu(h->length);
	if (body < sizeof(*h) || body > PBFT_MSG_MAX)
		return PBFT_DROP_LENGTH;
	auth = pbft_wire_auth_len(h->type, id->n);
	plain = pbft_wire_auth(h->type) == PBFT_AUTH_VECTOR ? body + auth : body;
	if (len != plain + PBFT_CRYPT_OVERHEAD)
		return PBFT_DROP_LENGTH;

	out->head.type = h->type;
	out->head.key_id = h->key_id;
	out->head.len = body;
	out->head.sender = le32_to_cpu(h->sender);
	out->head.view = le64_to_cpu(h->view);
	out->head.seq = le64_to_cpu(h->seq);
	out->period = le32_to_cpu(h->reserved);
	out->text_len = plain - sizeof(*h);
	out->msg_len = body + auth;
	out->receiver = le32_to_cpu(pbft_crypt_trailer(data, out)->receiver);
	if (out->period > PBFT_PERIOD_MAX || out->head.view > S64_MAX || out->head.seq > S64_MAX)
		return PBFT_DROP_MALFORMED;
	return PBFT_OK;
}

bool pbft_crypt_notice(struct pbft_hdr *out, const struct pbft_wire_id *id, u32 self,
		       const struct pbft_hdr *h, enum pbft_drop drop)
{
	if ((drop != PBFT_DROP_PLAINTEXT && drop != PBFT_DROP_ENCRYPTED) || h->type != PBFT_HELLO)
		return false;
	pbft_wire_header(out, id, PBFT_HELLO_ACK, sizeof(*out), self, 0, 0);
	if (drop == PBFT_DROP_PLAINTEXT)
		out->version = PBFT_WIRE_ENCRYPTED;
	return true;
}

/*
 * With encryption, the MACs of a long REQUEST cover a short summary that holds its digest. The
 * summary begins with a label, so that it cannot be mistaken for a whole message, which begins with
 * PBFT_MAGIC.
 */
const void *pbft_mac_input(bool encrypt, const void *msg, u32 *len,
			   struct pbft_request_summary *summary, struct pbft_request_hash *hash)
{
	const struct pbft_request *m = msg;

	if (!encrypt || m->hdr.type != PBFT_REQUEST || *len <= sizeof(*m) + PBFT_SUMMARY_ABOVE) {
		if (hash)
			hash->valid = false;
		return msg;
	}
	memcpy(summary->label, "pbft sum", sizeof(summary->label));
	memcpy(summary->fixed, m, sizeof(summary->fixed));
	pbft_request_digest(&summary->digest, le32_to_cpu(m->hdr.sender), le64_to_cpu(m->session),
			    le64_to_cpu(m->hdr.seq), m->op, *len - sizeof(*m));
	if (hash)
		*hash = (struct pbft_request_hash){ .valid = true, .digest = summary->digest };
	*len = sizeof(*summary);
	return summary;
}
