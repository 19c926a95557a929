// SPDX-License-Identifier: GPL-2.0
/* Analyzes the REPORTs of a health query: which replicas take part, and whether that is enough. */
#include "lib/config/setting.h"
#include "query.h"

u64 pbft_health_answered(const struct pbft_health_query *s)
{
	u64 set = 0;

	for (u32 i = 0; i < s->n; i++)
		if (s->seen[i].is.authentic && s->seen[i].is.age < PBFT_OVERDUE)
			set |= BIT_ULL(i);
	return set;
}

static u64 reported_at(const struct pbft_health_query *s, u32 id, size_t at)
{
	return le64_to_cpu(*(const __le64 *)((const char *)&s->seen[id].report + at));
}

u64 pbft_health_rx_age(const struct pbft_health_query *s, u32 by, u32 id)
{
	return le32_to_cpu(s->seen[by].report.heard[id]) * NSEC_PER_MSEC;
}

/*
 * Has replica @by recently received a message from replica @id? Allow 20 status intervals of
 * silence, because an idle replica sends a STATUS message only once in eight intervals.
 */
bool pbft_health_receives(const struct pbft_health_query *s, u32 by, u32 id)
{
	const u64 idle = 20 * REPORTED(s, by, setting[PBFT_SET_STATUS_INTERVAL]);

	return pbft_health_rx_age(s, by, id) < max_t(u64, PBFT_OVERDUE, idle);
}

u64 pbft_health_receivers(const struct pbft_health_query *s, u32 id)
{
	const u64 others = pbft_health_answered(s) & ~BIT_ULL(id);
	u64 set = 0;

	for_each_replica(i, others)
		set |= (u64)pbft_health_receives(s, i, id) << i;
	return set;
}

u64 pbft_health_reporters(const struct pbft_health_query *s, size_t at, u32 id)
{
	const u64 others = pbft_health_answered(s) & ~BIT_ULL(id);
	u64 set = 0;

	for_each_replica(i, others)
		set |= (reported_at(s, i, at) >> id & 1) << i;
	return set;
}

u32 pbft_health_plurality(const struct pbft_health_query *s, size_t at)
{
	const u64 answered = pbft_health_answered(s);
	u32 best = 0, most = 0;

	for_each_replica(i, answered) {
		u32 same = 0;

		for_each_replica(j, answered)
			same += reported_at(s, i, at) == reported_at(s, j, at);
		if (same > most) {
			most = same;
			best = i;
		}
	}
	return best;
}

bool pbft_health_progressing(const struct pbft_health_query *s, u32 id)
{
	return REPORTED(s, id, since_commit) <
	       REPORTED(s, id, setting[PBFT_SET_HEARTBEAT]) + PBFT_OVERDUE;
}

/* A slow disk may take its usual time, but no more than Timeout of that is allowed for. */
bool pbft_journal_has_stalled(const struct pbft_health_query *s, u32 id)
{
	const u64 usual = REPORTED(s, id, flush);

	return max_t(u64, REPORTED(s, id, flushing), usual) >
	       min_t(u64, usual, REPORTED(s, id, setting[PBFT_SET_TIMEOUT])) + PBFT_OVERDUE;
}

bool pbft_daemon_has_stalled(const struct pbft_health_query *s, u32 id)
{
	return REPORTED(s, id, waits) > PBFT_OVERDUE;
}

bool pbft_replica_has_stalled(const struct pbft_health_query *s, u32 id)
{
	return pbft_journal_has_stalled(s, id) || pbft_daemon_has_stalled(s, id);
}

bool pbft_setting_may_differ(enum pbft_setting which)
{
	return which == PBFT_SET_CLIENTS || which > PBFT_SET_READ_ONLY;
}

const char *pbft_setting_name(enum pbft_setting which)
{
	const struct pbft_setting_info *k = pbft_setting_by_index(which);

	return k ? k->name : NULL;
}

const char *pbft_reported_text(char *text, const struct pbft_health_query *s, u32 id,
			       enum pbft_setting which)
{
	const struct pbft_setting_info *k = pbft_setting_by_index(which);

	return pbft_value_text(text, k ? k->kind : PBFT_VALUE_NUMBER, REPORTED(s, id, setting[which]));
}

const char *pbft_health_text(char *out, const char *text, size_t size)
{
	size_t i;

	for (i = 0; i < size && text[i]; i++)
		out[i] = text[i] >= ' ' && text[i] <= '~' ? text[i] : '?';
	out[i] = 0;
	return out;
}

const char *pbft_phase_name(enum pbft_nl_phase phase)
{
	static const char *const names[PBFT_PHASES] = { "prepare", "commit", "execute", "flush" };

	return names[phase];
}

static const char *const turns[PBFT_TURN_MAX + 1] = {
	"0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15",
};

static const char *const no_yes[] = { "no", "yes" };

const struct pbft_flag_setting pbft_flag_setting[] = {
	{ "FaultModel", PBFT_RPF_CRASH_ONLY, pbft_fault_models },
	{ "Turn", PBFT_TURN_MAX << PBFT_RPF_TURN, turns },
	{ "OpenClients", PBFT_RPF_OPEN, no_yes },
	{ 0 }
};

const char *pbft_health_flag_value(const struct pbft_health_query *s, u32 id,
				   const struct pbft_flag_setting *f)
{
	return f->words[(le16_to_cpu(s->seen[id].report.flags) & f->mask) >> __ffs64(f->mask)];
}

u32 pbft_health_flag_plurality(const struct pbft_health_query *s, const struct pbft_flag_setting *f)
{
	const u64 answered = pbft_health_answered(s);
	u32 most = 0, usual = 0;

	for_each_replica(i, answered) {
		u32 same = 0;

		for_each_replica(j, answered)
			same += j <= i &&
				pbft_health_flag_value(s, j, f) == pbft_health_flag_value(s, i, f);
		if (same > most) {
			most = same;
			usual = i;
		}
	}
	return usual;
}

const char *pbft_health_sum_fields(const struct pbft_health_query *s, u32 a, u32 b)
{
	return pbft_reports_flag(s, a, PBFT_RPF_WEIGHTED) ||
			       pbft_reports_flag(s, b, PBFT_RPF_WEIGHTED) ?
		       "Weight or PublicKey" :
		       "PublicKey";
}

/* ---- the state of each replica, and of the whole cluster -------------------------- */

static bool differs(const struct pbft_health_query *s, u32 id)
{
	for (u32 i = 0; i < PBFT_SETTINGS; i++)
		if (!pbft_setting_may_differ(i) && REPORTED(s, id, setting[i]) !=
		    REPORTED(s, pbft_health_plurality(s, REPORTED_AT(setting[i])), setting[i]))
			return true;
	for (const struct pbft_flag_setting *f = pbft_flag_setting; f->name; f++)
		if (pbft_health_flag_value(s, id, f) !=
		    pbft_health_flag_value(s, pbft_health_flag_plurality(s, f), f))
			return true;
	return false;
}

/* Do messages get from replica @by to replica @id and back, according to the REPORT of @by? */
static bool reaches(const struct pbft_health_query *s, u32 by, u32 id)
{
	return by != id && pbft_health_receives(s, by, id) &&
	       !(REPORTED(s, by, unanswered) & BIT_ULL(id));
}

static enum pbft_member_state state_by_others(const struct pbft_health_query *s, u32 id)
{
	const u64 answered = pbft_health_answered(s);
	u32 count = 0;

	for_each_replica(i, answered)
		count += reaches(s, i, id);
	return 2 * count > (u32)hweight64(answered) ? PBFT_MEMBER_HEARD : PBFT_MEMBER_SILENT;
}

static enum pbft_member_state state_by_itself(const struct pbft_health_query *s, u32 id)
{
	bool alone = true;

	for (u32 i = 0; i < s->n; i++)
		alone &= !reaches(s, id, i);
	if (pbft_reports_flag(s, id, PBFT_RPF_STOPPED))
		return PBFT_MEMBER_STOPPED;
	if (alone)
		return PBFT_MEMBER_CUT_OFF;
	if (differs(s, id))
		return PBFT_MEMBER_DIFFERS;
	if (!pbft_reports_flag(s, id, PBFT_RPF_VOTES))
		return PBFT_MEMBER_MUTE;
	if (!pbft_reports_flag(s, id, PBFT_RPF_BOUND))
		return PBFT_MEMBER_NO_DAEMON;
	if (pbft_replica_has_stalled(s, id))
		return PBFT_MEMBER_STUCK;
	if (pbft_reports_flag(s, id, PBFT_RPF_FETCHING))
		return PBFT_MEMBER_FETCHING;
	return pbft_reports_flag(s, id, PBFT_RPF_PENDING) ? PBFT_MEMBER_VIEW_CHANGE :
							    PBFT_MEMBER_VOTING;
}

static void member_of(const struct pbft_health_query *s, u32 id, struct pbft_member *m)
{
	const struct pbft_seen *seen = &s->seen[id];
	const u64 answered = pbft_health_answered(s);

	m->answered = answered >> id & 1;
	if (!m->answered) {
		m->state = state_by_others(s, id);
		m->heard = U64_MAX;
		for_each_replica(i, answered)
			m->heard = min_t(u64, m->heard,
					 pbft_health_rx_age(s, i, id) + s->seen[i].is.age);
		return;
	}
	m->state = state_by_itself(s, id);
	m->heard = seen->is.age;
	m->delay = seen->is.delay;
	m->since = REPORTED(s, id, since);
	m->view = REPORTED(s, id, hdr.view);
	m->committed = REPORTED(s, id, committed);
	m->executed = REPORTED(s, id, executed);
	m->state_bytes = REPORTED(s, id, state_bytes);
	m->state_limit = REPORTED(s, id, state_limit);
	m->disk_free = REPORTED(s, id, disk_free);
	m->flush = REPORTED(s, id, flush);
	m->kernel = pbft_reports_flag(s, id, PBFT_RPF_KERNEL);
	pbft_health_text(m->release, seen->report.release, sizeof(seen->report.release));
}

static u64 members_taking_part(const struct pbft_health *h)
{
	u64 set = 0;

	for (u32 i = 0; i < h->replicas; i++)
		if (h->member[i].state == PBFT_MEMBER_VOTING || h->member[i].state == PBFT_MEMBER_HEARD)
			set |= BIT_ULL(i);
	return set;
}

void pbft_health_discount(struct pbft_health *h, const struct pbft_cluster *c, u64 faulty)
{
	const struct pbft_voters *v = PBFT_VOTERS(&c->cfg);
	const u64 sound = members_taking_part(h) & ~faulty;
	const u32 faults = v->faults - min(v->faults, pbft_weight(v, faulty));

	h->spare = h->works && pbft_is_quorum(v, sound) ?
		   pbft_any_within(v, sound, min(pbft_weight(v, sound) - v->quorum, faults)) : 0;
}

void pbft_health_summarize(const struct pbft_health_query *s, const struct pbft_cluster *c,
			   struct pbft_health *h)
{
	const struct pbft_voters *v = PBFT_VOTERS(&c->cfg);
	char where[PBFT_ENDPOINT_TEXT_LEN];
	u64 taking_part, moving = 0;

	memset(h, 0, sizeof(*h));
	h->replicas = s->n;
	h->quorum = pbft_any_within(v, pbft_all_voters(v), v->quorum - 1) + 1;
	for (u32 i = 0; i < s->n; i++) {
		struct pbft_member *m = &h->member[i];

		snprintf(m->address, sizeof(m->address), "%.*s", (int)sizeof(m->address) - 1,
			 pbft_node_endpoint(where, &c->replicas[i]));
		member_of(s, i, m);
		moving |= (u64)(m->answered && pbft_health_progressing(s, i)) << i;
	}
	taking_part = members_taking_part(h);
	h->taking_part = hweight64(taking_part);
	h->weight_total = v->total;
	h->weight_quorum = v->quorum;
	h->weight_taking_part = pbft_weight(v, taking_part);
	h->works = pbft_is_quorum(v, taking_part) &&
		   (moving == pbft_health_answered(s) || pbft_has_survivor(v, moving));
	pbft_health_discount(h, c, 0);
}
