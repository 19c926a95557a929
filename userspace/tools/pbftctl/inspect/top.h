/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The measurements of one interval of pbftctl top. top.c takes them, and top_print.c prints them.
 */
#ifndef PBFT_TOOLS_PBFTCTL_INSPECT_TOP_H
#define PBFT_TOOLS_PBFTCTL_INSPECT_TOP_H

#include "lib/health/daemon_report.h"
#include "tools/pbftctl/common/probe.h"

#define TOP_RATES	5

struct top_node {
	u32 id;
	char name[PBFT_CLIENT_NAME_MAX + 1];
	char address[PBFT_ENDPOINT_TEXT_LEN];
	double rate;		/* messages per second from this node */
	u64 total;
	u64 delay;		/* round-trip time; only for replicas */
};

struct top_frame {
	const struct pbft_nl_status *st;
	const struct pbft_health *health;
	u64 interval;
	struct {
		const char *name;
		double rate;
	} rates[TOP_RATES];
	struct pbft_nl_times times[PBFT_PHASES];
	u32 n_replicas, n_clients;	/* clients are listed only once they have sent a message */
	struct top_node replicas[PBFT_N_MAX], clients[PBFT_CLUSTER_CLIENTS_MAX];
	struct pbft_share_reports shares;	/* with the times of this interval */
};

/* Print the frame in 80 columns and at most @rows lines, but with at least two rows for nodes. */
void top_print(const struct top_frame *f, u32 rows);
void top_print_json(const struct top_frame *f);

#endif /* PBFT_TOOLS_PBFTCTL_INSPECT_TOP_H */
