/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The journal writer decides when records are written, synced and compacted, and handles I/O
 * failures. All hosts of the core, such as the kernel module, use it. The host supplies the file or
 * device and a lock, and calls the writer when records are waiting.
 *
 * One flush takes all waiting records and syncs them together (group commit), so the cost of each
 * record falls as the load rises.
 *
 * In synchronous mode, no output of the core is released before the records that it depends on are
 * durable. A crash can lose only the votes that early_vote.c allows to be sent before they are
 * durable. At a clean shutdown, pbft_durable_down() records that none was lost.
 *
 * In asynchronous mode (@async), outputs do not wait for the journal. A crash may then lose records
 * that other replicas rely on. So the writer marks the journal as incomplete at startup, and only
 * pbft_durable_down() clears that mark.
 */
#ifndef PBFT_CORE_JOURNAL_WRITER_H
#define PBFT_CORE_JOURNAL_WRITER_H

#include "output_commit.h"
#include "journal.h"

#define PBFT_TAKE_MAX	32	/* max. records dequeued while the host's lock is held */

struct pbft_durable;

struct pbft_durable_host {
	/* Take the host's lock. Return the core, or NULL if it is no longer running. */
	struct pbft_core *(*enter)(void *arg);
	/* Carry out the core's outputs that may be released, and drop the lock. */
	void (*leave)(void *arg);
	/* Call pbft_durable_take() under the lock. That leaves no outputs to carry out. */
	u32 (*take)(struct pbft_durable *d);
	/* For tests: called with each replayed record before the core gets it. May be NULL. */
	void (*replayed)(void *arg, const struct pbft_record *rec);
	void *arg;
};

struct pbft_durable {
	/* these settings do not change while the replica is up */
	struct pbft_durable_host host;
	bool async;
	const char *damage;	/* why the journal was found damaged and reset; NULL: it was not */
	/* The core's settings, used in the error message when replay rejects a record. */
	struct pbft_config cfg;

	/*
	 * The newest journal format that all programs which open this journal can read, or 0 if
	 * that is unknown. It decides whether a new journal may use format PBFT_JOURNAL_BRIEF.
	 */
	u32 readable;		/* the host may change this field at any time */

	/* The host's lock, which serializes calls into the core, protects the next fields. */
	struct pbft_output_queue outq;
	bool failed;		/* the journal has failed, so all outputs but events are dropped */
	struct pbft_journal_stats shown;

	/* owned by the writing thread */
	struct pbft_journal journal;
	struct pbft_journal_io device;
	struct pbft_out outs[PBFT_TAKE_MAX];
	u64 upto;		/* number of records that the writer has taken from @outq */
	/*
	 * We have started a compaction by asking the core to emit its live records again, but the
	 * first of those copies has not arrived yet.
	 */
	bool again;
	/*
	 * Number of journal records that came from the writer and not from the core, such as the
	 * marker of lost votes (PBFT_REC_FORGOT) after a reset. It is added to the core's count of
	 * journal records, which must match what a replay would count.
	 */
	u32 notes;
	int io_err;		/* the first I/O error on the journal; 0: none */
	bool io_sync;		/* @io_err came from a sync, not from a read or write */
};

/* ---- setup and teardown; may sleep, need exclusive use of the journal ----- */

/**
 * pbft_durable_open() - open the journal
 * @d: all zero except for host, async and readable
 * @cfg: of the core
 * @io: the file or device
 * @bytes: its size
 * @nonce: PBFT_JOURNAL_NONCE random bytes, for a new journal
 * @why: set to an error message on failure
 *
 * A damaged journal is reset, and d->damage gives the reason.
 * Return: as pbft_journal_open().
 */
int pbft_durable_open(struct pbft_durable *d, const struct pbft_config *cfg,
		      const struct pbft_journal_io *io, u64 bytes, const u8 *nonce,
		      const char **why);
/*
 * Replay the journal into @core. Return: 1: the core has resumed; 0: the journal is empty or cannot
 * be trusted (d->damage), and @core must be discarded; -errno with a message in *@why.
 */
int pbft_durable_replay(struct pbft_durable *d, struct pbft_core *core, u64 now, const u8 *nonce,
			const char **why);
/* Prepare to accept the outputs of @core. Return: 0 or -errno with a message in *@why. */
int pbft_durable_start(struct pbft_durable *d, struct pbft_core *core, const char **why);
/*
 * Call this at shutdown, after the last call into the core. It syncs all records and marks the
 * journal as complete. Pass the result of pbft_knows_own_votes() as @knows_votes. It is false while
 * earlier votes are missing from the journal and the replica is still recovering from that loss.
 */
int pbft_durable_down(struct pbft_durable *d, bool knows_votes);
void pbft_durable_close(struct pbft_durable *d);

/* ---- under the host's lock ------------------------------------------------ */

/* May the host call the core? False while too many records wait to be written. */
static inline bool pbft_durable_ready(const struct pbft_durable *d)
{
	return pbft_output_queue_open(&d->outq);
}

/*
 * Queue the core's output @out if it must wait for the journal. Return true if it was queued or
 * dropped, which takes over its references, and false if the host must carry it out now.
 */
bool pbft_durable_enqueue(struct pbft_durable *d, struct pbft_core *core, struct pbft_out *out);
/* Dequeue the next output whose journal records are durable. Return false if there is none. */
bool pbft_durable_next(struct pbft_durable *d, struct pbft_out *out);
/* Move the next waiting records to d->outs, and return their number. */
u32 pbft_durable_take(struct pbft_durable *d);
/* Should the host call pbft_durable_flush() now? */
static inline bool pbft_durable_flush_due(const struct pbft_durable *d)
{
	return !d->failed && (d->async ? pbft_output_queue_records(&d->outq) : pbft_output_queue_waits(&d->outq));
}

/* ---- writing; may sleep, one caller at a time ---------------------------------------- */

/*
 * Write and sync the waiting records, and release the outputs that waited for them. Return: NULL,
 * or why the journal failed; the core has then been stopped.
 */
const char *pbft_durable_flush(struct pbft_durable *d);
/*
 * What pbft_durable_flush() does before and after pbft_durable_sync(). That step needs no lock, so
 * a host without one can leave it to another thread. @err is the first error of the other two.
 */
int pbft_durable_flush_begin(struct pbft_durable *d);
const char *pbft_durable_flush_end(struct pbft_durable *d, int err);

/*
 * The steps of pbft_durable_flush(), for hosts that schedule them separately. The first two return
 * 0 or -errno.
 */
int pbft_durable_append(struct pbft_durable *d);	/* append all waiting records */
int pbft_durable_sync(struct pbft_durable *d);		/* make those records durable */
/* Release the queued outputs that were waiting for journal records to become durable. */
void pbft_durable_release(struct pbft_durable *d);
/* Start a compaction to free space in the journal. The next flush writes its records. */
void pbft_durable_compact(struct pbft_durable *d);
/* Return the message for operators that explains a journal failure with error @err. */
const char *pbft_durable_failure(const struct pbft_durable *d, int err);

#endif /* PBFT_CORE_JOURNAL_WRITER_H */
