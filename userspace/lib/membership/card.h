/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A card has the public keys of one organisation, and the signature of its administrator:
 *
 *	Name = acme
 *	Admin = SIGNKEY
 *	Client = PUBLICKEY
 *	Machine = pbft.acme.example:7000 PUBLICKEY SIGNKEY
 *	Signature = BASE64
 *
 * The signature detects damage. It does not show whose card it is, because anybody can make one
 * with any name. Functions with @why return 0, -ENOMEM, or -EINVAL with a message there.
 */
#ifndef PBFT_LIB_MEMBERSHIP_CARD_H
#define PBFT_LIB_MEMBERSHIP_CARD_H

#include "rules.h"

#define PBFT_CARD_MARK	"# kpbft card "

struct pbft_card {
	char name[PBFT_ROLE_NAME_MAX + 1];
	u8 admin[32], client[32];
	u32 n_machines;
	struct pbft_node machine[PBFT_N_MAX];	/* only the endpoints and the keys are set */
	u8 signature[PBFT_SIGNATURE_LEN];
};

/* An organisation's name is also that of its client, and of that client's role. */
int pbft_card_check_name(const char *name, char *why);
/*
 * Parse and verify the card in @text, which is overwritten. It may be part of a message, and have
 * quotation marks and other line breaks.
 */
int pbft_card_parse(struct pbft_card *card, char *text, char *why);
/* Sign @card with its administrator's private key, and append its text to @out. Return 0 or -errno. */
int pbft_card_sign(struct pbft_card *card, const u8 admin_key[32], struct buf *out);

#endif /* PBFT_LIB_MEMBERSHIP_CARD_H */
