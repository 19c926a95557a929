// SPDX-License-Identifier: GPL-2.0
/*
 * Builds this replica's REPORT and stores those of its peers. See monitor.h.
 *
 * A query is as long as its answer, so replaying one from a spoofed address amplifies nothing.
 */
#include "core/internal.h"
#include "core/base/frag.h"
#include "monitor.h"

#define MS		1000000ULL
#define ASK_EVERY	(100 * MS)
/* Our REPORT lists failed health queries only for this long after we last queried our peers. */
#define QUERY_DURATION	(3000 * MS)
/*
 * How long our health report lists a sender whose messages we rejected. An unanswered client
 * repeats its HELLO every 10 s, which keeps it listed.
 */
#define REFUSED_FOR	(15000 * MS)
/* We report a problem with a peer after this many health queries in a row have failed. */
#define MISSES		4

_Static_assert(sizeof(struct pbft_report) + PBFT_MAC_LEN <= PBFT_MTU_MIN, "a report must fit into one datagram");

/* Time since @at. @at may be later than @now, because the host may have read its clock again. */
static u64 age(u64 now, u64 at)
{
	return at && now > at ? now - at : 0;
}

static bool within(u64 now, u64 at, u64 ns)
{
	return at && age(now, at) < ns;
}

/* ---- our REPORT ----------------------------------------------------------- */

static void put_text(char *to, size_t size, const char *text)
{
	if (text)
		memcpy(to, text, strnlen(text, size));
}

#define CORE(key, kind, field, flags, json, description, attr, report) { report, c->cfg.field },
#define HOST(...)
#define DAEMON(...)

static void put_settings(struct pbft_report *m, const struct pbft_host_info *r,
			 const struct pbft_core *c)
{
	const struct {
		enum pbft_setting index;
		u64 value;
	} all[] = {
#include "core/base/settings.h"
		{ PBFT_SET_REPLICAS, c->n },
		{ PBFT_SET_CLIENTS, c->client_count },
		{ PBFT_SET_MTU, r->mtu },
		{ PBFT_SET_RECOVERY, r->recovery },
	};
	u64 replicas = r->replica_keys;
	u32 i;

	for (i = 0; i < c->n; i++)
		replicas += pbft_weight_checksum(i, c->voters.weight[i]);
	for (i = 0; i < ARRAY_SIZE(all); i++)
		if (all[i].index != PBFT_SET_NONE)
			m->setting[all[i].index] = cpu_to_le64(all[i].value);
	m->own_key = cpu_to_le64(r->own_key);
	m->replica_keys = cpu_to_le64(replicas);
	m->client_keys = cpu_to_le64(r->client_keys);
	put_text(m->release, sizeof(m->release), r->release);
	put_text(m->mac, sizeof(m->mac), r->mac);
}

static void put_peers(struct pbft_report *m, const struct pbft_monitor *w,
		      const struct pbft_core *c, u64 now)
{
	bool asking = within(now, max(w->asked[0], w->asked[1]), QUERY_DURATION);
	u32 i;

	for (i = 0; i < w->n; i++) {
		const struct pbft_monitor_peer *p = &w->peer[i];
		__le64 bit = cpu_to_le64(BIT_ULL(i));

		if (i == w->self)
			continue;
		m->heard[i] = cpu_to_le32(min_t(u64, age(now, p->heard) / MS, U32_MAX));
		if (asking && p->unanswered >= MISSES)
			m->unanswered |= bit;
		if (within(now, p->refused, REFUSED_FOR))
			m->refused |= bit;
		if (asking && p->small >= MISSES)
			m->small_only |= bit;
		/*
		 * Detect a peer whose release is too old to send health REPORTs. Such a release
		 * also lacks the flag PBFT_STF_EARLY, so look for a peer whose STATUS did not set
		 * that flag.
		 */
		if (c->peers[i].status_at && !c->peers[i].early)
			m->older |= bit;
		if (within(now, p->faulty, c->cfg.t_max))
			m->faulty |= bit;
	}
	if (w->client && within(now, w->client_at, REFUSED_FOR)) {
		m->client = cpu_to_le32(w->client);
		m->client_drop = w->client_drop;
	}
}

static u16 flags_of(const struct pbft_monitor *w, const struct pbft_core *c)
{
	return w->votes * PBFT_RPF_VOTES | c->pending * PBFT_RPF_PENDING |
	       c->rollback.waits * PBFT_RPF_ASKING | c->stopped * PBFT_RPF_STOPPED |
	       c->bound * PBFT_RPF_BOUND | c->fetching * PBFT_RPF_FETCHING |
	       c->repairing * PBFT_RPF_REPAIRING | c->cfg.early * PBFT_RPF_DURABLE |
	       w->host_info.kernel * PBFT_RPF_KERNEL | c->cfg.turn << PBFT_RPF_TURN |
	       c->cfg.crash_only * PBFT_RPF_CRASH_ONLY | w->host_info.open * PBFT_RPF_OPEN |
	       pbft_weighted(&c->voters) * PBFT_RPF_WEIGHTED;
}

/*
 * Return for how long the application has been unresponsive. We expect three things from it: the
 * results of each committed batch, each checkpoint, and, after its first storage usage report, a
 * new report every PBFT_USAGE_INTERVAL.
 */
static u64 app_overdue(const struct pbft_monitor *w, u64 now)
{
	u64 usage_late = w->usage_at ? age(now, w->usage_at + PBFT_USAGE_INTERVAL) : 0;
	u64 checkpoint_late = age(now, pbft_monitor_checkpoint_due(w));
	u64 late = max(usage_late, checkpoint_late);

	return max(late, age(now, w->executed_at));
}

static void put_replacement(struct pbft_report *m, const struct pbft_replacement *r, u64 now)
{
	m->replaced.cause = r->cause;
	m->replaced.replica = cpu_to_le32(r->replica);
	m->replaced.age = cpu_to_le64(age(now, r->at));
	m->replaced.took = cpu_to_le64(r->took);
	m->replaced.allowance = cpu_to_le64(r->allowance);
}

static void write_report(struct pbft_report *m, u32 len, struct pbft_monitor *w,
			 const struct pbft_core *c, u64 now)
{
	pbft_monitor_sample(w, c, now);
	memset(m, 0, len);
	pbft_wire_header(&m->hdr, &c->wire, PBFT_REPORT, len, c->self, c->view, 0);
	m->flags = cpu_to_le16(flags_of(w, c));
	m->clock = cpu_to_le64(now + c->wall_offset);
	m->since = cpu_to_le64(age(now, w->votes_at));
	m->since_commit = cpu_to_le64(age(now, w->committed_at));
	m->waits = cpu_to_le64(app_overdue(w, now));
	m->flush = cpu_to_le64(pbft_monitor_flush_time(w, now));
	m->flushing = cpu_to_le64(age(now, w->flush_at ?: w->write_at));
	m->h = cpu_to_le64(c->h);
	m->committed = cpu_to_le64(c->last_committed);
	m->executed = cpu_to_le64(c->executed.seq);
	m->state_bytes = cpu_to_le64(w->usage.state_bytes);
	m->state_limit = cpu_to_le64(w->usage.state_limit);
	m->disk_free = cpu_to_le64(w->usage.disk_free);
	if (c->stopped)
		put_text(m->reason, sizeof(m->reason), c->reason);
	else
		put_replacement(m, &c->pace.last, now);
	put_settings(m, &w->host_info, c);
	put_peers(m, w, c, now);
}

static struct pbft_buf *build_report(struct pbft_monitor *w, const struct pbft_core *c, u64 now,
				     u8 kind, u64 seq)
{
	struct pbft_report *m;
	u32 large = w->host_info.mtu - w->host_info.overhead - PBFT_MAC_LEN;
	u32 len = kind == PBFT_REPORT_LARGE ? large : sizeof(*m);
	struct pbft_buf *buf = pbft_buf_alloc(len);

	if (!buf)
		return NULL;
	buf->len = len;
	m = (void *)buf->data;
	write_report(m, len, w, c, now);
	m->hdr.seq = cpu_to_le64(seq);
	m->kind = kind;
	return buf;
}

/*
 * Return a random offset, chosen at startup. A health query's sequence number is its send time plus
 * this offset, so that an answer from before a restart matches no current query.
 */
static u64 salt(const struct pbft_monitor *w)
{
	return w->host_info.random >> 2;
}

static void query_all(struct pbft_monitor *w, const struct pbft_core *c, u64 now, u8 kind,
		      struct pbft_reports *out)
{
	u64 *asked = &w->asked[kind == PBFT_REPORT_QUERY];
	u32 i;

	if (within(now, *asked, ASK_EVERY))
		return;
	*asked = now;
	out->all[0] = build_report(w, c, now, PBFT_REPORT_LARGE, 0);
	out->all[1] = build_report(w, c, now, kind, now + salt(w));
	for (i = 0; i < w->n; i++)
		w->peer[i].unanswered += w->peer[i].unanswered < MISSES;
}

void pbft_report_query(struct pbft_monitor *w, const struct pbft_core *c, u64 now,
		       struct pbft_reports *out)
{
	query_all(w, c, now, PBFT_REPORT_QUERY, out);
}

/* ---- peers' REPORTs ------------------------------------------------------- */

static void store_report(struct pbft_monitor *w, const struct pbft_core *c, u64 now,
			 const struct pbft_report *m, bool authentic)
{
	struct pbft_monitor_peer *p = &w->peer[le32_to_cpu(m->hdr.sender)];
	u64 asked = le64_to_cpu(m->hdr.seq) - salt(w);

	if (asked <= p->last_query || asked > max(w->asked[0], w->asked[1]))
		return;
	if (authentic) {
		p->last_query = asked;
		p->unanswered = 0;
	} else if (p->unanswered < MISSES) {
		return;		/* do not let an unauthenticated report replace an authentic one */
	}
	p->report = *m;
	p->answered = now;
	p->seen.authentic = authentic;
	p->seen.delay = age(now, asked);
	p->seen.clock_ahead = le64_to_cpu(m->clock) - (asked + p->seen.delay / 2 + c->wall_offset);
}

void pbft_report_recv(struct pbft_monitor *w, const struct pbft_core *c, u64 now,
		      const struct pbft_report *m, struct pbft_reports *out)
{
	bool asks = m->kind == PBFT_REPORT_QUERY || m->kind == PBFT_REPORT_ASK;
	u32 from = le32_to_cpu(m->hdr.sender);

	pbft_monitor_received(w, now, from);
	if (asks)
		out->answer = build_report(w, c, now, PBFT_REPORT_ANSWER, le64_to_cpu(m->hdr.seq));
	if (from >= w->n && out->answer && pbft_share_holds_back(c, from, now)) {
		struct pbft_report *answer = (struct pbft_report *)out->answer->data;

		answer->client = 0;
		answer->client_drop = PBFT_REPORT_HELD_BACK;
	}
	if (from >= w->n)
		return;
	w->peer[from].small += asks && w->peer[from].small < MISSES;
	if (m->kind == PBFT_REPORT_LARGE)
		w->peer[from].small = 0;
	else if (m->kind == PBFT_REPORT_QUERY)
		query_all(w, c, now, PBFT_REPORT_ASK, out);
	else if (m->kind == PBFT_REPORT_ANSWER)
		store_report(w, c, now, m, true);
}

/*
 * Handle a datagram that we dropped for reason @drop. It may be a health REPORT: two replicas that
 * reject each other's messages still exchange REPORTs, between their configured addresses. Such a
 * REPORT cannot be authenticated, but it shows an operator which setting or key differs.
 */
void pbft_report_refused(struct pbft_monitor *w, const struct pbft_core *c, u64 now,
			 const struct pbft_hdr *h, u32 len, enum pbft_drop drop,
			 struct pbft_reports *out)
{
	const struct pbft_report *m = (const void *)h;
	u32 from = le32_to_cpu(h->sender);
	struct pbft_monitor_peer *p;

	if (from >= PBFT_CLIENT_ID_MIN) {
		w->client = from;
		w->client_drop = drop;
		w->client_at = now;
	}
	if (from >= w->n || from == w->self)
		return;
	p = &w->peer[from];
	p->refused = now;
	p->seen.refused = drop;
	p->seen.epoch = le32_to_cpu(h->epoch);
	if (h->type != PBFT_REPORT || len < sizeof(*m) + PBFT_MAC_LEN ||
	    h->version != PBFT_WIRE_VERSION)
		return;
	if (m->kind == PBFT_REPORT_ANSWER)
		store_report(w, c, now, m, false);
	if (m->kind != PBFT_REPORT_QUERY || within(now, p->hinted, ASK_EVERY))
		return;
	p->hinted = now;
	out->answer = build_report(w, c, now, PBFT_REPORT_ANSWER, le64_to_cpu(h->seq));
}

void pbft_report_seen(struct pbft_monitor *w, const struct pbft_core *c, u64 now, u32 id, void *out)
{
	struct pbft_monitor_peer *p = &w->peer[id];

	if (id == w->self) {
		write_report(&p->report, sizeof(p->report), w, c, now);
		p->answered = now;
		p->seen.authentic = true;
	}
	p->seen.age = p->answered ? age(now, p->answered) : U64_MAX;
	if (!within(now, p->refused, REFUSED_FOR))
		p->seen.refused = 0;
	memcpy(out, &p->seen, sizeof(p->seen));
	memcpy((u8 *)out + sizeof(p->seen), &p->report, sizeof(p->report));
}
