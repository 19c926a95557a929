// SPDX-License-Identifier: GPL-2.0
/* Fuzzes cards. Every signature passes here, and a card that is accepted must survive being written. */
#include "../lib/fuzz.h"
#include "lib/membership/card.h"

typeof(pbft_signature_verify) __wrap_pbft_signature_verify;

int __wrap_pbft_signature_verify(const u8 signature[PBFT_SIGNATURE_LEN], const u8 sign_key[32],
				 const struct pbft_digest *what)
{
	return 1;
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	static struct pbft_card card, again;
	char why[PBFT_REFUSAL_MAX] = "", *text = strndup((const char *)data, size);
	struct buf out = {};

	if (pbft_card_parse(&card, text, why)) {
		fuzz_check(*why, "a refusal has no reason");
	} else {
		fuzz_check(!pbft_card_check_name(card.name, why), "the name: %s", why);
		fuzz_check(!pbft_card_sign(&card, (u8[32]) { 1 }, &out) && !buf_add(&out, "", 1), "no text");
		fuzz_check(!pbft_card_parse(&again, (char *)out.data, why), "its own text: %s", why);
		fuzz_check(!strcmp(card.name, again.name) && card.n_machines == again.n_machines &&
			   !memcmp(card.client, again.client, sizeof(card.client)), "another card");
		for (u32 i = 0; i < card.n_machines; i++)
			fuzz_check(pbft_same_endpoint(&card.machine[i], &again.machine[i]), "another machine");
	}
	buf_free(&out);
	free(text);
	return 0;
}
