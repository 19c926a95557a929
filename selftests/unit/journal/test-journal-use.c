// SPDX-License-Identifier: GPL-2.0
/*
 * The journal writer (kmod/core/journal/writer.c): its counters, its errors for a journal that
 * was written with other settings, and its handling of disk failures.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/internal.h"
#include "core/journal/writer.h"
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

#define SUPER_DIGEST	104	/* offset of the digest in a superblock */

static const u8 nonce[PBFT_JOURNAL_NONCE] = { 1 };
static struct peers p;
static struct pbft_durable d;
static u8 *device;
static u64 size;
static int broken;	/* if not 0, the error that the disk returns */
static bool at_sync;	/* return that error from syncs instead of writes */

static int m_read(void *arg, u64 off, void *buf, u32 len)
{
	memcpy(buf, device + off, len);
	return 0;
}

static int m_write(void *arg, u64 off, const void *buf, u32 len)
{
	if (broken && !at_sync)
		return broken;
	memcpy(device + off, buf, len);
	return 0;
}

static int m_sync(void *arg)
{
	return at_sync ? broken : 0;
}

static const struct pbft_journal_io io = { .read = m_read, .write = m_write, .sync = m_sync };

static struct pbft_core *enter(void *arg)
{
	return p.core;
}

static void leave(void *arg)
{
	struct pbft_out out;

	while (pbft_ready(p.core, &out, 1))
		if (!pbft_durable_enqueue(&d, p.core, &out))
			pbft_out_release(&out);
	while (pbft_durable_next(&d, &out))
		pbft_out_release(&out);
}

static void make_core(bool restore)
{
	struct pbft_config cfg = p.cfg;

	pbft_core_destroy(p.core);
	cfg.genesis = false;
	cfg.restore = restore;
	p.core = pbft_core_create(&cfg, p.now);
	if (!p.core)
		abort();
}

/*
 * Open the journal and replay it into a new core, as a host does. Return the result of
 * pbft_durable_replay().
 */
static int up(bool async, const char **why)
{
	int rc;

	memset(&d, 0, sizeof(d));
	d.async = async;
	d.host.enter = enter;
	d.host.take = pbft_durable_take;
	d.host.leave = leave;
	rc = pbft_durable_open(&d, &p.cfg, &io, size, nonce, why);
	if (rc)
		return rc;
	make_core(true);
	rc = pbft_durable_replay(&d, p.core, p.now, nonce, why);
	if (rc < 0)
		return rc;
	if (!rc)
		make_core(false);
	if (pbft_durable_start(&d, p.core, why))
		abort();
	while (leave(NULL), pbft_durable_flush_due(&d))
		if (pbft_durable_flush(&d))
			abort();
	return rc;
}

/*
 * Damage the journal, so that it is reset, and then restart again. The restored count of journal
 * records must match the count that the core announced before that restart. Otherwise its peers
 * would report that the journal was rolled back.
 */
static void test_count(bool async)
{
	const char *why;
	u64 announced;
	int rc;

	memset(device, 0, size);
	up(async, &why);
	pbft_durable_close(&d);
	device[SUPER_DIGEST]++;
	device[PBFT_JOURNAL_BLOCK + SUPER_DIGEST]++;
	rc = up(async, &why);
	ok(!rc && d.damage, "a damaged journal is reset: %s", d.damage);
	announced = p.core->records;
	pbft_durable_close(&d);
	up(async, &why);
	/* In async mode, each start writes an extra record to note that a crash may lose votes. */
	ok(p.core->records == announced + async,
	   "the record count survives a reset and restart: %llu announced, %llu restored",
	   (unsigned long long)announced, (unsigned long long)p.core->records);
	pbft_durable_close(&d);
}

/*
 * Write a record at a sequence number that the configuration does not allow. Replay must fail with
 * a message that names @setting.
 */
static void test_settings(u8 code, u64 seq, const char *setting)
{
	struct pbft_out out = { .type = PBFT_OUT_PERSIST, .code = code, .head.seq = seq };
	const char *why;
	int rc;

	memset(device, 0, size);
	up(false, &why);
	if (pbft_journal_append(&d.journal, &out) || pbft_journal_sync(&d.journal))
		abort();
	pbft_durable_close(&d);
	rc = up(false, &why);
	ok(rc == -EBADMSG && strstr(why, setting),
	   "replaying a record that the settings do not allow mentions %s: %s", setting, why);
	pbft_durable_close(&d);
}

/*
 * An EARLY record permits sending votes before they are durable, up to sequence number 5. After a
 * restart these votes must count as possibly lost, unless the shutdown was clean (@good).
 */
static void test_end(bool good)
{
	struct pbft_out begun = { .type = PBFT_OUT_PERSIST, .code = PBFT_REC_REMEMBERS };
	struct pbft_out out = { .type = PBFT_OUT_PERSIST, .code = PBFT_REC_EARLY, .head.seq = 5 };
	const char *why;

	memset(device, 0, size);
	p.cfg.early = true;
	up(false, &why);
	if (pbft_journal_append(&d.journal, &begun) || pbft_journal_append(&d.journal, &out) ||
	    pbft_journal_sync(&d.journal) ||
	    (good && pbft_durable_down(&d, true)))
		abort();
	pbft_durable_close(&d);
	up(false, &why);
	ok(p.core->early.lost_up_to == (good ? 0 : 5), "after %s votes up to %llu may be lost",
	   good ? "a clean shutdown" : "a crash", (unsigned long long)p.core->early.lost_up_to);
	pbft_durable_close(&d);
	p.cfg.early = false;
}

/* Queue a dummy output of @type that has to wait for the next journal record to become durable. */
static bool hold(u8 type)
{
	struct pbft_out out = { .type = type, .code = PBFT_REC_REMEMBERS,
				.after = d.outq.durable + 1 };

	return pbft_durable_enqueue(&d, p.core, &out);
}

static void test_failure(int err, bool sync, const char *words)
{
	const char *why;

	memset(device, 0, size);
	up(false, &why);
	hold(PBFT_OUT_PERSIST);
	hold(PBFT_OUT_SEND);
	broken = err;
	at_sync = sync;
	why = pbft_durable_flush(&d);
	ok(why && strstr(why, words),
	   "the journal writer explains disk error %d: %s", err, why ?: "not noticed");
	ok(p.core->stopped && p.core->reason == why,
	   "the core stops with the journal's error as its reason");
	ok(pbft_output_queue_empty(&d.outq) && hold(PBFT_OUT_SEND) && !hold(PBFT_OUT_EVENT),
	   "only events are released after a journal failure");
	broken = 0;
	ok(!pbft_durable_flush(&d) && !pbft_durable_flush_due(&d),
	   "nothing is written after a journal failure");
	pbft_durable_close(&d);
}

static void test_failures(void)
{
	static const struct pbft_durable well;

	test_failure(-ENOSPC, false, "no space left");
	test_failure(-EFBIG, false, "ulimit -f");
	test_failure(-EIO, false, "input/output error");
	test_failure(-ENOMEM, false, "memory allocation");
	test_failure(-EROFS, false, "read-only");
	test_failure(-EPERM, false, "could not be written");
	test_failure(-EIO, true, "could not be made durable");
	ok(strstr(pbft_durable_failure(&well, -ENOSPC), "a larger one is needed"),
	   "ENOSPC without a disk error is reported as a full journal");
	ok(strstr(pbft_durable_failure(&well, -EINVAL), "a record could not be written"),
	   "EINVAL without a disk error is reported as an unwritable record");
}

/* The core must stop if more outputs wait for a flush than the output-commit queue can hold. */
static void test_too_much(void)
{
	const char *why;
	u32 i;

	memset(device, 0, size);
	up(false, &why);
	hold(PBFT_OUT_PERSIST);
	for (i = 0; i < 1000000 && !p.core->stopped; i++)
		hold(PBFT_OUT_EVENT);
	ok(p.core->stopped && strstr(p.core->reason, "more output is queued"),
	   "the core stops if the output-commit queue overflows: %s",
	   p.core->reason);
	pbft_durable_close(&d);
}

static void test_no_memory(void)
{
	const char *why;
	int rc;

	memset(device, 0, size);
	if (pbft_durable_open(&d, &p.cfg, &io, size, nonce, &why))
		abort();
	make_core(false);
	alloc_fail(1);
	rc = pbft_durable_start(&d, p.core, &why);
	alloc_fail(0);
	ok(rc == -ENOMEM && strstr(why, "no memory"),
	   "the journal writer reports a lack of memory for its queue: %s", why);
	pbft_durable_close(&d);
}

int main(void)
{
	peers_start(&p, true);
	size = pbft_journal_need(&p.cfg);
	device = calloc(1, size);
	if (!device)
		abort();
	test_count(false);
	test_count(true);
	test_settings(PBFT_REC_CHECKPOINT, p.cfg.k + 1, "CheckpointInterval");
	test_settings(PBFT_REC_PRE_PREPARED, p.cfg.l + 1, "Window");
	test_settings(PBFT_REC_PREPARED, 1, "configuration");
	test_settings(PBFT_REC_CHECKPOINT, ((u64)S64_MAX / p.cfg.k + 1) * p.cfg.k,
		      "configuration");
	test_end(false);
	test_end(true);
	test_failures();
	test_too_much();
	test_no_memory();
	free(device);
	peers_stop(&p);
	return done_testing();
}
