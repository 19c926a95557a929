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
 * Only the words count, so an editor or a mail program cannot spoil a signature.
 */
#ifndef PBFT_LIB_MEMBERSHIP_CHANGE_H
#define PBFT_LIB_MEMBERSHIP_CHANGE_H

#include <errno.h>

#include "lib/config/cluster.h"
#include "lib/crypto/sign.h"

/* Functions here return 0, -ENOMEM, or -EINVAL with a sentence in @why. */
#define PBFT_REFUSAL_MAX	256
#define pbft_refusal(why, ...)	(snprintf(why, PBFT_REFUSAL_MAX, __VA_ARGS__), -EINVAL)

struct pbft_step_kind {
	const char *name;
	u32 n_args;
	const char *args;	/* for people */
	const char *means;	/* likewise; $1 stands for the first argument */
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
	struct pbft_digest digest;	/* what is signed */
	char *words;
};

/* ---- change.c: the text ------------------------------------------------------------ */

/* @ch is to be freed in any case. */
int pbft_change_parse(struct pbft_change *ch, const char *text, size_t len, char *why);
void pbft_change_free(struct pbft_change *ch);
/* For free(); NULL: no memory. */
char *pbft_change_text(const struct pbft_change *ch);
/* Is it the next change of @c, and is each of its signatures true? They may be too few. */
int pbft_change_fits(const struct pbft_change *ch, const struct pbft_cluster *c, char *why);

/* ---- steps.c: what it does ----------------------------------------------------------- */

const struct pbft_step_kind *pbft_step_kind(const char *name);
/* What batch @seq makes of @c: *@now holds at once, *@next in a new epoch. That may be NULL. */
int pbft_change_apply(const struct pbft_change *ch, const struct pbft_cluster *c, u64 seq,
		      struct pbft_cluster **now, struct pbft_cluster **next, char *why);
/* Members @a and @b take each other's ids. */
void pbft_cluster_swap(struct pbft_cluster *c, u32 a, u32 b);
/* The voters of @c that do not vote in @other, by their ids in @c. */
u64 pbft_cluster_only(const struct pbft_cluster *c, const struct pbft_cluster *other);
/* Can a secret be shared with it? The module refuses a whole cluster for one key that fails. */
bool pbft_key_usable(const u8 public_key[32]);

#endif /* PBFT_LIB_MEMBERSHIP_CHANGE_H */
