// SPDX-License-Identifier: GPL-2.0
/*
 * Message authentication without cryptography. A MAC is a function of the sender, the receiver,
 * the key generation and every byte of the message. Only this file computes MACs, and Byzantine
 * replicas call it only in their own name.
 */
#include <stdlib.h>
#include "../sim.h"

struct pbft_buf *sim_buf(u32 len)
{
	struct pbft_buf *buf = pbft_buf_alloc(len);

	if (!buf)
		abort();
	buf->len = len;
	return buf;
}

/* Compute a MAC. @content is the hash of the header and body. */
static void make_mac(const struct pbft_hdr *h, u64 content, u32 from, u32 to, u8 *out)
{
	u64 pair = prng_mix(((u64)from << 32 | to) ^ (u64)h->key_id << 24);
	u64 w[2] = { prng_mix(content ^ pair), prng_mix(content + pair) };

	memcpy(out, w, PBFT_MAC_LEN);
}

struct pbft_buf *auth_seal(struct sim *sim, const void *msg, u32 from, u32 to)
{
	u32 len = le32_to_cpu(((const struct pbft_hdr *)msg)->length), i;
	u8 type = ((const struct pbft_hdr *)msg)->type;
	struct pbft_buf *buf = sim_buf(len + pbft_wire_auth_len(type, sim->id.n));
	struct pbft_hdr *h = (void *)buf->data;
	u64 content;

	memcpy(h, msg, len);
	if (from < PBFT_CLIENT_ID_MIN)
		h->key_id = sim->nodes[from].key_id;
	content = sim_hash64(h, len);
	if (pbft_wire_auth(h->type) == PBFT_AUTH_MAC) {
		make_mac(h, content, from, to, buf->data + len);
		return buf;
	}
	for (i = 0; i < sim->id.n; i++)
		make_mac(h, content, from, i, buf->data + len + i * PBFT_MAC_LEN);
	return buf;
}

/* A receiver that has seen a newer generation of the sender's keys rejects older ones. */
static bool outdated(struct sim *sim, const struct pbft_hdr *h, u32 to)
{
	u32 from = le32_to_cpu(h->sender);
	u8 *heard;

	if (from >= sim->id.n)
		return false;
	heard = &sim->heard_keys[net_index(to)][from];
	if (h->key_id < *heard)
		return true;
	*heard = h->key_id;
	return false;
}

bool auth_check(struct sim *sim, const void *msg, u32 len, u32 to)
{
	const struct pbft_hdr *h = msg;
	u32 body = le32_to_cpu(h->length);
	const u8 *mac = (const u8 *)msg + body;
	u8 want[PBFT_MAC_LEN];

	if (pbft_wire_auth(h->type) == PBFT_AUTH_VECTOR)
		mac += to * PBFT_MAC_LEN;
	if (mac + PBFT_MAC_LEN > (const u8 *)msg + len)
		return false;
	make_mac(h, sim_hash64(msg, body), le32_to_cpu(h->sender), to, want);
	return !memcmp(mac, want, PBFT_MAC_LEN) && !outdated(sim, h, to);
}
