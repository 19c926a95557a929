// SPDX-License-Identifier: GPL-2.0
/*
 * The userspace replica's journal. core/journal/output_commit.h determines which outputs wait for
 * it. It is written at the end of each iteration of the event loop, so that all records of one
 * iteration share a flush. A thread waits for the disk, so that the replica keeps serving.
 */
#include <errno.h>
#include <sys/random.h>
#include "replica_priv.h"

/*
 * Leaving a sync to the thread delays it by two wake-ups, and fewer requests then share it. So the
 * event loop itself waits for a disk that is faster than QUICK_SYNC, and for one faster than
 * SLOW_SYNC unless clients have been reading.
 */
#define QUICK_SYNC	(NSEC_PER_MSEC / 20)
#define SLOW_SYNC	(20 * NSEC_PER_MSEC)

void rep_disk_unbind(struct pbft_replica *r)
{
	if (r->disk.mode)
		pbft_output_queue_unbind(&r->disk.durable.outq);
}

static int timed_sync(void *arg)
{
	struct rep_disk *d = arg;
	const u64 began = now_ns();
	const int err = pbft_durable_sync(&d->durable);

	d->sync_time = (3 * d->sync_time + now_ns() - began) / 4;
	return err;
}

static void end_flush(struct pbft_replica *r, int err)
{
	r->disk.syncing = false;
	if (!r->disk.durable.async)
		pbft_monitor_flush_end(r->monitor, now_ns());
	pbft_durable_flush_end(&r->disk.durable, err);
}

static void begin_flush(struct pbft_replica *r, bool wait)
{
	struct rep_disk *d = &r->disk;
	const bool has_readers = r->now - d->read_at < NSEC_PER_SEC;
	int err;

	rep_flush(r);	/* first send the datagrams that need not wait for the disk */
	err = pbft_durable_flush_begin(&d->durable);
	if (!d->durable.async)
		pbft_monitor_flush_begin(r->monitor, now_ns());
	if (!err && !wait && d->worker && d->sync_time >= (has_readers ? QUICK_SYNC : SLOW_SYNC)) {
		pbft_replica_journal(r, &d->before);
		d->syncing = pbft_worker_start(d->worker);
	}
	if (!d->syncing)
		end_flush(r, err ?: timed_sync(d));
}

/*
 * A flush lets us carry out the core's outputs that waited for the disk. That may produce new
 * journal records, so repeat until no flush is due.
 */
static void flush_all(struct pbft_replica *r, bool wait)
{
	struct rep_disk *d = &r->disk;

	while (d->mode && (d->syncing || pbft_durable_flush_due(&d->durable))) {
		if (!d->syncing)
			begin_flush(r, wait);
		else if (wait || pbft_worker_has_finished(d->worker))
			end_flush(r, pbft_worker_collect(d->worker));
		else
			break;
	}
}

void rep_disk_commit(struct pbft_replica *r)
{
	flush_all(r, true);
}

void rep_disk_advance(struct pbft_replica *r)
{
	flush_all(r, false);
}

void rep_disk_add_worker(struct pbft_replica *r)
{
	if (r->disk.mode == PBFT_JOURNAL_SYNC)
		r->disk.worker = pbft_worker_new(timed_sync, &r->disk);
}

int pbft_replica_disk_fd(const struct pbft_replica *r)
{
	return r->disk.worker ? pbft_worker_fd(r->disk.worker) : -1;
}

/* ---- setup and teardown ------------------------------------------------------------------ */

static struct pbft_core *enter(void *arg)
{
	return ((struct pbft_replica *)arg)->core;
}

static void leave(void *arg)
{
	rep_drain(arg);
}

static int random_nonce(u8 nonce[PBFT_JOURNAL_NONCE], const char **why)
{
	*why = "cannot get random numbers from the kernel";
	return getrandom(nonce, PBFT_JOURNAL_NONCE, 0) == PBFT_JOURNAL_NONCE ? 0 : -EIO;
}

int rep_disk_open(struct pbft_replica *r, const struct pbft_replica_config *cfg,
		  const char **why)
{
	struct pbft_config core = cfg->cluster->cfg;
	struct rep_disk *d = &r->disk;
	u8 nonce[PBFT_JOURNAL_NONCE];
	struct pbft_journal_io io;
	u64 bytes;
	int rc;

	d->mode = cfg->journal_mode;
	d->file.fd = cfg->journal_fd;
	d->durable.async = d->mode == PBFT_JOURNAL_ASYNC;
	d->durable.readable = PBFT_JOURNAL_LATEST;
	d->durable.host.enter = enter;
	d->durable.host.leave = leave;
	d->durable.host.take = pbft_durable_take;
	d->durable.host.arg = r;
	io = pbft_journal_file_io_direct(&d->file);
	*why = "cannot stat the journal";
	rc = pbft_journal_file_size(d->file.fd, &bytes);
	if (rc)
		return rc;
	rc = random_nonce(nonce, why);
	if (rc)
		return rc;
	core.self = r->self;
	return pbft_durable_open(&d->durable, &core, &io, bytes, nonce, why);
}

int rep_disk_replay(struct pbft_replica *r, const char **why)
{
	u8 nonce[PBFT_JOURNAL_NONCE];
	int rc = random_nonce(nonce, why);

	return rc ? rc : pbft_durable_replay(&r->disk.durable, r->core, r->now, nonce, why);
}

int rep_disk_start(struct pbft_replica *r, const char **why)
{
	return pbft_durable_start(&r->disk.durable, r->core, why);
}

int pbft_replica_down(struct pbft_replica *r)
{
	struct rep_disk *d = &r->disk;
	int rc;

	if (!d->mode)
		return 0;
	rep_drain(r);
	rep_disk_commit(r);
	rep_flush(r);
	if (d->durable.failed)
		return -EIO;
	rc = pbft_durable_down(&d->durable, pbft_knows_own_votes(r->core));
	/*
	 * The journal now records a clean shutdown, which claims that it holds all our votes. So we
	 * must send no further vote: setting this flag drops all later outputs.
	 */
	d->durable.failed = true;
	return rc;
}

void rep_disk_close(struct pbft_replica *r)
{
	pbft_worker_free(r->disk.worker);
	pbft_journal_file_buffer(&r->disk.file);
	if (r->disk.mode)
		pbft_durable_close(&r->disk.durable);
}

void pbft_replica_journal(const struct pbft_replica *r,
			  struct pbft_replica_journal *out)
{
	const struct pbft_durable *d = &r->disk.durable;

	*out = r->disk.syncing ? r->disk.before : (struct pbft_replica_journal){ .mode = r->disk.mode };
	if (!out->mode || r->disk.syncing)
		return;
	out->stats = d->journal.stats;
	out->stats.size = d->journal.size;
	out->stats.used = d->journal.end - d->journal.start;
	out->replayed = d->journal.replayed;
	out->flags = (d->journal.torn ? PBFT_JF_TORN : 0) |
		     (d->damage ? PBFT_JF_DAMAGED : 0) |
		     (d->failed ? PBFT_JF_FAILED : 0) |
		     (r->disk.old ? PBFT_JF_OLD : 0);
}
