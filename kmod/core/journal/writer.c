// SPDX-License-Identifier: GPL-2.0
/* The journal writer. See writer.h. */
#include <linux/sched.h>
#include "core/internal.h"
#include "writer.h"

/* ---- holding outputs back until their records are durable ------------------ */

bool pbft_durable_enqueue(struct pbft_durable *d, struct pbft_core *core, struct pbft_out *out)
{
	if (d->failed) {
		/* after a journal failure, drop all outputs except events, which operators need */
		if (out->type == PBFT_OUT_EVENT)
			return false;
		pbft_out_release(out);
		return true;
	}
	if (out->type != PBFT_OUT_PERSIST &&
	    (d->async || pbft_output_queue_may_skip(&d->outq, out)))
		return false;
	core->cnt.flush_waits += pbft_is_vote(out);
	if (!pbft_output_queue_put(&d->outq, out))
		pbft_stop(core, "internal error: more output is queued behind journal writes than the output-commit queue can hold");
	return true;
}

bool pbft_durable_next(struct pbft_durable *d, struct pbft_out *out)
{
	while (pbft_output_queue_next(&d->outq, out)) {
		if (!d->failed || out->type == PBFT_OUT_EVENT)
			return true;
		pbft_out_release(out);
	}
	return false;
}

/* ---- writing records ------------------------------------------------------ */

u32 pbft_durable_take(struct pbft_durable *d)
{
	return pbft_output_queue_take(&d->outq, d->outs, PBFT_TAKE_MAX, &d->upto);
}

static int append(struct pbft_durable *d, struct pbft_out *out)
{
	int err = 0;

	/* in async mode a crash may lose votes, so never record that the journal holds them all */
	if (d->async && out->code == PBFT_REC_REMEMBERS)
		out->code = PBFT_REC_FORGOT;
	if (d->again && out->again) {
		d->again = false;
		err = pbft_journal_mark(&d->journal);
	}
	return err ? err : pbft_journal_append(&d->journal, out);
}

int pbft_durable_append(struct pbft_durable *d)
{
	int err = 0;
	u32 i, n;

	do {
		n = d->host.take(d);
		for (i = 0; i < n; i++) {
			if (!err)
				err = append(d, &d->outs[i]);
			pbft_out_release(&d->outs[i]);
		}
		cond_resched();
	} while (!err && n == PBFT_TAKE_MAX);
	/* In synchronous mode, the sync writes the last frame. */
	return err || !d->async ? err : pbft_journal_flush(&d->journal);
}

int pbft_durable_sync(struct pbft_durable *d)
{
	/*
	 * If a compaction is in progress, it has appended its copies of all live records by now, so
	 * the space of the old records can be freed.
	 */
	if (d->journal.mark)
		return pbft_journal_reclaim(&d->journal);
	return d->async ? 0 : pbft_journal_sync(&d->journal);
}

void pbft_durable_release(struct pbft_durable *d)
{
	struct pbft_core *core = d->host.enter(d->host.arg);

	pbft_output_queue_durable(&d->outq, d->upto);
	if (core)
		core->durable = d->outq.durable;
	d->shown = d->journal.stats;
	d->shown.used = d->journal.end - d->journal.start;
	d->shown.size = d->journal.size;
	d->host.leave(d->host.arg);
}

void pbft_durable_compact(struct pbft_durable *d)
{
	struct pbft_core *core = d->host.enter(d->host.arg);

	if (core) {
		d->again = true;
		pbft_persist_all(core);
	}
	d->host.leave(d->host.arg);
}

/* ---- failure handling ------------------------------------------------------------- */

const char *pbft_durable_failure(const struct pbft_durable *d, int err)
{
	if (!d->io_err)
		return err == -ENOSPC ?
		       "the journal failed: it is full, and a larger one is needed" :
		       "the journal failed: a record could not be written";
	if (d->io_sync)
		return "the journal failed: written records could not be made durable";
	switch (d->io_err) {
	case -ENOSPC:
	case -EDQUOT:
		return "the journal failed: no space left where its file is stored";
	case -EFBIG:
		return "the journal failed: it exceeds the file size limit (ulimit -f)";
	case -EIO:
		return "the journal failed: input/output error";
	case -ENOMEM:
		return "the journal failed: memory allocation kept failing";
	case -EROFS:
		return "the journal failed: its file system has become read-only";
	}
	return "the journal failed: it could not be written";
}

static void fail(struct pbft_durable *d, const char *why)
{
	struct pbft_core *core = d->host.enter(d->host.arg);

	d->failed = true;
	/*
	 * pretend that all records are durable, so that the queued outputs are dequeued and dropped
	 */
	pbft_output_queue_durable(&d->outq, U64_MAX);
	if (core)
		pbft_stop(core, why);
	d->host.leave(d->host.arg);
}

/*
 * Upgrade only a new journal to the latest format. A journal that an earlier release has written
 * keeps its format until the next epoch, so that the replica can be downgraded to that release.
 */
static int upgrade(struct pbft_durable *d)
{
	struct pbft_journal *j = &d->journal;

	if (!j->fresh || j->version < PBFT_JOURNAL_EARLY ||
	    READ_ONCE(d->readable) < PBFT_JOURNAL_BRIEF)
		return 0;
	return pbft_journal_upgrade(j, PBFT_JOURNAL_BRIEF);
}

int pbft_durable_flush_begin(struct pbft_durable *d)
{
	return upgrade(d) ?: pbft_durable_append(d);
}

const char *pbft_durable_flush_end(struct pbft_durable *d, int err)
{
	const char *why;

	if (err) {
		why = pbft_durable_failure(d, err);
		fail(d, why);
		return why;
	}
	pbft_durable_release(d);
	if (pbft_journal_wants_compaction(&d->journal))
		pbft_durable_compact(d);
	return NULL;
}

const char *pbft_durable_flush(struct pbft_durable *d)
{
	if (d->failed)
		return NULL;
	return pbft_durable_flush_end(d, pbft_durable_flush_begin(d) ?: pbft_durable_sync(d));
}

/* ---- wrappers around the host's I/O that remember errors ------------------- */

/* Keep the first I/O error, because it is more informative than those that follow. */
static int record_io_error(struct pbft_durable *d, int err, bool sync)
{
	if (err && !d->io_err) {
		d->io_err = err;
		d->io_sync = sync;
	}
	return err;
}

static int file_io_read(void *arg, u64 off, void *buf, u32 len)
{
	struct pbft_durable *d = arg;

	return record_io_error(d, d->device.read(d->device.arg, off, buf, len), false);
}

static int file_io_write(void *arg, u64 off, const void *buf, u32 len)
{
	struct pbft_durable *d = arg;

	return record_io_error(d, d->device.write(d->device.arg, off, buf, len), false);
}

static int file_io_write_durable(void *arg, u64 off, const void *buf, u32 len)
{
	struct pbft_durable *d = arg;
	const int err = d->device.write_durable(d->device.arg, off, buf, len);

	/* A device's error would have come from the sync, and any other from the write. */
	return record_io_error(d, err, err == -EIO);
}

static int file_io_sync(void *arg)
{
	struct pbft_durable *d = arg;

	return record_io_error(d, d->device.sync(d->device.arg), true);
}

/* ---- setup and teardown --------------------------------------------------- */

/* Append and sync a record that has a type, @code, and no other contents. */
static int append_marker(struct pbft_durable *d, u8 code)
{
	struct pbft_out out = { .type = PBFT_OUT_PERSIST, .code = code };
	int err = pbft_journal_append(&d->journal, &out);

	d->notes++;
	return err ? err : pbft_journal_sync(&d->journal);
}

/* Reset the journal, because its contents cannot be trusted. */
static int reset_journal(struct pbft_durable *d, const u8 *nonce, const char **why)
{
	d->damage = *why;
	d->notes = 1;
	*why = "the journal cannot be reset";
	return pbft_journal_reset(&d->journal, nonce);
}

int pbft_durable_open(struct pbft_durable *d, const struct pbft_config *cfg,
		      const struct pbft_journal_io *io, u64 bytes, const u8 *nonce,
		      const char **why)
{
	struct pbft_wire_id id = { .cluster = cfg->cluster, .epoch = cfg->epoch, .n = cfg->n };
	struct pbft_journal_io own = {
		.read = file_io_read, .write = file_io_write, .sync = file_io_sync, .arg = d,
		.write_durable = io->write_durable ? file_io_write_durable : NULL,
	};
	int err;

	d->cfg = *cfg;
	d->device = *io;
	err = pbft_journal_open(&d->journal, &id, cfg->self, &own, bytes, pbft_journal_need(cfg),
				nonce, why);
	return err == -EBADMSG ? reset_journal(d, nonce, why) : err;
}

/*
 * Replay has rejected journal record @rec as inconsistent with the settings in @cfg. Return an
 * error message that names the setting that has probably changed since @rec was written.
 */
static const char *record_mismatch(const struct pbft_config *cfg, const struct pbft_record *rec,
				   u64 h)
{
	switch (rec->code) {
	case PBFT_REC_CHECKPOINT:
	case PBFT_REC_BASE:
	case PBFT_REC_STABLE:
	case PBFT_REC_RAISED:
		if (rec->head.seq % cfg->k)
			return "the journal was written with a different CheckpointInterval setting: restore the previous value in the cluster file, or begin a new epoch";
		break;
	case PBFT_REC_PRE_PREPARED:
	case PBFT_REC_PREPARED:
		if (rec->head.seq > h + cfg->l)
			return "the journal was written with a different Window setting: restore the previous value in the cluster file, or begin a new epoch";
		break;
	}
	return "the journal was written with a different configuration: restore the previous CheckpointInterval and Window settings in the cluster file, or begin a new epoch";
}

struct replay_ctx {
	struct pbft_durable *d;
	struct pbft_core *core;
	const char *why;
};

static int replay_record(void *arg, const struct pbft_record *rec)
{
	struct replay_ctx *t = arg;
	int err;

	if (t->d->host.replayed)
		t->d->host.replayed(t->d->host.arg, rec);
	err = pbft_restore(t->core, rec);
	if (err == -EBADMSG)
		t->why = record_mismatch(&t->d->cfg, rec, t->core->h);
	return err;
}

int pbft_durable_replay(struct pbft_durable *d, struct pbft_core *core, u64 now, const u8 *nonce,
			const char **why)
{
	struct replay_ctx t = { .d = d, .core = core };
	int err;

	if (d->damage)
		return 0;
	err = pbft_journal_replay(&d->journal, replay_record, &t, why);
	if (t.why)
		*why = t.why;
	if (err == -EUCLEAN)
		return reset_journal(d, nonce, why);
	if (err || !d->journal.replayed)
		return err;
	pbft_restored(core, now);
	return 1;
}

int pbft_durable_start(struct pbft_durable *d, struct pbft_core *core, const char **why)
{
	int err = 0;

	*why = "no memory for the output-commit queue";
	if (pbft_output_queue_init(&d->outq, core))
		return -ENOMEM;
	d->shown.size = d->journal.size;
	/*
	 * If the journal was damaged, or is asynchronous, first write PBFT_REC_FORGOT to record
	 * that votes may be missing. Otherwise a crash could leave an empty journal, and the
	 * replica would restart as if it had never voted.
	 */
	*why = "the journal cannot be written";
	if (core->cfg.early)
		err = pbft_journal_upgrade(&d->journal, PBFT_JOURNAL_EARLY) ?: upgrade(d);
	if (!err && (d->damage || d->async))
		err = append_marker(d, PBFT_REC_FORGOT);
	/*
	 * Add the records that this writer appended on its own to the core's record count. Replay
	 * will count them, and the count that we report to peers must be the same after a restart.
	 */
	core->records += d->notes;
	return err;
}

int pbft_durable_down(struct pbft_durable *d, bool knows_votes)
{
	int err = pbft_durable_append(d);

	if (!err && d->async && knows_votes)
		err = append_marker(d, PBFT_REC_REMEMBERS);
	else if (!err && d->journal.version >= PBFT_JOURNAL_EARLY)
		/*
		 * Mark a clean shutdown, which says that all our votes are in the journal. The mark
		 * has no record type of its own: it is a PBFT_REC_EARLY record with sequence number
		 * 0.
		 */
		err = append_marker(d, PBFT_REC_EARLY);
	return err ? err : pbft_journal_sync(&d->journal);
}

void pbft_durable_close(struct pbft_durable *d)
{
	pbft_output_queue_exit(&d->outq);
	pbft_journal_close(&d->journal);
}
