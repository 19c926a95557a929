/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The gate between the core's outbox and the world, for shells with a journal. Each output says
 * how many PERSISTs must be durable before it passes (pbft_out.after). So no COMMIT, no delivery
 * and no reply depends on what a crash could undo, although the core counts its own votes at once.
 * A PRE-PREPARE or PREPARE waits for its record, or only for one that allows it to leave (early.c).
 *
 * What waits for nothing passes at once. The rest passes in its order; but what concerns an
 * application or a client does not wait for what is between replicas.
 *
 * Under the shell's lock, all of it.
 */
#ifndef PBFT_CORE_JOURNAL_OUTPUT_COMMIT_H
#define PBFT_CORE_JOURNAL_OUTPUT_COMMIT_H

#include "core/core.h"

struct pbft_output_queue {
	struct pbft_out *ring;
	u32 cap;
	struct pbft_wire_id id;
	u64 bytes;		/* of records that have not passed, those said again not counted */
	u64 bytes_max;
	/* Places, free-running; head <= taken, told <= tail. */
	u64 head;		/* oldest not passed */
	u64 taken;		/* PERSISTs before it are with the writer */
	u64 told;		/* what is for an application or a client is at or behind it */
	u64 tail;
	/* Counted as pbft_out.after is; written <= put. */
	u64 durable;		/* so many PERSISTs are on record */
	u64 written;		/* ... are with the writer */
	u64 needed;		/* ... are waited for */
	u64 put;		/* ... have come */
};

/* Room for what two full outboxes hold. Return: 0 or -ENOMEM. May sleep. */
int pbft_output_queue_init(struct pbft_output_queue *g, const struct pbft_core *core);
/* Drops what is in it. */
void pbft_output_queue_exit(struct pbft_output_queue *g);

/*
 * May the core be called? What it then puts out fits, here and in the journal. If not,
 * that is behind, and input is to be dropped as a network would. pbft_persist_all()
 * always fits.
 */
bool pbft_output_queue_open(const struct pbft_output_queue *g);

/* Need @out, which has just come from the core, not wait at all? A PERSIST always does. */
bool pbft_output_queue_passes(struct pbft_output_queue *g, const struct pbft_out *out);
/*
 * Takes over the references of @out. A SEND may be lost when there is no room.
 * False: something else was, the instance must stop.
 */
bool pbft_output_queue_put(struct pbft_output_queue *g, struct pbft_out *out);
/*
 * The next that may pass; its references are the caller's. PERSISTs pass too, when they are
 * durable. False: none may.
 */
bool pbft_output_queue_next(struct pbft_output_queue *g, struct pbft_out *out);

/*
 * PERSISTs to be written, in order, with references of the caller's. Return how
 * many. @upto: to be given to pbft_output_queue_durable() once they are on record.
 */
u32 pbft_output_queue_take(struct pbft_output_queue *g, struct pbft_out *outs, u32 max, u64 *upto);
void pbft_output_queue_durable(struct pbft_output_queue *g, u64 upto);
/* The application is gone: what waits for it is void. With pbft_unbind(). */
void pbft_output_queue_unbind(struct pbft_output_queue *g);
static inline bool pbft_output_queue_empty(const struct pbft_output_queue *g)
{
	return g->head == g->tail;
}

/* Is there something to write? */
static inline bool pbft_output_queue_records(const struct pbft_output_queue *g)
{
	return g->written < g->put;
}

/*
 * Does somebody wait for that? Nobody does for a vote that has left before it is on record
 * (early.c): the flush that the COMMIT needs is to begin when that comes, and not before.
 */
static inline bool pbft_output_queue_waits(const struct pbft_output_queue *g)
{
	return g->written < g->needed ||
	       (pbft_output_queue_records(g) && (g->bytes > g->bytes_max / 4 || g->tail - g->head > g->cap / 8));
}

#endif /* PBFT_CORE_JOURNAL_OUTPUT_COMMIT_H */
