// SPDX-License-Identifier: GPL-2.0
/*
 * Decides which keys a page with MVCC_SELECT lists. A first pass over the page's keys finds the
 * rank of the last one within the limit. The pass that writes the page then skips the worse ones.
 */
#include "mvcc.h"

#define RANK_WORK	3	/* of sorting, for each key */

static int compare_ranks(const void *left, const void *right)
{
	const struct mvcc_rank *a = left, *b = right;

	return (a->value > b->value) - (a->value < b->value) ?:
	       (a->ordinal > b->ordinal) - (a->ordinal < b->ordinal);
}

static struct mvcc_rank rank_of(const struct mvcc_selection *s, const struct mvcc_version *v,
				u32 ordinal)
{
	const u64 value[] = {
		[PBFT_MVCC_KEY] = ordinal,
		[PBFT_MVCC_VERSION] = v->version,
		[PBFT_MVCC_CREATE_REVISION] = v->create,
		[PBFT_MVCC_MOD_REVISION] = v->pos.rev,
	};

	return (struct mvcc_rank){ s->descend ? ~value[s->sort] : value[s->sort], ordinal };
}

bool mvcc_is_selected(const struct mvcc_query *q, struct mvcc_rank cutoff, struct pbft_slice key,
		      const struct mvcc_version *v, u32 ordinal)
{
	const struct mvcc_rank rank = rank_of(&q->selection, v, ordinal);

	return compare_ranks(&rank, &cutoff) <= 0 &&
	       mvcc_passes(&q->selection, key, v->pos.rev, v->create, v->lease);
}

int mvcc_find_cutoff(struct mvcc *m, const struct mvcc_query *q, struct mvcc_rank *cutoff)
{
	const u32 budget = m->budget;
	struct mvcc_rank *ranks;
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	u32 keys = 0, count = 0;
	int ret;

	*cutoff = (struct mvcc_rank){ U64_MAX, U32_MAX };
	if (!(q->flags & MVCC_SELECT) || !q->limit || q->limit >= MVCC_STEADY_KEYS)
		return 0;
	ranks = malloc(MVCC_STEADY_KEYS * sizeof(*ranks));
	if (!ranks)
		return -ENOMEM;
	ret = mvcc_query_start(m, &w, q);
	while (ret >= 0 && m->budget && keys < MVCC_STEADY_KEYS &&
	       (ret = mvcc_walk_next(m, &w, &key, &v)) > 0) {
		ret = mvcc_version_at(m, &w, q->at, key, &v);
		if (ret > 0 && mvcc_is_selected(q, *cutoff, key, &v, keys))
			ranks[count++] = rank_of(&q->selection, &v, keys);
		keys += ret > 0;
	}
	mvcc_walk_end(&w);
	if (count > q->limit) {
		qsort(ranks, count, sizeof(*ranks), compare_ranks);
		*cutoff = ranks[q->limit - 1];
	}
	free(ranks);
	mvcc_count_work(m, budget - m->budget + count * RANK_WORK);
	m->budget = budget;
	return min(ret, 0);
}
