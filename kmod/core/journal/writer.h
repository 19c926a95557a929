/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A replica's journal in use: what waits for it, when it is written, made durable and written
 * anew, and what its failure means. The same for all shells. A shell gives it a medium, calls it
 * when something waits, and lends it its lock.
 *
 * The more is in flight, the fewer flushes each record costs: one round takes all records there
 * are and makes them durable at once.
 *
 * Without @async nothing passes before the records ahead of it are durable. With it only records
 * wait, for the next round. A crash may then lose records that others rely on. So the journal
 * says from the start that something is missing, and only pbft_durable_down() takes that back.
 * Votes that left early (early.c) are the one such thing without @async: it does the same for them.
 */
#ifndef PBFT_CORE_JOURNAL_WRITER_H
#define PBFT_CORE_JOURNAL_WRITER_H

#include "output_commit.h"
#include "journal.h"

#define PBFT_TAKE_MAX	32	/* records taken at once */

struct pbft_durable_host {
	/* Take the lock. Return: the core; NULL: it is gone. */
	struct pbft_core *(*enter)(void *arg);
	/* Do what the core wants done, as far as it may pass, and give the lock back. */
	void (*leave)(void *arg);
	/* For tests: sees each record before the core does. May be NULL. */
	void (*told)(void *arg, const struct pbft_record *rec);
	void *arg;
};

struct pbft_durable {
	/* constant while the replica is up */
	struct pbft_durable_host host;
	bool async;
	const char *damage;	/* why the journal was begun anew; NULL: it was not */
	struct pbft_config cfg;	/* what is on record must fit */

	/* under the shell's lock */
	struct pbft_output_queue gate;
	bool failed;		/* nothing but events passes any more */
	struct pbft_journal_stats shown;

	/* of who writes */
	struct pbft_journal journal;
	struct pbft_journal_io medium;
	struct pbft_out outs[PBFT_TAKE_MAX];
	u64 upto;		/* records before it have been appended */
	bool again;		/* a compaction begins with the next record that is said again */
	u32 notes;		/* records that did not come from the core */
	int io_err;		/* of the medium, the first ... */
	bool io_sync;		/* ... from making durable */
};

/* ---- life; may sleep, and nobody else uses the journal -------------------------- */

/**
 * pbft_durable_open() - the journal on a medium
 * @d: all zero but for shell and async
 * @cfg: of the core
 * @io: the medium
 * @bytes: of the medium
 * @nonce: PBFT_JOURNAL_NONCE random bytes, for a new journal
 * @why: set to a sentence on failure
 *
 * A damaged journal is begun anew: d->damage. Return: as pbft_journal_open().
 */
int pbft_durable_open(struct pbft_durable *d, const struct pbft_config *cfg,
		      const struct pbft_journal_io *io, u64 bytes, const u8 *nonce,
		      const char **why);
/*
 * Tell @core what is on record. Return: 1: it has resumed; 0: there is nothing, or it cannot be
 * trusted (d->damage), and @core is of no use; -errno with a sentence in *@why.
 */
int pbft_durable_replay(struct pbft_durable *d, struct pbft_core *core, u64 now, const u8 *nonce,
			const char **why);
/* Ready for what @core puts out. Return: 0 or -errno with a sentence in *@why. */
int pbft_durable_start(struct pbft_durable *d, struct pbft_core *core, const char **why);
/* Nothing enters the core any more: put all on record, and that nothing is missing. */
int pbft_durable_down(struct pbft_durable *d, bool remembers);
void pbft_durable_close(struct pbft_durable *d);

/* ---- under the shell's lock -------------------------------------------------------- */

/* May the core be called? See pbft_output_queue_open(). */
static inline bool pbft_durable_ready(const struct pbft_durable *d)
{
	return pbft_output_queue_open(&d->gate);
}

/* True: @out has to wait, or is never to pass. Its references are taken over. */
bool pbft_durable_holds(struct pbft_durable *d, struct pbft_core *core, struct pbft_out *out);
/* The next that may pass now. */
bool pbft_durable_next(struct pbft_durable *d, struct pbft_out *out);
/* Is there something to write? */
static inline bool pbft_durable_waits(const struct pbft_durable *d)
{
	return !d->failed && (d->async ? pbft_output_queue_records(&d->gate) : pbft_output_queue_waits(&d->gate));
}

/* ---- writing; may sleep, one caller at a time ---------------------------------------- */

/*
 * One round: what waits is put on record, and may pass. Return: NULL; or why the journal failed,
 * for which the core has been stopped.
 */
const char *pbft_durable_round(struct pbft_durable *d);

/* Its steps, for who flushes by itself. All return 0 or -errno. */
int pbft_durable_append(struct pbft_durable *d);	/* all that waits is written */
int pbft_durable_sync(struct pbft_durable *d);		/* ... and durable */
void pbft_durable_pass(struct pbft_durable *d);		/* ... and may pass */
/* Say everything again, so that the ring has room. Another round writes it. */
void pbft_durable_compact(struct pbft_durable *d);
/* Why it failed with @err, for a person. */
const char *pbft_durable_failure(const struct pbft_durable *d, int err);

#endif /* PBFT_CORE_JOURNAL_WRITER_H */
