// SPDX-License-Identifier: GPL-2.0
/* Tests the core's "ops" counter with packed requests, which carry several operations each. */
#include "../core-peers.h"
#include "core/base/packed.h"
#include "core/internal.h"
#include "../tap.h"

/* Commit one request with the operation @op, and return the core's count of operations. */
static u64 count_of(const void *op, u32 len)
{
	struct peers_batch b = peers_one(1, 1);
	struct peers p = { 0 };
	u64 ops;

	b.op = op;
	b.op_len = len;
	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_commit(&p, 1, &b);
	ops = p.applied.seq == 1 ? p.core->cnt.ops : U64_MAX;
	peers_stop(&p);
	return ops;
}

#define COUNT(literal)	count_of(literal, sizeof(literal) - 1)

int main(void)
{
	ok(COUNT("an operation") == 1, "an ordinary request counts as one operation");
	ok(COUNT(PBFT_PACKED_MAGIC "\0\3\1\0a\2\0bc\0\0") == 3,
	   "each packed operation is counted");
	ok(COUNT(PBFT_PACKED_MAGIC "\0\3\1\0a\2\0b") == 1,
	   "a truncated packed request counts as one operation");
	ok(COUNT(PBFT_PACKED_MAGIC "\0\2\1\0a\1\0bc") == 1,
	   "a packed request with trailing bytes counts as one operation");
	ok(COUNT(PBFT_PACKED_MAGIC "\377\2\1\0a\1\0b") == 1,
	   "a packed request outside the client's window counts as one operation");
	ok(COUNT(PBFT_PACKING_QUERY) == 0, "a client's query about packing is not counted");
	ok(COUNT(PBFT_DEFERRED_MAGIC "\1") == 0, "fetching a deferred result is not counted");
	return done_testing();
}
