/* SPDX-License-Identifier: GPL-2.0 */
/* pbftctl: probes all replicas through one of them, with several rounds of health queries. */
#ifndef PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H
#define PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H

#include "pbftctl.h"

#define PROBE_ROUND	(200 * NSEC_PER_MSEC)

struct probe {
	const struct command *cmd;
	const char *name;
	struct pbft_nl *nl;
	struct pbft_nl_instance *in;	/* at the start of the probe */
	u64 began;
	struct pbft_health_query s;	/* the latest, without reports older than the probe */
	struct pbft_health health;	/* the health derived from @s */
	u32 rounds;
	void (*each_round)(const struct probe *v);	/* optional */
	struct {
		u32 answers;		/* rounds that brought a new report */
		u64 question;		/* number of the last query answered */
		u64 delay;		/* the lowest round-trip time */
	} of[PBFT_N_MAX];
};

/* A NULL @name means the only local replica. Both return 0, or report and return an exit status. */
int probe_begin(struct probe *v, const struct command *cmd, const char *name);
/* Collect the reports that have arrived, and query again. */
int probe_round(struct probe *v);
/*
 * Run rounds for @ns or, with @until_all, until all have answered. A terminal shows the
 * progress.
 */
int probe_for(struct probe *v, u64 ns, bool until_all);
void probe_end(struct probe *v);

#endif /* PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H */
