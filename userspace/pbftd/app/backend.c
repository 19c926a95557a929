// SPDX-License-Identifier: GPL-2.0
/* Health queries that work with either backend. */
#include "backend.h"

struct pbft_survey *pbft_backend_survey(struct pbft_backend *b)
{
	struct pbft_survey *v = malloc(sizeof(*v));

	if (v && b->ops->survey(b, v, true))
		return v;
	free(v);
	return NULL;
}

bool pbft_backend_heard(struct pbft_backend *b, u64 voters)
{
	struct pbft_survey *v = pbft_backend_survey(b);
	bool heard = !v;

	for_each_replica(id, voters)
		heard = heard || pbft_survey_hearers(v, id);
	free(v);
	return heard;
}
