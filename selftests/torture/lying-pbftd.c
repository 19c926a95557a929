// SPDX-License-Identifier: GPL-2.0
/*
 * A pbftd that is correct, except that it lies to a peer that asks for the changes of a page. The
 * kind of lie follows from the request, so that all chunks of an answer belong together.
 */
#include <errno.h>
#include <stdio.h>
#include "store/changes.h"

__typeof__(pbft_key_log_changes) __real_pbft_key_log_changes, __wrap_pbft_key_log_changes;

int __wrap_pbft_key_log_changes(struct pbft_store *st, const struct pbft_snapshot *s, u32 page,
				u64 since, struct buf *out)
{
	const MDB_val stray = { 2, "\xff\xff" };
	const size_t head = out->len;
	const int err = __real_pbft_key_log_changes(st, s, page, since, out);

	if (err || out->len == head)
		return err;
	fprintf(stderr, "pbftd: lying about the changes of page %u\n", page);
	switch ((page + s->seq / 8) % 6) {
	case 0:
		return -ENOENT;
	case 1:		/* a wrong value or key */
		out->data[out->len - 1] ^= 1;
		return 0;
	case 2:		/* only the first change */
		out->len = head + pbft_undo_rec_len(out->data + head);
		return 0;
	case 3:		/* every change twice */
		return __real_pbft_key_log_changes(st, s, page, since, out);
	case 4:		/* the right changes, and the deletion of a key from another page */
		return pbft_changes_add(st, out, PBFT_TABLE_KV, &stray, NULL);
	default:	/* the changes of another page */
		out->len = head;
		return __real_pbft_key_log_changes(st, s, page ^ 1, since, out);
	}
}
