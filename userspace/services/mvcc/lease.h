/* SPDX-License-Identifier: GPL-2.0 */
/* The records of leases and of the keys that are attached to them. */
#ifndef PBFT_SERVICES_MVCC_LEASE_H
#define PBFT_SERVICES_MVCC_LEASE_H

#include "mvcc.h"

struct mvcc_lease {
	u64 ttl;		/* seconds */
	u64 deadline;		/* 0: the TTL starts when the lease clock has woken */
	u64 keys;
	/* These two are stored only if one of them is not 0. */
	u64 role;		/* the id of the role that granted the lease */
	u64 key_work;		/* the sum of mvcc_key_work() over its keys */
};

/* The @role of a lease from etcd, whose owner is unknown. */
#define MVCC_LEASE_IMPORTED	U64_MAX
#define MVCC_LEASE_NUMBERS	(sizeof(struct mvcc_lease) / sizeof(u64))

static inline struct mvcc_key *mvcc_lease_key(struct mvcc_key *k, enum mvcc_record type, u64 id)
{
	return mvcc_key_number(mvcc_key(k, type), id, 8);
}

static inline struct mvcc_key *mvcc_deadline_key(struct mvcc_key *k, u64 id, const struct mvcc_lease *l)
{
	return mvcc_key_number(mvcc_lease_key(k, MVCC_DEADLINE, l->deadline), id, 8);
}

/* ---- lease.c ------------------------------------------------------------------------- */

/* Return 1 if the client sees the lease @id, which is @l, 0 if not, or -errno. */
int mvcc_lease_is_visible(struct mvcc *m, u64 id, const struct mvcc_lease *l);
/* Load the lease @id for the client. If it is not found, *@l is all zero. */
int mvcc_lease_find(struct mvcc *m, u64 id, struct mvcc_lease *l);
void mvcc_write_lease(struct mvcc *m, u64 id, s64 remaining, u64 ttl);

/* ---- attached.c ---------------------------------------------------------------------- */

struct mvcc_key *mvcc_attached_key(struct mvcc_key *k, u64 lease, struct pbft_slice key);
int mvcc_attached_set(struct mvcc *m, u64 lease, struct pbft_slice key, bool attached);

/* Iterates over the keys of a lease: first the short ones in key order, and then the long ones. */
struct mvcc_attached {
	struct pbft_pairs pairs;	/* the caller ends this */
	struct mvcc_key from;
	u64 lease;
};

/* @from is empty, or the last key of an earlier iteration and a zero byte. */
int mvcc_attached_start(struct mvcc *m, struct mvcc_attached *a, u64 lease, struct pbft_slice from);
/* Return 1 with a key, 0 at the end, or -errno. */
int mvcc_attached_next(struct mvcc *m, struct mvcc_attached *a, struct pbft_slice *key);
/* Get the next key like that, without an iterator, and advance *@from with mvcc_step_past(). */
int mvcc_attached_step(struct mvcc *m, u64 lease, struct pbft_slice *from, u8 *buf,
		       struct pbft_slice *key);
/* The same for a key that must exist. Return 0 or -errno. */
int mvcc_attached_take(struct mvcc *m, u64 lease, struct pbft_slice *from, u8 *buf,
		       struct pbft_slice *key);
/* Pass over the following keys that share @prefix with the last one, as far as that is cheap. */
int mvcc_attached_skip(struct mvcc *m, struct mvcc_attached *a, struct pbft_slice prefix);
/* Return 1 if the lease of @d may still have a key in @range, 0 if not, or -errno. */
int mvcc_attached_remain(struct mvcc *m, const struct mvcc_deletion *d,
			 const struct mvcc_range *range);

#endif /* PBFT_SERVICES_MVCC_LEASE_H */
