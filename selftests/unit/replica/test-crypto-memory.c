// SPDX-License-Identifier: GPL-2.0
/*
 * Fails each allocation of libcrypto in turn. A failed allocation must never be reported as an
 * invalid key or signature, because callers cache that verdict or return it as the result of an
 * operation.
 */
#include <errno.h>
#include <openssl/crypto.h>
#include <stdlib.h>

#include "lib/crypto/sign.h"
#include "replica/replica_priv.h"
#include "../replicas.h"
#include "../tap.h"

static struct test_cluster tc;
static u32 countdown;	/* the allocation that decrements this to 0 fails */

static bool must_fail(void)
{
	if (!countdown || --countdown)
		return false;
	errno = ENOMEM;
	return true;
}

static void *failing_malloc(size_t size, const char *file, int line)
{
	return must_fail() ? NULL : malloc(size);
}

static void *failing_realloc(void *p, size_t size, const char *file, int line)
{
	return must_fail() ? NULL : realloc(p, size);
}

/*
 * Run @attempt repeatedly, so that each of its allocations fails in turn. @attempt must call
 * fail_allocation(@nth) itself.
 */
static void sweep(const char *claim, bool (*attempt)(u32 nth, bool *failed))
{
	u32 nth = 0, wrong = 0;
	bool failed;

	/* Run once without a failure, because libcrypto initializes itself at its first use. */
	wrong += !attempt(0, &failed);
	do {
		wrong += !attempt(++nth, &failed);
	} while (failed);
	ok(nth > 1 && !wrong, "%s: %u allocations, %u wrong", claim, nth - 1, wrong);
}

static void fail_allocation(u32 nth)
{
	countdown = nth;
}

/* Stop failing allocations, and return whether one has failed. */
static bool has_failed(void)
{
	const bool failed = !countdown;

	countdown = 0;
	return failed;
}

static bool derives_secret(u32 nth, bool *failed)
{
	const u8 *peer = tc.cluster.replicas[1].public_key;
	u8 expected[32], secret[32];
	int err;

	if (pbft_shared_secret(expected, tc.keys[0], peer))
		return false;
	fail_allocation(nth);
	err = pbft_shared_secret(secret, tc.keys[0], peer);
	*failed = has_failed();
	return err ? *failed && err != -EKEYREJECTED : !memcmp(secret, expected, sizeof(secret));
}

static bool verifies_signature(u32 nth, bool *failed)
{
	const struct pbft_digest what = { { 1 } };
	u8 signature[PBFT_SIGNATURE_LEN], key[32];
	int ret;

	if (pbft_sign_key(key, tc.keys[0]) || pbft_sign(signature, tc.keys[0], &what))
		return false;
	fail_allocation(nth);
	ret = pbft_signature_verify(signature, key, &what);
	*failed = has_failed();
	return ret == 1 || (*failed && ret == -ENOMEM);
}

static bool retries_peer(u32 nth, bool *failed)
{
	static const struct pbft_replica_ops ops;
	const struct pbft_replica_config cfg = {
		.cluster = &tc.cluster, .private_key = tc.keys[0], .ops = &ops,
	};
	struct pbft_replica *r;
	char err[256];
	bool has_key;

	if (pbft_replica_create(&r, &cfg, err, sizeof(err)))
		return false;
	fail_allocation(nth);
	rep_tx_key(r, rep_peer(r, TEST_CLIENT));
	*failed = has_failed();
	has_key = rep_tx_key(r, rep_peer(r, TEST_CLIENT));
	pbft_replica_destroy(r);
	return has_key;
}

int main(void)
{
	if (!CRYPTO_set_mem_functions(failing_malloc, failing_realloc, NULL) ||
	    !test_cluster_make(&tc, 4, "")) {
		printf("Bail out! cannot replace libcrypto's allocator, or create a cluster\n");
		return 1;
	}
	sweep("a valid public key is never rejected", derives_secret);
	sweep("a valid signature is never rejected", verifies_signature);
	sweep("a replica derives a peer's key at its next attempt", retries_peer);
	pbft_cluster_free(&tc.cluster);
	return done_testing();
}
