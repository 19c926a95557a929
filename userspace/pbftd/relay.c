// SPDX-License-Identifier: GPL-2.0
#include <sys/eventfd.h>

#include "relay.h"

#define WINDOW	16			/* operations under way, at most */
#define GAP	(4 * NSEC_PER_MSEC)	/* between two, on average */
#define LOCKED	NSEC_PER_MSEC		/* until the door is tried again */
#define TICK	NSEC_PER_SEC

/* The result says nothing: open clients get theirs from each voter's own state. */
static void answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct pbft_relay_client *r = arg;

	r->ended |= !!err;
	r->window += r->window < WINDOW;
}

static void end_client(struct pbft_relay_client *r)
{
	pbft_client_close(r->client);
	r->client = NULL;
	r->ended = false;
}

/* What is lost here, its client hands over again. */
static void submit(struct pbft_relay_client *r, const void *op, u32 len, u64 now)
{
	r->paced = max(r->paced + WINDOW * GAP, now) - (WINDOW - 1) * GAP;
	if (r->client || !pbft_client_open(&r->client, r->cluster, r->id, r->door->hall->key))
		r->ended |= pbft_client_submit(r->client, op, len, 0, answered, r) == -ESTALE;
}

static bool may_submit(struct pbft_relay_client *r, u32 window, u64 at, u64 now)
{
	if (pbft_client_outstanding(r->client) >= window)
		return false;
	if (now < at)
		r->due = min(r->due, at);
	return now >= at;
}

/* The price of an operation shows only afterwards. So after dear ones the relay begins with one. */
static void empty_queue(struct pbft_relay_client *r, struct pbft_hall *h, u64 now)
{
	const u64 paid = pbft_share_due(r->share);
	const struct pbft_queued *q;

	if (now < paid)
		r->window = 1;
	while (h->head != h->tail && may_submit(r, r->window, max(r->paced, paid), now) &&
	       (q = pbft_hall_next(h, now)))
		submit(r, &q->request, q->len, now);
}

/* An empty operation begins the book. It also brings the next batch, which makes the last final. */
static int visit(struct pbft_relay_client *r, struct pbft_hall *h, u64 now)
{
	const int tentative = pbft_hall_copy(h, r->st, now);

	if (tentative < 0) {
		snprintf(r->papers->err, sizeof(r->papers->err), "%s", r->st->err);
		return tentative;
	}
	r->due = now + TICK;
	empty_queue(r, h, now);
	if ((tentative || (h->asked && !h->book.is.next)) && may_submit(r, 1, r->paced, now)) {
		submit(r, PBFT_OPEN_MAGIC, PBFT_OPEN_EMPTY, now);
		h->asked = false;
	}
	return 0;
}

int pbft_relay_tick(struct pbft_relay_client *r, u64 now)
{
	eventfd_t rings;
	int rc = 0;

	if (!r->door || (now < r->due && r->seq == r->st->head.seq))
		return 0;
	r->seq = r->st->head.seq;
	if (now >= r->due) {
		eventfd_read(r->door->hall->bell, &rings);
		pbft_client_poll(r->client, 0);
	}
	if (r->ended)
		end_client(r);
	r->due = now + LOCKED;
	if (!pthread_mutex_trylock(&r->door->lock)) {
		rc = visit(r, r->door->hall, now);
		pthread_mutex_unlock(&r->door->lock);
	}
	r->due = min(r->due, pbft_client_deadline(r->client));
	return rc;
}

int pbft_relay_begin(struct pbft_relay_client *r, struct pbft_door *door, struct pbft_papers *p,
		     struct pbft_store *st, const struct pbft_share *share)
{
	int rc = pbft_cluster_copy(&r->cluster, p->cluster, NULL, 0) ?:
		 pbft_door_open(door, p->cluster, p->self->id, p->key);

	if (rc) {
		snprintf(p->err, sizeof(p->err), "cannot serve open clients: %s", strerror(-rc));
		return rc;
	}
	r->id = pbft_cluster_relay(r->cluster, p->self->id);
	r->cluster->n_admins = 0;	/* it stays in its epoch, as the speaker does */
	r->papers = p;
	r->st = st;
	r->share = share;
	r->window = 1;
	r->door = door;
	return 0;
}

void pbft_relay_end(struct pbft_relay_client *r)
{
	end_client(r);
	pbft_cluster_close(r->cluster);
	if (r->door)
		pbft_door_shut(r->door);
	memset(r, 0, sizeof(*r));
}
