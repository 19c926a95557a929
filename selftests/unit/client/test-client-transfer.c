// SPDX-License-Identifier: GPL-2.0
/*
 * Tests large transfers by bulk reads, in virtual time. The client is real. The replicas' replies cross
 * a model of one link, which has a delay, a rate, a queue and random loss. Each reply names a later
 * batch, as under a load of writes. SEED=N repeats the losses of a run.
 */
#include <stdlib.h>
#include <unistd.h>

#include "../fake-clock.h"
#include "../fake-cluster.h"
#include "../tap.h"
#include "libpbft/client_priv.h"

#define MS		NSEC_PER_MSEC
#define MB		1000000
#define PIECE		(56 * 1024)
#define FAULTY		2
#define STEP		(MS / 4)

enum fault { NONE, SILENT, DIGESTS, FORGES, OMITS_ONE, OMITS_MANY, TRICKLES, LATE, ERRATIC, FAULTS, BABBLES };

static const char *const fault_names[FAULTS] = {
	[SILENT] = "is silent", [DIGESTS] = "sends only digests", [FORGES] = "forges results",
	[OMITS_ONE] = "omits a fragment at first", [OMITS_MANY] = "omits most fragments",
	[TRICKLES] = "trickles fragments", [LATE] = "sends results late",
	[ERRATIC] = "is quick only now and then",
};

struct link {
	u64 round_trip;
	u32 mbit, queue, loss_percent;
	u64 further[FAKE_N];	/* the additional round trip of each replica */
	enum fault fault;	/* of the replica FAULTY */
	u64 rest;		/* each replica waits so long after each read */
	u32 marking;		/* the replicas that say so in their replies */
};

struct datagram {
	struct list_head node;
	u64 due;
	u32 replica, len;
	u8 data[PBFT_MTU_DEFAULT] __aligned(8);
};

struct totals {
	u64 took, sent, longest_small;
	u32 ordered, wrong, repeats, least_window;
};

static struct fake fk;
static struct pbft_client *client;
static struct link path;
static struct list_head to_link, to_client;
static struct totals out;
static u64 link_free_at, batch, small_sent_at, rests_until[FAKE_N];
static u32 outstanding, lost_once;
static u8 result[PIECE];
static unsigned int seed;

/* ---- the link ------------------------------------------------------------------------- */

static void insert(struct list_head *list, struct datagram *d)
{
	struct list_head *after = list->prev;

	while (after != list && list_entry(after, struct datagram, node)->due > d->due)
		after = after->prev;
	list_add(&d->node, after);
}

static struct datagram *take_due(struct list_head *list)
{
	struct datagram *d = list_empty(list) ? NULL : list_first_entry(list, struct datagram, node);

	if (!d || d->due > fake_now)
		return NULL;
	list_del(&d->node);
	return d;
}

static void run_link(void)
{
	struct datagram *d;

	while ((d = take_due(&to_link))) {
		const u64 start = max(link_free_at, d->due);

		out.sent += d->len;
		if ((start - d->due) * path.mbit / 8000 > path.queue ||
		    (u32)rand_r(&seed) % 100 < path.loss_percent) {
			free(d);
			continue;
		}
		link_free_at = start + d->len * 8000ull / path.mbit;
		d->due = link_free_at;
		insert(&to_client, d);
	}
	while ((d = take_due(&to_client))) {
		const struct fake_replica *r = &fk.r[d->replica];

		sendto(r->fd, d->data, d->len, 0, (const struct sockaddr *)&r->client, r->client_len);
		free(d);
	}
}

/* ---- the replicas --------------------------------------------------------------------- */

static void send_reply(u32 replica, u8 *msg, u32 len, enum fault fault, bool repeated)
{
	const u32 count = pbft_frag_count(fk.cluster.mtu, len), burst = rand_r(&seed);
	const u64 executed = max(fake_now, rests_until[replica]);
	u64 due = executed + path.round_trip + path.further[replica];

	rests_until[replica] = executed + path.rest;
	due += fault == LATE && count > 1 ? 25 * MS : fault == ERRATIC && batch % 256 > 32 ? 25 * MS : 0;
	for (u32 i = 0; i < (fault == BABBLES && count > 1 ? 1000 : count); i++) {
		struct datagram *d;

		if ((fault == OMITS_ONE && i == 1 && !repeated) || (fault == OMITS_MANY && i > 1))
			continue;
		d = malloc(sizeof(*d));
		*d = (struct datagram){ .due = due + (fault == TRICKLES || fault == BABBLES) * i * 9 * MS, replica, len };
		if (count == 1) {
			memcpy(d->data, msg, len);
		} else {
			d->len = pbft_frag_build(d->data, fk.cluster.mtu, &fk.wire, replica, msg, len,
						 pbft_frag_id(msg, len),
						 fault == BABBLES ? 0 : pbft_frag_order(burst, count, i));
			pbft_mac(&fk.r[replica].tx, d->data, d->len, d->data + d->len);
			d->len += PBFT_MAC_LEN;
		}
		insert(&to_link, d);
	}
}

/* The operation is the length of its result. */
static void serve_read(u32 replica, const struct pbft_request *req)
{
	static u8 msg[sizeof(struct pbft_reply) + PIECE + PBFT_MAC_LEN] __aligned(8);
	static struct pbft_digest digest;
	static u64 highest_t;
	static u32 digest_len;
	const enum fault fault = replica == FAULTY ? path.fault : NONE;
	const u32 full = *(const u32 *)req->op;
	const bool whole = full <= PBFT_REPLY_INLINE || (req->replier == replica && fault != DIGESTS);
	const u32 len = whole ? full : 0;
	struct pbft_reply *m = (void *)msg;
	bool repeated = false;

	if (fault == SILENT || (u32)rand_r(&seed) % 100 < path.loss_percent)
		return;
	if (path.fault == BABBLES && req->replier == FAULTY && replica < FAULTY && !(lost_once & BIT(replica))) {
		lost_once |= BIT(replica);
		return;
	}
	if (replica == FAULTY) {
		repeated = le64_to_cpu(req->hdr.seq) <= highest_t && highest_t <= client->flow.last_read;
		highest_t = repeated ? highest_t : le64_to_cpu(req->hdr.seq);
	}
	if (digest_len != full)
		pbft_result_digest(&digest, PBFT_ST_OK, result, full);
	digest_len = full;
	*m = (struct pbft_reply){
		.client = cpu_to_le32(FAKE_CLIENT), .flags = whole ? 0 : PBFT_REPLY_DIGEST_ONLY,
		.same = cpu_to_le16(U16_MAX), .session = req->session, .t = req->hdr.seq,
		.result_digest = digest, .result_len = cpu_to_le32(len), .full_len = cpu_to_le32(full),
	};
	if (path.marking & BIT(replica) && rests_until[replica] > fake_now)
		m->flags |= PBFT_READ_REPLY_RESTED;
	pbft_wire_header(&m->hdr, &fk.wire, PBFT_READ_REPLY, sizeof(*m) + len, replica, 0, ++batch);
	memcpy(m->result, result, len);
	if (fault == FORGES && len) {
		m->result[0] ^= 1;
		pbft_result_digest(&m->result_digest, PBFT_ST_OK, m->result, len);
	}
	pbft_mac(&fk.r[replica].tx, msg, sizeof(*m) + len, msg + sizeof(*m) + len);
	send_reply(replica, msg, sizeof(*m) + len + PBFT_MAC_LEN, fault, repeated);
}

/* ---- the program ------------------------------------------------------------------------ */

static void piece_done(void *arg, int err, u8 status, const void *data, u32 len)
{
	outstanding -= (uintptr_t)arg;
	out.wrong += err || len != (uintptr_t)arg || memcmp(data, result, len);
}

static void small_done(void *arg, int err, u8 status, const void *data, u32 len)
{
	out.longest_small = max(out.longest_small, fake_now - small_sent_at);
	small_sent_at = 0;
}

static void step(void)
{
	pbft_client_poll(client, 0);
	fake_serve(&fk);
	fake_now += STEP;
	run_link();
	out.least_window = min(out.least_window, client->flow.bulk.bytes);
}

/* Read @bytes as the client of mvcc does, beside small reads if @small, and wait for all. */
static void read_page(u32 bytes, bool small)
{
	for (const u64 end = fake_now + 120 * NSEC_PER_SEC; (bytes || outstanding) && fake_now < end; step()) {
		const u32 piece = min_t(u32, client->flow.bulk.bytes / 4, PIECE);
		u32 len;

		while ((len = min(bytes, piece)) &&
		       client->flow.reading_bulk < PBFT_BULK_READS && outstanding + len <= client->flow.bulk.bytes &&
		       !pbft_client_read_bulk(client, &len, 4, 0, piece_done, (void *)(uintptr_t)len)) {
			outstanding += len;
			bytes -= len;
		}
		if (small && !small_sent_at && !pbft_client_read(client, &(u32){ 8 }, 4, 0, small_done, NULL))
			small_sent_at = fake_now;
	}
	out.wrong += bytes || outstanding;
}

/* Read @pages one after the other. Small reads run beside all but the first. */
static struct totals transfer(struct link link, u32 pages, u32 bytes)
{
	struct datagram *d;
	u64 began;

	fake_init(&fk, false, "siphash128");
	fk.cluster.cfg.read_only = true;
	fk.cluster.cfg.t_base = NSEC_PER_SEC;
	fk.cluster.cfg.t_max = 60 * NSEC_PER_SEC;
	fk.serve_read = serve_read;
	path = link;
	out = (struct totals){ .least_window = U32_MAX };
	outstanding = 0;
	small_sent_at = 0;
	batch = 0;
	if (pbft_client_open(&client, &fk.cluster, FAKE_CLIENT, fk.client_private))
		abort();
	/* This stands for the system's limit on socket buffers, which the model's link never fills. */
	client->flow.bulk.most = PBFT_BULK_READS * PBFT_OP_MAX;
	/* With a read waiting, the client repeats its HELLO until the first copy has had its round trip. */
	outstanding = 8;
	pbft_client_read(client, &(u32){ 8 }, 4, 0, piece_done, (void *)8);
	for (began = fake_now; fake_now < began + link.round_trip; fake_now += STEP)
		pbft_client_poll(client, 0);
	while (outstanding)
		step();
	began = fake_now;
	for (u32 i = 0; i < pages; i++)
		read_page(bytes, i);
	out.took = fake_now - began;
	out.ordered = fk.executed;
	out.repeats = client->stats.retransmits;
	diag("%llu ms, %.2f times the bytes, %u repetitions, %u ordered, a small read %llu ms",
	     (unsigned long long)(out.took / MS), (double)out.sent / pages / bytes, out.repeats,
	     out.ordered, (unsigned long long)(out.longest_small / MS));
	pbft_client_close(client);
	fake_exit(&fk);
	fake_now += 100 * NSEC_PER_SEC;
	while ((d = take_due(&to_link) ?: take_due(&to_client)))
		free(d);
	return out;
}

static bool is_clean(struct totals o)
{
	return !o.wrong && !o.ordered;
}

static void test_links(void)
{
	const struct link far = { .round_trip = 20 * MS, .mbit = 400, .queue = 4 * MB };
	struct link link = far;
	struct totals o = transfer(far, 1, 16 * MB);

	ok(is_clean(o) && !o.repeats && o.took < 2 * 320 * MS,
	   "16 MB at 20 ms take less than twice the link's time, and nothing is repeated");
	link.loss_percent = 1;
	o = transfer(link, 1, 16 * MB);
	ok(is_clean(o) && o.took < 8 * 320 * MS && o.sent < 2 * 16 * MB,
	   "with 1 percent loss no read is ordered, and less than twice the bytes are sent");
	link = far;
	link.further[1] = 10 * MS;
	link.further[3] = 150 * MS;
	o = transfer(link, 20, MB / 2);
	ok(is_clean(o) && o.took < 20 * 70 * MS, "a distant replica does not set the pace");

	o = transfer((struct link){ .round_trip = 2 * MS, .mbit = 100, .queue = 32 * 1024 }, 2, 2 * MB);
	ok(is_clean(o) && o.took < 5 * 320 * MS && o.sent < 2 * 4 * MB,
	   "behind a short queue the transfer slows down, and gets a fifth of the link or more");
	o = transfer((struct link){ .round_trip = 2 * MS, .mbit = 100, .queue = 32 * 1024, .fault = SILENT }, 2, 2 * MB);
	ok(is_clean(o), "it also ends there without one replica");
	o = transfer((struct link){ .round_trip = 10 * MS, .mbit = 10, .queue = 4 * MB }, 2, 2 * MB);
	ok(is_clean(o) && o.took < 4000 * MS && o.longest_small < 150 * MS,
	   "on a slow link with a long queue, it uses the link and leaves room for small reads");
}

static void test_distances(void)
{
	static const u32 round_trips[] = { 1, 5, 19, 20, 21, 41, 100, 150, 200, 250 };

	for (u32 i = 0; i < ARRAY_SIZE(round_trips); i++) {
		const struct link link = { .round_trip = round_trips[i] * MS, .mbit = 1000, .queue = 4 * MB };
		const struct totals o = transfer(link, 1, 8 * MB);

		/* The window needs four round trips to open, and three of its largest size are 8 MB. */
		ok(is_clean(o) && !o.repeats && o.least_window >= 3 * PBFT_OP_MAX &&
		   o.took < 7 * link.round_trip + 2 * 64 * MS,
		   "at %u ms without loss, nothing is repeated and the window stays open", round_trips[i]);
	}
}

/* Each page waits for its last read, which gives a faulty replier the most influence. */
static void test_faulty(void)
{
	struct link link = { .round_trip = 20 * MS, .mbit = 1000, .queue = 4 * MB };
	const u64 healthy = transfer(link, 60, MB / 4).took;

	for (link.fault = SILENT; link.fault < FAULTS; link.fault++) {
		const struct totals o = transfer(link, 60, MB / 4);

		ok(is_clean(o) && o.took < healthy + healthy / 10 + NSEC_PER_SEC / 2,
		   "a replica that %s changes nothing, and soon stops costing time", fault_names[link.fault]);
	}
	link.fault = BABBLES;
	ok(transfer(link, 60, PIECE).took < healthy + 2 * NSEC_PER_SEC && lost_once == 3 && is_clean(out),
	   "a replier that keeps sending one fragment does not hold back the repetition of lost digests");
}

static void test_shares(void)
{
	struct link link = { MS, 1000, 4 * MB, .rest = 10 * MS, .marking = BIT(FAKE_N) - 1 };
	struct totals o = transfer(link, 1, 8 * MB);

	ok(!o.wrong && !o.ordered && !o.repeats && o.least_window >= 4 * PIECE,
	   "a wait for a share neither narrows the window (%u) nor repeats reads (%u)",
	   o.least_window, o.repeats);
	link.marking = BIT(FAULTY);
	ok(transfer(link, 1, 8 * MB).least_window < 4 * PIECE,
	   "one replica cannot pass congestion off as such a wait");
}

int main(void)
{
	seed = atoi(getenv("SEED") ?: "0") ?: getpid();
	diag("SEED=%u", seed);
	for (u32 i = 0; i < sizeof(result); i++)
		result[i] = rand_r(&seed);
	INIT_LIST_HEAD(&to_link);
	INIT_LIST_HEAD(&to_client);
	fake_now = NSEC_PER_SEC;
	test_links();
	test_distances();
	test_faulty();
	test_shares();
	return done_testing();
}
