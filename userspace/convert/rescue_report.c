// SPDX-License-Identifier: GPL-2.0
/* Says on whose word each part of a rescued state rests, and what the state may lack. */
#include <inttypes.h>

#include "apply/packed.h"
#include "lib/health/query.h"
#include "rescue.h"

#define CLIENTS_MAX	8

/* The batches with clients' operations for which exactly these replicas vouch, who are too few. */
struct doubt {
	u64 replicas;
	u64 first, last, operations;
	u32 clients[CLIENTS_MAX], n_clients;	/* the first few that have operations there */
	bool more_clients;
};

struct report {
	u64 end;
	u64 confirmed;		/* more than f replicas vouch for all writes up to this batch */
	u64 agreeing;		/* the replicas whose databases lead to the saved state */
	u64 base;		/* the oldest of those databases is at this batch */
	bool base_confirmed;
	struct doubt doubts[PBFT_N_MAX];
	u32 n_doubts;
	u64 unheard;		/* a quorum of replicas whose votes we lack, or 0 */
	u64 stable;		/* a later checkpoint that a journal records as stable, or 0 */
	u64 stopped_at;		/* the number that could not be chosen, if requests follow it */
	bool contradicted;	/* two batches are prepared there in one view */
	u64 left_out;
};

static void add_client(struct doubt *d, u32 client)
{
	for (u32 i = 0; i < d->n_clients; i++)
		if (d->clients[i] == client)
			return;
	if (d->n_clients < CLIENTS_MAX)
		d->clients[d->n_clients++] = client;
	else
		d->more_clients = true;
}

/* With more sets of replicas than entries, the last entry stands for all of the rest. */
static struct doubt *doubt_of(struct report *rep, u64 replicas, u64 seq)
{
	struct doubt *d = rep->doubts;

	while (d->replicas && d->replicas != replicas && d < rep->doubts + PBFT_N_MAX - 1)
		d++;
	rep->n_doubts += !d->replicas;
	d->replicas |= replicas;
	d->first = d->first ?: seq;
	d->last = seq;
	return d;
}

/* The daemons' own operations, such as their votes, are no writes of a client. */
static void doubt_batch(struct report *rep, const struct pbft_cluster *c, u64 replicas, u64 seq,
			const struct pbft_batch *batch)
{
	for (u32 i = 0; i < pbft_batch_count(batch); i++) {
		const struct pbft_node *owner;
		struct pbft_batch_req req;
		struct doubt *d;

		pbft_batch_req(batch, i, &req);
		owner = pbft_cluster_key_owner(c, req.client);
		if (pbft_cluster_member_of_client(c, req.client) ||
		    (pbft_is_limit_id(req.client) && !pbft_cluster_uses_limit_ids(c)))
			continue;
		d = doubt_of(rep, replicas, seq);
		d->operations += pbft_packed_check(req.op, req.op_len) ?: 1;
		add_client(d, owner ? owner->id : req.client);
	}
}

static void weigh_batches(struct report *rep, const struct pbft_replay *r)
{
	for (u64 seq = rep->base + 1; seq <= rep->end; seq++) {
		const struct pbft_number *n = pbft_number_of(r, seq);
		u64 replicas = n && n->chosen ? n->chosen->journals : 0;

		for_each_stopped(s, r)
			if (s->usable && s->info.head.seq >= seq)
				replicas |= pbft_stopped_bit(s);
		if (n && n->chosen && !pbft_has_honest(&r->voters, replicas))
			doubt_batch(rep, r->cluster, replicas, seq, n->chosen->batch);
	}
	rep->confirmed = !rep->base_confirmed ? 0 : rep->n_doubts ? rep->doubts[0].first - 1 :
								    rep->end;
}

static void find_gap(struct report *rep, struct pbft_replay *r)
{
	const u64 seq = pbft_log_extend(r, rep->end, U64_MAX) + 1;
	const struct pbft_number *n = pbft_number_of(r, seq);

	if (seq > r->last_prepared)
		return;
	rep->stopped_at = seq;
	rep->contradicted = n && n->claims;
	rep->left_out = r->last_prepared - seq;
}

static void assess(struct report *rep, const struct pbft_rescue *rescue)
{
	struct pbft_replay *r = rescue->r;
	u64 unheard = pbft_all_voters(&r->voters);

	*rep = (struct report){ .end = rescue->info.head.seq, .base = rescue->info.head.seq };
	for_each_stopped(s, r) {
		if (s->usable) {
			rep->agreeing |= pbft_stopped_bit(s);
			rep->base = min(rep->base, s->info.head.seq);
		}
		if (s->view_change)
			unheard &= ~BIT_ULL(s->id);
		if (s->h > pbft_log_extend(r, rep->end, U64_MAX))
			rep->stable = max(rep->stable, s->h);
	}
	rep->base_confirmed = pbft_has_honest(&r->voters, rep->agreeing);
	rep->unheard = pbft_is_quorum(&r->voters, unheard) ? unheard : 0;
	weigh_batches(rep, r);
	find_gap(rep, r);
}

static bool is_complete(const struct report *rep)
{
	return !rep->unheard && !rep->stable && !rep->contradicted;
}

/* ---- JSON ------------------------------------------------------------------------------ */

static struct json_object *replicas_json(u64 set)
{
	struct json_object *list = json_object_new_array();

	for_each_replica(id, set)
		json_object_array_add(list, json_object_new_int(id));
	return list;
}

static struct json_object *doubt_json(const struct doubt *d)
{
	struct json_object *o = json_object_new_object(), *clients = json_object_new_array();

	put_json(o, "replicas", replicas_json(d->replicas));
	put_u64(o, "first", d->first);
	put_u64(o, "last", d->last);
	put_u64(o, "operations", d->operations);
	for (u32 i = 0; i < d->n_clients; i++)
		json_object_array_add(clients, json_object_new_int64(d->clients[i]));
	put_json(o, "clients", clients);
	return o;
}

struct json_object *pbft_rescue_json(const struct pbft_rescue *rescue)
{
	struct json_object *o = json_object_new_object(), *doubts = json_object_new_array();
	struct report rep;

	assess(&rep, rescue);
	put_u64(o, "batch", rep.end);
	put_json(o, "databases", replicas_json(rep.agreeing));
	put_u64(o, "confirmed", rep.confirmed);
	for (u32 i = 0; i < rep.n_doubts; i++)
		json_object_array_add(doubts, doubt_json(&rep.doubts[i]));
	put_json(o, "unconfirmed", doubts);
	put_bool(o, "complete", is_complete(&rep));
	put_json(o, "unheard", replicas_json(rep.unheard));
	if (rep.stable)
		put_u64(o, "stable", rep.stable);
	if (rep.stopped_at)
		put_u64(o, "stopped_at", rep.stopped_at);
	return o;
}

/* ---- words ----------------------------------------------------------------------------- */

static void print_doubt(FILE *f, const struct doubt *d)
{
	fprintf(f, "%" PRIu64 " operation%s of client%s ", d->operations,
		d->operations == 1 ? "" : "s", d->n_clients == 1 ? "" : "s");
	for (u32 i = 0; i < d->n_clients; i++)
		fprintf(f, "%s%u", i ? ", " : "", d->clients[i]);
	fprintf(f, "%s in the batches %" PRIu64 " to %" PRIu64 " rest%s on the word of %s alone. If you distrust that, leave those files out.\n",
		d->more_clients ? " and others" : "", d->first, d->last,
		d->operations == 1 ? "s" : "", REPLICAS(d->replicas));
}

void pbft_rescue_print(FILE *f, const struct pbft_rescue *rescue)
{
	struct report rep;

	assess(&rep, rescue);
	if (rep.base_confirmed)
		fprintf(f, "More than f replicas agree on all writes up to batch %" PRIu64 ".\n",
			rep.confirmed);
	else
		fprintf(f, "The state at batch %" PRIu64 " rests on the word of %s alone.\n",
			rep.base, rep.agreeing ? REPLICAS(rep.agreeing) : rescue->source->db);
	for (u32 i = 0; i < rep.n_doubts; i++)
		print_doubt(f, &rep.doubts[i]);
	if (rep.stopped_at)
		fprintf(f, "%s at batch %" PRIu64 ", so the log ends before it, and %" PRIu64 " later batches are left out.\n",
			rep.contradicted ? "The journals contradict each other" :
					   "No journal has prepared anything",
			rep.stopped_at, rep.left_out);
	if (rep.stable)
		fprintf(f, "The cluster had reached batch %" PRIu64 ", so acknowledged writes may be missing.\n",
			rep.stable);
	if (rep.unheard)
		fprintf(f, "The votes of %s are missing. They are a quorum, and may have acknowledged later or other writes.\n",
			REPLICAS(rep.unheard));
	if (is_complete(&rep))
		fprintf(f, "No acknowledged write is missing, unless a survivor is faulty.\n");
}
