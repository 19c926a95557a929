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

#include "lib/crypto/sign.h"
#include "client_priv.h"

#define RENEW_NS	(PBFT_LEASE_NS / 3)
/*
 * If the lease on the client's id has not been renewed for this long, new requests are held back
 * until the replicas have confirmed a renewal.
 */
#define CONFIRM_NS	(PBFT_LEASE_NS / 2)

static u64 hash_of(const void *data, size_t len)
{
	const struct pbft_digest d = pbft_hash_labelled("pbft machine", data, len);
	u64 value;

	memcpy(&value, d.b, sizeof(value));
	return value;
}

/*
 * Compute the id of this machine. If /dev/null, which holds the locks on client ids, could not be
 * opened, each transport gets a random id and counts as a separate machine.
 */
static void compute_machine_id(struct pbft_transport *t)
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
	if (t->locks >= 0 && !fstat(t->locks, &sb)) {
		id.device = sb.st_dev;
		id.inode = sb.st_ino;
	} else if (getrandom(&id.random, sizeof(id.random), 0) < 0) {
		id.random = clock_ns(CLOCK_REALTIME);
	}
	t->machine = hash_of(&id, sizeof(id)) >> 1 | 1;
}

/* Lock or unlock sub-client number @index on this machine. Return false if it is taken. */
static bool set_lock(struct pbft_client *c, u32 index, short type)
{
	struct pbft_transport *t = c->transport;
	const u64 key =
		hash_of(c->public_key, sizeof(c->public_key)) ^ t->wire.cluster ^ (u64)c->id << 32;
	struct flock lock = {
		.l_type = type, .l_len = 1,
		.l_start = (key >> 9) * PBFT_KEY_USERS + index,
	};

	if (t->locks < 0 || !fcntl(t->locks, F_OFD_SETLK, &lock))
		return true;
	return errno != EAGAIN && errno != EACCES;
}

void pbft_subclient_release(struct pbft_client *c)
{
	if (c->sub.locked && pbft_transport_is_ours(c->transport))
		set_lock(c, c->sub.index, F_UNLCK);
	c->sub.locked = false;
}

/*
 * Return the lease on the client's id, so that a process on another machine need not wait for it to
 * expire.
 */
void pbft_subclient_end(struct pbft_client *c)
{
	if (c->sub.locked && pbft_transport_is_ours(c->transport))
		pbft_client_last_hello(c);
}

/* ---- choosing an id --------------------------------------------------------------------- */

/*
 * Lock the next client id that is free on this machine, or return false. Try the registered id
 * first, and then the sub-client ids, the extra ids for processes that share a key. The starting
 * point among those depends on the machine's id, so that machines rarely compete for an id and each
 * machine reuses its own old sessions.
 */
static bool lock_next_index(struct pbft_client *c)
{
	struct pbft_transport *t = c->transport;
	struct subclient *s = &c->sub;

	pbft_subclient_release(c);
	while (!s->locked && s->tried < PBFT_KEY_USERS) {
		s->index = s->tried ? 1 + (t->machine + s->tried) % (PBFT_KEY_USERS - 1) : 0;
		s->tried++;
		s->locked = set_lock(c, s->index, F_WRLCK);
	}
	c->sender = pbft_subclient(c->id, s->index);
	return s->locked;
}

int pbft_subclient_begin(struct pbft_client *c)
{
	struct pbft_transport *t = c->transport;

	c->sender = c->id;
	c->sub = (struct subclient){ .enabled = pbft_cluster_is_shareable(t->cluster, c->id) };
	if (!c->sub.enabled)
		return 0;
	if (!t->machine) {
		t->locks = open("/dev/null", O_WRONLY | O_CLOEXEC | O_NOCTTY);
		compute_machine_id(t);
	}
	return lock_next_index(c) ? 0 : -EUSERS;
}

bool pbft_subclient_move(struct pbft_client *c, u64 now)
{
	if (!client_may_move(c))
		return false;
	/* Skip the registered id. It is nearly always in use, even if its lease is forgotten. */
	if (c->begun)
		c->sub.tried = 1;
	/* Some replicas may have granted us the id, which its real holder needs. */
	pbft_client_last_hello(c);
	if (lock_next_index(c)) {
		pbft_client_new_session(c, now);
	} else {
		c->left_behind = -EUSERS;
		pbft_client_end(c, -EUSERS);
	}
	return true;
}

void pbft_subclient_unanswered(struct pbft_client *c, u64 now)
{
	/*
	 * If some replicas have granted our id to us, and others have granted it to another machine
	 * with the same key or know a newer session, try the next id.
	 */
	if (now - c->held_since > c->cluster->cfg.t_base && c->replaced &&
	    pbft_is_quorum(&c->voters, client_accepted_by(c) | c->replaced))
		pbft_subclient_move(c, now);
}

/*
 * Renew the lease on the client's id if that is due. After a long idle period the lease may have
 * expired, and another machine may have taken the id. In that case hold back requests until the
 * replicas answer, because we can switch to another id only while no request is in flight.
 */
void pbft_subclient_renew(struct pbft_client *c, u64 now)
{
	if (!c->sub.enabled || now < c->sub.renewed_at + RENEW_NS || !client_waits(c))
		return;
	if (now >= c->sub.renewed_at + CONFIRM_NS && c->oldest > c->last_sent_t)
		pbft_client_hold(c, now);
	pbft_client_hello(c, all_replicas(c));
}
