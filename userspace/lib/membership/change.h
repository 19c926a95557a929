/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A change of the cluster, as administrators write and sign it:
 *
 *	cluster 0x1f2e3d4c5b6a7988
 *	epoch 7
 *	change 17
 *	replace 2 4
 *	signed 1 <base64> <base64>
 *
 * Only the tokens are signed, so that an editor or mail program that changes white space does not
 * invalidate a signature.
 */
#ifndef PBFT_LIB_MEMBERSHIP_CHANGE_H
#define PBFT_LIB_MEMBERSHIP_CHANGE_H

#include <errno.h>

#include "lib/config/cluster.h"
#include "lib/crypto/sign.h"
#include "lib/ops/cluster_versions.h"

/* These functions return 0, -ENOMEM, or -EINVAL with an error message in @why. */
#define PBFT_REFUSAL_MAX	256
#define pbft_refusal(why, ...)	(snprintf(why, PBFT_REFUSAL_MAX, __VA_ARGS__), -EINVAL)

struct pbft_step_kind {
	const char *name;
	u32 n_args;
	const char *args;	/* the names of the step's arguments, for error messages */
	/*
	 * Text that tells the administrator what this step of a membership change does. $1 stands
	 * for the step's first argument.
	 */
	const char *description;
};

struct pbft_step {
	const struct pbft_step_kind *kind;
	const char *arg[3];
};

struct pbft_change {
	u64 cluster, epoch, number;
	u32 n_steps, n_signed;
	struct pbft_step *steps;
	struct {
		u64 admin;
		u8 b[PBFT_SIGNATURE_LEN];
	} signature[PBFT_ADMINS_MAX];
	struct pbft_digest digest;	/* the digest that the administrators sign */
	bool cut_word;			/* a comment begins in the middle of a word */
	char *words;
};

/* ---- change.c: parsing, printing and verifying a change ---------------------------- */

/* Parse @text into @ch. The caller must call pbft_change_free() even on failure. */
int pbft_change_parse(struct pbft_change *ch, const char *text, size_t len, char *why);
void pbft_change_free(struct pbft_change *ch);
/* Return @ch as text, which the caller frees, or NULL if memory runs out. */
char *pbft_change_text(const struct pbft_change *ch);
/*
 * Check that the membership change @ch names the cluster id and epoch of @c and the next change
 * number, and that its signatures are valid. This does not check that there are enough signatures.
 */
int pbft_change_verify(const struct pbft_change *ch, const struct pbft_cluster *c, char *why);

/* ---- steps.c: applying a change ------------------------------------------------------ */

const struct pbft_step_kind *pbft_step_kind(const char *name);
/* Return the kinds of steps one by one, and NULL after the last. */
const struct pbft_step_kind *pbft_step_kind_at(size_t i);
/* Return the cluster version that the steps of @ch need. */
u32 pbft_change_version(const struct pbft_change *ch);
/*
 * Apply @ch to @c at batch @seq, by the rules of the cluster version @version. *@now is the
 * configuration that takes effect at once. *@next is that of the next epoch, or NULL if the change
 * needs no new epoch.
 */
int pbft_change_apply(const struct pbft_change *ch, const struct pbft_cluster *c, u64 seq,
		      u32 version, struct pbft_cluster **now, struct pbft_cluster **next, char *why);
/* Swap the ids of members @a and @b. */
void pbft_cluster_swap(struct pbft_cluster *c, u32 a, u32 b);
/* Return the bitmap of the voters of @c that are not voters in @other, by their ids in @c. */
u64 pbft_voters_not_in(const struct pbft_cluster *c, const struct pbft_cluster *other);
/* Does X25519 yield a secret with this key? The module rejects a cluster if any key does not. */
bool pbft_key_usable(const u8 public_key[32]);

#endif /* PBFT_LIB_MEMBERSHIP_CHANGE_H */
