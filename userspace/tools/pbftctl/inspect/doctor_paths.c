// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: checks the connectivity between replicas. */
#include <inttypes.h>

#include "core/base/subclient.h"
#include "doctor.h"
#include "lib/health/diagnose.h"

/* The fewest rounds of health queries from which loss is estimated. */
#define ROUNDS_FOR_LOSS	20
/* A machine's key is valid for one epoch, so neither its bundle nor a backup can bring it back. */
#define REPLACE	"If it is lost, or its key is from an earlier epoch, replace it with \"pbftctl invite MACHINE --replace %u\"."

static const char *address(const struct doctor *d, u32 id)
{
	return d->v->health.member[id].address;
}

/*
 * Explain why the MACs of replica @id fail verification at the local replica. The health report of
 * @id cannot be authenticated either, but its contents may still show the cause.
 */
static void not_authentic(struct doctor *d, u32 id)
{
	const struct pbft_health_query *s = d->s;
	const u64 listed = pbft_key_checksum(id, d->v->cluster->replicas[id].public_key);
	const bool hint = s->seen[id].is.age < PBFT_OVERDUE;
	const bool keys = hint && REPORTED(s, id, own_key) && REPORTED(s, s->self, own_key);

	if (hint && strcmp(REPORTED_TEXT(d->s, id, mac), REPORTED_TEXT(d->s, s->self, mac)))
		finding(d, PROBLEM, "setting", id, "Replica %u has Mac = %s, replica %u has %s.\n" SAME_FILE,
			id, REPORTED_TEXT(d->s, id, mac), s->self, REPORTED_TEXT(d->s, s->self, mac));
	else if (keys && REPORTED(s, id, own_key) != listed)
		finding(d, PROBLEM, "key", id,
			"The key of replica %u does not match its PublicKey in the cluster file of replica %u.\nCompare that with what pbftctl pubkey prints for its private key.",
			id, s->self);
	else if (keys && REPORTED(s, id, replica_keys) != REPORTED(s, s->self, replica_keys))
		finding(d, PROBLEM, "key", id,
			"The key of replica %u does not match its PublicKey in the cluster file of replica %u.\n" SAME_FILE,
			s->self, id);
	else
		finding(d, PROBLEM, "key", id,
			"Replica %u refuses the messages of replica %u: a key or the Mac does not match.\n" SAME_FILE,
			s->self, id);
}

static void other_epoch(struct doctor *d, u32 id, u32 theirs)
{
	const u32 ours = d->v->cluster->cfg.epoch, behind = theirs < ours ? id : d->s->self;

	if (d->admins)
		finding(d, PROBLEM, "setting", id,
			"Replica %u has Epoch = %u, replica %u has %u.\nReplica %u fetches the new epoch by TCP: check the firewall, and run pbftctl doctor there. " REPLACE,
			id, theirs, d->s->self, ours, behind, behind);
	else
		finding(d, PROBLEM, "setting", id,
			"Replica %u has Epoch = %u, replica %u has %u.\n" SAME_FILE, id, theirs,
			d->s->self, ours);
}

/* Report that replica @id is silent. @fmt continues the sentence after its name and address. */
__attribute__((format(printf, 3, 4)))
static void report_silent(struct doctor *d, u32 id, const char *fmt, ...)
{
	const struct pbft_health *h = &d->v->health;
	char how[256], replace[sizeof(REPLACE) + 16] = "";
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(how, sizeof(how), fmt, ap);
	va_end(ap);
	/* A replacement is a change of the membership, which needs a quorum. */
	if (d->admins && h->weight_taking_part >= h->weight_quorum)
		snprintf(replace, sizeof(replace), " " REPLACE, id);
	finding(d, PROBLEM, "silent", id,
		"Replica %u at %s %s.\nIt is down, unreachable, or hangs, as when its disk has stalled: read its log, and run pbftctl doctor there.%s",
		id, address(d, id), how, replace);
}

static void refused_here(struct doctor *d, u32 id)
{
	const struct pbft_nl_seen *is = &d->s->seen[id].is;
	const struct pbft_nl_peer *p = peer_of(d->v->in, id);

	switch (is->refused) {
	case PBFT_DROP_EPOCH:
		other_epoch(d, id, is->epoch);
		break;
	case PBFT_DROP_CLUSTER:
		finding(d, PROBLEM, "setting", id,
			"Replica %u has another cluster Id than replica %u.\n" SAME_FILE, id, d->s->self);
		break;
	case PBFT_DROP_VERSION:
		finding(d, PROBLEM, "version", id,
			"Replica %u uses another version of the protocol.\nInstall the same release there.",
			id);
		break;
	case PBFT_DROP_PLAINTEXT:
		finding(d, PROBLEM, "setting", id,
			"Replica %u has Encrypt = no, replica %u has yes.\n" SAME_FILE, id, d->s->self);
		break;
	case PBFT_DROP_ENCRYPTED:
		finding(d, PROBLEM, "setting", id,
			"Replica %u has Encrypt = yes, replica %u has no.\n" SAME_FILE, id, d->s->self);
		break;
	case PBFT_DROP_KEY:
		finding(d, PROBLEM, "generation", id,
			"Replica %u uses an old generation of its keys, as after the loss of its database.\nRun pbftctl rotate-key NAME %u there.",
			id, p ? p->key_id : 0);
		break;
	default:
		not_authentic(d, id);
	}
}

static void report_unreachable(struct doctor *d, u32 blamed, u64 from, u64 to)
{
	finding(d, PROBLEM, "unreachable", blamed,
		"Nothing from %s reaches %s.\nCheck firewalls and routes for UDP in this direction, and the Endpoints in the sender's cluster file.",
		REPLICAS(from), REPLICAS(to));
}

/* Check that the others receive what @id sends. Return true if they do. */
static bool check_outbound(struct doctor *d, u32 id)
{
	const u64 receivers = pbft_health_receivers(d->s, id);
	const u64 cut_off = d->answered & ~BIT_ULL(id) & ~receivers;
	const u64 refusing = cut_off & pbft_health_reporters(d->s, REPORTED_AT(refused), id);
	const u64 ago = d->v->health.member[id].heard;

	if (refusing & d->here)
		refused_here(d, id);
	else if (refusing)
		finding(d, PROBLEM, "key", id,
			"The messages of replica %u are refused by %s: a key does not match.\nRun pbftctl doctor on replica %u to find out whose.",
			id, REPLICAS(refusing), pbft_next_replica(refusing, 0));
	else if (!receivers && !(d->answered & BIT_ULL(id)))
		report_silent(d, id, "has been silent since %s, for %s",
			      timestamp_text(clock_ns(CLOCK_REALTIME) - ago).s, duration_text(ago).s);
	else if (cut_off)
		report_unreachable(d, id, BIT_ULL(id), cut_off);
	return !cut_off;
}

/*
 * Explain why replica @id does not answer our health queries, although all replicas receive its
 * other messages.
 */
static void check_inbound(struct doctor *d, u32 id)
{
	const u64 timed_out = pbft_health_reporters(d->s, REPORTED_AT(unanswered), id);
	const bool runs = d->v->health.member[id].heard < min_t(u64, now_ns() - d->v->began, 2 * NSEC_PER_SEC);

	if (runs && (d->here || timed_out))
		report_unreachable(d, id, timed_out | d->here, BIT_ULL(id));
	else if (runs)
		finding(d, WARNING, "no-answer", id,
			"Replica %u at %s does not answer this machine, although its messages reach the other replicas.\nCheck firewalls and routes for UDP from here, and run pbftctl doctor there. If it answers no client, it has failed.",
			id, address(d, id));
	else
		report_silent(d, id, "does not answer, and its last message came %s ago",
			      duration_text(d->v->health.member[id].heard).s);
}

static void check_large_datagrams(struct doctor *d, u32 id)
{
	const u64 mtu = REPORTED(d->s, id, setting[PBFT_SET_MTU]);
	u64 from = 0;

	/* Skip senders whose Mtu setting differs from that of @id. That is reported separately. */
	for_each_replica(i, REPORTED(d->s, id, small_only) & d->answered)
		from |= (u64)(REPORTED(d->s, i, setting[PBFT_SET_MTU]) == mtu) << i;
	if (from)
		finding(d, PROBLEM, "large", id,
			"Large datagrams from %s do not reach replica %u, though small ones do.\nThe path must carry %" PRIu64 " bytes of UDP: check its MTU and firewalls, or lower Mtu %s.",
			REPLICAS(from), id, mtu, SET_BY(d, "Mtu=BYTES"));
}

static void check_link_quality(struct doctor *d, u32 id)
{
	const u64 delay = d->v->of[id].delay, timeout = d->v->cluster->cfg.t_base;
	const u32 asked = d->v->rounds - 1 - min_t(u64, delay / PROBE_ROUND, d->v->rounds - 1);

	if (delay > timeout / 4)
		finding(d, WARNING, "delay", id,
			"A message takes %s to replica %u and back, and Timeout is only %s.\nCheck the network and the load there, or raise Timeout %s.",
			duration_text(delay).s, id, duration_text(timeout).s,
			SET_BY(d, "Timeout=TIME"));
	if (!(d->lossy & BIT_ULL(id)) && asked >= ROUNDS_FOR_LOSS &&
	    d->v->of[id].answers < asked * 4 / 5)
		finding(d, WARNING, "loss", id,
			"Replica %u has answered only %u of %u health queries.\nThe network loses datagrams, or that machine is overloaded or has just started.",
			id, d->v->of[id].answers, asked);
}

static void refused_client(struct doctor *d, u32 client, u64 by, const char *why)
{
	const struct pbft_cluster *c = d->v->cluster;
	const bool admins = d->admins;
	const bool listed = pbft_cluster_client(c, client);

	if (admins && client > PBFT_MEMBER_IDS && !listed)
		finding(d, WARNING, "former-member", WHOLE_CLUSTER,
			"A machine that is no longer a member still runs, and is refused by %s. It had Serial = %u.\nStop and disable its pbftd.",
			REPLICAS(by), client - PBFT_MEMBER_IDS);
	else if (admins && client > PBFT_MEMBER_IDS)
		finding(d, WARNING, "member", WHOLE_CLUSTER,
			"The daemon of the member with Serial = %u is refused by %s: %s.\nIt may have missed an epoch change, which it fetches by TCP: check the firewall between it and the voters. If this lasts, read its log.",
			client - PBFT_MEMBER_IDS, REPLICAS(by), why);
	else
		finding(d, WARNING, "client", WHOLE_CLUSTER, "Client %u is refused by %s: %s.\n%s",
			listed ? client : pbft_subclient_owner(client), REPLICAS(by), why,
			admins ? "Stop it if it was revoked. Otherwise give it the cluster file that pbftctl members writes, and its present key. If the machines went back to a copy, take db/members/cluster.conf of a replica." :
			"Give it and the replicas the same cluster file; pbftctl reload makes a replica read it.");
}

/* Report one finding per rejected client, listing all replicas that reject its messages. */
static void clients(struct doctor *d)
{
	u64 left = d->answered;

	for_each_replica(i, left) {
		const struct pbft_report *m = &d->s->seen[i].report;
		const char *why = "its key does not match its PublicKey there, or it uses a different Mac";
		u64 by = 0;

		for_each_replica(j, left)
			by |= (u64)(d->s->seen[j].report.client == m->client) << j;
		left &= ~by;
		if (m->client_drop == PBFT_DROP_SENDER)
			why = "the cluster file there has no such client";
		else if (m->client_drop == PBFT_DROP_EPOCH)
			why = "it has another Epoch";
		else if (m->client_drop == PBFT_DROP_CLUSTER)
			why = "it has another cluster Id";
		else if (m->client_drop == PBFT_DROP_VERSION)
			why = "it uses another version of the protocol";
		else if (m->client_drop == PBFT_DROP_PLAINTEXT)
			why = "it lacks Encrypt = yes";
		else if (m->client_drop == PBFT_DROP_ENCRYPTED)
			why = "it has Encrypt = yes, unlike the cluster";
		if (pbft_refuses_client(m))
			refused_client(d, le32_to_cpu(m->client), by, why);
	}
}

/*
 * Report a single finding if no other replica answers our health query, because the fault may be
 * local. Return true if we reported it. Do not report it if the silence may have another cause: we
 * reject some replica's messages, or some replica runs a release without health reports.
 */
static bool check_isolated(struct doctor *d)
{
	const u32 self = d->s->self;
	u64 heard = 0, ago = U64_MAX;

	if (d->answered & d->others || REPORTED(d->s, self, refused))
		return false;
	for_each_replica(i, d->others) {
		heard |= (u64)!!pbft_health_receivers(d->s, i) << i;
		ago = min_t(u64, ago, d->v->health.member[i].heard);
	}
	if (heard == d->others)
		report_unreachable(d, self, BIT_ULL(self), heard);
	else if (!heard)
		finding(d, PROBLEM, "alone", self,
			"This replica has received nothing from %s for %s.\nThey are all down, or UDP to %s does not arrive: check the firewall here.",
			REPLICAS(d->others), duration_text(ago).s, address(d, self));
	return heard == d->others || !heard;
}

void doctor_paths(struct doctor *d)
{
	clients(d);
	if (d->here && check_isolated(d))
		return;
	for (u32 i = 0; i < d->s->n; i++)
		if (check_outbound(d, i) && !(d->answered & BIT_ULL(i)))
			check_inbound(d, i);
	for_each_replica(i, d->answered)
		check_large_datagrams(d, i);
	/* The paths of a client do not matter to the cluster. */
	for_each_replica(i, d->here ? d->answered & d->others : 0)
		check_link_quality(d, i);
}
