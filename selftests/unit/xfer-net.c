// SPDX-License-Identifier: GPL-2.0
/* The mock network, which loses, duplicates and delays datagrams, and its Byzantine peers. */
#include <stdio.h>
#include <string.h>

#include "kvstore.h"
#include "lib/util/clock.h"
#include "fake-clock.h"
#include "tap.h"
#include "xfer-net.h"

#define QUEUE	4096

struct peer peers[4];
u32 peer_fault[4];
u32 asked[4], waits;
u32 loss, doubling;
u32 link_mbit, link_queue;
u64 now = 1000 * MS, installed_seq;
u64 clock_now, clock_step;

static struct datagram queue[QUEUE];
static u32 queued;
static u64 liars;	/* the peers that have falsified an answer since network() */
static u64 rng, link_free_at;
static struct pbft_digest installed_root;

int __wrap_clock_gettime(clockid_t clock, struct timespec *ts);
int __wrap_clock_gettime(clockid_t clock, struct timespec *ts)
{
	clock_now = fake_now ?: clock_now + clock_step;
	*ts = (struct timespec){ clock_now / NSEC_PER_SEC, clock_now % NSEC_PER_SEC };
	return 0;
}

u32 percent(void)
{
	rng = rng * 6364136223846793005ull + 1442695040888963407ull;
	return (rng >> 33) % 100;
}

/* For each request id: when a slow peer delivers its latest chunk. */
static u64 released[8192];

/*
 * Return when a slow peer delivers its next chunk for request @rid: 150 ms after the previous one,
 * which is just before the requester would time out.
 */
static u64 delayed(u32 rid)
{
	u64 *at = &released[rid % ARRAY_SIZE(released)];

	*at = max(*at, now) + 150 * MS;
	return *at;
}

static void misbehave(struct datagram *d)
{
	struct pbft_xfer_answer *h = (void *)d->data;

	if (h->hdr.type == PBFT_XFER_GET && peer_fault[d->to] & NO_CHANGES)
		((struct pbft_xfer_get *)d->data)->form = 0;
	if (h->hdr.type != PBFT_XFER_DATA)
		return;
	if (peer_fault[d->from] & (FALSE_PAGE | FALSE_NODE | HUGE_CHANGES))
		liars |= BIT_ULL(d->from);
	if (peer_fault[d->from] & SLOW)
		d->at = delayed(le32_to_cpu(h->rid));
	if ((peer_fault[d->from] & FALSE_PAGE && h->level >= PBFT_TREE_PAGE_LEVEL) ||
	    (peer_fault[d->from] & FALSE_NODE && h->level < PBFT_TREE_PAGE_LEVEL))
		d->data[d->len - 1] ^= 1;
	if (peer_fault[d->from] & HUGE_CHANGES && h->level == PBFT_TREE_PAGE_LEVEL && !h->offset)
		memset(h->data, 0xff, min(d->len - sizeof(*h), sizeof(u32)));
	if (peer_fault[d->from] & FALSE_SHORT) {
		d->len--;
		h->len = cpu_to_le32(le32_to_cpu(h->len) - 1);
	}
}

static void enqueue(u32 from, u32 to, const void *data, u32 len)
{
	struct datagram *d = &queue[queued];

	if (queued == QUEUE || len > MTU)
		return;
	d->from = from;
	d->to = to;
	d->len = len;
	d->at = now + (1 + percent() % 5) * MS;
	if (link_mbit && to) {
		d->at = now + MS;
	} else if (link_mbit) {
		link_free_at = max(link_free_at, now);
		if ((link_free_at - now) * link_mbit / 8000 > link_queue)
			return;
		link_free_at += len * 8000ull / link_mbit;
		d->at = link_free_at;
	}
	memcpy(d->data, data, len);
	misbehave(d);
	queued++;
}

static void drip(u32 from, const struct pbft_xfer_get *get)
{
	u8 packet[MTU] __aligned(8) = { 0 };
	struct pbft_xfer_answer *h = (void *)packet;
	const u32 before = queued;

	memcpy(h, get, sizeof(*h));
	h->hdr.type = PBFT_XFER_DATA;
	h->pause_ms = 0;
	h->data[1] = 4096 >> 8;
	enqueue(from, 0, h, sizeof(*h) + le32_to_cpu(h->len));
	if (queued > before)
		queue[before].at = delayed(le32_to_cpu(h->rid));
}

static void net_send(void *arg, u32 to, const void *data, u32 len)
{
	struct peer *p = arg;

	if (to > 3)
		return;
	asked[to] += !p->id;
	waits += pbft_xfer_type(data, len) == PBFT_XFER_WAIT;
	if (peer_fault[p->id] & SILENT || percent() < loss)
		return;
	if (peer_fault[to] & DRIP_CHANGES && ((const struct pbft_xfer_get *)data)->form) {
		drip(to, data);
		return;
	}
	enqueue(p->id, to, data, len);
	if (percent() < doubling)
		enqueue(p->id, to, data, len);
}

static void net_installed(void *arg, u64 seq, const struct pbft_digest *root)
{
	installed_seq = seq;
	installed_root = *root;
}

static const struct pbft_xfer_ops net_ops = { .send = net_send, .installed = net_installed };

bool step(void)
{
	struct datagram d;
	u32 i;

	now += MS;
	for (i = 0; i < queued;) {
		if (queue[i].at > now) {
			i++;
			continue;
		}
		d = queue[i];
		queue[i] = queue[--queued];
		if (pbft_xfer_recv(peers[d.to].x, now, d.from, d.data, d.len))
			return false;
	}
	if (pbft_xfer_deadline(peers[0].x) <= now &&
	    pbft_xfer_tick(peers[0].x, now))
		return false;
	return pbft_xfer_active(peers[0].x);
}

/* Whatever a test does to the network or to the fetching replica, no correct peer is blamed. */
static void check_blame(void)
{
	for (u32 i = 0; peers[0].x && i < 4; i++)
		if (pbft_xfer_stats(peers[0].x)->forged[i] && !(liars & BIT_ULL(i)))
			ok(false, "the correct peer %u is not counted as a forger", i);
	liars = 0;
}

void serves(u32 id, struct pbft_store *source)
{
	pbft_xfer_destroy(peers[id].x);
	peers[id].id = id;
	peers[id].x = pbft_xfer_create(source, MTU, &net_ops, &peers[id]);
}

void network(struct pbft_store *source, struct pbft_store *sink)
{
	u32 i;

	check_blame();
	for (i = 0; i < 4; i++)
		serves(i, i ? source : sink);
	memset(peer_fault, 0, sizeof(peer_fault));
	memset(released, 0, sizeof(released));
	queued = 0;
	loss = 0;
	link_mbit = 0;
	waits = 0;
	doubling = 0;
	installed_seq = 0;
}

void serve_no_changes(void)
{
	for (u32 i = 0; i < 4; i++)
		peer_fault[i] |= NO_CHANGES;
}

bool fetch(struct pbft_store *source, struct pbft_store *sink, u64 limit)
{
	u64 end = now + limit;

	if (pbft_xfer_fetch(peers[0].x, now, &source->head,
			    &source->tree.root.digest, 0xe)) {
		printf("# %s\n", sink->err);
		return false;
	}
	while (now < end && step())
		;
	return !pbft_xfer_active(peers[0].x) &&
	       installed_seq == source->head.seq &&
	       pbft_digest_eq(&installed_root, &source->tree.root.digest);
}

void network_end(void)
{
	u32 i;

	check_blame();
	for (i = 0; i < 4; i++) {
		pbft_xfer_destroy(peers[i].x);
		peers[i].x = NULL;
	}
}

const struct datagram *answer(u32 from, u32 to, const void *data, u32 len)
{
	queued = 0;
	pbft_xfer_recv(peers[to].x, now, from, data, len);
	return queued ? &queue[0] : NULL;
}

bool same_state(struct pbft_store *a, struct pbft_store *b)
{
	struct pbft_digest ra, rb;

	return a->head.seq == b->head.seq && a->head.time == b->head.time &&
	       pbft_digest_eq(&a->head.chain, &b->head.chain) &&
	       !pbft_store_root(a, &ra) && !pbft_store_root(b, &rb) &&
	       pbft_digest_eq(&ra, &rb) && !pbft_store_verify(b);
}

void print_cost(const char *what)
{
	const struct pbft_xfer_stats *s = pbft_xfer_stats(peers[0].x);

	printf("# %s: %llu pages, %llu nodes, %llu kept, %llu bytes, %llu timeouts, %llu bad, %llu unexpected\n",
	       what, (unsigned long long)s->pages, (unsigned long long)s->nodes,
	       (unsigned long long)s->pages_kept, (unsigned long long)s->bytes,
	       (unsigned long long)s->timeouts, (unsigned long long)s->bad,
	       (unsigned long long)s->unexpected);
}
