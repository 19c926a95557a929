// SPDX-License-Identifier: GPL-2.0
/*
 * The client table: pending requests and cached replies.
 *
 * The application holds the authoritative session state. This table holds only what the core has
 * observed. That is enough to order each client's requests in sequence, to detect a primary that
 * neglects some, and to resend replies.
 */
#include "core/base/relay_ids.h"
#include "core/internal.h"

static struct pbft_client **bucket(const struct pbft_core *c, u32 id)
{
	return (struct pbft_client **)&c->clients[id % PBFT_CLIENT_BUCKETS];
}

struct pbft_client *pbft_client_find(const struct pbft_core *c, u32 id)
{
	struct pbft_client *cl = *bucket(c, id);

	while (cl && cl->id != id)
		cl = cl->hash_next;
	return cl;
}

/*
 * Initialize our record of the client's session and next operation number. In a new cluster that
 * has committed nothing, we know that the next operation is number 1. Otherwise we learn both
 * values when the application executes one of the client's operations.
 */
static void init_committed(const struct pbft_core *c, struct pbft_client *cl)
{
	cl->committed_known = c->cfg.genesis && !c->last_committed && !c->h;
	cl->committed_session.session = 0;
	cl->committed_session.next = 1;
}

static void init_key(struct pbft_client_key *key)
{
	INIT_LIST_HEAD(&key->users);
	INIT_LIST_HEAD(&key->large_node);
	INIT_LIST_HEAD(&key->ready);
	INIT_LIST_HEAD(&key->turn_node);
}

static struct pbft_client *create(struct pbft_core *c, u32 id, struct pbft_client *owner)
{
	struct pbft_client *cl = kzalloc(sizeof(*cl), PBFT_GFP_CLIENT);

	if (!cl)
		return NULL;
	cl->key = owner ? owner->key : kzalloc(sizeof(*cl->key), PBFT_GFP_CLIENT);
	if (!cl->key) {
		kfree(cl);
		return NULL;
	}
	if (!owner)
		init_key(cl->key);
	list_add_tail(&cl->user_node, &cl->key->users);
	cl->key->user_count++;
	cl->pending = c->no_pending;
	cl->id = id;
	cl->owner = owner ?: cl;
	INIT_LIST_HEAD(&cl->wait_node);
	INIT_LIST_HEAD(&cl->prop_node);
	init_committed(c, cl);
	cl->hash_next = *bucket(c, id);
	*bucket(c, id) = cl;
	return cl;
}

int pbft_client_add(struct pbft_core *c, u32 id)
{
	const struct pbft_client *cl = pbft_client_find(c, id);

	if (cl && cl->owner == cl)
		return -EEXIST;
	if (c->client_count >= c->cfg.clients_max)
		return -ENOSPC;
	/* a registered client takes precedence over a sub-client with the same id */
	if (cl)
		pbft_client_del(c, id);
	if (!create(c, id, NULL))
		return -ENOMEM;
	c->client_count++;
	return 0;
}

struct pbft_client *pbft_client_get(struct pbft_core *c, u32 id)
{
	struct pbft_client *cl = pbft_client_find(c, id), *owner;

	if (cl || !pbft_is_subclient(id))
		return cl;
	owner = pbft_client_find(c, pbft_subclient_owner(id));
	return owner ? create(c, id, owner) : NULL;
}

void pbft_pending_remove(struct pbft_core *c, struct pbft_client *cl,
			 struct pbft_pending *p)
{
	u64 t;

	pbft_memory_charge(c, cl, -pbft_buf_footprint(p->buf));
	pbft_buf_put(p->buf);
	p->buf = NULL;
	p->msg = NULL;
	cl->pend_count--;
	c->pending_total--;
	/*
	 * If @p was the client's next request to be proposed, take the client off the list of
	 * clients with a request to propose.
	 */
	if (cl->prop_session == cl->pend_session && cl->prop_next == p->t)
		list_del_init(&cl->prop_node);
	if (!cl->pend_count || p->t != cl->pend_low)
		return;
	for (t = cl->pend_low + 1;; t++) {
		struct pbft_pending *o = &cl->pending[t % PBFT_CLIENT_WINDOW];

		if (o->buf && o->t == t)
			break;
	}
	cl->pend_low = t;
}

static void pending_drop_all(struct pbft_core *c, struct pbft_client *cl)
{
	u32 i;

	for (i = 0; cl->pend_count && i < PBFT_CLIENT_WINDOW; i++)
		if (cl->pending[i].buf)
			pbft_pending_remove(c, cl, &cl->pending[i]);
}

void pbft_client_switch(struct pbft_core *c, struct pbft_client *cl, u64 session)
{
	pending_drop_all(c, cl);
	list_del_init(&cl->prop_node);
	list_del_init(&cl->wait_node);
	cl->pend_session = session;
}

void pbft_client_renewed(struct pbft_core *c, struct pbft_client *cl, u64 session)
{
	if (session > cl->pend_session)
		pbft_client_switch(c, cl, session);
}

void pbft_memory_charge_large(struct pbft_core *c, struct pbft_client_key *key, int bytes)
{
	struct pbft_client_memory *m = &c->memory;

	m->excess -= max(key->bytes, m->reserve);
	key->bytes += bytes;
	m->excess += max(key->bytes, m->reserve);
	if (key->bytes <= m->reserve)
		list_del_init(&key->large_node);
	else if (list_empty(&key->large_node))
		list_add_tail(&key->large_node, &m->large);
	if (m->excess > c->cfg.client_memory)
		pbft_trigger(c, PBFT_TRIGGER_MEMORY);
}

void *pbft_client_table(struct pbft_core *c, struct pbft_client *cl, u32 size)
{
	void *table = pbft_alloc(size);

	if (table) {
		memset(table, 0, size);
		pbft_memory_charge(c, cl, pbft_footprint(size));
	}
	cl->used_at = c->now;
	return table;
}

static void table_free(struct pbft_core *c, struct pbft_client *cl, void *table, u32 size)
{
	if (table)
		pbft_memory_charge(c, cl, -pbft_footprint(size));
	pbft_free(table);
}

static void endorsements_clear(struct pbft_core *c, struct pbft_client *cl)
{
	for (u32 i = 0; cl->endorsements && i < c->n; i++) {
		table_free(c, cl, cl->endorsements[i], PBFT_ENDORSEMENTS_BYTES);
		cl->endorsements[i] = NULL;
	}
}

void pbft_endorsements_free(struct pbft_core *c, struct pbft_client *cl)
{
	endorsements_clear(c, cl);
	kfree(cl->endorsements);
	cl->endorsements = NULL;
}

void pbft_replies_free(struct pbft_core *c, struct pbft_client *cl)
{
	for (u32 i = 0; cl->replies && i < PBFT_CLIENT_WINDOW; i++) {
		if (cl->replies[i].buf)
			pbft_memory_charge(c, cl, -pbft_buf_footprint(cl->replies[i].buf));
		pbft_buf_put(cl->replies[i].buf);
	}
	table_free(c, cl, cl->replies, PBFT_CLIENT_WINDOW * sizeof(*cl->replies));
	cl->replies = NULL;
}

void pbft_read_unhold(struct pbft_core *c, struct pbft_pending_read *r)
{
	if (!r->held)
		return;
	list_del_init(&r->node);
	pbft_memory_charge(c, pbft_client_find(c, r->client), -pbft_buf_footprint(r->held));
	pbft_buf_put(r->held);
	r->held = NULL;
}

void pbft_client_release(struct pbft_core *c, struct pbft_client *cl)
{
	pbft_client_switch(c, cl, cl->pend_session);
	if (cl->pending != c->no_pending)
		table_free(c, cl, cl->pending, sizeof(c->no_pending));
	cl->pending = c->no_pending;
	pbft_replies_free(c, cl);
	endorsements_clear(c, cl);
	for (u32 i = 0; i < cl->readings_used; i++)
		pbft_read_unhold(c, &cl->readings[i]);
	table_free(c, cl, cl->readings, PBFT_READINGS * sizeof(*cl->readings));
	cl->readings = NULL;
	cl->readings_used = 0;
}

static void destroy(struct pbft_core *c, struct pbft_client *cl)
{
	struct pbft_client **at = bucket(c, cl->id);

	pbft_client_release(c, cl);
	pbft_endorsements_free(c, cl);
	while (*at != cl)
		at = &(*at)->hash_next;
	*at = cl->hash_next;
	list_del(&cl->user_node);
	cl->key->user_count--;
	if (cl->owner == cl) {
		list_del_init(&cl->key->turn_node);
		kfree(cl->key);
	}
	kfree(cl);
}

void pbft_client_del(struct pbft_core *c, u32 id)
{
	struct pbft_client *cl = pbft_client_find(c, id), *sub;
	u32 i;

	if (!cl)
		return;
	for (i = 1; pbft_has_subclients(id) && i < PBFT_KEY_USERS; i++) {
		sub = pbft_client_find(c, pbft_subclient(id, i));
		if (sub && sub->owner == cl)
			destroy(c, sub);
	}
	c->client_count -= cl->owner == cl;
	destroy(c, cl);
}

static bool pending_at(const struct pbft_client *cl, u64 t)
{
	const struct pbft_pending *p = &cl->pending[t % PBFT_CLIENT_WINDOW];

	return p->buf && p->t == t;
}

struct pbft_pending *pbft_pending_find(struct pbft_client *cl, u64 session, u64 t)
{
	return cl->pend_session == session && pending_at(cl, t) ?
	       &cl->pending[t % PBFT_CLIENT_WINDOW] : NULL;
}

void pbft_batch_fill(struct pbft_core *c, struct pbft_batch *b)
{
	u32 i;

	for (i = 0; i < b->count; i++) {
		struct pbft_batch_item *it = &b->items[i];
		struct pbft_client *cl;
		struct pbft_pending *p;

		if (it->msg && it->authentic)
			continue;
		cl = pbft_client_find(c, it->client);
		p = cl ? pbft_pending_find(cl, it->session, it->t) : NULL;
		if (!p || !pbft_digest_eq(&p->digest, &b->digests[i]))
			continue;
		if (!it->msg) {
			it->msg = p->msg;
			it->msg_len = p->msg_len;
			it->buf = pbft_buf_get(p->buf);
			b->missing--;
		}
		it->authentic = true;
	}
}

/* ---- the reply cache ------------------------------------------------------ */

void pbft_replies_drop(struct pbft_core *c)
{
	struct pbft_client *cl;
	u32 i;

	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++)
		for (cl = c->clients[i]; cl; cl = cl->hash_next)
			pbft_replies_free(c, cl);
}

const struct pbft_buf *pbft_reply_kept(const struct pbft_client *cl, u64 session, u64 t)
{
	u32 i = t % PBFT_CLIENT_WINDOW;

	return cl->replies && cl->replies[i].t == t && cl->replies[i].session == session ?
	       cl->replies[i].buf : NULL;
}

/* Charge for @reply in place of the one in slot @i. Return false if out of memory. */
static bool charge_reply(struct pbft_core *c, struct pbft_client *cl, u32 i,
			 const struct pbft_buf *reply)
{
	const struct pbft_buf *old;

	if (!cl->replies)
		cl->replies = pbft_client_table(c, cl, PBFT_CLIENT_WINDOW * sizeof(*cl->replies));
	if (!cl->replies)
		return false;
	old = cl->replies[i].buf;
	pbft_memory_charge(c, cl, pbft_buf_footprint(reply) - (old ? pbft_buf_footprint(old) : 0));
	return true;
}

void pbft_reply_keep(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it,
		     struct pbft_buf *reply)
{
	const u32 i = it->t % PBFT_CLIENT_WINDOW;
	struct pbft_buf *old = cl->replies ? cl->replies[i].buf : NULL;

	cl->replied_at = c->now;
	if (likely(old && old->cap == reply->cap) || charge_reply(c, cl, i, reply))
		cl->replies[i] = (struct pbft_kept_reply){ it->session, it->t, reply };
	else
		old = reply;
	pbft_buf_put(old);
}
