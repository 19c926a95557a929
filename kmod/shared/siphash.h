/* SPDX-License-Identifier: GPL-2.0 */
/*
 * SipHash-2-4 with 128 bits of output (Aumasson and Bernstein, INDOCRYPT 2012,
 * and their reference implementation for this length): one source for kernel
 * and userspace. The kernel's own siphash() gives 64 bits.
 */
#ifndef PBFT_SHARED_SIPHASH_H
#define PBFT_SHARED_SIPHASH_H

#include <linux/types.h>

#define PBFT_SIPHASH_NAME	"siphash128"	/* name of this MAC in the cluster file */
#define PBFT_SIPHASH_KEY_LEN	16
#define PBFT_SIPHASH_LEN	16

struct pbft_siphash_key {
	u64 k[2];
};

/* The first PBFT_SIPHASH_KEY_LEN bytes of @bytes become the key. */
void pbft_siphash_key_set(struct pbft_siphash_key *key, const u8 *bytes);

/* Compute the SipHash of @data, which may be unaligned. Any context. */
void pbft_siphash(const struct pbft_siphash_key *key, const void *data,
		  size_t len, u8 out[PBFT_SIPHASH_LEN]);
/* The variant with 64 bits of output. It equals the kernel's siphash(), for use in userspace. */
u64 pbft_siphash64(const struct pbft_siphash_key *key, const void *data, size_t len);

#endif /* PBFT_SHARED_SIPHASH_H */
