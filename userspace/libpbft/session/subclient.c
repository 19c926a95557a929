// SPDX-License-Identifier: GPL-2.0
/*
 * Lets several processes share one client key. Each process picks a client id that no other user of
 * the key has: either the key's registered id, or one of the sub-client ids derived from it
 * (core/base/subclient.h).
 *
 * The processes of one machine exclude each other by locks, which the kernel releases when a
 * process dies. The locks are byte ranges of /dev/null, because every process can open that file,
 * whatever its user, and nothing has to be created or cleaned up. Processes that see the same
 * /dev/null form one machine. Between machines the replicas arbitrate, by leasing each id to one
 * machine at a time.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "core/base/subclient.h"
#include "lib/crypto/sign.h"
#include "session.h"

static u64 hash_of(const void *data, size_t len)
{
	const struct pbft_digest d = pbft_hash_labelled("pbft machine", data, len);
	u64 value;

	memcpy(&value, d.b, sizeof(value));
	return value;
}

/*
 * Compute the id of this machine. If /dev/null, which holds the locks on client ids, could not be
 * opened, each pool gets a random id and counts as a separate machine.
 */
static void compute_machine_id(struct session_pool *pool)
{
	struct {
		struct utsname system;
		char boot[40];
		u64 device, inode, random;
	} id;
	const int boot = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	struct stat sb;

	memset(&id, 0, sizeof(id));
	if (boot < 0 || read(boot, id.boot, sizeof(id.boot)) <= 0)
		uname(&id.system);
	if (boot >= 0)
		close(boot);
	if (pool->locks >= 0 && !fstat(pool->locks, &sb)) {
		id.device = sb.st_dev;
		id.inode = sb.st_ino;
	} else if (getrandom(&id.random, sizeof(id.random), 0) < 0) {
		id.random = clock_ns(CLOCK_REALTIME);
	}
	pool->machine = hash_of(&id, sizeof(id)) >> 1 | 1;
}

/* Lock or unlock sub-client number @index on this machine. Return false if it is taken. */
static bool set_lock(struct session *s, u32 index, short type)
{
	struct session_pool *pool = s->pool;
	const struct channel *ch = s->channel;
	const u64 key = hash_of(ch->public_key, sizeof(ch->public_key)) ^ ch->port->wire.cluster ^
			(u64)ch->id << 32;
	struct flock lock = {
		.l_type = type, .l_len = 1,
		.l_start = (key >> 9) * PBFT_KEY_USERS + index,
	};

	if (pool->locks < 0 || !fcntl(pool->locks, F_OFD_SETLK, &lock))
		return true;
	return errno != EAGAIN && errno != EACCES;
}

static void unlock(struct session *s)
{
	if (s->sub.locked && port_is_ours(s->channel->port))
		set_lock(s, s->sub.index, F_UNLCK);
	s->sub.locked = false;
}

void pbft_subclient_end(struct session *s)
{
	if (s->sub.locked && port_is_ours(s->channel->port))
		pbft_session_last_hello(s);
	unlock(s);
}

/*
 * Closing our copy of the descriptor does not release the other process's locks, because they are
 * open file description locks.
 */
void pbft_subclient_leave_parent(struct session_pool *pool)
{
	if (pool->locks >= 0)
		close(pool->locks);
	pool->locks = -1;
	pool->machine = 0;
}

/* ---- choosing an id --------------------------------------------------------------------- */

/*
 * Lock the next client id that is free on this machine, or return false. Try the registered id
 * first, and then the sub-client ids, the extra ids for processes that share a key. The starting
 * point among those depends on the machine's id, so that machines rarely compete for an id and each
 * machine reuses its own old sessions.
 */
static bool lock_next_index(struct session *s)
{
	struct session_pool *pool = s->pool;
	struct subclient *sub = &s->sub;

	unlock(s);
	while (!sub->locked && sub->tried < PBFT_KEY_USERS) {
		sub->index = sub->tried ? 1 + (pool->machine + sub->tried) % (PBFT_KEY_USERS - 1) : 0;
		sub->tried++;
		sub->locked = set_lock(s, sub->index, F_WRLCK);
	}
	s->sender = pbft_subclient(s->channel->id, sub->index);
	return sub->locked;
}

int pbft_subclient_begin(struct session *s)
{
	struct session_pool *pool = s->pool;

	s->sender = s->channel->id;
	s->sub = (struct subclient){ .enabled = pbft_cluster_is_shareable(s->channel->cluster, s->sender) };
	if (!s->sub.enabled)
		return 0;
	if (!pool->machine) {
		pool->locks = open("/dev/null", O_WRONLY | O_CLOEXEC | O_NOCTTY);
		compute_machine_id(pool);
	}
	return lock_next_index(s) ? 0 : -EUSERS;
}

bool pbft_subclient_next(struct session *s)
{
	/* Skip the registered id. It is nearly always in use, even if its lease is forgotten. */
	if (s->begun)
		s->sub.tried = 1;
	/* Some replicas may have granted us the id, which its real holder needs. */
	pbft_session_last_hello(s);
	return lock_next_index(s);
}
