/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The output-commit queue holds back the core's outputs, such as messages, until the journal
 * records that they depend on are durable. Each output states how many records it waits for
 * (pbft_out.after). So no COMMIT, final execution or reply depends on anything that a crash could
 * undo, although the core counts its own votes at once.
 *
 * A PRE-PREPARE or PREPARE need not always wait for its own record. A PBFT_REC_EARLY record can
 * exempt a range of sequence numbers, and the vote then waits for that record instead
 * (early_vote.c).
 *
 * An output that waits for nothing is released at once. The others are released in order, except
 * that outputs for the application or a client may overtake messages to other replicas.
 *
 * All calls are made under the host's lock.
 */
#ifndef PBFT_CORE_JOURNAL_OUTPUT_COMMIT_H
#define PBFT_CORE_JOURNAL_OUTPUT_COMMIT_H

#include "core/core.h"

struct pbft_output_queue {
	struct pbft_out *ring;
	u32 cap;
	struct pbft_wire_id id;
	u64 bytes;		/* bytes of queued records, except copies made by compaction */
	u64 bytes_max;
	/* Free-running ring indices. None of them exceeds @tail. */
	u64 head;		/* oldest output not yet released */
	u64 taken;		/* the writer has taken all journal records before this index */
	/*
	 * Where to start searching for the next output for the application or a client. There is
	 * none before this index.
	 */
	u64 external;
	u64 tail;
	/*
	 * Counts of journal records since the core was created, like pbft_out.after. @written never
	 * exceeds @put.
	 */
	u64 durable;		/* records synced to disk */
	u64 written;		/* records taken by the journal writer */
	u64 needed;		/* records that must be durable to release all waiting outputs */
	u64 put;		/* records queued so far */
};

/*
 * Allocate a queue with twice the capacity of the core's outbox. Return: 0 or -ENOMEM. May sleep.
 */
int pbft_output_queue_init(struct pbft_output_queue *g, const struct pbft_core *core);
/* Free the queue, and drop the outputs that are still in it. */
void pbft_output_queue_exit(struct pbft_output_queue *g);

/*
 * May the host call the core? True if the outputs of one more call fit into this queue and into the
 * journal. Otherwise the journal is behind, and the host must drop input as a network would. The
 * output of pbft_persist_all() always fits.
 */
bool pbft_output_queue_open(const struct pbft_output_queue *g);

/* May @out, just taken from the core, bypass the queue? A PBFT_OUT_PERSIST never may. */
bool pbft_output_queue_may_skip(struct pbft_output_queue *g, const struct pbft_out *out);
/*
 * Queue @out and take over its references. A PBFT_OUT_SEND may be dropped if the queue is too full.
 * Return false if any other output was dropped; the instance must then stop.
 */
bool pbft_output_queue_put(struct pbft_output_queue *g, struct pbft_out *out);
/*
 * Dequeue the next output that may be released, and pass its references to the caller. Journal
 * records (PBFT_OUT_PERSIST) are returned too, once they are durable. Return false if there is
 * none.
 */
bool pbft_output_queue_next(struct pbft_output_queue *g, struct pbft_out *out);

/*
 * Take the next journal records (PBFT_OUT_PERSIST) to write, in order, with new references for the
 * caller. Return how many. Pass *@upto to pbft_output_queue_durable() once they are durable.
 */
u32 pbft_output_queue_take(struct pbft_output_queue *g, struct pbft_out *outs, u32 max, u64 *upto);
void pbft_output_queue_durable(struct pbft_output_queue *g, u64 upto);
/* Drop the queued outputs for the application. Call this together with pbft_unbind(). */
void pbft_output_queue_unbind(struct pbft_output_queue *g);
static inline bool pbft_output_queue_empty(const struct pbft_output_queue *g)
{
	return g->head == g->tail;
}

/* Are there queued journal records that the journal writer has not taken yet? */
static inline bool pbft_output_queue_records(const struct pbft_output_queue *g)
{
	return g->written < g->put;
}

/*
 * Should the unwritten records be flushed now? Yes if an output waits for them, or if many have
 * accumulated. A PREPARE that is sent without waiting for its record (early_vote.c) thus causes no
 * flush. The disk stays idle, so the flush that the COMMIT needs can start at once.
 */
static inline bool pbft_output_queue_waits(const struct pbft_output_queue *g)
{
	return g->written < g->needed ||
	       (pbft_output_queue_records(g) && (g->bytes > g->bytes_max / 4 || g->tail - g->head > g->cap / 8));
}

#endif /* PBFT_CORE_JOURNAL_OUTPUT_COMMIT_H */
