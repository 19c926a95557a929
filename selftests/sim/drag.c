// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-sim-drag measures what a faulty node costs while its fault lasts. Time is simulated and the
 * seed is fixed, so the figures do not depend on the machine.
 *
 * usage: pbft-sim-drag [TEXT]	check the cases whose names contain TEXT, and print TAP
 *	  pbft-sim-drag --hour		check each faulty client for an hour, which takes minutes
 *	  pbft-sim-drag --adaptive	for each load, print the hop in us, the operations of each
 *					client, and for the adversary's best strategy the percentage
 *					of the throughput, the latency, and the normal latency in ms
 */
#include <stdio.h>
#include "../unit/tap.h"
#include "drag.h"

#define LATE	(450 * MS)

struct drag_case {
	const char *name;
	struct drag_setup setup;
	u32 views;		/* at most so many view changes */
	u8 cause;		/* for which a proposer is replaced, if it must be */
};

static const struct drag_case slow[] = {
	{ "late proposals", { .fault = DRAG_PROPOSALS, .delay = LATE }, 1, PBFT_SLOW_REQUESTS },
	{ "late intake", { .fault = DRAG_INTAKE, .delay = 100 * MS }, 1, PBFT_SLOW_REQUESTS },
	{ "late votes", { .fault = DRAG_SPLIT, .delay = LATE }, 1, PBFT_SLOW_REQUESTS },
	{ "one neglected client", { .fault = DRAG_NEGLECT, .delay = LATE }, 1, PBFT_SLOW_REQUESTS },
	{ "one neglected client behind full batches",
	  { .fault = DRAG_NEGLECT, .delay = LATE, .outstanding = 16, .batch_max = 2, .hop = 2 * MS }, 1,
	  PBFT_SLOW_REQUESTS },
	{ "two late primaries of seven", { .n = 7, .fault = DRAG_INTAKE, .delay = 100 * MS }, 2,
	  PBFT_SLOW_REQUESTS },
	{ "late proposals with Turn", { .turn = 4, .fault = DRAG_PROPOSALS, .delay = 100 * MS }, 1,
	  PBFT_SLOW_REQUESTS },
	{ "late proposals with Turn and unequal links",
	  { .turn = 4, .unequal = true, .fault = DRAG_PROPOSALS, .delay = 100 * MS }, 1,
	  PBFT_SLOW_REQUESTS },
	{ "late proposals with weights",
	  { .n = 5, .weights = true, .fault = DRAG_PROPOSALS, .delay = 100 * MS }, 1,
	  PBFT_SLOW_REQUESTS },
	{ "late proposals in the crash model",
	  { .n = 3, .crash_only = true, .outstanding = 4, .fault = DRAG_PROPOSALS, .delay = 100 * MS },
	  1, PBFT_SLOW_REQUESTS },
	{ "a stopping primary", { .fault = DRAG_STOPS, .delay = 800 * MS }, 1, PBFT_SLOW_REQUESTS },
	{ "a slow disk, with older clients and an older replica",
	  { .fault = DRAG_DISK, .delay = 300 * MS, .flush = 200 * US, .old_clients = true, .old = 8 },
	  1, PBFT_SLOW_DISK },
};

static const struct drag_case healthy[] = {
	{ "jitter", { .jitter = 200 }, 0, 0 },
	{ "unequal links", { .n = 7, .unequal = true, .hop = 5 * MS }, 0, 0 },
	{ "slow flushes", { .flush = 20 * MS }, 0, 0 },
	{ "slow execution", { .execution = 20 * MS }, 0, 0 },
	{ "short pauses", { .pause = 100 * MS }, 0, 0 },
	{ "rare pauses of the primary", { .fault = DRAG_STOPS, .delay = 200 * MS, .runs_for = 3 * SEC,
					  .hop = 5 * MS, .until = 20 * SEC }, 0, 0 },
	{ "three pauses of the primary",
	  { .fault = DRAG_STOPS, .delay = 130 * MS, .runs_for = 120 * MS, .until = 1010 * MS }, 0, 0 },
	{ "a primary with a somewhat slower disk",
	  { .fault = DRAG_DISK, .delay = 35 * MS, .flush = 10 * MS, .old_clients = true }, 0, 0 },
	{ "a primary with a slower disk on a LAN",
	  { .fault = DRAG_DISK, .delay = 20 * MS, .flush = 200 * US, .hop = 300 * US, .old_clients = true,
	    .keys = { DRAG_SILENT, DRAG_SILENT }, .until = 2 * SEC }, 0, 0 },
	{ "two slow disks that the quorum needs",
	  { .n = 7, .fault = DRAG_DISK, .delay = 80 * MS, .flush = MS, .dead = 0x60, .begins_at = 3 * SEC,
	    .hop = 3 * MS, .until = 10 * SEC }, 2, 0 },
	{ "one long pause", { .fault = DRAG_ONE_PAUSE, .delay = 900 * MS }, 0, 0 },
	{ "a long queue", { .outstanding = 16, .batch_max = 2, .hop = 2 * MS }, 0, 0 },
	{ "Turn", { .turn = 1, .jitter = 50 }, 0, 0 },
	{ "false accusations", { .n = 7, .fault = DRAG_ACCUSE, .hop = 4 * MS }, 0, 0 },
	{ "0.1 percent loss", { .loss = 1000 }, 0, 0 },
	{ "1 percent loss", { .loss = 10000, .until = 20 * SEC }, 4, 0 },
	{ "5 percent loss", { .loss = 50000, .until = 60 * SEC }, 4, 0 },
	{ "overload", { .outstanding = 64, .cpu = 100 * US }, 4, 0 },
};

static const struct drag_case clients[] = {
	{ "MACs that only the backups accept", { .fault = DRAG_MAC_AT_BACKUPS }, 0, 0 },
	{ "MACs that only the primary accepts", { .fault = DRAG_MAC_AT_PRIMARY }, 1, 0 },
	{ "conflicting sessions", { .fault = DRAG_SESSION }, 0, 0 },
	{ "requests out of sequence", { .fault = DRAG_GAP }, 0, 0 },
	{ "requests for the backups alone", { .fault = DRAG_BYPASS }, 0, 0 },
	{ "requests for the backups of a busy cluster",
	  { .fault = DRAG_BYPASS, .own_keys = true, .outstanding = 8, .batch_max = 1, .hop = 10 * MS,
	    .until = 60 * SEC }, 0, 0 },
	{ "large requests for the primary alone", { .fault = DRAG_WITHHOLD }, 0, 0 },
};

/* Only f backups notice this fault, so the proposer stays. Clients need their replies. */
static const struct drag_case excluded[] = {
	{ "a backup is left out", { .fault = DRAG_EXCLUDE }, 0, 0 },
	{ "two backups of seven are left out", { .n = 7, .fault = DRAG_EXCLUDE }, 0, 0 },
};

/* A replica is dead, and then the primary becomes slow. */
static const struct drag_case degraded[] = {
	{ "a dead successor", { .fault = DRAG_DISK, .delay = 80 * MS, .flush = MS, .dead = 2 }, 2, 0 },
	{ "a NEW-VIEW that needs the replaced proposer",
	  { .turn = 4, .fault = DRAG_STOPS, .delay = 100 * MS, .dead = 8 }, 4, 0 },
};

static const struct load {
	u64 hop;
	u32 outstanding;
	u32 percent;		/* the throughput that must be left */
	u64 until;
} loads[] = {
	{ 100 * US, 1, 10, 5 * SEC },
	{ MS, 1, 35, 10 * SEC },
	{ 25 * MS, 1, 30, 120 * SEC },
	{ MS, 64, 25, 5 * SEC },
};

static struct drag_result run_case(const struct drag_case *c, u64 from, u64 until)
{
	struct drag_setup setup = c->setup;
	struct drag_result res;

	setup.from = from;
	setup.until = setup.until ?: until;
	res = drag_run(&setup);
	printf("# %s: %.0f op/s, %.2f ms, %.0f %% copied, allowance %.2f ms, %llu view changes, the first after %llu ms\n",
	       c->name, res.all.rate, res.all.latency, 100 * res.copies, (double)res.allowance / MS,
	       llu(res.views), llu(res.first_change / MS));
	return res;
}

/* Measure the same cluster without its fault. */
static struct drag_result normal(struct drag_setup setup)
{
	setup.fault = DRAG_NONE;
	setup.from = DRAG_BEGIN;
	setup.until = DRAG_BEGIN + 300 * (setup.hop ?: MS);
	return drag_run(&setup);
}

/* Measure the same cluster after its faulty replicas have died. */
static struct drag_result without_them(struct drag_setup setup)
{
	setup.fault = DRAG_DEAD;
	setup.from = (setup.n == 7 ? 4500 : 2500) * MS;
	setup.until = setup.from + 300 * MS;
	return drag_run(&setup);
}

/* Return the part of the @usual throughput that @fault has left to its victims. */
static double share(enum drag_fault fault, struct drag_result res, struct drag_result usual)
{
	return fault == DRAG_NEGLECT ? res.first.rate / usual.first.rate : res.all.rate / usual.all.rate;
}

static void check_slow(const struct drag_case *c)
{
	struct drag_result res = run_case(c, 2500 * MS, 3500 * MS);

	ok(res.views == c->views && res.first_change <= 1500 * MS && res.last.cause == c->cause &&
	   res.last.replica == c->views - 1 &&
	   share(c->setup.fault, res, without_them(c->setup)) >= 0.9,
	   "%s: the proposer is replaced within 1.5 timeouts, and 90 percent are left", c->name);
}

static void check_healthy(const struct drag_case *c)
{
	const struct drag_result res = run_case(c, SEC, 6 * SEC);

	ok(res.views <= c->views && res.allowance, "%s: at most %u view changes", c->name, c->views);
}

static void check_client(const struct drag_case *c)
{
	struct drag_result res = run_case(c, DRAG_BEGIN, 6 * SEC);

	ok(res.views <= c->views && res.all.rate >= 0.7 * normal(c->setup).all.rate,
	   "a client with %s causes at most %u view changes, and leaves 70 percent", c->name, c->views);
}

/* Long hops keep the simulation of an hour short. */
static void check_client_for_an_hour(const struct drag_case *c)
{
	struct drag_case hour = *c;

	hour.setup.hop = 50 * MS;
	ok(run_case(&hour, DRAG_BEGIN, 3600 * SEC).views <= 6,
	   "a client with %s causes at most 6 view changes in an hour", c->name);
}

static void check_excluded(const struct drag_case *c)
{
	ok(run_case(c, 2 * SEC, 4 * SEC).all.rate >= 0.4 * normal(c->setup).all.rate,
	   "%s: 40 percent are left", c->name);
}

static void check_stalls(void)
{
	const struct drag_case c = {
		"all disks stall",
		.setup = { .keys = { { .burst = 1, .pause = 200 * MS }, DRAG_SILENT, DRAG_SILENT },
			   .fault = DRAG_ALL_DISKS, .delay = 3 * SEC, .flush = 25 * MS },
	};

	ok(!run_case(&c, 0, 24 * SEC).suspicions, "all disks stall four times: no key is suspected");
}

static void check_degraded(const struct drag_case *c)
{
	struct drag_case later = *c;
	struct drag_result res;

	later.setup.begins_at = 4 * SEC;
	res = run_case(&later, 4 * SEC, 9 * SEC);
	ok(res.all.longest < 750 * MS && res.views <= c->views,
	   "%s: no request waits for a timeout (%llu ms)", c->name, llu(res.all.longest / MS));
}

/* What the timing of requests costs a cluster in which they wait for each other. */
static void check_saturation(void)
{
	const struct drag_case c = {
		"saturation", .setup = { .outstanding = 16, .batch_max = 8, .hop = 5 * MS },
	};
	const struct drag_result res = run_case(&c, 2 * SEC, 5 * SEC);

	ok(!res.views && res.copies < 0.05, "under saturation, clients send to the primary alone");
}

/* Replica 0 is replaced, and recovers just as its successor begins to pause. */
static void check_single_client(void)
{
	const struct drag_case c = {
		"a single client",
		.setup = { .keys = { DRAG_SILENT, DRAG_SILENT }, .hop = 100 * US,
			   .fault = DRAG_STOPS, .delay = 150 * MS, .runs_for = 5 * MS,
			   .moves_at = 3 * SEC },
	};
	const struct drag_result res = run_case(&c, 5 * SEC, 5200 * MS);

	printf("# the last after %llu ms\n", llu(res.last_change / MS));
	ok(res.views == 2 && DRAG_BEGIN + res.last_change <= c.setup.moves_at + 1500 * MS,
	   "beside a single client, two pausing primaries in a row are replaced within 1.5 timeouts");
}

/* The only other backup is the replaced primary, whose round trips must first become short again. */
static void check_three_replicas(void)
{
	const struct drag_case c = {
		"three replicas",
		.setup = { .n = 3, .crash_only = true, .keys = { DRAG_SILENT, DRAG_SILENT },
			   .fault = DRAG_STOPS, .delay = 150 * MS, .runs_for = 5 * MS,
			   .moves_at = 3 * SEC },
	};

	ok(run_case(&c, 5 * SEC, 10 * SEC).views == 2, "so are two of three replicas in the crash model");
}

/* Return the least throughput and the longest latency that any strategy causes. */
static struct drag_result worst(const struct load *load, struct drag_result *usual)
{
	struct drag_setup setup = {
		.hop = load->hop, .outstanding = load->outstanding,
		.from = load->until / 2, .until = load->until,
	};
	struct drag_result least = *usual = normal(setup);

	for (setup.fault = DRAG_PROPOSALS; setup.fault <= DRAG_ALTERNATE; setup.fault++) {
		const struct drag_result res = drag_run(&setup);
		const double slower = setup.fault == DRAG_NEGLECT ? res.first.latency / usual->first.latency :
								    res.all.latency / usual->all.latency;

		least.all.rate = min(least.all.rate, share(setup.fault, res, *usual) * usual->all.rate);
		least.all.latency = max(least.all.latency, slower * usual->all.latency);
		least.views += res.views;
	}
	return least;
}

static void check_adaptive(const struct load *load)
{
	struct drag_result usual, res = worst(load, &usual);

	printf("# %.0f of %.0f op/s, %.2f instead of %.2f ms\n", res.all.rate, usual.all.rate, res.all.latency,
	       usual.all.latency);
	ok(!res.views && 100 * res.all.rate >= load->percent * usual.all.rate &&
	   res.all.latency <= 4 * usual.all.latency + 4,
	   "an adaptive adversary that stays primary leaves %u percent with hops of %llu us",
	   load->percent, llu(load->hop / US));
	ok(usual.copies < 0.01, "without it, clients send their requests to the primary alone");
}

static void check_all(const struct drag_case *c, u32 count, const char *text,
		      void (*check)(const struct drag_case *c))
{
	for (; count--; c++)
		if (strstr(c->name, text))
			check(c);
}

int main(int argc, char **argv)
{
	const char *text = argc > 1 ? argv[1] : "";

	if (!strcmp(text, "--adaptive")) {
		for (const struct load *load = loads; load < loads + ARRAY_SIZE(loads); load++) {
			struct drag_result usual, res = worst(load, &usual);

			printf("%llu %u %.1f %.2f %.2f\n", llu(load->hop / US), load->outstanding,
			       100 * res.all.rate / usual.all.rate, res.all.latency, usual.all.latency);
		}
		return 0;
	}
	check_all(slow, ARRAY_SIZE(slow), text, check_slow);
	check_all(healthy, ARRAY_SIZE(healthy), text, check_healthy);
	check_all(clients, ARRAY_SIZE(clients), text, check_client);
	if (!strcmp(text, "--hour"))
		check_all(clients, ARRAY_SIZE(clients), "", check_client_for_an_hour);
	check_all(excluded, ARRAY_SIZE(excluded), text, check_excluded);
	if (strstr("saturation", text))
		check_saturation();
	if (strstr("all disks stall", text))
		check_stalls();
	check_all(degraded, ARRAY_SIZE(degraded), text, check_degraded);
	if (strstr("a single client", text))
		check_single_client();
	if (strstr("three replicas", text))
		check_three_replicas();
	/* The other loads take too long for a test. */
	if (strstr("adaptive", text)) {
		check_adaptive(&loads[1]);
		check_adaptive(&loads[2]);
	}
	return done_testing();
}
