// SPDX-License-Identifier: GPL-2.0
/* pbftctl: diagnoses why a replica is stalled, for show and wait. */
#include <errno.h>
#include <unistd.h>

#include "tools/pbftctl/common/pbftctl.h"

#define ANSWER_US	20000
#define ANSWER_POLLS	10

void query_stall_reason(const char *name, const struct pbft_nl_status *st, bool ask,
			struct pbft_diagnosis *why)
{
	const struct pbft_start start = { .genesis = st->flags & PBFT_F_GENESIS };
	struct pbft_health_query s;
	struct pbft_nl *nl;
	char err[512];
	int rc;

	memset(why, 0, sizeof(*why));
	if (st->state != PBFT_STATE_UP ||
	    pbft_nl_connect(&nl, control_path(name), false, err, sizeof(err)))
		return;
	rc = pbft_nl_health_query(nl, name, &s, ask);
	for (u32 i = 0; ask && !rc && i < ANSWER_POLLS; i++) {
		usleep(ANSWER_US);
		rc = pbft_nl_health_query(nl, name, &s, false);
		ask = (u32)hweight64(pbft_health_answered(&s)) < s.n;
	}
	pbft_nl_close(nl);
	if (!rc)
		pbft_diagnosis(&s, &start, why);
}

void print_stall_reason(FILE *f, const char *before, const struct pbft_nl_status *st,
			const struct pbft_diagnosis *why)
{
	if (why->differs[0] && (!st->differs[0] || !strstr(why->differs, st->differs)))
		fprintf(f, "%s%s", before, why->differs);
	if (why->text[0])
		fprintf(f, "%s%s", before, why->text);
}
