// SPDX-License-Identifier: GPL-2.0
#include "tree.h"

static void join(struct pbft_digest *right, const struct pbft_digest *left)
{
	pbft_hash(right, (struct pbft_iov[]){ { "\1", 1 }, { left, sizeof(*left) },
					      { right, sizeof(*right) } }, 3);
}

void pbft_frontier_add(struct pbft_frontier *f, struct span leaf)
{
	u32 n = pbft_frontier_roots(f);
	struct pbft_digest d;

	pbft_hash(&d, (struct pbft_iov[]){ { "\0", 1 }, { leaf.s, leaf.len } }, 2);
	for (u64 bits = f->size++; bits & 1; bits >>= 1)
		join(&d, &f->root[--n]);
	f->root[n] = d;
}

struct pbft_statement pbft_frontier_head(const struct pbft_frontier *f)
{
	u32 n = pbft_frontier_roots(f);
	struct pbft_digest d;

	if (n)
		d = f->root[--n];
	else
		pbft_hash(&d, NULL, 0);
	while (n)
		join(&d, &f->root[--n]);
	return (struct pbft_statement){ PBFT_STATES_TREE, f->size, d };
}

bool pbft_frontier_has_head(const struct pbft_frontier *f, struct pbft_statement head)
{
	const struct pbft_statement own = pbft_frontier_head(f);

	return own.number == head.number && pbft_digest_eq(&own.digest, &head.digest);
}

void pbft_frontier_put(struct pbft_kv_writer *w, const struct pbft_frontier *f)
{
	mvcc_put(w, f->size, 8);
	mvcc_put_bytes(w, f->root, pbft_frontier_roots(f) * sizeof(*f->root));
}

void pbft_frontier_get(struct mvcc_reader *r, struct pbft_frontier *f)
{
	struct pbft_slice roots;

	f->size = mvcc_get(r, 8);
	r->bad |= f->size >= S64_MAX;
	roots = mvcc_get_bytes(r, pbft_frontier_roots(f) * sizeof(*f->root));
	memcpy(f->root, roots.data, roots.len);
}

void pbft_frontier_print(struct buf *out, const struct pbft_frontier *f, bool reverse)
{
	for (u32 i = 0, n = pbft_frontier_roots(f); i < n; i++) {
		pbft_base64_add(out, &f->root[reverse ? n - 1 - i : i], sizeof(*f->root));
		buf_add(out, "\n", 1);
	}
}

bool pbft_frontier_parse(struct pbft_frontier *f, u64 size, struct span *rest, bool reverse)
{
	struct span line;

	f->size = size;
	for (u32 i = 0, n = pbft_frontier_roots(f); i < n; i++)
		if (!span_cut(rest, '\n', &line) ||
		    !span_base64(line, &f->root[reverse ? n - 1 - i : i], sizeof(*f->root)))
			return false;
	return size < S64_MAX;
}
