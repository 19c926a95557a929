// SPDX-License-Identifier: GPL-2.0
#include "lib/util/number.h"
#include "backend.h"
#include "lib/log/log.h"

#define REPEAT_AFTER	(600 * NSEC_PER_SEC)
#define IGNORED_MAX	4	/* unanswered health queries in a row before we log a warning */

/* ---- clients whose messages are dropped -------------------------------------------- */

static const char *refusal(u8 drop)
{
	switch (drop) {
	case PBFT_DROP_VERSION:
		return "it uses another version of the protocol";
	case PBFT_DROP_CLUSTER:
		return "its cluster file has another cluster Id";
	case PBFT_DROP_EPOCH:
		return "its cluster file has another Epoch";
	case PBFT_DROP_PLAINTEXT:
		return "its cluster file lacks Encrypt = yes";
	case PBFT_DROP_ENCRYPTED:
		return "its cluster file has Encrypt = yes, unlike that of this replica";
	case PBFT_DROP_SENDER:
		return "the cluster file of this replica does not list it";
	case PBFT_DROP_KEY:
		return "it uses an old or unknown generation of its keys";
	}
	return "authentication fails; compare Mac, PublicKeys and Endpoints in the cluster files";
}

/*
 * Log why our replica drops a client's messages. Anybody can trigger this with forged messages, so
 * log at most PBFT_CLIENTS_LOGGED lines per REPEAT_AFTER.
 */
static void log_client(struct pbft_mismatch *m, const struct pbft_report *own, u64 now)
{
	const u32 id = le32_to_cpu(own->client);
	const bool is_member = id > PBFT_MEMBER_IDS;
	int unused = -1;

	if (!pbft_refuses_client(own) || (is_member && own->client_drop == PBFT_DROP_EPOCH))
		return;
	for (int i = 0; i < PBFT_CLIENTS_LOGGED; i++) {
		if (!m->clients[i].at || now - m->clients[i].at > REPEAT_AFTER)
			unused = i;
		else if (m->clients[i].id == id && m->clients[i].drop == own->client_drop)
			return;
	}
	if (unused < 0)
		return;
	m->clients[unused].id = id;
	m->clients[unused].drop = own->client_drop;
	m->clients[unused].at = now;
	if (is_member)
		pbft_log(LOG_NOTICE, "dropping messages from the daemon of the machine with Serial = %u: %s",
			 id - PBFT_MEMBER_IDS, refusal(own->client_drop));
	else
		pbft_log(LOG_WARNING, "dropping messages from client %u: %s", id,
			 refusal(own->client_drop));
}

/* ---- settings that differ between replicas ----------------------------------------- */

/*
 * Log the settings in which replica @id differs from us. Log each only once per replica, because a
 * Byzantine replica could flood the log by changing its values.
 */
static void log_settings(struct pbft_mismatch *m, const struct pbft_health_query *s, u32 id)
{
	char theirs[PBFT_TIME_TEXT_LEN], ours[PBFT_TIME_TEXT_LEN];

	for (u32 i = 0; i < PBFT_SETTINGS; i++) {
		if (!pbft_setting_may_differ(i) || !pbft_setting_name(i) ||
		    m->settings[id] & BIT(i) ||
		    REPORTED(s, id, setting[i]) == REPORTED(s, s->self, setting[i]))
			continue;
		m->settings[id] |= BIT(i);
		pbft_log(LOG_NOTICE,
			 "replica %u has %s = %s, but this replica has %s: different values of this setting can cause needless view changes",
			 id, pbft_setting_name(i), pbft_reported_text(theirs, s, id, i),
			 pbft_reported_text(ours, s, s->self, i));
	}
}

void pbft_mismatch_check(struct pbft_mismatch *m, const struct pbft_health_query *s, u64 now)
{
	const u64 others = pbft_health_answered(s) & ~BIT_ULL(s->self);

	log_client(m, &s->seen[s->self].report, now);
	for_each_replica(i, others)
		log_settings(m, s, i);
}

/* ---- peers that do not answer at their endpoints ----------------------------------- */

/*
 * Log that replica @id sends to us but never answers our queries, which suggests that we have a
 * wrong endpoint for it. Comparing its source address would prove nothing, because a multihomed or
 * NATed machine sends from an address that it does not listen on.
 */
static void log_unreachable(struct pbft_backend *b, u32 id)
{
	struct pbft_nl_instance *in = b->ops->instance(b);
	char endpoint[PBFT_ENDPOINT_TEXT_LEN] = "its endpoint";

	if (in && id < in->cluster.n_replicas && in->cluster.replicas[id].endpoint_len)
		pbft_endpoint_to_text(endpoint, &in->cluster.replicas[id].endpoint);
	pbft_nl_instance_free(in);
	pbft_log(LOG_WARNING,
		 "replica %u is running but does not answer at %s: it listens on another address (compare its Endpoint in the cluster files), or a firewall drops our messages",
		 id, endpoint);
}

bool pbft_mismatch_queried(struct pbft_mismatch *m, struct pbft_backend *b,
			   const struct pbft_health_query *s, u64 age)
{
	bool suspect = false;

	for (u32 i = 0; i < s->n; i++) {
		const bool answered = s->seen[i].is.age < age;

		if (answered && m->ignored[i] == IGNORED_MAX)
			pbft_log(LOG_NOTICE, "replica %u answers again", i);
		/*
		 * Count a query as unanswered only if we do receive other messages from the peer,
		 * and its release is new enough to answer health queries.
		 */
		if (answered || i == s->self || !pbft_health_receives(s, s->self, i) ||
		    REPORTED(s, s->self, older) & BIT_ULL(i)) {
			m->ignored[i] = 0;
			continue;
		}
		suspect = true;
		if (pbft_health_rx_age(s, s->self, i) < age && m->ignored[i] < IGNORED_MAX &&
		    ++m->ignored[i] == IGNORED_MAX)
			log_unreachable(b, i);
	}
	return suspect;
}
