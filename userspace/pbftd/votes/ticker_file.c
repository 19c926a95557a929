// SPDX-License-Identifier: GPL-2.0
/*
 * Carries a voter's estimate of the lease clock across a restart of its daemon or a new epoch. The
 * next run can then tell a short absence from an outage, and neither freezes nor loses its estimate.
 *
 * The file is a hint. It is never flushed and errors are ignored, because without it a daemon at
 * worst assumes an outage until the other voters show that there was none.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/crypto/sign.h"
#include "lib/util/clock.h"
#include "store/offline.h"
#include "ticker.h"

struct saved {
	/*
	 * The wall-clock time at which CLOCK_MONOTONIC began. If it differs, the machine has
	 * rebooted or its clock was set, and the times in @ticker mean nothing.
	 */
	u64 origin;
	struct pbft_ticker ticker;
	struct pbft_digest digest;
};

static u64 origin(void)
{
	return clock_ns(CLOCK_REALTIME) - now_ns();
}

static struct pbft_digest digest_of(const struct saved *s)
{
	return pbft_hash_labelled("pbft ticker 1", s, offsetof(struct saved, digest));
}

int pbft_ticker_load(struct pbft_ticker *t, const char *dir, u64 last_batch_at)
{
	char path[PATH_MAX];
	struct pbft_digest digest;
	struct saved s;
	int fd;

	/*
	 * An earlier release leaves no file. If it executed a batch since the machine booted, it was
	 * served at that time.
	 */
	*t = (struct pbft_ticker){
		.served_at = last_batch_at - origin() <= now_ns() ? last_batch_at - origin() : 0,
	};
	snprintf(path, sizeof(path), "%s/" PBFT_LEASE_CLOCK_FILE, dir);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0 || pread(fd, &s, sizeof(s), 0) != sizeof(s))
		return fd;
	digest = digest_of(&s);
	if (!pbft_digest_eq(&digest, &s.digest))
		return fd;
	if (s.origin - origin() + NSEC_PER_SEC < 2 * NSEC_PER_SEC &&
	    max(s.ticker.at, s.ticker.served_at) <= now_ns())
		*t = s.ticker;
	else
		*t = (struct pbft_ticker){
			.estimate = s.ticker.estimate, .seen = s.ticker.seen, .needed = s.ticker.needed,
			.phase = s.ticker.phase,
		};
	return fd;
}

bool pbft_ticker_save(const struct pbft_ticker *t, int fd)
{
	struct saved s = { .origin = origin(), .ticker = *t };

	s.digest = digest_of(&s);
	return pwrite(fd, &s, sizeof(s), 0) == sizeof(s);
}
