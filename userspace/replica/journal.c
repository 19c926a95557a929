// SPDX-License-Identifier: GPL-2.0
/*
 * The userspace replica's journal. core/journal/output_commit.h determines which outputs wait for
 * it. It is written at the end of each iteration of the event loop, so that all records of one
 * iteration share a flush.
 */
#include <errno.h>
#include <sys/random.h>
#include "replica_priv.h"

void rep_disk_unbind(struct pbft_replica *r)
{
	if (r->disk.mode)
		pbft_output_queue_unbind(&r->disk.durable.outq);
}

void rep_disk_commit(struct pbft_replica *r)
{
	/*
	 * A flush lets us carry out the core's outputs that waited for the disk. That may produce
	 * new journal records, so repeat until no flush is due.
	 */
	while (r->disk.mode && pbft_durable_flush_due(&r->disk.durable)) {
		rep_flush(r);	/* first send the datagrams that need not wait for the disk */
		pbft_durable_flush(&r->disk.durable);
	}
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

/*
 * Sync the journal and time it for the health monitor. @fd points to the fd in a struct rep_disk.
 */
static int watched_sync(void *fd)
{
	struct pbft_replica *r = container_of(fd, struct pbft_replica, disk.fd);
	int rc;

	pbft_monitor_flush_begin(r->monitor, now_ns());
	rc = pbft_journal_file_io(fd).sync(fd);
	pbft_monitor_flush_end(r->monitor, now_ns());
	return rc;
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
	d->fd = cfg->journal_fd;
	d->durable.async = d->mode == PBFT_JOURNAL_ASYNC;
	d->durable.readable = PBFT_JOURNAL_LATEST;
	d->durable.host.enter = enter;
	d->durable.host.leave = leave;
	d->durable.host.arg = r;
	io = pbft_journal_file_io(&d->fd);
	io.sync = watched_sync;
	*why = "cannot stat the journal";
	rc = pbft_journal_file_size(d->fd, &bytes);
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
	if (r->disk.mode)
		pbft_durable_close(&r->disk.durable);
}

void pbft_replica_journal(const struct pbft_replica *r,
			  struct pbft_replica_journal *out)
{
	const struct pbft_durable *d = &r->disk.durable;

	memset(out, 0, sizeof(*out));
	out->mode = r->disk.mode;
	if (!out->mode)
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
