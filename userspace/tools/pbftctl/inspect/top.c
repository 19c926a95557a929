// SPDX-License-Identifier: GPL-2.0
/* pbftctl top: samples a replica repeatedly, computes rates, and handles the keyboard. */
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "top.h"

#define INTERVAL_MAX	(3600 * NSEC_PER_SEC)
#define ROWS_PLAIN	40	/* rows of output, besides replicas, if stdout is not a terminal */

/* The sort orders. The first letter of each is its key on the keyboard. */
static const char *const orders[] = { "rate", "total", "id", "delay" };

struct top {
	struct probe v;
	struct top_frame frame;
	struct pbft_cluster names;
	/* The last status query's result, which @in points into. */
	struct pbft_nl_instance *list;
	const struct pbft_nl_instance *in;
	struct pbft_nl_times times[PBFT_PHASES];
	struct pbft_share_reports shares;
	u64 at, interval;
	const char *order;
	bool once, live, quit;
	int signals;
	struct termios terminal;
};

/* ---- measuring ------------------------------------------------------------------ */

static u64 counter(const struct pbft_nl_counters *cs, const char *name)
{
	for (u32 i = 0; i < cs->count; i++)
		if (!strcmp(cs->c[i].name, name))
			return cs->c[i].value;
	return 0;
}

static u64 received(const struct pbft_nl_instance *in, u32 id)
{
	const struct pbft_nl_peer *p = peer_of(in, id);

	return p ? counter(&p->counters, "rx") : 0;
}

/* Return how much a counter has grown. If it has shrunk, the replica has restarted it from zero. */
static u64 counter_delta(u64 from, u64 to)
{
	return to < from ? to : to - from;
}

static struct top_node node_of(const struct top *t, const struct pbft_nl_instance *in,
			       const struct pbft_node *node)
{
	struct top_node n = { .id = node->id, .total = received(in, node->id), .address = "-" };
	const struct pbft_node *named = pbft_cluster_client(&t->names, node->id);

	strcpy(n.name, named ? named->name : "");
	n.rate = 1e9 * counter_delta(received(t->in, n.id), n.total) / t->frame.interval;
	if (node->endpoint.ss_family)
		pbft_endpoint_to_text(n.address, &node->endpoint);
	if (n.id < PBFT_N_MAX)
		n.delay = t->v.health.member[n.id].delay;
	return n;
}

static void compare(struct top *t, const struct pbft_nl_instance *in, u64 now)
{
	static const char *const rates[TOP_RATES] = {
		"ops", "batches", "reads", "rx_bytes", "tx_bytes",
	};
	struct top_frame *f = &t->frame;

	load_client_names(&t->names, t->v.name);
	f->st = &in->st;
	f->health = &t->v.health;
	f->interval = now - t->at;
	for (u32 i = 0; i < TOP_RATES; i++) {
		f->rates[i].name = rates[i];
		f->rates[i].rate = 1e9 *
				   counter_delta(counter(&t->in->counters, rates[i]),
						 counter(&in->counters, rates[i])) /
				   f->interval;
	}
	for (u32 p = 0; p < PBFT_PHASES; p++) {
		f->times[p].sum = counter_delta(t->times[p].sum, t->v.s.times[p].sum);
		for (u32 i = 0; i < PBFT_TIMES_BUCKETS; i++)
			f->times[p].count[i] =
				counter_delta(t->times[p].count[i], t->v.s.times[p].count[i]);
	}
	f->n_replicas = in->cluster.n_replicas;
	for (u32 i = 0; i < f->n_replicas; i++)
		f->replicas[i] = node_of(t, in, &in->cluster.replicas[i]);
	f->n_clients = 0;
	for (u32 i = 0; i < in->cluster.n_clients && f->n_clients < ARRAY_SIZE(f->clients); i++)
		if (received(in, in->cluster.clients[i].id))
			f->clients[f->n_clients++] = node_of(t, in, &in->cluster.clients[i]);
	pbft_cluster_free(&t->names);
}

/* Asking the daemon makes all daemons test their paths, so repeat it only if there are shares. */
static void sample_shares(struct top *t, const struct pbft_nl_instance *in)
{
	struct pbft_daemon_health *d = !t->in || t->shares.count ?
				       pbft_daemon_health_fetch(&in->cluster, in->st.self) : NULL;
	struct pbft_share_reports *now = &t->frame.shares;

	now->count = 0;
	if (!d)
		return;
	d->shares.count = min(d->shares.count, (u32)PBFT_SHARES_MAX);
	for (struct pbft_share_report *s = d->shares.of; s < d->shares.of + d->shares.count; s++) {
		s->role[sizeof(s->role) - 1] = '\0';
		for (const struct pbft_share_report *was = t->shares.of; was < t->shares.of + t->shares.count; was++) {
			if (strcmp(was->role, s->role))
				continue;
			now->of[now->count] = *s;
			now->of[now->count].ordered = counter_delta(was->ordered, s->ordered);
			now->of[now->count++].reads = counter_delta(was->reads, s->reads);
			break;
		}
	}
	t->shares = d->shares;
	free(d);
}

static int take_sample(struct top *t)
{
	struct pbft_nl_instance *list, *in;
	const u64 now = now_ns();

	if (pbft_nl_get(t->v.nl, NULL, &list))
		return set_failed(t->v.cmd, t->v.nl, t->v.name);
	for (in = list; in && strcmp(in->st.name, t->v.in->st.name);)
		in = in->next;
	if (in)
		sample_shares(t, in);
	if (in && t->in)
		compare(t, in, now);
	pbft_nl_instance_free(t->list);
	t->list = list;
	t->in = in;
	t->at = now;
	memcpy(t->times, t->v.s.times, sizeof(t->times));
	return in ? 0 : failed(t->v.cmd, "the instance %s is gone", t->v.name);
}

/* ---- the terminal ---------------------------------------------------------------- */

static double weight(const struct top_node *n, char key)
{
	return key == 'r' ? n->rate : key == 't' ? n->total : key == 'd' ? n->delay : 0;
}

static int by_order(const void *x, const void *y, void *order)
{
	const struct top_node *a = x, *b = y;
	const double more = weight(b, *(char *)order) - weight(a, *(char *)order);

	return more > 0 ? 1 : more < 0 ? -1 : (int)(a->id - b->id);
}

static int by_rest(const void *x, const void *y)
{
	const struct pbft_share_report *a = x, *b = y;
	const u64 first = max(a->ordered, a->reads), second = max(b->ordered, b->reads);

	return (first < second) - (first > second) ?: strcmp(a->role, b->role);
}

static void draw(struct top *t)
{
	struct top_frame *f = &t->frame;
	struct winsize size = { 0 };

	if (!f->st)
		return;
	/*
	 * Sort replicas by id, unless the user has chosen to sort by delay. Replicas send at
	 * similar rates, so sorting by rate would reorder them constantly.
	 */
	qsort_r(f->replicas, f->n_replicas, sizeof(f->replicas[0]), by_order,
		(void *)(*t->order == 'd' ? t->order : "id"));
	qsort_r(f->clients, f->n_clients, sizeof(f->clients[0]), by_order, (void *)t->order);
	qsort(f->shares.of, f->shares.count, sizeof(f->shares.of[0]), by_rest);
	if (wants_json) {
		top_print_json(f);
	} else if (t->live) {
		ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
		printf("\033[H\033[J");
		top_print(f, (size.ws_row ?: 24) - 1);
		printf("Sorted by %s. Keys: r rate, t total, i id, d delay, q quit", t->order);
	} else {
		top_print(f, ROWS_PLAIN + f->n_replicas);
		if (!t->once)
			putchar('\n');
	}
	t->quit |= fflush(stdout) || t->once;
}

/* Read keys unbuffered and without echo, and receive terminating signals through a descriptor. */
static void setup_terminal(struct top *t)
{
	static const int taken[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };
	struct termios raw = t->terminal;
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < ARRAY_SIZE(taken); i++)
		sigaddset(&set, taken[i]);
	t->signals = signalfd(-1, &set, SFD_CLOEXEC);
	if (t->signals >= 0)
		sigprocmask(SIG_BLOCK, &set, NULL);
	raw.c_lflag &= ~(ICANON | ECHO);
	raw.c_cc[VMIN] = 1;
	raw.c_cc[VSUSP] = _POSIX_VDISABLE;
	tcsetattr(STDIN_FILENO, TCSANOW, &raw);
}

static void pause_until(struct top *t, u64 end)
{
	struct pollfd p[] = { { STDIN_FILENO, POLLIN, 0 }, { t->signals, POLLIN, 0 } };
	char key = 0;

	for (u64 now; !t->quit && (now = now_ns()) < end;) {
		if (poll(p, t->live ? 2 : 0, (end - now) / NSEC_PER_MSEC + 1) <= 0)
			continue;
		t->quit = p[1].revents || read(STDIN_FILENO, &key, 1) != 1 || key == 'q';
		for (size_t i = 0; i < ARRAY_SIZE(orders); i++)
			if (key == orders[i][0])
				t->order = orders[i];
		draw(t);
	}
}

static int refresh_loop(struct top *t)
{
	int rc = take_sample(t);

	/* Keep querying during a long interval, so that the peers' reports stay current. */
	while (!rc && !t->quit) {
		pause_until(t, min_t(u64, t->at + t->interval, now_ns() + PROBE_ROUND));
		rc = probe_round(&t->v);
		if (rc || now_ns() < t->at + t->interval)
			continue;
		rc = take_sample(t);
		if (!rc)
			draw(t);
	}
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	static struct top t;
	const char *name = NULL, *order = NULL;
	const struct opt opts[] = {
		{ .name = "once", .flag = &t.once },
		{ .name = "interval", .number = &t.interval, .range = SECONDS(PROBE_ROUND, INTERVAL_MAX) },
		{ .name = "sort", .value = &order },
	};
	int rc;

	t.interval = NSEC_PER_SEC;
	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &name, 0, 1))
		return EXIT_USAGE;
	for (size_t i = 0; i < ARRAY_SIZE(orders); i++)
		if (!strcmp(order ?: orders[0], orders[i]))
			t.order = orders[i];
	if (!t.order)
		return usage_error(cmd, "--sort %s: neither rate, total, id nor delay", order);
	rc = probe_begin(&t.v, cmd, name);
	t.live = !rc && !t.once && !wants_json && isatty(STDOUT_FILENO) &&
		 !tcgetattr(STDIN_FILENO, &t.terminal);
	if (t.live)
		setup_terminal(&t);
	rc = rc ?: refresh_loop(&t);
	if (t.live) {
		tcsetattr(STDIN_FILENO, TCSANOW, &t.terminal);
		putchar('\n');
	}
	pbft_nl_instance_free(t.list);
	probe_end(&t.v);
	return rc;
}

const struct command cmd_top = {
	.name = "top",
	.args = "[NAME] [--interval SECONDS] [--sort rate|total|id|delay] [--once] [--json]",
	.summary = "Show rates, latency by phase, replicas and the busiest clients, live.",
	.help =
	"  --interval SECONDS  time between updates; default 1\n"
	"  --sort rate|total|id|delay\n"
	"                      sort clients by message rate, message total or id, or replicas\n"
	"                      by delay; on a terminal, press r, t, i or d to sort and q to\n"
	"                      quit\n"
	"  --once              measure one interval, print the table and exit\n"
	"  --json              print one JSON object per line, with durations in nanoseconds\n"
	"Clients send their requests to the primary, so query the primary to see their load.\n",
	.run = run,
};
