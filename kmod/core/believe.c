// SPDX-License-Identifier: GPL-2.0
/* The client's side of LOGGED. See believe.h. */
#include "believe.h"

/* A refusal does not count: liars could turn "there is no room" into "it is in the log". */
static bool says_yes(const struct pbft_word *w)
{
	return w->status == PBFT_ST_LOGGED || w->status == PBFT_ST_OK;
}

static u32 final_up_to(const struct pbft_word *words, u32 count, u64 seq)
{
	u32 i, sum = 0;

	for (i = 0; i < count; i++)
		sum += says_yes(&words[i]) && !words[i].tentative && words[i].seq <= seq;
	return sum;
}

static u32 same_place(const struct pbft_word *words, u32 count, const struct pbft_word *w)
{
	u32 i, sum = 0;

	for (i = 0; i < count; i++)
		sum += says_yes(&words[i]) && words[i].view == w->view && words[i].seq == w->seq;
	return sum;
}

u64 pbft_believe_logged(const struct pbft_config *cfg, const struct pbft_word *words, u32 count)
{
	u32 i, q = pbft_quorum(cfg->n, cfg->f), enough = cfg->read_only ? q : cfg->f + 1;
	u64 seq = U64_MAX;

	if (final_up_to(words, count, U64_MAX) >= enough) {
		/* the (f + 1)-th smallest: a correct replica has named no higher one */
		for (i = 0; i < count; i++)
			if (words[i].seq < seq && final_up_to(words, count, words[i].seq) > cfg->f)
				seq = words[i].seq;
		return seq;
	}
	for (i = 0; i < count; i++)
		if (words[i].tentative && same_place(words, count, &words[i]) >= q)
			return words[i].seq;
	return 0;
}
