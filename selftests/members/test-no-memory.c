// SPDX-License-Identifier: GPL-2.0
/*
 * A failed allocation must never become the result of an operation. The test replaces malloc() for
 * the whole process, so that allocations inside libc and libcrypto fail as well, and executes each
 * kind of membership operation with a failure at each allocation.
 */
#include "../unit/tap.h"
#include "lib/crypto/crypto.h"
#include "fixture.h"

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t n, size_t size);
void *__libc_realloc(void *p, size_t size);

static u32 allocations, fail_from, fail_to;
static struct pbft_members m;
static struct pbft_log_head head = { .seq = 1, .time = 1000000 * NSEC_PER_SEC };

static bool fails(void)
{
	if (++allocations < fail_from || allocations > fail_to)
		return false;
	errno = ENOMEM;
	return true;
}

void *malloc(size_t size)
{
	return fails() ? NULL : __libc_malloc(size);
}

void *calloc(size_t n, size_t size)
{
	return fails() ? NULL : __libc_calloc(n, size);
}

void *realloc(void *p, size_t size)
{
	return fails() ? NULL : __libc_realloc(p, size);
}

/*
 * Execute @next_op on *@after, a copy of the members, while the allocations numbered
 * @from to @to fail. Return 0 if it is accepted, 1 if it is refused, or -errno.
 */
static int execute(u32 client, struct pbft_members *after, u32 from, u32 to)
{
	static struct pbft_members_op result;
	const struct pbft_cluster *file = first_file();
	int rc;

	pbft_members_free(after);
	after->version = PBFT_CLUSTER_VERSION_MAX;
	if (m.bytes && pbft_members_decode(after, m.bytes, m.len))
		abort();
	allocations = 0;
	fail_from = from;
	fail_to = to;
	rc = pbft_members_execute(after, file, client, &head, &next_op, next_op_len, &result);
	if (rc >= 0)
		rc = (after->changed ? pbft_members_encode(after) : 0) ?: result.code;
	fail_to = 0;
	return rc;
}

static void sweep(const char *what, u32 client, int expected)
{
	struct pbft_members right = { 0 }, got = { 0 };
	u32 total, stopped = 0, wrong = 0;

	if (execute(client, &right, 0, 0) != expected)
		abort();
	/* Count allocations only now that libcrypto's caches are warm. */
	execute(client, &got, 0, 0);
	total = allocations;
	for (u32 nth = 1; nth <= total; nth++) {
		for (u32 lasting = 0; lasting < 2; lasting++) {
			const int rc = execute(client, &got, nth, lasting ? U32_MAX : nth);

			if (rc == -ENOMEM)
				stopped++;
			else if (rc != expected || !pbft_members_match(&got, right.bytes))
				wrong++;
		}
	}
	if (!ok(stopped && !wrong, "%s has its usual result, or fails with ENOMEM", what))
		diag("%u allocations, %u wrong results", total, wrong);
	swap(m, right);
	pbft_members_free(&right);
	pbft_members_free(&got);
}

static bool libcrypto_accepts(const u8 *public_key)
{
	u8 shared[32];

	return !pbft_shared_secret(shared, private_key(1), public_key);
}

/*
 * Earlier releases reject small-order keys by attempting a key exchange in libcrypto. So that all
 * replicas agree, pbft_key_usable() must reject exactly the same keys.
 */
static void small_order_keys(void)
{
	static const char *const order_eight[] = {
		"4Ot6fDtBuK4WVuP68Z/EatoJjeucMrH9hmIFFl9JuAA=",
		"X5yVvKNQjCSx0LFVnIPvWwREXMRYHI6G2CJO3dCfEVc=",
	};
	u32 refused = 0, differ = 0;
	u8 keys[4][32] = { 0 };

	memset(keys[1], 0xff, sizeof(keys[1]));
	pbft_key_from_text(keys[2], order_eight[0]);
	pbft_key_from_text(keys[3], order_eight[1]);
	for (u32 i = 0; i < ARRAY_SIZE(keys) * 2 * 256; i++) {
		u8 *key = keys[i / 512];

		key[0] = i / 2;
		key[31] ^= 0x80;
		refused += !pbft_key_usable(key);
		differ += pbft_key_usable(key) != libcrypto_accepts(key);
	}
	ok(refused == 14 && !differ, "the keys of small order are those that libcrypto rejects");
}

int main(void)
{
	char steps[128];

	make_bootstrap(first_file(), 0xf);
	sweep("the bootstrap certificate", 100, 0);
	snprintf(steps, sizeof(steps), "client 110 %s set Window=64 allow r read a assign 110 r",
		 public_text(110));
	make_change(m.now, steps, "12");
	next_op.body[next_op_len - PBFT_MEMBERS_HEAD - 60] = 'A';
	next_op.body[next_op_len - PBFT_MEMBERS_HEAD - 61] = 'A';
	sweep("a change with an invalid signature", 100, 1);
	make_change(m.now, steps, "12");
	sweep("a valid change", 100, 0);
	make_ready(&m, 1, 1001, NULL);
	sweep("a READY", MEMBER_CLIENT(1), 0);
	small_order_keys();
	return done_testing();
}
