/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A test cluster and its membership operations: voters 0 to 3, standbys 4 and 5, clients 100 and
 * 101, and administrators 1 to 3, of whom two must sign. Each private key is derived from a
 * number.
 */
#ifndef PBFT_TEST_FIXTURE_H
#define PBFT_TEST_FIXTURE_H

#include "lib/membership/members.h"

/* The number from which an administrator's key is derived. Replicas and clients use their ids. */
#define ADMIN_KEY(id)	(200 + (id))
#define MEMBER_CLIENT(id)	(PBFT_MEMBER_IDS + 1 + (id))

/* The operation that the last make_*() call has built, and its length. */
extern struct pbft_members_op next_op;
extern u32 next_op_len;

const u8 *private_key(u32 number);
const char *public_text(u32 number);
const struct pbft_cluster *first_file(void);

void sign_all(struct pbft_cert *s, u64 voters);
void make_bootstrap(const struct pbft_cluster *file, u64 voters);
/*
 * Build the operation for the next membership change of cluster @c. Each digit in @admins is the id
 * of an administrator who signs it.
 */
void make_change(const struct pbft_cluster *c, const char *steps, const char *admins);
/*
 * Build the READY operation by which member @id announces its keys for the next epoch. The keys are
 * derived from @number. If @public_key is not NULL, it replaces the announced public key.
 */
void make_ready(const struct pbft_members *m, u32 id, u32 number, const u8 *public_key);
void make_missing(u32 epoch, u64 voters);

#endif /* PBFT_TEST_FIXTURE_H */
