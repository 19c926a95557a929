// SPDX-License-Identifier: GPL-2.0
/*
 * SHA-256 with the processor's SHA instructions, if there are any. Older kernels offer those only
 * through the crypto API. All callers share one transform, because an unkeyed one has no state.
 */
#include <crypto/hash.h>
#include <linux/bottom_half.h>
#include <linux/err.h>
#include "core/base/hash.h"
#include "compat-sha256.h"
#include "sha256.h"

/* This bounds the time for which we turn bottom halves off: some 60 us without SHA instructions. */
#define PIECE	16384

static struct crypto_shash *sha256_tfm;

/*
 * Hash @iov, and finish the digest unless @out is NULL. Bottom halves are off meanwhile. Before
 * Linux 6.15, a softirq that interrupts a user of the FPU cannot use it too, and would decrypt and
 * hash all its datagrams with generic code.
 */
static int hash_pieces(struct shash_desc *desc, const struct pbft_iov *iov, u8 *out)
{
	const u8 *data = iov->base;
	size_t left = iov->len;
	int err;

	do {
		const size_t len = min_t(size_t, left, PIECE);

		left -= len;
		local_bh_disable();
		err = out && !left ? crypto_shash_finup(desc, data, len, out) :
				     crypto_shash_update(desc, data, len);
		local_bh_enable();
		data += len;
	} while (!err && left);
	return err;
}

static void hash_by_tfm(struct pbft_digest *out, const struct pbft_iov *iov, unsigned int cnt)
{
	SHASH_DESC_ON_STACK(desc, sha256_tfm);
	unsigned int i;
	int err;

	desc->tfm = sha256_tfm;
	err = crypto_shash_init(desc);
	for (i = 0; !err && i < cnt; i++)
		err = hash_pieces(desc, &iov[i], i + 1 == cnt ? out->b : NULL);
	/*
	 * A synchronous unkeyed hash does not fail. If it ever did, the resulting digest would
	 * match no other replica's, so this replica's vote would not count, which is safe.
	 */
	if (WARN_ON_ONCE(err))
		memset(out, 0xff, sizeof(*out));
}

static void hash_by_library(struct pbft_digest *out, const struct pbft_iov *iov, unsigned int cnt)
{
	struct sha256_ctx ctx;

	sha256_init(&ctx);
	for (; cnt; cnt--, iov++)
		for (size_t at = 0; at < iov->len; at += PIECE)
			sha256_update(&ctx, iov->base + at, min_t(size_t, iov->len - at, PIECE));
	sha256_final(&ctx, out->b);
}

void pbft_hash(struct pbft_digest *out, const struct pbft_iov *iov, unsigned int cnt)
{
	if (PBFT_SHA256_LIB)
		hash_by_library(out, iov, cnt);
	else
		hash_by_tfm(out, iov, cnt);
}

int pbft_hash_init(void)
{
	if (PBFT_SHA256_LIB)
		return 0;
	sha256_tfm = crypto_alloc_shash("sha256", 0, 0);
	if (IS_ERR(sha256_tfm))
		return PTR_ERR(sha256_tfm);
	if (crypto_shash_digestsize(sha256_tfm) == PBFT_DIGEST_LEN)
		return 0;
	crypto_free_shash(sha256_tfm);
	return -EINVAL;
}

void pbft_hash_exit(void)
{
	crypto_free_shash(sha256_tfm);
}
