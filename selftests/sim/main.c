// SPDX-License-Identifier: GPL-2.0
/* pbft-sim's command line: run many seeds in several processes, or one with its transcript. */
#include <getopt.h>
#include <malloc.h>
#include <stdio.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include "check/checker.h"
#include "shrink.h"

struct args {
	struct sim_options opt;
	feature_set with;
	u64 start, seeds;
	u32 jobs, tail, stop;
	bool one, trace, check, verbose, shrink;
};

struct result {
	u64 seed, hash;
	struct sim_stats stats;
	char violation[512];
};

static void print_line(const char *line)
{
	puts(line);
}

static void run_seed(const struct args *a, u64 seed, bool tracing, bool now,
		     struct result *r)
{
	struct sim_plan plan;
	struct sim *sim = calloc(1, sizeof(*sim));

	sim_plan(&plan, seed, &a->opt);
	sim->tracing = tracing;
	sim->trace_now = now;
	sim_init(sim, seed, &plan);
	sim_run(sim);
	if (tracing && !now && sim_failed(sim))
		trace_ring_each(sim, a->tail, print_line);
	sim_free(sim);
	memset(r, 0, sizeof(*r));
	r->seed = seed;
	r->hash = prng_mix(sim->hash ^ sim->stats->events);
	r->stats = *sim->stats;
	memcpy(r->violation, sim->violation, sizeof(r->violation));
	free(sim);
}

/* ---- totals ------------------------------------------------------------- */

struct totals {
	struct sim_stats sum;
	u64 seeds, violations;
	struct sim_full full[SIM_TABLES];
	u64 full_seed[SIM_TABLES];
	u64 most_views, most_views_seed;
};

/* For each bounded table of the core, remember the run in which it was fullest. */
static void add_tables(struct totals *t, const struct result *r)
{
	u32 i;

	for (i = 0; i < SIM_TABLES; i++) {
		const struct sim_full *f = &r->stats.full[i];
		bool first = !t->full[i].bound;

		if (!f->bound || (!first && (double)f->high / (double)f->bound <=
				  (double)t->full[i].high / (double)t->full[i].bound))
			continue;
		t->full[i] = *f;
		t->full_seed[i] = r->seed;
	}
}

static void print_tables(const struct totals *t)
{
	u32 i;

	printf("nearest to their bounds:\n");
	for (i = 0; i < SIM_TABLES; i++)
		if (t->full[i].bound)
			printf("  %-30s %10llu of %10llu (seed %llu)\n", table_name(i),
			       (unsigned long long)t->full[i].high,
			       (unsigned long long)t->full[i].bound,
			       (unsigned long long)t->full_seed[i]);
}

static void add(struct totals *t, const struct result *r)
{
	const struct sim_stats *s = &r->stats;

	t->seeds++;
	t->violations += r->violation[0] != 0;
	t->sum.events += s->events;
	t->sum.batches += s->batches;
	t->sum.ops += s->ops;
	t->sum.virtual_ns += s->virtual_ns;
	t->sum.view_changes += s->view_changes;
	t->sum.crashes += s->crashes;
	t->sum.recovered += s->recovered;
	t->sum.resumed += s->resumed;
	t->sum.compactions += s->compactions;
	t->sum.old_images += s->old_images;
	t->sum.state_transfers += s->state_transfers;
	t->sum.nulls += s->nulls;
	t->sum.reads += s->reads;
	t->sum.owed += s->owed;
	t->sum.tentative += s->tentative;
	t->sum.undone += s->undone;
	t->sum.early += s->early;
	t->sum.logged += s->logged;
	t->sum.results += s->results;
	t->sum.reads_held += s->reads_held;
	t->sum.reads_cached += s->reads_cached;
	t->sum.lost += s->lost;
	t->sum.flush_cuts += s->flush_cuts;
	t->sum.bursts += s->bursts;
	t->sum.repaired += s->repaired;
	t->sum.turns += s->turns;
	t->sum.rests += s->rests;
	t->sum.changes += s->changes;
	t->sum.grown += s->grown;
	t->sum.shrunk += s->shrunk;
	t->sum.replaced += s->replaced;
	t->sum.lapsed += s->lapsed;
	t->sum.change_cuts += s->change_cuts;
	t->sum.stateless += s->stateless;
	t->sum.dropped += s->dropped;
	t->sum.passed += s->passed;
	add_tables(t, r);
	if (s->view > t->most_views) {
		t->most_views = s->view;
		t->most_views_seed = r->seed;
	}
}

static void print_totals(const struct totals *t, double seconds, double cpu)
{
	double hours = (double)t->sum.virtual_ns / 3600e9;

	seconds = seconds > 0.001 ? seconds : 0.001;
	cpu = cpu > 0.001 ? cpu : 0.001;
	printf("%llu events in %.1f s (%.0f/s), %llu batches committed (%.0f/s, %llu null), %llu operations\n",
	       (unsigned long long)t->sum.events, seconds,
	       (double)t->sum.events / seconds, (unsigned long long)t->sum.batches,
	       (double)t->sum.batches / seconds, (unsigned long long)t->sum.nulls,
	       (unsigned long long)t->sum.ops);
	printf("%.2f simulated hours: %.0f an hour of this machine, %.0f an hour of one processor's time\n",
	       hours, hours * 3600 / seconds, hours * 3600 / cpu);
	printf("%llu view changes, %llu crashes, %llu resumed by journal (%llu compactions), %llu old images recognised, %llu recoveries, %llu state transfers\n",
	       (unsigned long long)t->sum.view_changes, (unsigned long long)t->sum.crashes,
	       (unsigned long long)t->sum.resumed,
	       (unsigned long long)t->sum.compactions,
	       (unsigned long long)t->sum.old_images,
	       (unsigned long long)t->sum.recovered,
	       (unsigned long long)t->sum.state_transfers);
	printf("%llu Byzantine replicas repaired, %llu replicas faulty in their place; %llu runs until views rested\n",
	       (unsigned long long)t->sum.repaired, (unsigned long long)t->sum.turns,
	       (unsigned long long)t->sum.rests);
	printf("%llu reads without an order, %llu replies from sessions' records, %llu batches executed tentatively, %llu undone\n",
	       (unsigned long long)t->sum.reads, (unsigned long long)t->sum.owed,
	       (unsigned long long)t->sum.tentative, (unsigned long long)t->sum.undone);
	printf("%llu votes were sent before they were durable, %llu crashes may have lost some; %llu power cuts aimed at a flush\n",
	       llu(t->sum.early), llu(t->sum.lost), llu(t->sum.flush_cuts));
	printf("%llu operations done when their order was final, %llu results fetched later, %llu READs held\n",
	       (unsigned long long)t->sum.logged, (unsigned long long)t->sum.results,
	       (unsigned long long)t->sum.reads_held);
	printf("%llu READs answered from a cache\n", (unsigned long long)t->sum.reads_cached);
	printf("%llu turns to propose passed on within a view, %llu bursts held requests back\n",
	       llu(t->sum.passed), llu(t->sum.bursts));
	print_tables(t);
	printf("highest view %llu (seed %llu)\n", (unsigned long long)t->most_views,
	       (unsigned long long)t->most_views_seed);
	printf("%llu dead voters replaced by standbys, %llu READYs had lapsed when their change was final\n",
	       llu(t->sum.replaced), llu(t->sum.lapsed));
	printf("%llu changes of members (%llu to more, %llu to fewer), %llu power cuts at their steps, %llu voters began without the state, %llu batches dropped above an end\n",
	       llu(t->sum.changes), llu(t->sum.grown), llu(t->sum.shrunk), llu(t->sum.change_cuts),
	       llu(t->sum.stateless), llu(t->sum.dropped));
	printf("sim: %llu seeds, %llu violations\n", (unsigned long long)t->seeds,
	       (unsigned long long)t->violations);
}

/* Show the smallest run that still fails, with the end of its transcript. */
static void show_small(const struct args *a, const struct result *r)
{
	struct args less = *a;
	struct sim_plan plan;
	struct result again;
	u32 runs = shrink(&less.opt, r->seed, r->violation);

	printf("---- shrunk in %u runs; again by\n", runs);
	shrink_command(&less.opt, r->seed);
	sim_plan(&plan, r->seed, &less.opt);
	sim_plan_print(&plan, r->seed);
	printf("---- as a scenario:\n");
	shrink_scenario(&less.opt, r->seed);
	run_seed(&less, r->seed, true, false, &again);
	printf("---- VIOLATION, shrunk: %s\n", again.violation);
}

/* Report a violation, and run its seed again with tracing to show the transcript. */
static void show(const struct args *a, const struct result *r)
{
	struct sim_plan plan;
	struct result again;

	printf("---- VIOLATION, seed %llu: %s\n", (unsigned long long)r->seed, r->violation);
	if (a->tail) {
		sim_plan(&plan, r->seed, &a->opt);
		sim_plan_print(&plan, r->seed);
		run_seed(a, r->seed, true, false, &again);
		if (memcmp(again.violation, r->violation, sizeof(r->violation)))
			printf("NOT REPRODUCED: %s\n", again.violation[0] ? again.violation :
			       "no violation");
		else if (a->shrink)
			show_small(a, r);
	}
	fflush(stdout);
}

/* ---- many seeds -------------------------------------------------------------- */

/* Shared between the worker processes: the next seed to run, and each worker's current seed. */
struct shared {
	u64 next;
	u64 at[64];
};

/*
 * Does this seed use the features in a->with? It does if its plan differs when they are disabled.
 */
static bool wanted(const struct args *a, u64 seed)
{
	struct sim_options less = a->opt;
	struct sim_plan with, without;

	less.without |= a->with;
	sim_plan(&with, seed, &a->opt);
	sim_plan(&without, seed, &less);
	return !a->with || memcmp(&with, &without, sizeof(with));
}

static void child(const struct args *a, u32 job, int fd, struct shared *sh)
{
	struct result r, again;
	u64 i;

	while ((i = __atomic_fetch_add(&sh->next, 1, __ATOMIC_RELAXED)) < a->seeds) {
		if (!wanted(a, a->start + i))
			continue;
		sh->at[job] = a->start + i;
		run_seed(a, a->start + i, false, false, &r);
		if (a->check) {
			run_seed(a, a->start + i, false, false, &again);
			if (again.hash != r.hash && !r.violation[0])
				snprintf(r.violation, sizeof(r.violation),
					 "22 determinism: two runs differ");
		}
		if (write(fd, &r, sizeof(r)) != sizeof(r))
			_exit(1);
	}
	exit(0);
}

static double now_s(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (double)ts.tv_sec + (double)ts.tv_nsec / 1e9;
}

/* CPU time of this process and the children that it has waited for. */
static double cpu_s(void)
{
	struct rusage own, all;

	getrusage(RUSAGE_SELF, &own);
	getrusage(RUSAGE_CHILDREN, &all);
	return (double)(own.ru_utime.tv_sec + own.ru_stime.tv_sec +
			all.ru_utime.tv_sec + all.ru_stime.tv_sec) +
	       (double)(own.ru_utime.tv_usec + own.ru_stime.tv_usec +
			all.ru_utime.tv_usec + all.ru_stime.tv_usec) / 1e6;
}

#define PROGRESS_S 10

/* Print progress periodically, so that a long run shows that it is alive. */
static void progress(const struct args *a, const struct totals *t, double begin, double *printed)
{
	double now = now_s();

	if (now - *printed < PROGRESS_S)
		return;
	*printed = now;
	fprintf(stderr, "sim: %llu of %llu seeds, %llu violations, %.0f s, about %.0f s to go\n",
		(unsigned long long)t->seeds, (unsigned long long)a->seeds,
		(unsigned long long)t->violations, now - begin,
		(now - begin) / (double)t->seeds * (double)(a->seeds - t->seeds));
}

/*
 * Run the seeds in worker processes. They share one pipe, which is safe because a struct result is
 * smaller than PIPE_BUF.
 */
static int run_many(const struct args *a)
{
	struct totals t = { .seeds = 0 };
	double begin = now_s(), printed = begin;
	struct result r;
	int fds[2], status, crashed = 0;
	struct shared *sh;
	pid_t pids[64];
	u32 j;

	sh = mmap(NULL, sizeof(*sh), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (sh == MAP_FAILED || pipe(fds)) {
		perror("pbft-sim: cannot start processes");
		return 2;
	}
	fflush(stdout);
	for (j = 0; j < a->jobs; j++) {
		pids[j] = fork();
		if (!pids[j]) {
			close(fds[0]);
			child(a, j, fds[1], sh);
		}
	}
	close(fds[1]);
	while (read(fds[0], &r, sizeof(r)) == sizeof(r)) {
		add(&t, &r);
		if (r.violation[0])
			show(a, &r);
		else if (a->verbose)
			printf("seed %llu hash %016llx events %llu view %llu\n",
			       (unsigned long long)r.seed, (unsigned long long)r.hash,
			       (unsigned long long)r.stats.events,
			       (unsigned long long)r.stats.view);
		progress(a, &t, begin, &printed);
		if (a->stop && t.violations >= a->stop)
			break;
	}
	close(fds[0]);
	for (j = 0; j < a->jobs; j++) {
		if (a->stop && t.violations >= a->stop)
			kill(pids[j], SIGTERM);
		waitpid(pids[j], &status, 0);
		if (WIFSIGNALED(status) && WTERMSIG(status) != SIGTERM) {
			printf("---- CRASH, seed %llu: signal %d\n",
			       (unsigned long long)sh->at[j], WTERMSIG(status));
			crashed++;
		}
	}
	if (crashed) {
		t.violations += crashed;
	} else if (!a->stop && !a->with && t.seeds != a->seeds) {
		printf("pbft-sim: only %llu seeds ran\n", (unsigned long long)t.seeds);
		t.violations++;
	}
	print_totals(&t, now_s() - begin, cpu_s());
	return t.violations ? 1 : 0;
}

static int run_one(const struct args *a)
{
	struct totals t = { .seeds = 0 };
	double begin = now_s();
	struct sim_plan plan;
	struct result r;

	sim_plan(&plan, a->start, &a->opt);
	sim_plan_print(&plan, a->start);
	run_seed(a, a->start, a->trace || a->tail, a->trace, &r);
	add(&t, &r);
	if (r.violation[0])
		printf("---- VIOLATION, seed %llu: %s\n", (unsigned long long)r.seed,
		       r.violation);
	if (r.violation[0] && a->shrink)
		show_small(a, &r);
	printf("hash %016llx\n", (unsigned long long)r.hash);
	print_totals(&t, now_s() - begin, cpu_s());
	return t.violations ? 1 : 0;
}

/* ---- the command line ----------------------------------------------------------- */

static const char * const help =
"usage: pbft-sim [options]\n"
"  --seed S        run one seed; with --trace print everything that happens\n"
"  --seeds N       run N seeds (default 200)\n"
"  --start S       first seed (default 1)\n"
"  --replicas N    fix the number of replicas; 0: the seed chooses\n"
"  --jobs J        processes (default 2)\n"
"  --check         run every seed twice and compare\n"
"  --benign        no Byzantine replicas or clients\n"
"  --honest-clients  no Byzantine clients\n"
"  --no-memory-loss  no replica restarts without its state\n"
"  --calm          no faults but the network's own\n"
"  --crash-only    FaultModel = crash: replicas die for good, but none is Byzantine\n"
"  --weights       replicas have random weights\n"
"  --too-many      more Byzantine replicas than tolerated, which must cause violations\n"
"  --quick         short runs\n"
"  --twice         after each event set all triggers again, which must produce no\n"
"                  output. These runs do not check deadlines\n"
"  --tail N        lines of transcript shown of a violation (default 40)\n"
"  --stop V        stop after V violations\n"
"  --shrink        minimize each violation, and print the command that repeats it\n"
"  --without F,... disable these features (see --features)\n"
"  --with F,...    skip the seeds that plan none of these\n"
"  --until MS      end the faults after this time\n"
"  --ops N, --clients N  limit the operations per client, and the clients\n"
"  --features      list the faults and behaviours that can be disabled\n"
"  --verbose       a line for every seed\n";

enum {
	O_SEED = 256, O_SEEDS, O_START, O_REPLICAS, O_JOBS, O_TRACE, O_CHECK, O_BENIGN,
	O_HONEST, O_NO_MEMORY_LOSS, O_CALM, O_QUICK, O_TWICE, O_TAIL, O_STOP, O_VERBOSE, O_HELP,
	O_CRASH_ONLY, O_WEIGHTS, O_TOO_MANY,
	O_SHRINK, O_WITH, O_WITHOUT, O_UNTIL, O_OPS, O_CLIENTS, O_FEATURES
};

static const struct option options[] = {
	{ "seed", 1, NULL, O_SEED }, { "seeds", 1, NULL, O_SEEDS },
	{ "start", 1, NULL, O_START }, { "replicas", 1, NULL, O_REPLICAS },
	{ "jobs", 1, NULL, O_JOBS }, { "trace", 0, NULL, O_TRACE },
	{ "check", 0, NULL, O_CHECK }, { "benign", 0, NULL, O_BENIGN },
	{ "honest-clients", 0, NULL, O_HONEST },
	{ "no-memory-loss", 0, NULL, O_NO_MEMORY_LOSS }, { "calm", 0, NULL, O_CALM },
	{ "quick", 0, NULL, O_QUICK }, { "twice", 0, NULL, O_TWICE },
	{ "crash-only", 0, NULL, O_CRASH_ONLY }, { "weights", 0, NULL, O_WEIGHTS },
	{ "too-many", 0, NULL, O_TOO_MANY }, { "tail", 1, NULL, O_TAIL },
	{ "stop", 1, NULL, O_STOP }, { "verbose", 0, NULL, O_VERBOSE },
	{ "shrink", 0, NULL, O_SHRINK }, { "without", 1, NULL, O_WITHOUT },
	{ "until", 1, NULL, O_UNTIL }, { "ops", 1, NULL, O_OPS },
	{ "clients", 1, NULL, O_CLIENTS }, { "features", 0, NULL, O_FEATURES },
	{ "with", 1, NULL, O_WITH }, { "help", 0, NULL, O_HELP }, { NULL, 0, NULL, 0 }
};

static u64 number(const char *name, const char *s, u64 lo, u64 hi)
{
	char *end;
	unsigned long long v = strtoull(s, &end, 0);

	if (!*s || *end || v < lo || v > hi) {
		fprintf(stderr, "pbft-sim: --%s must be a number from %llu to %llu\n", name,
			(unsigned long long)lo, (unsigned long long)hi);
		exit(2);
	}
	return v;
}

static void features(const char *list, feature_set *set)
{
	const char *bad = feature_parse(list, set);

	if (bad) {
		fprintf(stderr, "pbft-sim: there is no feature '%s'; see --features\n", bad);
		exit(2);
	}
}

/* Reuse memory between seeds, to avoid page faults and to get huge pages. */
static void keep_memory(void)
{
	const size_t page = 2 << 20, size = 256 * page;
	void *heap;

	mallopt(M_MMAP_MAX, 0);
	mallopt(M_TRIM_THRESHOLD, 1 << 30);
	heap = malloc(size + page);
	if (heap)
		madvise((void *)ALIGN((uintptr_t)heap, page), size, MADV_HUGEPAGE);
	free(heap);
}

int main(int argc, char **argv)
{
	struct args a = {
		.opt = { .faults = SIM_F_ALL, .byzantine = true, .byz_clients = true },
		.start = 1, .seeds = 200, .jobs = 2, .tail = 40,
	};
	int o;

	keep_memory();
	while ((o = getopt_long(argc, argv, "", options, NULL)) != -1) {
		switch (o) {
		case O_SEED:
			a.one = true;
			a.start = number("seed", optarg, 0, U64_MAX);
			break;
		case O_SEEDS:
			a.seeds = number("seeds", optarg, 1, 1000000000);
			break;
		case O_START:
			a.start = number("start", optarg, 0, U64_MAX);
			break;
		case O_REPLICAS:
			a.opt.n = number("replicas", optarg, 0, 63);
			break;
		case O_JOBS:
			a.jobs = number("jobs", optarg, 1, 64);
			break;
		case O_TRACE:
			a.trace = true;
			break;
		case O_CHECK:
			a.check = true;
			break;
		case O_BENIGN:
			a.opt.byzantine = false;
			a.opt.byz_clients = false;
			break;
		case O_HONEST:
			a.opt.byz_clients = false;
			break;
		case O_NO_MEMORY_LOSS:
			a.opt.faults &= ~SIM_F_MEMORY;
			break;
		case O_CALM:
			a.opt.faults = 0;
			break;
		case O_CRASH_ONLY:
			a.opt.crash_only = true;
			break;
		case O_WEIGHTS:
			a.opt.weights = true;
			break;
		case O_TOO_MANY:
			a.opt.too_many = true;
			break;
		case O_QUICK:
			a.opt.short_run = true;
			break;
		case O_TWICE:
			a.opt.twice = true;
			break;
		case O_TAIL:
			a.tail = number("tail", optarg, 0, 4000);
			break;
		case O_STOP:
			a.stop = number("stop", optarg, 1, 1000000);
			break;
		case O_VERBOSE:
			a.verbose = true;
			break;
		case O_SHRINK:
			a.shrink = true;
			break;
		case O_WITH:
			features(optarg, &a.with);
			break;
		case O_WITHOUT:
			features(optarg, &a.opt.without);
			break;
		case O_UNTIL:
			a.opt.until = number("until", optarg, 1, 1000000000);
			break;
		case O_OPS:
			a.opt.ops = number("ops", optarg, 1, 1000000);
			break;
		case O_CLIENTS:
			a.opt.clients = number("clients", optarg, 1, SIM_CLIENTS_MAX);
			break;
		case O_FEATURES:
			feature_print(~(feature_set)0);
			putchar('\n');
			return 0;
		default:
			fputs(help, o == O_HELP ? stdout : stderr);
			return o == O_HELP ? 0 : 2;
		}
	}
	if (optind < argc) {
		fprintf(stderr, "pbft-sim: what is '%s'? See --help\n", argv[optind]);
		return 2;
	}
	return a.one ? run_one(&a) : run_many(&a);
}
