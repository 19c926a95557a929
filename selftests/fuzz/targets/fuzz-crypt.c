// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the receivers of encrypted datagrams and of open clients' encrypted answers. The input is
 * either received as it is, or first encrypted with the right key and then perhaps damaged. A
 * message must be accepted if and only if it is undamaged, and must then decrypt to what was sent.
 */
#include <stdlib.h>

#include "lib/crypto/link.h"
#include "lib/open/encrypted.h"
#include "../lib/fuzz.h"

#define SENDER	1

static struct pbft_link sender, receiver;
static struct pbft_mac_key secret;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	static const u8 shared[32] = { 1 }, a[32] = { 2 }, b[32] = { 3 };

	pbft_link_init(&sender, &(struct pbft_pair_id){ .self = SENDER }, shared, a, b);
	pbft_link_init(&receiver, &(struct pbft_pair_id){ .peer = SENDER }, shared, b, a);
	pbft_mac_key_set(&secret, PBFT_MAC_HMAC_SHA256, shared, sizeof(shared));
	return 0;
}

/* Receive in a buffer of the exact size, so that the sanitizer detects overruns. */
static bool receive(const struct pbft_wire_id *id, const u8 *data, u32 len, const u8 *plain)
{
	u8 *copy = memcpy(malloc(len), data, len);
	struct pbft_request_summary summary;
	struct pbft_crypt_head h;
	struct pbft_hdr notice;
	struct pbft_head head;
	const enum pbft_drop drop = pbft_crypt_check(id, copy, len, &h);
	bool ok;

	fuzz_check(drop < PBFT_DROP_MAX, "drop reason %d", drop);
	if (pbft_crypt_notice(&notice, id, 0, (const void *)copy, drop))
		fuzz_check(len >= sizeof(notice), "a notice is longer than its cause");
	receiver.trials = 0;	/* reset the rate limit, which depends on time */
	ok = drop == PBFT_OK && pbft_link_decrypt(&receiver, copy, &h);
	if (ok) {
		fuzz_check(plain && !memcmp(copy, plain, len - PBFT_CRYPT_OVERHEAD), "a forgery");
		if (pbft_wire_check(id, copy, h.msg_len, &head) == PBFT_OK)
			pbft_mac_input(true, copy, &head.len, &summary, NULL);
	}
	free(copy);
	return ok;
}

static void datagram(struct fuzz_in *in, const struct pbft_wire_id *id)
{
	static u8 plain[2048] __aligned(8), sent[sizeof(plain) + PBFT_CRYPT_OVERHEAD] __aligned(8);
	const u8 type = 1 + fuzz_below(in, PBFT_TYPE_MAX), flip = fuzz_u8(in), cut = fuzz_u8(in);
	const u32 auth = pbft_wire_auth(type) == PBFT_AUTH_VECTOR ? id->n * PBFT_MAC_LEN : 0;
	const u32 at = fuzz_u16(in), period = fuzz_u16(in), from = fuzz_u8(in), seq = fuzz_u8(in);
	struct pbft_hdr *h = (void *)plain;
	u32 len = sizeof(*h) + fuzz_bytes(in, h + 1, sizeof(plain) - sizeof(*h));

	if (len < sizeof(*h) + auth)
		return;
	pbft_wire_header(h, id, type, len - auth, from, 0, seq);
	memcpy(sent, plain, len);
	sender.counter = at;
	fuzz_check(pbft_link_encrypt(&sender, period, sent, len), "cannot encrypt");
	len += PBFT_CRYPT_OVERHEAD;
	sent[at % len] ^= flip;
	fuzz_check(receive(id, sent, len - cut % len, plain) == (!flip && !(cut % len)),
		   "damage %#x at %u, %u bytes cut", flip, at % len, cut % len);
}

static void open_answer(struct fuzz_in *in)
{
	static struct pbft_open_encrypted_answer e;
	static struct pbft_open_answer a;
	const u32 len = fuzz_bytes(in, &e, sizeof(e));

	fuzz_check(pbft_open_decrypt_answer(&e, len, &secret, &a) < 0, "a forged answer");
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	static const u32 ns[] = { 4, 7, PBFT_N_MIN, PBFT_N_MAX };
	struct fuzz_in in = { data, size };
	const u8 choice = fuzz_u8(&in);
	const struct pbft_wire_id id = { .n = ns[choice % ARRAY_SIZE(ns)] };

	if (choice >= 0xe0)
		open_answer(&in);
	else if (choice >= 0x80)
		receive(&id, in.p, in.left, NULL);
	else
		datagram(&in, &id);
	return 0;
}
