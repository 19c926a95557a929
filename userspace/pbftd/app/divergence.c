// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the operation at which this replica's state diverged from its peers'. Each peer is asked
 * for the checksums of all operations that it has executed since our last state transfer, because a
 * divergence may be noticed several checkpoints late. We fetch them one datagram at a time, until a
 * checksum differs from ours. When f + 1 peers differ at the same operation, at least one of them
 * is correct, so we executed that operation wrongly.
 */
#include "lib/util/escape.h"
#include "lib/util/clock.h"
#include "lib/log/log.h"
#include "store/evidence.h"
#include "divergence.h"

#define RETRY_INTERVAL	(200 * NSEC_PER_MSEC)
#define TRIES		20
#define ENTRIES		64	/* max. checksums per datagram, if the MTU allows */

struct answer_entry {
	__le64 seq, sum;
	__le32 number, reserved;
} __packed;

struct answer {
	struct pbft_xfer_trace query;
	struct answer_entry entries[ENTRIES];
};

void pbft_trace_bind(struct pbft_trace *t, struct pbft_store *st, struct pbft_backend *b)
{
	*t = (struct pbft_trace){ .st = st, .backend = b, .installed = t->installed };
}

static void ask(struct pbft_trace *t, u32 peer)
{
	const struct pbft_xfer_trace h = {
		PBFT_XFER_OF(PBFT_XFER_TRACE), .seq = cpu_to_le64(t->peers[peer].seq),
		.number = cpu_to_le32(t->peers[peer].number),
	};

	pbft_peers_send(t->backend, BIT_ULL(peer), &h, sizeof(h));
}

static void ask_all(struct pbft_trace *t, u64 now)
{
	for_each_replica(id, pbft_peers(t->backend))
		if (!t->peers[id].found)
			ask(t, id);
	t->next = now + RETRY_INTERVAL;
}

void pbft_trace_start(struct pbft_trace *t, u64 now, u64 seq)
{
	const struct pbft_traced *e;
	u32 i;

	/*
	 * Do nothing before pbft_trace_bind(): a state transfer may be requested while the daemon
	 * is still attaching to its replica.
	 */
	if (!t->st || t->until == seq)
		return;
	e = pbft_traced_from(t->st, t->installed + 1, 0, 0);
	if (!e)
		/*
		 * We have no checksums to compare. Either an earlier process executed these
		 * batches, or the service is the key-value store, which keeps no checksums.
		 */
		return;
	for (i = 0; i < PBFT_N_MAX; i++)
		t->peers[i] = (struct pbft_trace_peer){ .seq = e->seq, .number = e->number };
	t->until = seq;
	t->tries = 0;
	ask_all(t, now);
}

/* ---- answering peers' requests for checksums ----------------------------------------- */

static void answer(struct pbft_trace *t, u32 peer, const struct pbft_xfer_trace *query)
{
	struct answer a = { .query = *query };
	const u32 capacity =
		(t->backend->ops->peer_mtu(t->backend) - sizeof(a.query)) / sizeof(a.entries[0]);
	const struct pbft_traced *e;
	u32 n;

	for (n = 0; n < min(capacity, (u32)ENTRIES); n++) {
		e = pbft_traced_from(t->st, le64_to_cpu(query->seq), le32_to_cpu(query->number), n);
		if (!e)
			break;
		a.entries[n] = (struct answer_entry){
			.seq = cpu_to_le64(e->seq), .sum = cpu_to_le64(e->sum),
			.number = cpu_to_le32(e->number),
		};
	}
	a.query.is_answer = cpu_to_le32(1);
	pbft_peers_send(t->backend, BIT_ULL(peer), &a, sizeof(a.query) + n * sizeof(a.entries[0]));
}

static void log_divergence(struct pbft_trace *t, const struct pbft_trace_peer *p)
{
	const struct pbft_traced *e = pbft_traced_from(t->st, p->seq, p->number, 0);
	char text[PBFT_SHOWN];

	if (e) {
		pbft_store_note_evidence(t->st, "operation %u of batch %llu is %s\n", e->number,
					 (unsigned long long)e->seq,
					 pbft_show_bytes(text, e->text, e->len, 0));
		pbft_log(LOG_WARNING, "this replica diverged at operation %u of batch %llu, client %u: the result or the writes differ from those on the other replicas; the operation is in %s/" PBFT_EVIDENCE_FILE,
			 e->number, (unsigned long long)e->seq, e->client, t->st->opts.dir);
	}
	t->until = 0;
}

static void found(struct pbft_trace *t, struct pbft_trace_peer *p)
{
	u64 same = 0;
	u32 i;

	p->found = true;
	for (i = 0; i < t->backend->schedule.n; i++)
		if (t->peers[i].found && t->peers[i].seq == p->seq && t->peers[i].number == p->number)
			same |= BIT_ULL(i);
	if (pbft_has_survivor(&t->backend->voters, same))
		log_divergence(t, p);
}

/* Compare a peer's checksums with ours, starting where its previous answer ended. */
static void compare(struct pbft_trace *t, u32 peer, const struct answer_entry *entries, u32 n)
{
	struct pbft_trace_peer *p = &t->peers[peer];
	const struct pbft_traced *e;
	u32 i;

	for (i = 0; i < n; i++) {
		const u64 seq = le64_to_cpu(entries[i].seq);
		const u32 number = le32_to_cpu(entries[i].number);

		/*
		 * Ignore an answer that starts before the operation we requested, because it
		 * belongs to an earlier query. Accept an answer that starts later, because the peer
		 * may have deleted its oldest checksums.
		 */
		if (seq < p->seq || (seq == p->seq && number < p->number))
			return;
		e = pbft_traced_from(t->st, seq, number, 0);
		if (!e || e->seq > t->until || e->seq != seq || e->number != number)
			return;
		p->seq = seq;
		p->number = number;
		if (e->sum != le64_to_cpu(entries[i].sum)) {
			found(t, p);
			return;
		}
		p->number++;
	}
	if (!n)
		return;
	t->tries = 0;
	ask(t, peer);
}

void pbft_trace_recv(struct pbft_trace *t, u32 peer, const struct pbft_xfer_trace *h, u32 len)
{
	if (le32_to_cpu(h->is_answer) != 1)
		answer(t, peer, h);
	else if (t->until && !t->peers[peer].found)
		compare(t, peer, (const void *)(h + 1),
			(len - sizeof(*h)) / sizeof(struct answer_entry));
}

/* ---- repeating unanswered requests for checksums --------------------------------------- */

void pbft_trace_tick(struct pbft_trace *t, u64 now)
{
	if (!t->until || now < t->next)
		return;
	if (++t->tries == TRIES)
		t->until = 0;	/* give up: the peers lack the checksums, or run an old release */
	else
		ask_all(t, now);
}

u64 pbft_trace_deadline(const struct pbft_trace *t)
{
	return t->until ? t->next : U64_MAX;
}
