// SPDX-License-Identifier: GPL-2.0
#include <stdio.h>

#include "faults_text.h"

const char *const pbft_fault_models[2] = { "byzantine", "crash" };

const char *pbft_survived_text(char *text, const struct pbft_voters *v)
{
	const char *how = v->byzantine ? "may be faulty" : "may crash and none may be Byzantine";

	if (pbft_weighted(v))
		snprintf(text, PBFT_FAULTS_TEXT_LEN, "a weight of %u of %u %s", v->faults, v->total, how);
	else
		snprintf(text, PBFT_FAULTS_TEXT_LEN, "%u %s", v->faults, how);
	return text;
}

const char *pbft_needed_text(char *text, const struct pbft_voters *v)
{
	snprintf(text, PBFT_FAULTS_TEXT_LEN,
		 pbft_weighted(v) ? "a weight of %u of %u is needed" : "%u of %u are needed", v->quorum, v->total);
	return text;
}
