// SPDX-License-Identifier: GPL-2.0
/*
 * Tells a watcher that the history is not the one that it has seen. If all replicas go back to a
 * copy, they use its revisions again for other writes, so the numbers alone do not show that.
 */
#include "core/base/hash.h"
#include "mvcc.h"

#define HASHED_MAX	256	/* bytes of a value, so that a large one costs a poll no more */

/*
 * A fingerprint describes the first event of a revision. Its upper half is the batch. Its lower half
 * is a hash of the write, or 0 if the client may not read that.
 */
int mvcc_fingerprint(struct mvcc *m, u64 revision, u64 *fingerprint)
{
	u8 metadata[12 + MVCC_METADATA_SIZE];
	struct pbft_kv_writer w = { metadata, sizeof(metadata), 0 };
	struct pbft_digest d;
	struct mvcc_event e;
	const int err = mvcc_event(m, (struct mvcc_pos){ revision, 0 }, &e);

	*fingerprint = err ? 0 : e.batch << 32;
	if (err || !mvcc_may_key(m, PBFT_ACCESS_READ, e.key))
		return err == -ENOENT ? 0 : err;
	mvcc_encode_head(&w, &e.v);
	pbft_hash(&d, (struct pbft_iov[]){ { metadata, w.len }, { e.key.data, e.key.len },
					   { e.piece.data, min_t(size_t, e.piece.len, HASHED_MAX) } }, 3);
	*fingerprint |= pbft_be32_get(d.b);
	return 0;
}

int mvcc_check_witness(struct mvcc *m, u64 revision, u64 seen)
{
	u64 ours = 0;
	const int err = seen ? mvcc_fingerprint(m, revision, &ours) : 0;
	/* The client's permissions may have changed in between. */
	const u32 ignored_bits = (u32)seen && (u32)ours ? 0 : 32;

	return err ?: ours && (ours ^ seen) >> ignored_bits ? PBFT_MVCC_COMPACTED : 0;
}
