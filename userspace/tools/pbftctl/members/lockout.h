/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Keeps administrators from locking themselves out. If a membership change adds an administrator
 * key, the key's holder signs the change to prove possession. The proof is stored as a comment in
 * the change's text, so that replicas of all releases still agree on whether the change is valid:
 *
 *	# proof 4 <base64> <base64>
 */
#ifndef PBFT_TOOLS_PBFTCTL_MEMBERS_LOCKOUT_H
#define PBFT_TOOLS_PBFTCTL_MEMBERS_LOCKOUT_H

#include "lib/membership/change.h"

struct key_proofs {
	u32 count;
	struct {
		u32 admin;
		u8 b[PBFT_SIGNATURE_LEN];
	} proof[PBFT_ADMINS_MAX];
};

/*
 * Add the key proofs in the @text of a membership change. Each proves that a new administrator
 * holds its private key. A damaged proof counts as missing.
 */
void key_proofs_parse(struct key_proofs *proofs, const char *text);
/*
 * Return the text of the change @ch with @proofs added, or NULL if memory runs out. The caller
 * frees the text.
 */
char *key_proofs_text(const struct key_proofs *proofs, const struct pbft_change *ch);
/* Add the proof that @admin has @private_key. Return 0 or -errno. */
int key_proofs_add(struct key_proofs *proofs, const struct pbft_change *ch, u32 admin,
		   const u8 private_key[32]);

/*
 * Check that the administrators can still make further changes after @ch has turned the cluster
 * @before into @after. Return 0, or -EINVAL with the reason in @why, which has PBFT_REFUSAL_MAX
 * bytes.
 */
int lockout_check(const struct pbft_change *ch, const struct key_proofs *proofs,
		  const struct pbft_cluster *before, const struct pbft_cluster *after, char *why);
/* Return an administrator whom the change adds, and who has not signed it, or NULL. */
const struct pbft_node *lockout_unproven(const struct pbft_change *ch, const struct key_proofs *proofs,
					 const struct pbft_cluster *before, const struct pbft_cluster *after);
/* The part of lockout_check() that further signatures can satisfy. */
int lockout_check_signers(const struct pbft_change *ch, const struct key_proofs *proofs,
			  const struct pbft_cluster *before, const struct pbft_cluster *after, char *why);
/*
 * Count the administrators of @after who have shown that they hold their private key, by signing
 * the change @ch or by an entry in @proofs.
 */
u32 lockout_proven(const struct pbft_change *ch, const struct key_proofs *proofs,
		   const struct pbft_cluster *after);

#endif /* PBFT_TOOLS_PBFTCTL_MEMBERS_LOCKOUT_H */
