// SPDX-License-Identifier: GPL-2.0
/*
 * The harness with which prove.sh verifies pbft_crypt_check(). For any bytes of any length up to
 * LEN_MAX, the function stays within the buffer. In a datagram that it accepts, the ciphertext and
 * the trailer fill the rest exactly, and the decrypted message lies within it too.
 */
#include "shared/crypt.h"

u32 nondet_u32(void);
u64 nondet_u64(void);

int main(void)
{
	struct pbft_wire_id id = {
		.cluster = nondet_u64(), .epoch = nondet_u32(), .n = nondet_u32(),
	};
	u32 len = nondet_u32();
	struct pbft_crypt_head h;
	struct pbft_hdr notice;
	enum pbft_drop drop;
	u8 *data;

	__CPROVER_assume(id.n >= PBFT_N_MIN && id.n <= N_MAX);
	__CPROVER_assume(len <= LEN_MAX);
	data = __CPROVER_allocate(len, 0);
	drop = pbft_crypt_check(&id, data, len, &h);
	if (pbft_crypt_notice(&notice, &id, 0, (const void *)data, drop))
		__CPROVER_assert(len >= sizeof(notice), "a notice is no longer than its cause");
	if (drop == PBFT_OK) {
		__CPROVER_assert((u8 *)(pbft_crypt_trailer(data, &h) + 1) == data + len,
				 "the trailer ends the datagram");
		__CPROVER_assert(h.text_len < len, "the ciphertext lies within the datagram");
		__CPROVER_assert(h.msg_len >= sizeof(notice) && h.msg_len <= len,
				 "so does the message");
		__CPROVER_assert(h.period <= PBFT_PERIOD_MAX, "the period fits the derivation");
		__CPROVER_assert(0, "witness: a datagram is accepted");
	}
	return 0;
}
