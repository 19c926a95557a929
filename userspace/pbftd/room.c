// SPDX-License-Identifier: GPL-2.0
/*
 * The limit of the store. Whoever is restarted with another --map-size tells it, and the
 * limit follows when all but f allow it: at the beginning of a second of agreed time, so
 * that all change over between the same two batches.
 */
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "libpbft/clock.h"
#include "log.h"
#include "room.h"
#include "xfer.h"

#define SLOT		NSEC_PER_SEC
#define TELL_EVERY	(10 * NSEC_PER_SEC)
#define DISK_AMPLE	(1ull << 30)	/* bytes that are enough for any database */
#define ANSWER		1	/* in rid: the sender wants to know ours */

static void tell(const struct pbft_room *r, u32 peer, bool ask)
{
	const struct pbft_xfer_hdr h = {
		PBFT_XFER_OF(PBFT_XFER_ROOM), .rid = cpu_to_le32(ask ? ANSWER : 0),
		.seq = cpu_to_le64(r->allowed[r->backend->self]),
	};

	r->backend->ops->peer_send(r->backend, peer, &h, sizeof(h));
}

static void tell_all(struct pbft_room *r, bool ask)
{
	u32 i;

	for (i = 0; i < r->backend->schedule.n; i++)
		if (i != r->backend->self)
			tell(r, i, ask);
}

/* What all but f allow. Who says nothing counts as one that allows what we do. */
static u64 agreed(const struct pbft_room *r)
{
	const u32 n = r->backend->schedule.n, self = r->backend->self;
	u64 limit = 0, a, b, less;
	u32 i, j;

	for (i = 0; i < n; i++) {
		a = r->allowed[i] ?: r->allowed[self];
		less = 0;
		for (j = 0; j < n; j++) {
			b = r->allowed[j] ?: r->allowed[self];
			less |= (u64)(b < a) << j;
		}
		if (!pbft_has_survivor(&r->backend->voters, less))
			limit = max(limit, a);
	}
	return limit ?: r->allowed[self];
}

void pbft_room_bind(struct pbft_room *r, struct pbft_store *st, struct pbft_backend *b)
{
	memset(r, 0, sizeof(*r));
	r->st = st;
	r->backend = b;
	r->allowed[b->self] = st->opts.map_size;
	st->limit = agreed(r);
	tell_all(r, true);
}

bool pbft_room_recv(struct pbft_room *r, u32 peer, const void *data, u32 len)
{
	const struct pbft_xfer_hdr *h = data;

	if (len != sizeof(*h) || !pbft_xfer_is(h, len, PBFT_XFER_ROOM))
		return false;
	if (peer >= PBFT_N_MAX || !r->backend || peer == r->backend->self)
		return true;
	r->allowed[peer] = le64_to_cpu(h->seq);
	if (le32_to_cpu(h->rid) & ANSWER)
		tell(r, peer, false);
	return true;
}

void pbft_room_batch(struct pbft_room *r, u64 time)
{
	if (time / SLOT == r->slot)
		return;
	r->slot = time / SLOT;
	r->st->limit = agreed(r);
}

/* Others store more than we would: so do we from now on. */
void pbft_room_installed(struct pbft_room *r)
{
	u64 *own = &r->allowed[r->backend->self];

	if (r->st->used <= r->st->limit)
		return;
	pbft_log(LOG_WARNING, "the other replicas store more than --map-size allows here: this one follows");
	*own = max(*own, 2 * r->st->used);
	r->st->limit = max(r->st->limit, *own);
}

static void watch(struct pbft_room *r)
{
	const struct pbft_store *st = r->st;
	const u32 percent = st->used / (st->limit / 100 + 1);
	const u32 level = st->refused ? 100 : percent >= 95 ? 95 : percent >= 80 ? 80 : 0;

	if (level > r->told) {
		pbft_log(LOG_WARNING, "%s: %llu of %llu bytes are used: %s; restart one replica after the other with a larger --map-size",
			 st->opts.dir, (unsigned long long)st->used,
			 (unsigned long long)st->limit,
			 level == 100 ? "there is no room for what clients want to store" :
					"room is short");
		r->told = level;
	} else if (percent < 75) {
		r->told = 0;
	}
	r->st->refused = false;
}

/* The disk is not ours alone: nobody else may tell. */
static void watch_disk(struct pbft_room *r)
{
	struct statvfs fs;
	struct stat sb;
	u64 left;
	int fd;

	if (mdb_env_get_fd(r->st->env, &fd) || fstat(fd, &sb) || fstatvfs(fd, &fs))
		return;
	left = (u64)fs.f_bavail * fs.f_frsize;
	if (left > (u64)sb.st_size || left > DISK_AMPLE)
		r->disk_told = false;
	else if (!r->disk_told && left < (u64)sb.st_size / 2) {
		pbft_log(LOG_WARNING, "%s: the disk is nearly full: %llu MB are left, and the replica ends when it has none",
			 r->st->opts.dir, (unsigned long long)left >> 20);
		r->disk_told = true;
	}
}

void pbft_room_tick(struct pbft_room *r, u64 now)
{
	watch(r);
	if (now < r->next)
		return;
	watch_disk(r);
	if (r->next)
		tell_all(r, false);
	r->next = now + TELL_EVERY;
}
