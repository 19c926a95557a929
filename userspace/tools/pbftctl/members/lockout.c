// SPDX-License-Identifier: GPL-2.0
/*
 * Adds and checks the signatures in a membership change by which new administrators prove that they
 * hold their keys. See lockout.h.
 */
#include <pbft/key.h>

#include "lockout.h"

#define PROOF	"# proof "

void key_proofs_parse(struct key_proofs *proofs, const char *text)
{
	char half[2][PBFT_KEY_TEXT_LEN + 1];

	for (; proofs->count < PBFT_ADMINS_MAX && (text = strstr(text, PROOF)); text++) {
		typeof(*proofs->proof) *p = &proofs->proof[proofs->count];

		if (sscanf(text, PROOF "%u %44s %44s", &p->admin, half[0], half[1]) == 3 &&
		    pbft_key_from_text(p->b, half[0]) && pbft_key_from_text(p->b + 32, half[1]) &&
		    !memmem(proofs->proof, proofs->count * sizeof(*p), p, sizeof(*p)))
			proofs->count++;
	}
}

char *key_proofs_text(const struct key_proofs *proofs, const struct pbft_change *ch)
{
	char *text = pbft_change_text(ch);

	for (u32 i = 0; text && i < proofs->count; i++) {
		char half[2][PBFT_KEY_TEXT_LEN + 1], *before = text;

		pbft_key_to_text(half[0], proofs->proof[i].b);
		pbft_key_to_text(half[1], proofs->proof[i].b + 32);
		if (asprintf(&text, "%s" PROOF "%u %s %s\n", before, proofs->proof[i].admin, half[0],
			     half[1]) < 0)
			text = NULL;
		free(before);
	}
	return text;
}

int key_proofs_add(struct key_proofs *proofs, const struct pbft_change *ch, u32 admin,
		   const u8 private_key[32])
{
	u32 i = 0;

	while (i < proofs->count && proofs->proof[i].admin != admin)
		i++;
	if (i == PBFT_ADMINS_MAX)
		return -E2BIG;
	proofs->count = max(proofs->count, i + 1);
	proofs->proof[i].admin = admin;
	return pbft_sign(proofs->proof[i].b, private_key, &ch->digest);
}

static bool has_signed(const struct pbft_change *ch, const struct key_proofs *proofs,
		       const struct pbft_node *admin)
{
	for (u32 i = 0; i < ch->n_signed; i++)
		if (pbft_signature_verify(ch->signature[i].b, admin->sign_key, &ch->digest) > 0)
			return true;
	for (u32 i = 0; i < proofs->count; i++)
		if (pbft_signature_verify(proofs->proof[i].b, admin->sign_key, &ch->digest) > 0)
			return true;
	return false;
}

u32 lockout_proven(const struct pbft_change *ch, const struct key_proofs *proofs,
		   const struct pbft_cluster *after)
{
	u32 count = 0;

	for (u32 i = 0; i < after->n_admins; i++)
		count += has_signed(ch, proofs, &after->admins[i]);
	return count;
}

static bool keeps_a_client(const struct pbft_cluster *before, const struct pbft_cluster *after)
{
	for (u32 i = 0; i < after->n_clients; i++) {
		const struct pbft_node *c = &after->clients[i];

		if (!c->removed && !c->relay && c->id < PBFT_MEMBER_IDS &&
		    pbft_cluster_client(before, c->id))
			return true;
	}
	return false;
}

const struct pbft_node *lockout_unproven(const struct pbft_change *ch, const struct key_proofs *proofs,
					 const struct pbft_cluster *before, const struct pbft_cluster *after)
{
	for (const struct pbft_node *a = after->admins; a < after->admins + after->n_admins; a++)
		if (!pbft_cluster_admin(before, a->sign_key) && !has_signed(ch, proofs, a))
			return a;
	return NULL;
}

int lockout_check_signers(const struct pbft_change *ch, const struct key_proofs *proofs,
			  const struct pbft_cluster *before, const struct pbft_cluster *after, char *why)
{
	const struct pbft_node *a = lockout_unproven(ch, proofs, before, after);

	if (a)
		return pbft_refusal(why, "admin %u must also sign with the new key, to prove possession of it, by pbftctl sign with a member's cluster file; a SignKey that is not from a card must be the output of pbftctl pubkey --sign",
				    a->id);
	if (!lockout_proven(ch, proofs, after))
		return pbft_refusal(why, "an administrator who remains must also sign, to prove that the cluster can still be changed");
	return 0;
}

int lockout_check(const struct pbft_change *ch, const struct key_proofs *proofs,
		  const struct pbft_cluster *before, const struct pbft_cluster *after, char *why)
{
	if (lockout_check_signers(ch, proofs, before, after, why))
		return -EINVAL;
	if (!keeps_a_client(before, after))
		return pbft_refusal(why, "the change revokes all present clients: register the new client first, and submit the revocation with that client's key");
	return 0;
}
