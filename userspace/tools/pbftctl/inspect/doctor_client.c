// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: what differs if it asks as a client, and so has no replica and no daemon. */
#include "doctor.h"
#include "tools/pbftctl/common/daemons.h"

void doctor_no_answer(struct doctor *d)
{
	finding(d, PROBLEM, "no-answer", WHOLE_CLUSTER,
		"No replica answers client %u on this machine.\n%s Run pbftctl doctor on a replica's machine, which needs no key there.",
		d->s->self, probe_silence(d->v));
	unchecked(d, "cluster", "anything else, because no replica answers");
}

/* Any client can fetch a standby's report by TCP, unlike that of a voter's daemon. */
static void check_standbys(struct doctor *d, const struct pbft_cluster *c)
{
	static struct pbft_standby_report reports[PBFT_N_MAX];
	const u64 answered = ask_standbys(c, reports);

	for (u32 id = c->n_replicas; id < pbft_cluster_members(c); id++) {
		if (!(answered & BIT_ULL(id))) {
			finding(d, WARNING, "standby", id,
				"The standby, replica %u at %s, sends this machine no report by TCP.\nStart pbftd there and check the firewall, or remove it with \"pbftctl apply forget %u\".",
				id, MACHINE(c, id), id);
			continue;
		}
		doctor_standby_reads(d, id, &reports[id].report);
		doctor_own_findings(d, id, &reports[id].report);
	}
}

void doctor_as_client(struct doctor *d)
{
	if (probe_members(d->v))
		check_standbys(d, probe_members(d->v));
	else if (d->admins)
		unchecked(d, "standby", "the standbys: the membership could not be read from the cluster");
	unchecked(d, "daemons", "the daemons' services, states, files and logs, and TCP between them: only pbftctl doctor on a replica's machine sees those, and it needs no key there");
	unchecked(d, "loss", "loss, delay and large datagrams between the replicas, for the same reason");
}
