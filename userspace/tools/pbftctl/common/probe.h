/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbftctl: collects all replicas' health reports, by having a local replica query them repeatedly.
 */
#ifndef PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H
#define PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H

#include "pbftctl.h"

#define PROBE_ROUND	(200 * NSEC_PER_MSEC)

struct probe {
	const struct command *cmd;
	const char *name;
	struct pbft_nl *nl;
	struct pbft_nl_instance *in;	/* the local replica's status at the start of the probe */
	u64 began;
	/* The replicas' latest health reports. Those from before the probe began are ignored. */
	struct pbft_health_query s;
	struct pbft_health health;	/* the health derived from @s */
	u32 rounds;
	/* Optional; called in each round of health queries. */
	void (*each_round)(const struct probe *v);
	struct {
		u32 answers;		/* rounds in which this replica sent a new report */
		u64 last_query;		/* number of the last query that this replica answered */
		u64 delay;		/* the lowest round-trip time */
	} of[PBFT_N_MAX];
};

/*
 * Start probing through replica @name, or through the only local replica if @name is NULL. This and
 * probe_round() return 0, or an exit status after reporting the error.
 */
int probe_begin(struct probe *v, const struct command *cmd, const char *name);
/* Collect the reports that have arrived, and query again. */
int probe_round(struct probe *v);
/*
 * Run rounds of queries for @ns. With @until_all, stop as soon as all replicas have answered. Show
 * the progress if stderr is a terminal.
 */
int probe_for(struct probe *v, u64 ns, bool until_all);
void probe_end(struct probe *v);

#endif /* PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H */
