/* SPDX-License-Identifier: GPL-2.0 */
/* pbftctl: a look at all replicas through one of them, over some rounds of questions. */
#ifndef PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H
#define PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H

#include "pbftctl.h"

#define VISIT_ROUND	(200 * NSEC_PER_MSEC)

struct visit {
	const struct command *cmd;
	const char *name;
	struct pbft_nl *nl;
	struct pbft_nl_instance *in;	/* as of the beginning */
	u64 began;
	struct pbft_survey s;		/* the last; it has no answer from before the visit */
	struct pbft_health health;	/* ... and what it comes to */
	u32 rounds;
	struct {
		u32 answers;		/* rounds that brought a new one */
		u64 question;		/* of the last */
		u64 delay;		/* the least */
	} of[PBFT_N_MAX];
};

/* @name NULL: the only replica here. Both return 0, or an exit status after complaining. */
int visit_begin(struct visit *v, const struct command *cmd, const char *name);
/* Take the answers that have come, and ask again. */
int visit_round(struct visit *v);
/* Rounds for @ns, or @until_all have answered. A terminal is shown the progress. */
int visit_for(struct visit *v, u64 ns, bool until_all);
void visit_end(struct visit *v);

#endif /* PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H */
