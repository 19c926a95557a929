// SPDX-License-Identifier: GPL-2.0
/*
 * Exchanges health reports (lib/health/daemon_report.h) between the daemons. A voter's daemon sends
 * its report through its replica, which authenticates it. A standby runs no replica, so it signs
 * its report and serves it by TCP.
 *
 * Normally reports are exchanged rarely, only to log problems. While pbftctl doctor is connected to
 * any daemon, all voters also measure the packet loss from each peer and test their TCP
 * connections.
 */
#include <unistd.h>

#include "activity.h"
#include "core/base/frag.h"
#include "lib/certificate/fetch.h"
#include "lib/log/log.h"
#include "lib/util/hex.h"
#include "pbftd/app/app.h"
#include "self_check.h"
#include "shared/release.h"

/* How long packet loss is still measured after the last connection from pbftctl doctor. */
#define ACTIVE		(1500 * NSEC_PER_MSEC)
#define ASK_EVERY	(200 * NSEC_PER_MSEC)
#define ANSWER_EVERY	(50 * NSEC_PER_MSEC)	/* least time between two answers to one peer */
/*
 * Interval between the probes that measure packet loss, in a cluster of four voters. It grows with
 * the square of the number of voters.
 */
#define PROBE_EVERY	(20 * NSEC_PER_MSEC)
/* Packet loss is not measured from fewer probes than this. */
#define PROBES_MIN	20
/* Report packet loss only if this many probes are missing; fewer may be chance or reordering. */
#define LOST_MIN	3
#define CONNECT_TIME	(700 * NSEC_PER_MSEC)	/* a slower connection counts as failed */
#define PUBLISH_EVERY	PBFT_ACTIVITY_INTERVAL

enum kind { ASK, ASK_AND_MEASURE, ANSWER, PROBE };

/* The datagram between reporters. Only an ANSWER goes on beyond @unused2. */
struct message {
	struct pbft_xfer_hdr hdr;
	u8 kind, unused1[5];
	__le32 probe;		/* the number of a PROBE */
	u8 unused2[24];
	struct pbft_daemon_report report;
	struct pbft_daemon_extra extra;
} __packed __aligned(8);
PBFT_XFER_LAYOUT(message, PBFT_XFER_LEN + sizeof(struct pbft_daemon_report) +
		 sizeof(struct pbft_daemon_extra), probe, 12, report, PBFT_XFER_LEN);

_Static_assert(sizeof(struct pbft_peer_data) + sizeof(struct message) + PBFT_MAC_LEN <=
		       PBFT_MTU_MIN,
	       "a report must fit into one datagram");

struct pbft_reporter {
	struct pbft_task *task;
	struct pbft_self_check *check;
	struct pbft_backend *backend;	/* NULL on a standby */
	struct pbft_daemon_health reports;	/* the members' last reports */
	u64 began;
	u64 received_at[PBFT_N_MAX], answered_at[PBFT_N_MAX];
	/* Until this time we assume that pbftctl doctor is still querying this daemon. */
	u64 asking_until;
	/*
	 * Measure packet loss until this time. It is measured only while pbftctl doctor is querying
	 * this or another daemon.
	 */
	u64 measuring_until;
	u64 ask_at, probe_at, connect_at;
	u32 probes;		/* sequence number of our last packet loss probe */
	struct pbft_probes {
		u32 first, last, count;
	} from[PBFT_N_MAX];
	u64 owed;		/* peers that wait for our report */
	struct pbft_cert_fetch tcp;
	u64 connecting_since;	/* when the running TCP check of the peers began, or 0 */
	u64 no_tcp;		/* peers that the last TCP check did not reach */
	/* A TCP check has finished since pbftctl doctor connected, so @no_tcp is valid. */
	bool tcp_checked;
	u64 tcp_suspect, tcp_logged;
	/*
	 * @split_seq is the last checkpoint at which we saw that no quorum agrees on the state
	 * digest. @split_logged is the last checkpoint whose disagreement we have logged.
	 */
	u64 split_seq, split_logged;
};

static struct pbft_node_config *config_of(const struct pbft_reporter *r)
{
	return r->task->d->config;
}

/* ---- measuring packet loss ------------------------------------------------------------- */

static void send_all(struct pbft_reporter *r, enum kind kind, u32 number)
{
	const struct message m = {
		PBFT_XFER_OF(r->task->datagram), .kind = kind, .probe = cpu_to_le32(number),
	};

	pbft_peers_send(r->backend, pbft_peers(r->backend), &m, PBFT_XFER_LEN);
}

static void measure(struct pbft_reporter *r, u64 now)
{
	if (now >= r->measuring_until) {
		memset(r->from, 0, sizeof(r->from));
		r->tcp_checked = false;
		r->connect_at = now;
		r->task->due = now;
	}
	r->measuring_until = now + ACTIVE;
}

/*
 * Count a received probe, a numbered message that measures packet loss. A @number far below the
 * previous one means that the sender has restarted.
 */
static void count_probe(struct pbft_probes *p, u32 number)
{
	if (!p->count || number + PROBES_MIN < p->last)
		*p = (struct pbft_probes){ .first = number };
	p->first = min(p->first, number);
	p->last = max(p->last, number);
	p->count++;
}

static u8 loss_of(const struct pbft_probes *p)
{
	const u64 sent = (u64)p->last - p->first + 1;

	if (sent < PROBES_MIN)
		return PBFT_LOSS_UNKNOWN;
	return sent < p->count + LOST_MIN ? 0 : (sent - p->count) * 100 / sent;
}

/* ---- checking TCP connections, and the reports of standbys ------------------------------ */

static void receive_standby_report(struct pbft_reporter *r, const struct pbft_cert *s, u64 now)
{
	const struct pbft_cluster *c = config_of(r)->cluster;
	struct pbft_cluster *all = malloc(sizeof(*all));
	u64 signers = 0;

	/*
	 * pbft_cert_signers() checks only voters' signatures. To check those of standbys too, give
	 * it a copy of the cluster in which every member is a voter.
	 */
	if (all) {
		*all = *c;
		all->n_replicas = pbft_cluster_members(c);
		pbft_cert_signers(s, all, &signers);
	}
	free(all);
	for_each_replica(id, signers & ~pbft_all_voters(&r->backend->voters)) {
		struct pbft_daemon_report *old = &r->reports.of[id].report;
		struct pbft_standby_report got;

		/*
		 * A standby's TCP listener is a separate thread, which keeps serving the last
		 * report even if the daemon hangs. So a report counts as a sign of life only if its
		 * timestamp has changed.
		 */
		pbft_from_hex(&got, sizeof(got), s->text);
		if (got.report.clock != old->clock)
			r->received_at[id] = now;
		*old = got.report;
		memcpy(r->reports.release[id], got.release, PBFT_RELEASE_LEN);
	}
}

static bool needs_tcp(const struct pbft_reporter *r)
{
	const struct pbft_node_config *p = config_of(r);

	return p->cluster && (pbft_has_admins(p) || p->cluster->open_clients);
}

/*
 * Log the members that were unreachable by TCP in two consecutive checks. Skip voters that do not
 * answer by UDP either, because a voter that is down is logged elsewhere.
 */
static void log_tcp(struct pbft_reporter *r, u64 now)
{
	const struct pbft_cluster *c = config_of(r)->cluster;
	const u64 again = r->no_tcp & r->tcp_suspect;
	char where[PBFT_ENDPOINT_TEXT_LEN];

	for_each_replica(id, again & ~r->tcp_logged) {
		const bool voter = id < c->n_replicas;

		if (voter && now - r->received_at[id] > ACTIVE)
			continue;
		r->tcp_logged |= BIT_ULL(id);
		pbft_node_endpoint(where, &c->replicas[id]);
		if (voter)
			pbft_log(LOG_WARNING, "replica %u answers by UDP, but not by TCP at %s: membership changes and open clients need TCP, so check the firewall",
				 id, where);
		else
			pbft_log(LOG_WARNING, "the standby, replica %u, does not answer by TCP at %s: it cannot replace a voter",
				 id, where);
	}
	r->tcp_logged &= r->no_tcp;
	r->tcp_suspect = r->no_tcp;
}

static void check_tcp(struct pbft_reporter *r, u64 now, u64 interval)
{
	const struct pbft_cluster *c = config_of(r)->cluster;
	const u64 others = U64_MAX >> (64 - pbft_cluster_members(c)) & ~BIT_ULL(r->backend->self);
	struct pbft_cert *s;

	if (!r->connecting_since && now >= r->connect_at) {
		r->connecting_since = now;
		r->connect_at = now + interval;
		pbft_cert_fetch_from(&r->tcp, c, others, pbft_cert_id(c, PBFT_STANDBY_REPORT), now);
	}
	while ((s = pbft_cert_fetch_next(&r->tcp, now))) {
		receive_standby_report(r, s, now);
		free(s);
	}
	if (r->connecting_since &&
	    (!r->tcp.open ||
	     now - r->connecting_since >= max_t(u64, CONNECT_TIME, c->cfg.t_base / 2))) {
		r->no_tcp = others & ~r->tcp.reached;
		r->tcp_checked = true;
		r->connecting_since = 0;
		pbft_cert_fetch_end(&r->tcp);
		if (now >= r->measuring_until)
			log_tcp(r, now);
	}
	r->task->due = min(r->task->due, r->connecting_since ? now + PROBE_EVERY : r->connect_at);
}

/*
 * Publish a standby's health report. Anybody can fetch it, so leave out what this member logged
 * while it was a voter, because those lines may contain clients' data.
 */
static void publish(struct pbft_reporter *r, u64 now)
{
	struct pbft_node_config *p = config_of(r);
	char text[2 * sizeof(struct pbft_standby_report) + 1];
	const struct pbft_digest none = { 0 };
	struct pbft_daemon_report report = { 0 };
	struct pbft_cert *s;

	r->task->due = now + PUBLISH_EVERY;
	if (!p->self) {
		pbft_activity_renew(r->task->d->activity, &report);
		return;
	}
	pbft_self_check(r->check, &report, r->began, now);
	memset(report.state, 0, sizeof(report.state));
	memset(report.loss, PBFT_LOSS_UNKNOWN, sizeof(report.loss));
	/*
	 * Report which voters we cannot reach by TCP. No separate test is needed, because the
	 * membership manager already connects to all members every second.
	 */
	if (now - r->began > PBFT_OVERDUE) {
		report.flags |= cpu_to_le32(PBFT_DF_TCP_CHECKED);
		report.no_tcp = cpu_to_le64(pbft_all_voters(PBFT_VOTERS(&p->cluster->cfg)) &
					    ~r->check->manager->epoch_cert.ask.reached);
	}
	pbft_activity_renew(r->task->d->activity, &report);
	pbft_to_hex(text, &(struct pbft_standby_report){ report, PBFT_RELEASE }, sizeof(text) / 2);
	s = pbft_cert_new(pbft_cert_id(p->cluster, PBFT_STANDBY_REPORT), NULL, &none, text);
	if (s && !pbft_cert_sign(s, p->self->id, p->key))
		pbft_node_publish(p, s);
	free(s);
}

/* ---- exchanging reports between voters -------------------------------------------------- */

static void own_report(struct pbft_reporter *r, struct pbft_daemon_report *report, u64 now)
{
	pbft_self_check(r->check, report, 0, now);
	for (u32 id = 0; id < PBFT_N_MAX; id++)
		report->loss[id] = loss_of(&r->from[id]);
	if (r->tcp_checked) {
		report->flags |= cpu_to_le32(PBFT_DF_TCP_CHECKED);
		report->no_tcp = cpu_to_le64(r->no_tcp);
	}
}

static void answer(struct pbft_reporter *r, u32 peer, u64 now)
{
	struct message m = { PBFT_XFER_OF(r->task->datagram), .kind = ANSWER };

	if (now - r->answered_at[peer] < ANSWER_EVERY)
		return;
	r->answered_at[peer] = now;
	own_report(r, &m.report, now);
	m.extra = pbft_self_check_extra(r->check);
	pbft_peers_send(r->backend, BIT_ULL(peer), &m, sizeof(m));
}

static void receive(struct pbft_task *t, u32 peer, const struct pbft_xfer_hdr *h, u32 len)
{
	struct pbft_reporter *r = t->state;
	const u64 now = now_ns();
	struct message m = { 0 };

	memcpy(&m, h, min_t(size_t, len, sizeof(m)));
	if (m.kind == ASK_AND_MEASURE)
		measure(r, now);
	/*
	 * Defer the answer to the event loop, because building our report may call into the
	 * backend, and this function runs in one of the backend's callbacks.
	 */
	if (m.kind == ASK || m.kind == ASK_AND_MEASURE) {
		r->owed |= BIT_ULL(peer);
		t->due = now;
	} else if (m.kind == PROBE) {
		count_probe(&r->from[peer], le32_to_cpu(m.probe));
	} else if (m.kind == ANSWER && len >= offsetof(struct message, extra)) {
		r->reports.of[peer].report = m.report;
		r->reports.extra[peer] = m.extra;
		r->received_at[peer] = now;
	}
}

/*
 * Log when the replicas' state digests differ so that no quorum agrees. The protocol does not
 * detect this: a replica learns that its state is wrong from a checkpoint certificate with another
 * digest, and without a quorum there is no certificate.
 */
static void log_split(struct pbft_reporter *r, u64 now, u64 interval)
{
	const u32 self = r->backend->self;
	struct pbft_states states;
	u64 fresh = BIT_ULL(self);
	char text[600];

	own_report(r, &r->reports.of[self].report, now);
	for_each_replica(id, pbft_peers(r->backend))
		fresh |= (u64)(now - r->received_at[id] < 2 * interval) << id;
	if (!pbft_states_differ(&r->reports, fresh, &states) || states.seq == r->split_logged ||
	    pbft_is_quorum(&r->backend->voters, states.group[0]))
		return;
	if (states.seq == r->split_seq) {
		r->split_logged = states.seq;
		pbft_log(LOG_ERR, "the replicas' states differ after batch %llu: %s; no checkpoint becomes stable until a quorum agrees, so check that all replicas run the same deterministic service",
			 (unsigned long long)states.seq,
			 pbft_states_text(text, sizeof(text), &states));
	}
	r->split_seq = states.seq;
}

static int run(struct pbft_task *t, u64 now)
{
	struct pbft_reporter *r = t->state;
	u64 idle_interval, n;

	if (!r->backend) {
		publish(r, now);
		return 0;
	}
	n = r->backend->voters.n;
	idle_interval = pbft_health_interval(n) * PBFT_HEALTH_IDLE_FACTOR / 2;
	for_each_replica(id, r->owed)
		answer(r, id, now);
	r->owed = 0;
	if (now >= r->ask_at) {
		const bool asked = now < r->asking_until;

		log_split(r, now, idle_interval);
		send_all(r, asked ? ASK_AND_MEASURE : ASK, 0);
		r->ask_at = now + (asked ? ASK_EVERY : idle_interval);
	}
	t->due = r->ask_at;
	if (now < r->measuring_until) {
		if (now >= r->probe_at) {
			send_all(r, PROBE, ++r->probes);
			r->probe_at = now + PROBE_EVERY * max_t(u64, n * n / 16, 1);
		}
		t->due = min(t->due, r->probe_at);
	}
	if (needs_tcp(r))
		check_tcp(r, now, now < r->measuring_until ? PUBLISH_EVERY : idle_interval);
	return 0;
}

/* ---- pbftctl doctor --------------------------------------------------------------------- */

static void send_reports(struct pbft_reporter *r, int fd, u64 now)
{
	const struct pbft_cluster *c = config_of(r)->cluster;
	struct pbft_daemon_health *s = &r->reports;
	const u32 self = r->backend->self;

	own_report(r, &s->of[self].report, now);
	s->extra[self] = pbft_self_check_extra(r->check);
	r->received_at[self] = now;
	s->size = offsetof(struct pbft_daemon_health, release);
	s->voters = r->backend->voters.n;
	s->members = c ? pbft_cluster_members(c) : s->voters;
	s->replaces = c && c->replace_after;
	for (u32 id = 0; id < s->members; id++) {
		s->of[id].age = r->received_at[id] ? now - r->received_at[id] : U64_MAX;
		if (c)
			pbft_node_endpoint(s->of[id].endpoint, &c->replicas[id]);
	}
	if (r->task->d->app)
		pbft_app_report_shares(r->task->d->app, &s->shares);
	send(fd, s, sizeof(*s), MSG_NOSIGNAL | MSG_DONTWAIT);
}

/*
 * Answer only root and the daemon's own user, because the reports include log lines, which may
 * contain data from the replicated state.
 */
static bool serve(struct pbft_task *t)
{
	struct pbft_reporter *r = t->state;
	const int fd = accept4(t->fd, NULL, NULL, SOCK_CLOEXEC);
	const u64 now = now_ns();
	struct ucred peer;
	socklen_t len = sizeof(peer);

	if (fd < 0)
		return false;
	if (!getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) &&
	    (!peer.uid || peer.uid == geteuid())) {
		if (now >= r->asking_until) {
			r->ask_at = now;
			t->due = now;
		}
		r->asking_until = now + ACTIVE;
		measure(r, now);
		send_reports(r, fd, now);
	}
	close(fd);
	return false;
}

static void open_socket(struct pbft_task *t, struct pbft_backend *b)
{
	struct pbft_nl_instance *in = b->ops->instance(b);
	struct sockaddr_un addr;

	t->fd = in ? socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;
	if (t->fd >= 0 && (bind(t->fd, (void *)&addr,
				pbft_daemon_socket(&addr, &in->cluster, b->self)) ||
			   listen(t->fd, SOMAXCONN))) {
		pbft_log(LOG_NOTICE, "cannot listen on the socket @%s, so \"pbftctl doctor\" on this machine cannot query the daemon: %s",
			 addr.sun_path + 1, strerror(errno));
		close(t->fd);
		t->fd = -1;
	}
	pbft_nl_instance_free(in);
}

static int begin(struct pbft_task *t)
{
	struct pbft_backend *b = t->d->backend;
	struct pbft_reporter *r = t->state;

	r->task = t;
	r->check = t->d->check;
	r->check->store = t->d->store;
	r->backend = b;
	r->began = now_ns();
	if (!b)
		return 0;
	r->ask_at = r->began + PBFT_OVERDUE;
	r->connect_at = r->ask_at;
	open_socket(t, b);
	return 0;
}

static void end(struct pbft_task *t)
{
	struct pbft_reporter *r = t->state;

	if (t->fd >= 0)
		close(t->fd);
	pbft_cert_fetch_end(&r->tcp);
}

const struct pbft_task_ops pbft_reporter_task = {
	.size = sizeof(struct pbft_reporter), .begin = begin, .run = run, .serve = serve,
	.receive = receive, .end = end,
};
