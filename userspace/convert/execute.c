// SPDX-License-Identifier: GPL-2.0
/* Executes the chosen log on a copy of one database, with the local inputs that its daemon had. */
#include "apply/limit.h"
#include "apply/requests.h"
#include "convert.h"
#include "core/base/epoch.h"
#include "pbftd/votes/vote.h"
#include "services/exec/exec.h"
#include "store/format.h"

struct target {
	u64 end;
	u32 version;
};

/* Until a vote has set it, the limit follows from the sizes that the daemons have announced. */
static u64 announced_limit(const struct pbft_replay *r)
{
	u64 size[PBFT_N_MAX] = { 0 }, known = 0, assumed = r->opts.map_size;

	for_each_stopped(s, r) {
		if (!s->info.announced || !pbft_stopped_bit(s))
			continue;
		size[s->id] = s->info.announced;
		known |= BIT_ULL(s->id);
		assumed = s->info.announced;
	}
	assumed = pbft_honest_bound(&r->voters, known, size) ?: assumed;
	for (u32 id = 0; id < r->voters.n; id++)
		size[id] = size[id] ?: assumed;
	return pbft_limit_allowed(&r->voters, size, 0);
}

static int start_service(struct pbft_replay *r, struct pbft_stopped *s, bool executes,
			 struct pbft_store_opts *o)
{
	static struct pbft_service_ops only_named;
	static struct pbft_run_opts next;

	if (r->opts.service && pbft_is_command(r->opts.service)) {
		r->opts.exec.service = r->opts.service;
		next.service = r->opts.next_service;
		return pbft_services_exec(o, &r->opts.exec, &next, s->why, sizeof(s->why));
	}
	only_named.name = s->info.service;
	o->service = pbft_service_named(s->info.service) ?: executes ? NULL : &only_named;
	if (o->service)
		return 0;
	return pbft_stopped_error(s, -EINVAL, "the journals have batches for the service %s: give its program to pbft-convert with --service",
				  s->info.service);
}

/* Verify the copy, so that no damage is executed or gets a valid digest. */
static int prepare(const struct pbft_replay *r, struct pbft_store *st)
{
	const struct pbft_skips *skips = &r->opts.skips;
	int rc = 0;

	st->apply->execute_vote = pbft_vote_execute;
	if (st->opts.flat_digest) {
		memset(st->dirty, 0xff, PBFT_TREE_SPACE_PAGES / 8);
		rc = pbft_store_commit_tree(st) ?: pbft_store_compute_usage(st);
	}
	rc = rc ?: pbft_store_verify(st);
	for (u32 i = 0; !rc && i < skips->count; i++)
		if (skips->op[i].seq > st->head.seq)
			rc = pbft_apply_skip(st, skips->op[i].seq, skips->op[i].number);
	return rc;
}

static int execute_next(const struct pbft_replay *r, struct pbft_store *st,
			struct pbft_store_results *results)
{
	static struct pbft_store_req reqs[PBFT_BATCH_MAX];
	struct pbft_log_head head = st->head;
	const struct pbft_batch *batch = pbft_log_next(r, &head);
	int rc;

	results->count = 0;
	results->bytes.len = 0;
	st->limit = announced_limit(r);
	st->apply->proposed_time = pbft_batch_time(batch);
	rc = pbft_apply_batch(st, &head, reqs, pbft_store_requests(batch, reqs), results);
	return rc ?: head.seq % r->cluster->cfg.k ? 0 : pbft_store_commit(st);
}

/* The database may still belong to the epoch before, so pbft_apply_epoch_end() will not do. */
static u64 epoch_end(const struct pbft_replay *r, const struct pbft_store *st)
{
	const struct pbft_members *m = &st->members;

	return m->now && m->now->cfg.epoch == r->cluster->cfg.epoch ? m->is.next.end : 0;
}

static int execute(const struct pbft_replay *r, struct pbft_stopped *s, struct pbft_store *st,
		   const struct target *t)
{
	struct pbft_store_results results = { 0 };
	int rc = pbft_apply_members(st);
	u32 version;

	while (!rc && st->head.seq < t->end &&
	       pbft_epoch_executes(epoch_end(r, st), st->head.seq + 1))
		rc = execute_next(r, st, &results) ?: pbft_apply_members(st);
	pbft_store_results_free(&results);
	rc = rc ?: pbft_store_enabled_version(st, NULL, &version);
	if (!rc && version < t->version)
		rc = pbft_store_enable_version(st, t->version);
	s->outcome.head = st->head;
	return rc ?: pbft_store_checkpoint(st, &s->outcome.root);
}

/* The operator knows the original, and not the copy with whose path the store's message begins. */
static const char *without_path(const struct pbft_stopped *s, const char *err)
{
	const size_t len = strlen(s->work);

	return strncmp(err, s->work, len) || strncmp(err + len, ": ", 2) ? err : err + len + 2;
}

static int failed(struct pbft_stopped *s, const struct pbft_store *st, int rc)
{
	const struct pbft_failed *at = &st->apply->failed;
	const char *why = without_path(s, st->err);

	if (at->number)
		return pbft_stopped_error(s, rc, "%.300s; if the replicas have refused that operation, give --skip %llu.%u",
					  why, (unsigned long long)at->head.seq, at->number);
	return pbft_stopped_error(s, st->met_damage ? -EUCLEAN : rc, "%s", why);
}

static int replay_copy(struct pbft_replay *r, struct pbft_stopped *s, const void *target)
{
	const struct pbft_cluster *c = r->cluster;
	const struct target *t = target;
	struct pbft_store_opts o = {
		.dir = s->work, .cluster = s->info.cluster, .epoch = s->info.epoch,
		.self = s->info.self, .map_size = max(announced_limit(r), r->opts.map_size),
		.file = c->n_admins ? c : NULL, .open_clients = c->open_clients,
		.voters = &r->voters, .uses_limit_ids = pbft_cluster_uses_limit_ids(c),
		.uses_subclient_ids = pbft_cluster_uses_subclient_ids(c),
		.converts = true, .flat_digest = pbft_db_was_flat(&s->info),
	};
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;
	int rc;

	if (!s->info.complete)
		return pbft_stopped_error(s, -EUCLEAN, "a state transfer has installed only a part of its state");
	rc = start_service(r, s, s->info.head.seq < t->end, &o);
	if (!rc && strcmp(o.service->name, s->info.service))
		rc = pbft_stopped_error(s, -EINVAL, "the database belongs to the service %s, not to %s",
					s->info.service, o.service->name);
	rc = rc ?: pbft_db_copy(s);
	if (rc)
		return rc;
	rc = pbft_apply_open(&st, &o, err, sizeof(err));
	if (rc)
		return pbft_stopped_error(s, rc == -EIO || rc == -EINVAL ? -EUCLEAN : rc, "%s",
					  without_path(s, err));
	rc = prepare(r, st) ?: execute(r, s, st, t);
	if (rc)
		rc = failed(s, st, pbft_store_explain(st, rc));
	pbft_store_close(st);
	return rc;
}

int pbft_replay_copy(struct pbft_replay *r, struct pbft_stopped *s, u64 end, u32 version)
{
	return pbft_isolated(r, s, replay_copy, &(struct target){ end, version });
}
