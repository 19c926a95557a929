// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <linux/kernel.h>
#include <stdio.h>

#include "lib/cli/cli.h"
#include "outage.h"

const char *outage_explain(const struct outage *o)
{
	static char text[1200];

	if (o->wrong_service)
		snprintf(text, sizeof(text), "the cluster's service is not %s", o->service);
	else if (o->revoked)
		snprintf(text, sizeof(text),
			 "the key of client %u is revoked: give the gateway another key, and restart it",
			 o->id);
	else if (pbft_client_ignored(o->client))
		snprintf(text, sizeof(text),
			 "the replicas run, but ignore the key of client %u: it is revoked or replaced, unless a firewall drops UDP or the cluster still waits for a machine to join; if the machines went back to a copy from an earlier epoch, replace this gateway's cluster files by db/members/cluster.conf of a replica",
			 o->id);
	else
		snprintf(text, sizeof(text), "no quorum of replicas answers: %s",
			 pbft_client_explain(o->client, -ETIMEDOUT));
	return text;
}

void outage_answered(struct outage *o, bool wrong_service)
{
	if (wrong_service && !o->wrong_service)
		report_error("all requests fail: the cluster does not run the service %s (pbftd --service %s)",
			     o->service, o->service);
	if (o->no_quorum)
		report_error("the cluster answers again");
	o->wrong_service = wrong_service;
	o->no_quorum = false;
	o->answered_at = now_ns();
}

bool outage_revoked(struct outage *o, int err)
{
	/*
	 * The last two errors come from an epoch that lacks our key. Replicas soon stop answering a
	 * revoked key, so this state must outlast their silence.
	 */
	if (o->revoked || (err != -EKEYREVOKED && err != -ENOENT && err != -EKEYREJECTED))
		return false;
	o->revoked = true;
	report_error("all requests fail: %s", outage_explain(o));
	return true;
}

bool outage_begins(struct outage *o, u64 now)
{
	if (!o->probing || o->no_quorum || o->revoked ||
	    now <= max(o->answered_at, o->probed_at) + OUTAGE_TIME)
		return false;
	report_error("the cluster has not answered for %llu s, so requests wait or fail: %s",
		     OUTAGE_TIME / NSEC_PER_SEC, outage_explain(o));
	o->no_quorum = true;
	return true;
}
