// SPDX-License-Identifier: GPL-2.0
/*
 * Implements Retain and --retain: samples the service's revision, and votes to compact the history
 * to the sample of that age. The service counts the votes.
 *
 * A full store changes nothing here, or any writer could erase the history of all others.
 *
 * A sample ages only while this daemon executes batches, so neither a wrong wall clock nor an outage
 * shortens the history. A file carries the samples across restarts and epochs. It is never flushed
 * and its errors are ignored, because without it the history is only kept for longer.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/crypto/sign.h"
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "pbftd/config/options.h"
#include "store/format.h"
#include "store/offline.h"
#include "vote.h"

#define PERIOD		(NSEC_PER_SEC / 2)	/* the least time between two samples or votes */
#define VOTE_TIMEOUTS	20	/* the timeout of a vote, in multiples of the setting Timeout */
#define PAUSE_TIMEOUTS	5	/* a longer pause between batches counts as only so many Timeouts */
#define STEPS		32	/* the most samples that are taken within the retention time */
#define SAMPLES		(STEPS + 2)

struct sample {
	u64 age;
	u64 revision;		/* 0: unused */
};

/* The contents of the file. The series begins with the newest sample. */
struct samples {
	u64 cluster;
	struct sample series[SAMPLES];
	struct pbft_digest digest;
};

struct retention {
	u64 time;		/* how long the history is kept; 0: this daemon does not vote */
	struct samples samples;
	int fd;
	u64 sampled_at;
	u64 aged_at, aged_seq;	/* when the samples were last aged, and after which batch */
	bool due;
};

static int execute(struct pbft_op *op, const struct pbft_ballot *b)
{
	const struct pbft_service_ops *s = pbft_service_of(op->st);
	const int retains = pbft_state_has(op->st, RETENTION);

	if (retains < 0)
		return retains;
	return s->retain && retains ? s->retain(op, b) : pbft_vote_refuse(op);
}

static struct pbft_digest digest_of(const struct samples *s)
{
	return pbft_hash_labelled("pbft retention 1", s, offsetof(struct samples, digest));
}

static bool load(struct samples *s, int fd)
{
	struct pbft_digest digest;

	if (pread(fd, s, sizeof(*s), 0) != sizeof(*s))
		return false;
	digest = digest_of(s);
	return pbft_digest_eq(&digest, &s->digest);
}

static bool save(struct samples *s, int fd)
{
	s->digest = digest_of(s);
	return pwrite(fd, s, sizeof(*s), 0) == sizeof(*s);
}

static void begin(struct pbft_proposal *p)
{
	struct retention *r = p->state;
	char path[PATH_MAX];

	r->fd = -1;
	if (!pbft_service_of(p->st)->retain)
		return;
	p->timeout = VOTE_TIMEOUTS * p->backend->timeout;
	r->sampled_at = p->began;
	r->aged_at = p->began;
	r->aged_seq = p->st->head.seq;
	snprintf(path, sizeof(path), "%s/" PBFT_RETENTION_FILE, p->st->opts.dir);
	r->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (p->task->d->o->retain_given && p->st->members.now && p->st->members.now->retain)
		pbft_log(LOG_NOTICE, "--retain has no effect, because the cluster has the setting Retain");
	if (!load(&r->samples, r->fd) || r->samples.cluster != p->st->opts.cluster)
		r->samples = (struct samples){ .cluster = p->st->opts.cluster };
}

/*
 * Age the series @s by @elapsed, and add the current @revision if a sample is due. Return the latest
 * revision that is known to be at least @time old, or 0.
 */
static u64 advance(struct sample s[SAMPLES], u64 elapsed, u64 revision, u64 time)
{
	u64 found = 0;

	for (u32 i = 0; i < SAMPLES; i++) {
		s[i].age += elapsed;
		/* A revision that was rolled back may be written again much later. */
		if (s[i].revision > revision)
			s[i].revision = 0;
		if (s[i].age >= time)
			found = max(found, s[i].revision);
	}
	if (!s->revision || (s->revision != revision && s->age >= time / STEPS)) {
		if (s->revision)
			memmove(s + 1, s, (SAMPLES - 1) * sizeof(*s));
		*s = (struct sample){ .revision = revision };
	}
	return found;
}

static const struct pbft_cluster *cluster_of(const struct pbft_proposal *p)
{
	return p->st->members.now ?: p->st->opts.file;
}

/* Return the time for which the cluster has served since the last call. An idle one has heartbeats. */
static u64 time_served(const struct pbft_proposal *p, u64 now)
{
	struct retention *r = p->state;
	const struct pbft_cluster *c = cluster_of(p);
	const u64 usual = 2 * PERIOD + (c ? c->cfg.t_heartbeat : 0);
	const u64 elapsed = min(now - r->aged_at, usual + PAUSE_TIMEOUTS * p->backend->timeout);

	if (r->aged_seq == p->st->head.seq)
		return 0;
	r->aged_seq = p->st->head.seq;
	r->aged_at = now;
	return elapsed;
}

/* The cluster's setting overrides the option. */
static u64 time_to_keep(const struct pbft_proposal *p)
{
	const struct pbft_cluster *c = cluster_of(p);

	if (!pbft_service_of(p->st)->retain || (c && c->retain == PBFT_RETAIN_FOREVER))
		return 0;
	return c && c->retain ? c->retain : p->task->d->o->retain;
}

static void choose(struct pbft_proposal *p, const struct pbft_history *h, u64 now)
{
	struct retention *r = p->state;
	const u64 elapsed = time_served(p, now), settled = max(h->oldest, h->voted);

	p->value = advance(r->samples.series, elapsed, h->newest, r->time);
	r->due = p->value > settled;
	if (h->newest > settled)
		save(&r->samples, r->fd);
}

static int propose(struct pbft_proposal *p, u64 now)
{
	struct retention *r = p->state;
	struct pbft_history h;
	int err;

	r->time = time_to_keep(p);
	r->due &= !!r->time;
	if (r->time && now >= r->sampled_at + PERIOD) {
		err = p->st->service->history(p->st, p->backend->epoch, p->backend->self, &h);
		if (err)
			return pbft_store_explain(p->st, err);
		choose(p, &h, now);
		r->sampled_at = now;
	}
	return r->due ? PBFT_VOTE_DUE : 0;
}

static void answered(struct pbft_proposal *p, const struct pbft_result *result)
{
	struct retention *r = p->state;

	r->due = false;
}

static void end(struct pbft_proposal *p)
{
	struct retention *r = p->state;

	if (r->fd >= 0)
		close(r->fd);
}

const struct pbft_vote_kind pbft_retention_vote = {
	.magic = "\0pbftcp\1", .execute = execute, .size = sizeof(struct retention),
	.begin = begin, .propose = propose, .answered = answered, .end = end,
};
