// SPDX-License-Identifier: GPL-2.0
/* Exports a replica's status as metrics. Their names are a stable interface: only add new ones. */
#include <inttypes.h>

#include "core/base/pace.h"
#include "activity.h"
#include "lib/health/daemon_report.h"
#include "lib/health/diagnose.h"
#include "lib/netlink/netlink.h"
#include "metrics.h"
#include "pbftd/app/app.h"

struct page {
	FILE *f;
	bool open_metrics;
};

/*
 * Print a metric's HELP and TYPE lines. In these lines a counter's name ends with "_total" in
 * Prometheus's format, but not in OpenMetrics.
 */
static void family(const struct page *p, const char *name, const char *type, const char *help)
{
	const char *ending = !p->open_metrics && !strcmp(type, "counter") ? "_total" : "";

	fprintf(p->f, "# HELP pbft_%s%s %s\n# TYPE pbft_%s%s %s\n", name, ending, help, name, ending,
		type);
}

static void gauge(const struct page *p, const char *name, double value, const char *help)
{
	family(p, name, "gauge", help);
	fprintf(p->f, "pbft_%s %.15g\n", name, value);
}

static void counter(const struct page *p, const char *name, u64 value, const char *help)
{
	family(p, name, "counter", help);
	fprintf(p->f, "pbft_%s_total %" PRIu64 "\n", name, value);
}

const char *pbft_why_unready(const struct pbft_nl_instance *in, const struct pbft_health_query *s,
			     bool *undecided)
{
	struct pbft_diagnosis d;

	if (!in || in->st.state != PBFT_STATE_UP)
		return "No replica runs here: the daemon starts, stands by, or waits for the others to join.\n";
	pbft_diagnosis(s, &(struct pbft_start){ 0 }, &d);
	if (d.kind == PBFT_DIAG_STALLED)
		return "The disk of the replica's journal or database has stalled: pbftctl doctor names it.\n";
	if (!pbft_nl_is_synced(&in->st))
		return "The replica is catching up, or has other settings than its peers.\n";
	if (in->st.flags & (PBFT_F_MUTE | PBFT_F_ASKING))
		return "The replica does not vote yet.\n";
	if (in->st.flags & PBFT_F_PENDING)
		return "A view change is pending.\n";
	if (!pbft_health_progressing(s, s->self))
		return "The replica has not committed a batch recently.\n";
	if (!d.counts)
		return "The replica does not count for all of its peers: pbftctl doctor names the cause.\n";
	*undecided = REPORTED(s, s->self, since_commit) >= REPORTED(s, s->self, since);
	return NULL;
}

static bool is_ready(const struct pbft_nl_instance *in, const struct pbft_health_query *s)
{
	bool undecided = false;

	return !pbft_why_unready(in, s, &undecided) && !undecided;
}

static void print_state(const struct page *p, const struct pbft_nl_instance *in,
			const struct pbft_health_query *s)
{
	const struct pbft_report *own = &s->seen[s->self].report;
	const struct pbft_config *cfg = &in->cluster.cfg;
	char release[sizeof(own->release) + 1];
	const u32 self = s->self;

	family(p, "replica_info", "gauge", "Which replica this is.");
	fprintf(p->f, "pbft_replica_info{cluster=\"0x%016" PRIx64 "\",epoch=\"%u\",replica=\"%u\",kind=\"%s\",version=\"%s\"} 1\n",
		cfg->cluster, cfg->epoch, self, pbft_reports_flag(s, self, PBFT_RPF_KERNEL) ? "kernel" : "user",
		pbft_health_text(release, own->release, sizeof(own->release)));
	gauge(p, "replicas", s->n, "Replicas in the cluster.");
	gauge(p, "quorum", PBFT_VOTERS(cfg)->quorum, "The weight that must take part.");
	gauge(p, "weight", PBFT_VOTERS(cfg)->weight[self], "The weight of this replica; 1 unless Weight is set.");
	gauge(p, "voting", pbft_reports_flag(s, self, PBFT_RPF_VOTES), "1 if the replica votes.");
	gauge(p, "ready", is_ready(in, s), "1 if it votes, keeps up and reaches a quorum, as for /readyz.");
	gauge(p, "stopped", pbft_reports_flag(s, self, PBFT_RPF_STOPPED), "1 if it has stopped itself.");
	gauge(p, "fetching", pbft_reports_flag(s, self, PBFT_RPF_FETCHING), "1 while it fetches a state.");
	gauge(p, "settings_differ", !!in->st.differs[0], "1 if a peer has other settings.");
	gauge(p, "view", in->st.view, "The view that it is in, or waits for.");
	gauge(p, "last_stable", in->st.stable, "The stable checkpoint.");
	gauge(p, "last_committed", in->st.committed, "The last batch that is committed.");
	gauge(p, "last_executed", in->st.head.seq, "The last batch that is executed.");
	gauge(p, "since_commit_seconds", REPORTED(s, self, since_commit) / 1e9, "Time since the last commit.");
	gauge(p, "heartbeat_seconds", cfg->t_heartbeat / 1e9, "Interval at which an idle cluster commits.");
	gauge(p, "pending_requests", in->st.pending, "Requests waiting to be ordered.");
	gauge(p, "memory_bytes", in->st.memory, "Memory of requests and batches.");
	gauge(p, "key_generation", in->st.key_id, "Generation of its keys; 255 is the last.");
	if (!REPORTED(s, self, state_limit))
		return;
	gauge(p, "state_bytes", REPORTED(s, self, state_bytes), "Size of the keys and values.");
	gauge(p, "state_limit_bytes", REPORTED(s, self, state_limit), "Limit on the size of the keys and values.");
	gauge(p, "disk_free_bytes", REPORTED(s, self, disk_free), "Free space on the disk of the database.");
}

static void print_replaced(const struct page *p, const struct pbft_health_query *s)
{
	const struct pbft_report_replaced *r = pbft_reported_replacement(s, s->self);

	family(p, "slow_proposer_age_seconds", "gauge", "Time since the last slow proposer was replaced.");
	if (r)
		fprintf(p->f, "pbft_slow_proposer_age_seconds{proposer=\"%u\",cause=\"%s\"} %.3f\n",
			le32_to_cpu(r->replica), pbft_slowness_name(r->cause), le64_to_cpu(r->age) / 1e9);
}

static void print_journal(const struct page *p, const struct pbft_nl_journal *j)
{
	if (j->mode == PBFT_JOURNAL_NONE)
		return;
	gauge(p, "journal_size_bytes", j->size, "Size of the journal.");
	gauge(p, "journal_used_bytes", j->used, "Bytes of the journal in use.");
	counter(p, "journal_written_bytes", j->bytes, "Bytes written to the journal.");
	counter(p, "journal_compactions", j->compactions, "Number of journal compactions.");
}

static const char *counter_help(const char *name)
{
	static const char *const rows[][2] = {
#define COUNTER(field, help) { #field, help }
#include "core/base/counters.h"
		,
#define USER(field, help) { #field, help },
#define STAT(id, field, help) USER(field, help)
#include "shared/host_counters.h"
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (!strcmp(rows[i][0], name))
			return rows[i][1];
	return "A counter of a newer module, which this daemon does not know.";
}

static void print_counters(const struct page *p, const struct pbft_nl_counters *cs)
{
	static const char drop[] = "drop_";
	const struct pbft_nl_counter *c;

	/* "gso" and "gro" are flags, not counters. */
	for (c = cs->c; c < cs->c + cs->count; c++)
		if (strncmp(c->name, drop, strlen(drop)) && strcmp(c->name, "gso") &&
		    strcmp(c->name, "gro"))
			counter(p, c->name, c->value, counter_help(c->name));
	family(p, "dropped", "counter", "Datagrams that were dropped; late votes are normal.");
	for (c = cs->c; c < cs->c + cs->count; c++)
		if (!strncmp(c->name, drop, strlen(drop)))
			fprintf(p->f, "pbft_dropped_total{reason=\"%s\"} %" PRIu64 "\n",
				c->name + strlen(drop), c->value);
}

static void print_times(const struct page *p, const struct pbft_health_query *s)
{
	family(p, "phase_seconds", "histogram", "Duration of a batch's phases and of journal flushes.");
	for (u32 phase = 0; phase < PBFT_PHASES; phase++) {
		const struct pbft_nl_times *t = &s->times[phase];
		const char *name = pbft_phase_name(phase);
		u64 count = 0;

		for (u32 i = 0; i < PBFT_TIMES_BUCKETS; i++) {
			char limit[24] = "+Inf";

			if (i < PBFT_TIMES_BUCKETS - 1)
				snprintf(limit, sizeof(limit), "%.9g", (1u << i) / 1e6);
			count += t->count[i];
			fprintf(p->f, "pbft_phase_seconds_bucket{phase=\"%s\",le=\"%s\"} %" PRIu64 "\n",
				name, limit, count);
		}
		fprintf(p->f, "pbft_phase_seconds_count{phase=\"%s\"} %" PRIu64 "\n", name, count);
		fprintf(p->f, "pbft_phase_seconds_sum{phase=\"%s\"} %.9f\n", name, t->sum / 1e9);
	}
}

static void print_peers(const struct page *p, const struct pbft_health_query *s)
{
	const u64 others = U64_MAX >> (64 - s->n) & ~BIT_ULL(s->self);
	u64 answered = 0;

	family(p, "peer_silence_seconds", "gauge", "Time since the last message from the peer.");
	for_each_replica(i, others) {
		fprintf(p->f, "pbft_peer_silence_seconds{peer=\"%u\"} %.3f\n", i,
			le32_to_cpu(s->seen[s->self].report.heard[i]) / 1e3);
		answered |= (u64)!!s->seen[i].is.authentic << i;
	}
	family(p, "peer_delay_seconds", "gauge", "Round-trip time of the peer's last answer.");
	for_each_replica(i, answered)
		fprintf(p->f, "pbft_peer_delay_seconds{peer=\"%u\"} %.6f\n", i, s->seen[i].is.delay / 1e9);
	family(p, "peer_clock_ahead_seconds", "gauge", "How far the peer's clock was ahead at its last answer.");
	for_each_replica(i, answered)
		fprintf(p->f, "pbft_peer_clock_ahead_seconds{peer=\"%u\"} %.6f\n", i,
			s->seen[i].is.clock_ahead / 1e9);
}

/* A counter of a peer is omitted while it is 0, and by a module that predates it. */
static u64 peer_counter(const struct pbft_nl_instance *in, u32 id, const char *name)
{
	for (const struct pbft_nl_peer *peer = in->peers; peer < in->peers + in->n_peers; peer++)
		for (u32 i = 0; peer->id == id && i < peer->counters.count; i++)
			if (!strcmp(peer->counters.c[i].name, name))
				return peer->counters.c[i].value;
	return 0;
}

static void evidence(const struct page *p, u32 peer, const char *kind, u64 value)
{
	fprintf(p->f, "pbft_peer_evidence_total{peer=\"%u\",kind=\"%s\"} %" PRIu64 "\n", peer, kind,
		value);
}

static void print_evidence(const struct page *p, const struct pbft_nl_instance *in,
			   const struct pbft_xfer_stats *transfer)
{
	family(p, "peer_evidence", "counter",
	       "Contradictory votes, wrong checkpoint digests and forged pages from the peer.");
	for (u32 i = 0; i < in->cluster.cfg.n; i++) {
		if (i == in->st.self)
			continue;
		evidence(p, i, "vote", peer_counter(in, i, "contradictions"));
		evidence(p, i, "checkpoint", peer_counter(in, i, "wrong_checkpoints"));
		evidence(p, i, "page", transfer->forged[i]);
	}
}

/* A role's name has no character that a label must escape. */
static void print_shares(const struct page *p, struct pbft_app *app)
{
	struct pbft_share_reports s;

	pbft_app_report_shares(app, &s);
	family(p, "role_share_ratio", "gauge", "The part of the time to which the role is limited.");
	for (u32 i = 0; i < s.count; i++)
		fprintf(p->f, "pbft_role_share_ratio{role=\"%s\"} %g\n", s.of[i].role, s.of[i].percent / 100.0);
	family(p, "role_held_seconds", "counter", "Time for which its share has made the role rest.");
	for (u32 i = 0; i < s.count; i++)
		fprintf(p->f, "pbft_role_held_seconds_total{role=\"%s\",kind=\"ordered\"} %.6f\n"
			"pbft_role_held_seconds_total{role=\"%s\",kind=\"read\"} %.6f\n",
			s.of[i].role, s.of[i].ordered / 1e9, s.of[i].role, s.of[i].reads / 1e9);
}

static bool print_replica(const struct page *p, const struct daemon *d)
{
	struct pbft_backend *b = d->backend;
	struct pbft_nl_instance *in;
	struct pbft_health_query s;

	in = b && d->app && b->ops->query_health(b, &s, true) ? b->ops->instance(b) : NULL;
	if (!in)
		return false;
	print_state(p, in, &s);
	print_replaced(p, &s);
	print_journal(p, &in->journal);
	print_counters(p, &in->counters);
	print_times(p, &s);
	print_peers(p, &s);
	print_evidence(p, in, pbft_app_xfer_stats(d->app));
	print_shares(p, d->app);
	pbft_nl_instance_free(in);
	return true;
}

bool pbft_metrics_print(FILE *f, const struct daemon *d, u64 started, bool open_metrics)
{
	const bool standby = !d->backend && d->activity->record.kind == PBFT_STANDS_BY;
	const struct page p = { f, open_metrics };

	if (!standby && !print_replica(&p, d))
		return false;
	gauge(&p, "standby", standby, "1 on a standby, which has no metrics of a replica.");
	/* This has the name that the client libraries of Prometheus give it. */
	fprintf(f, "# HELP process_start_time_seconds The start, in seconds since 1970.\n"
		"# TYPE process_start_time_seconds gauge\nprocess_start_time_seconds %.3f\n",
		started / 1e9);
	if (open_metrics)
		fputs("# EOF\n", f);
	return true;
}
