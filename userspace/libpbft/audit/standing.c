// SPDX-License-Identifier: GPL-2.0
/* Counts each replica's wrong and incomparable replies, and reports them to the program. */
#include <stdio.h>

#include "lib/util/clock.h"
#include "standing.h"

/* The first finding on a replica is told at once, and later ones at most once in this time. */
#define TELL_INTERVAL	(60 * NSEC_PER_SEC)
/* A run is reported once it has this many replies, and has lasted for TimeoutMax. */
#define RUN_MIN		32
/* A pause counts for at most this part of TimeoutMax, so two brief episodes make no long run. */
#define PAUSE_PART	4

_Static_assert(PBFT_MACHINE_MAX >= PBFT_HOST_MAX, "a host name must fit");

void pbft_standing_follow(struct audit *a)
{
	struct standing before[PBFT_N_MAX];

	memcpy(before, a->standing, a->known * sizeof(*before));
	for (u32 i = 0; i < a->accept->voters.n; i++) {
		const u8 *key = a->cluster->replicas[i].public_key;
		struct standing *s = &a->standing[i];

		memset(s, 0, sizeof(*s));
		memcpy(s->public_key, key, sizeof(s->public_key));
		for (u32 j = 0; j < a->known; j++)
			if (!memcmp(before[j].public_key, key, sizeof(s->public_key)))
				*s = before[j];
	}
	a->known = a->accept->voters.n;
}

/* Write the replica's host name or address, as the cluster file has it, without the port. */
static void machine_of(const struct audit *a, u32 replica, char out[PBFT_MACHINE_MAX + 1])
{
	char text[PBFT_ENDPOINT_TEXT_LEN];
	const char *host = pbft_node_endpoint(text, &a->cluster->replicas[replica]);
	const char *end = strrchr(host, ':') ?: host;
	const bool brackets = *host == '[';

	snprintf(out, PBFT_MACHINE_MAX + 1, "%.*s", (int)(end - host) - 2 * brackets, host + brackets);
}

/* May the program be told again of something that it last heard of at *@told_at? */
static bool is_news(const struct audit *a, u64 *told_at, u64 now)
{
	if (!a->tell || (*told_at && now - *told_at < TELL_INTERVAL))
		return false;
	*told_at = now;
	return true;
}

static void tell(struct audit *a, u32 replica, const char *finding)
{
	char machine[PBFT_MACHINE_MAX + 1], message[512];
	const bool within = *a->calling;

	machine_of(a, replica, machine);
	snprintf(message, sizeof(message), "warning: replica %u (%s) %s", replica, machine, finding);
	*a->calling = true;
	a->tell(a->arg, replica, message);
	*a->calling = within;
}

void pbft_standing_wrong(struct audit *a, u32 replica, u64 now)
{
	struct standing *s = &a->standing[replica];
	char finding[256];

	s->wrong++;
	if (!is_news(a, &s->wrong_told_at, now))
		return;
	snprintf(finding, sizeof(finding),
		 "contradicted the other replicas in %llu of %llu replies: it is broken into or damaged; see \"A replica was broken into\" in the manual",
		 (unsigned long long)s->wrong, (unsigned long long)s->compared);
	tell(a, replica, finding);
}

static bool is_current(const struct audit *a, const struct incomparable_run *run, u64 now)
{
	return run->count && still_counts(a->accept, run->last_at, now);
}

static bool is_endless(const struct audit *a, const struct incomparable_run *run, u64 now)
{
	return run->count >= RUN_MIN && run->lasted >= a->cluster->cfg.t_max && is_current(a, run, now);
}

static void extend(struct audit *a, u32 replica, struct incomparable_run *run,
		   const char *operations, u64 now)
{
	struct standing *s = &a->standing[replica];
	char finding[256];

	run->lasted = run->count ? run->lasted + min(now - run->last_at, a->cluster->cfg.t_max / PAUSE_PART) : 0;
	run->count += run->count < U32_MAX;
	run->last_at = now;
	if (!is_endless(a, run, now) || !is_news(a, &s->incomparable_told_at, now))
		return;
	snprintf(finding, sizeof(finding),
		 "cannot be checked: for %llu s, none of its replies to %u %s could be compared with the others'; it lags all the time, or it hides",
		 (unsigned long long)(run->lasted / NSEC_PER_SEC), run->count, operations);
	tell(a, replica, finding);
}

void pbft_standing_incomparable(struct audit *a, u32 replica, enum run_kind kind, u64 now)
{
	static const char *const operations[RUN_KINDS] = { "writes", "reads", "watches" };

	extend(a, replica, &a->standing[replica].run[kind], operations[kind], now);
}

static struct narrow_run *find_narrow(struct audit *a, struct standing *s, u64 subject, u64 now)
{
	for (struct narrow_run *n = s->narrow; n < s->narrow + NARROW_RUNS; n++)
		if (n->subject == subject && is_current(a, &n->run, now))
			return n;
	return NULL;
}

/* Never evict a current run. A faulty replica could otherwise reset it by differing in other reads. */
static struct narrow_run *begin_narrow(struct audit *a, struct standing *s, u64 subject, u64 now)
{
	for (struct narrow_run *n = s->narrow; n < s->narrow + NARROW_RUNS; n++) {
		if (!is_current(a, &n->run, now)) {
			*n = (struct narrow_run){ .subject = subject };
			return n;
		}
	}
	return NULL;
}

/* Has the result changed since @before, and has each side reached the batch that the other named then? */
static bool lag_explains(const struct difference *before, const struct difference *d)
{
	return d->result != before->result && d->named >= before->agreed && d->agreed >= before->named;
}

void pbft_standing_differs(struct audit *a, u32 replica, u64 subject, const struct difference *d,
			   u64 now)
{
	struct standing *s = &a->standing[replica];
	struct narrow_run *n = find_narrow(a, s, subject, now) ?: begin_narrow(a, s, subject, now);

	if (!n)
		return;
	if (d && now - n->sampled_at >= a->cluster->cfg.t_base) {
		if (lag_explains(&n->sample, d))
			n->run.count = 0;
		n->sample = *d;
		n->sampled_at = now;
	}
	s->narrow_at = now;
	extend(a, replica, &n->run, "particular operations", now);
}

void pbft_standing_compared(struct audit *a, u32 replica, u64 subject, u64 now)
{
	struct standing *s = &a->standing[replica];
	struct narrow_run *n = find_narrow(a, s, subject, now);

	if (n)
		n->run.count = 0;
	if (!still_counts(a->accept, s->narrow_at, now))
		s->narrow_at = 0;
}

struct pbft_standing pbft_audit_standing(const struct audit *a, u32 replica, u64 now)
{
	const struct standing *s = &a->standing[replica];
	struct pbft_standing all = { .compared = s->compared, .wrong = s->wrong };

	for (u32 kind = 0; kind < RUN_KINDS; kind++)
		all.incomparable |= is_endless(a, &s->run[kind], now);
	for (u32 i = 0; i < NARROW_RUNS; i++)
		all.incomparable |= is_endless(a, &s->narrow[i].run, now);
	machine_of(a, replica, all.machine);
	return all;
}

void pbft_audit_restart(struct audit *a)
{
	for (u32 i = 0; i < a->known; i++) {
		a->standing[i].compared = 0;
		a->standing[i].wrong = 0;
	}
}
