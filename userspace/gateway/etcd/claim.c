// SPDX-License-Identifier: GPL-2.0
/*
 * Writes the keys of Lock and Campaign, and withdraws those that no client has won or waits for.
 *
 * A claim outlives its calls. It has one transaction at a time in the cluster, without a timeout,
 * so it learns the outcome however late that comes. Each transaction takes effect only if the key
 * is as the claim has last seen it, and otherwise reads the key. Every call writes the key, even if
 * it exists. So neither a late write nor a late withdrawal harms a retry at another gateway.
 */
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>

#include "election.h"
#include "lib/cli/cli.h"

#define SUFFIX_SIZE	sizeof("-8000000000000000")
/* New contenders are refused while the claims without a call take this many bytes. */
#define ABANDONED_MAX	(64 * MIB)
/* libpbft keeps an outstanding request twice, and about this much beside it. */
#define REQUEST_COST	2048

static int compare_keys(const void *left, const void *right)
{
	const struct pbft_slice a = ((const struct claim *)left)->key;
	const struct pbft_slice b = ((const struct claim *)right)->key;

	if (a.len != b.len)
		return a.len < b.len ? -1 : 1;
	return memcmp(a.data, b.data, a.len);
}

static void set_abandoned(struct claim *c, bool abandoned)
{
	if (abandoned) {
		list_add_tail(&c->abandoned, &c->g->abandoned);
		c->g->abandoned_bytes += c->cost;
	} else if (!list_empty(&c->abandoned)) {
		list_del_init(&c->abandoned);
		c->g->abandoned_bytes -= c->cost;
	}
}

static void free_claim(struct claim *c)
{
	set_abandoned(c, false);
	tdelete(c, &c->g->claims, compare_keys);
	free(c);
}

/* ---- transactions ---------------------------------------------------------------- */

static void answered(void *arg, int err, struct pbft_mvcc_response *res);

static int submit_if_unchanged(struct claim *c, const struct pbft_mvcc_request *rq)
{
	const struct pbft_mvcc_compare unchanged = {
		.field = PBFT_MVCC_MOD_REVISION, .key = c->key, .number = c->modified,
	};
	const struct pbft_mvcc_request read = {
		.type = PBFT_MVCC_RANGE, .flags = PBFT_MVCC_KEYS_ONLY, .key = c->key,
	};
	const struct pbft_mvcc_request txn = {
		.type = PBFT_MVCC_TXN, .compares = &unchanged, .n_compares = 1,
		.success = rq, .n_success = 1, .failure = &read, .n_failure = 1,
	};

	return pbft_mvcc_submit(c->g->mvcc, &txn, 0, answered, c);
}

static void write_key(struct claim *c, struct contender *e)
{
	const struct pbft_mvcc_request put = {
		.type = PBFT_MVCC_PUT, .key = c->key, .value = e->value, .lease = c->lease,
	};
	const int err = submit_if_unchanged(c, &put);

	if (err) {
		call_fail(e->call, err);
		return;
	}
	c->state = CLAIM_WRITING;
	c->writer = e;
	c->cost = REQUEST_COST + 8 * c->key.len + 2 * e->value.len;
	if (!c->result_lost)
		c->sent_after = c->g->revision;
}

/* A key that may be a lock which its client knows of goes only if an older key disproves that. */
static void withdraw_key(struct claim *c)
{
	const struct pbft_mvcc_request delete = { .type = PBFT_MVCC_DELETE, .key = c->key };
	const struct pbft_mvcc_compare is_oldest = {
		.field = PBFT_MVCC_CREATE_REVISION, .relation = PBFT_MVCC_GREATER,
		.key = c->all.prefix, .end = c->all.end, .number = c->created - 1,
	};
	const struct pbft_mvcc_request delete_unless_oldest = {
		.type = PBFT_MVCC_TXN, .compares = &is_oldest, .n_compares = 1,
		.failure = &delete, .n_failure = 1,
	};
	const bool sole = c->stake == STAKE_SOLE && c->created != c->granted;

	if (!submit_if_unchanged(c, sole ? &delete : &delete_unless_oldest))
		c->state = CLAIM_WITHDRAWING;
}

static bool must_withdraw(const struct claim *c)
{
	return c->result_lost || (c->stake != STAKE_NONE && c->created != c->granted);
}

/* Submit the claim's next transaction, or free the claim if nothing is left to do. */
static void advance(struct claim *c)
{
	while (c->state == CLAIM_IDLE && !list_empty(&c->writers)) {
		struct contender *e = list_first_entry(&c->writers, struct contender, node);

		if (e->call->finished)
			list_del_init(&e->node);
		else if (e->created && e->created != c->created)
			contender_expired(e);
		else
			write_key(c, e);
	}
	if (c->state != CLAIM_IDLE || c->n_contenders)
		return;
	if (must_withdraw(c))
		withdraw_key(c);
	else
		free_claim(c);
}

/* ---- their results --------------------------------------------------------------- */

static void note_write(struct claim *c, s64 revision)
{
	if (!c->created) {
		c->created = revision;
		c->stake = STAKE_SOLE;
	} else if (c->stake == STAKE_NONE) {
		c->stake = STAKE_SHARED;
	}
	c->modified = revision;
	c->version++;
}

static void note_key(struct claim *c, const struct pbft_mvcc_kv *kv)
{
	c->created = kv ? kv->create_revision : 0;
	c->modified = kv ? kv->mod_revision : 0;
	c->version = kv ? kv->version : 0;
	c->stake = STAKE_NONE;
}

/* Is @kv what the write whose result was lost has left? */
static bool is_lost_write(const struct claim *c, const struct pbft_mvcc_kv *kv)
{
	return c->result_lost && kv && kv->version == c->version + 1 &&
	       kv->mod_revision > c->sent_after && (!c->created || c->created == kv->create_revision);
}

static void executed(struct claim *c, const struct pbft_mvcc_response *res)
{
	struct contender *e = c->writer;

	if (!res->succeeded) {
		const struct pbft_mvcc_kv *kv = res->responses[0].n_kvs ? res->responses[0].kvs : NULL;

		if (is_lost_write(c, kv))
			note_write(c, kv->mod_revision);
		else
			note_key(c, kv);
	} else if (c->state == CLAIM_WITHDRAWING) {
		note_key(c, NULL);
	} else {
		note_write(c, res->revision);
	}
	c->result_lost = false;
	if (!res->succeeded || !e || e->call->finished)
		return;
	list_del_init(&e->node);
	e->created = c->created;
	e->call->answer_by = 0;
	e->written(e->call, res->revision);
}

/*
 * After -ETIMEDOUT the client has given up a session that the cluster ignored, so the write has
 * hardly executed. A key that looks like its result is then rather that of a retry elsewhere.
 */
static void write_failed(struct claim *c, int err)
{
	if (err == -ENODATA)
		c->result_lost = true;
	else if (c->writer)
		call_fail(c->writer->call, err);
}

/* Return whether it is worth another attempt. */
static bool withdrawal_failed(struct claim *c, int err)
{
	if (err < 0 && !c->g->monitor.revoked)
		return true;
	report_error("the key of a Lock or Campaign that has ended stays until its lease %" PRIx64 " does: %s",
		     (uint64_t)c->lease, pbft_mvcc_explain(c->g->mvcc, err));
	c->stake = STAKE_NONE;
	c->result_lost = false;
	return false;
}

static void answered(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct claim *c = arg;
	bool later = false;

	note_response(c->g, err, res);
	if (!err)
		executed(c, res);
	else if (c->state == CLAIM_WRITING)
		write_failed(c, err);
	else
		later = withdrawal_failed(c, err);
	pbft_mvcc_response_free(res);
	c->state = CLAIM_IDLE;
	c->writer = NULL;
	/* claims_tick() repeats a withdrawal, so that a lasting error causes no busy loop. */
	if (c->n_contenders || (!later && err != -ECANCELED))
		advance(c);
}

/* ---- the interface --------------------------------------------------------------- */

static struct claim *new_claim(struct gateway *g, struct pbft_slice name, s64 lease)
{
	struct claim *c = calloc(1, sizeof(*c) + CANDIDATES_SIZE(name) + SUFFIX_SIZE);

	if (!c)
		return NULL;
	c->g = g;
	c->lease = lease;
	c->all = candidates_of(name, c->bytes);
	/* The key is the prefix, followed by the lease. */
	c->key = c->all.prefix;
	c->key.len += sprintf(c->bytes + CANDIDATES_SIZE(name), "%s%" PRIx64, lease < 0 ? "-" : "",
			      (uint64_t)(lease < 0 ? -(u64)lease : (u64)lease));
	INIT_LIST_HEAD(&c->writers);
	INIT_LIST_HEAD(&c->abandoned);
	return c;
}

int claim_join(struct contender *e, s64 lease)
{
	struct gateway *g = e->call->conn->g;
	struct claim *fresh, **found;

	if (g->abandoned_bytes > ABANDONED_MAX)
		return call_overload(e->call, "the keys that wait for their withdrawal have reached their limit of 64 MiB");
	fresh = new_claim(g, e->name, lease);
	found = fresh ? tsearch(fresh, &g->claims, compare_keys) : NULL;
	if (!found || *found != fresh)
		free(fresh);
	if (!found)
		return -ENOMEM;
	e->claim = *found;
	e->claim->n_contenders++;
	set_abandoned(e->claim, false);
	return 0;
}

void claim_write(struct contender *e, void (*written)(struct call *call, s64 revision))
{
	e->written = written;
	call_expect_answer(e->call);
	list_add_tail(&e->node, &e->claim->writers);
	advance(e->claim);
}

void claim_leave(struct contender *e, bool granted)
{
	struct claim *c = e->claim;

	list_del_init(&e->node);
	if (c->writer == e)
		c->writer = NULL;
	if (granted)
		c->granted = max(c->granted, e->created);
	if (!--c->n_contenders)
		set_abandoned(c, true);
	advance(c);
}

struct claim *claim_find(struct gateway *g, struct pbft_slice key)
{
	struct claim **found = tfind(&(struct claim){ .key = key }, &g->claims, compare_keys);

	return found ? *found : NULL;
}

void claim_proclaimed(struct gateway *g, const struct pbft_mvcc_kv *previous, s64 revision)
{
	struct claim *c = claim_find(g, previous->key);

	if (c && c->state == CLAIM_IDLE && c->stake != STAKE_NONE &&
	    c->modified == previous->mod_revision)
		note_write(c, revision);
}

void claims_tick(struct gateway *g)
{
	struct claim *c, *next;

	list_for_each_entry_safe(c, next, &g->abandoned, abandoned)
		advance(c);
}

void claims_close(struct gateway *g)
{
	struct claim *c, *next;
	u32 count = 0;

	list_for_each_entry_safe(c, next, &g->abandoned, abandoned) {
		free_claim(c);
		count++;
	}
	if (count)
		report_error("the cluster has not answered, so the keys of ended Lock or Campaign calls may stay until their leases end: %u",
			     count);
}
