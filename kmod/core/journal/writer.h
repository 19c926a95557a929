/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The journal writer, shared by all hosts. It decides when records are written, synced and
 * compacted, and handles I/O failures. The host supplies the file or device and its lock, and calls
 * the writer when records are waiting.
 *
 * One round takes all waiting records and syncs them together, so the cost of each record falls as
 * the load rises.
 *
 * Without @async, no output is released before the records that it depends on are durable. With
 * @async, only records are queued, and a crash may lose records that other replicas rely on. So the
 * writer marks the journal as incomplete at startup, and only pbft_durable_down() clears that mark.
 * Without @async only early votes (early_vote.c) can be lost, and pbft_durable_down() records that
 * none was.
 */
#ifndef PBFT_CORE_JOURNAL_WRITER_H
#define PBFT_CORE_JOURNAL_WRITER_H

#include "output_commit.h"
#include "journal.h"

#define PBFT_TAKE_MAX	32	/* records taken at once */

struct pbft_durable_host {
	/* Take the host's lock. Return the core, or NULL if it is no longer running. */
	struct pbft_core *(*enter)(void *arg);
	/* Carry out the core's outputs that may be released, and drop the lock. */
	void (*leave)(void *arg);
	/* For tests: sees each record before the core does. May be NULL. */
	void (*replayed)(void *arg, const struct pbft_record *rec);
	void *arg;
};

struct pbft_durable {
	/* constant while the replica is up */
	struct pbft_durable_host host;
	bool async;
	const char *damage;	/* why the journal was reset; NULL: it was not */
	struct pbft_config cfg;	/* the journal's records must match this */

	/* The latest format that all programs which open the journal can read; 0: unknown. */
	u32 readable;		/* the host may write it at any time */

	/* under the host's lock */
	struct pbft_output_queue outq;
	bool failed;		/* only events are released from now on */
	struct pbft_journal_stats shown;

	/* owned by the writing thread */
	struct pbft_journal journal;
	struct pbft_journal_io medium;
	struct pbft_out outs[PBFT_TAKE_MAX];
	u64 upto;		/* records before it have been appended */
	bool again;		/* a compaction was requested, and its first record is still due */
	u32 notes;		/* records that did not come from the core */
	int io_err;		/* the first I/O error */
	bool io_sync;		/* that error came from a sync */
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
/* After the last call into the core: sync all records, and record that none is missing. */
int pbft_durable_down(struct pbft_durable *d, bool remembers);
void pbft_durable_close(struct pbft_durable *d);

/* ---- under the host's lock ------------------------------------------------ */

/* May the core be called? See pbft_output_queue_open(). */
static inline bool pbft_durable_ready(const struct pbft_durable *d)
{
	return pbft_output_queue_open(&d->outq);
}

/* Return true if @out was queued or dropped; its references are then taken over. */
bool pbft_durable_enqueue(struct pbft_durable *d, struct pbft_core *core, struct pbft_out *out);
/* Dequeue the next output that may be released. */
bool pbft_durable_next(struct pbft_durable *d, struct pbft_out *out);
/* Should the host run the writer now? */
static inline bool pbft_durable_flush_due(const struct pbft_durable *d)
{
	return !d->failed && (d->async ? pbft_output_queue_records(&d->outq) : pbft_output_queue_waits(&d->outq));
}

/* ---- writing; may sleep, one caller at a time ---------------------------------------- */

/*
 * One round: write and sync the waiting records, and release the outputs that waited for them.
 * Return: NULL, or why the journal failed; the core has then been stopped.
 */
const char *pbft_durable_flush(struct pbft_durable *d);

/*
 * The steps of a round, for hosts that schedule their own flushes. The first two return 0 or
 * -errno.
 */
int pbft_durable_append(struct pbft_durable *d);	/* write all waiting records */
int pbft_durable_sync(struct pbft_durable *d);		/* make them durable */
void pbft_durable_release(struct pbft_durable *d);		/* release the outputs */
/* Start a compaction to free space in the ring. The next round writes its records. */
void pbft_durable_compact(struct pbft_durable *d);
/* The error message for a failure with @err. */
const char *pbft_durable_failure(const struct pbft_durable *d, int err);

#endif /* PBFT_CORE_JOURNAL_WRITER_H */
