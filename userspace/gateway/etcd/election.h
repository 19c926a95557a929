/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The parts of etcd's services Lock and Election. A contender puts the key "NAME/LEASE" under its
 * client's lease, and the oldest key below "NAME/" wins. election.c serves the contenders, claim.c
 * writes and withdraws their keys, and observe.c reports the winner.
 */
#ifndef PBFT_GATEWAY_ETCD_ELECTION_H
#define PBFT_GATEWAY_ETCD_ELECTION_H

#include "gateway.h"

/* The range of all keys of one lock or election. */
struct candidates {
	struct pbft_slice prefix, end;
};

#define CANDIDATES_SIZE(name)	(2 * ((name).len + 1))

/* Write "NAME0" and then "NAME/" to @bytes. The first ends the range, because '0' follows '/'. */
static inline struct candidates candidates_of(struct pbft_slice name, char *bytes)
{
	char *end = bytes, *prefix = bytes + name.len + 1;

	if (name.len) {
		memcpy(end, name.data, name.len);
		memcpy(prefix, name.data, name.len);
	}
	end[name.len] = '0';
	prefix[name.len] = '/';
	return (struct candidates){ { prefix, name.len + 1 }, { end, name.len + 1 } };
}

static inline struct pbft_mvcc_request oldest_candidate(const struct candidates *all)
{
	return (struct pbft_mvcc_request){
		.type = PBFT_MVCC_RANGE, .key = all->prefix, .end = all->end, .limit = 1,
		.sort = PBFT_MVCC_CREATE_REVISION,
	};
}

/* Whether this gateway may withdraw a key. */
enum stake {
	STAKE_NONE,	/* the key is missing, or somebody else has written it last */
	STAKE_SHARED,	/* we have written it last, but its lease may have had the lock before */
	STAKE_SOLE,	/* we have written it last, and no other gateway has granted it the lock */
};

/* What the gateway knows of one contender's key. All calls with that name and lease share it. */
struct claim {
	struct gateway *g;
	struct candidates all;
	struct pbft_slice key;
	s64 lease;

	s64 created, modified, version;	/* of the key as it was last seen; 0: it was missing */
	enum stake stake;
	s64 granted;		/* @created of the last key whose client was told that it has won */

	u32 n_contenders;
	struct list_head writers;	/* the contenders that wait for their write */
	enum { CLAIM_IDLE, CLAIM_WRITING, CLAIM_WITHDRAWING } state;
	struct contender *writer;	/* whose write is outstanding, unless that call has ended */
	s64 sent_after;		/* a revision that precedes the last write */
	bool result_lost;	/* that write's transaction has executed, with an unknown result */

	struct list_head abandoned;	/* in g->abandoned, while there is no contender */
	size_t cost;			/* the bytes that it then counts for */
	char bytes[];
};

/* A call of Lock or Campaign. */
struct contender {
	struct call *call;
	struct pbft_slice name, value;
	struct claim *claim;
	struct list_head node;		/* in claim->writers */
	void (*written)(struct call *call, s64 revision);
	s64 created;			/* the key's create revision, once it is written */
	struct pbft_mvcc_watch *watch;	/* on the key that precedes it */
	bool won;
	char bytes[];
};

/* Set @e->claim. Return 0, or an error for call_fail(). */
int claim_join(struct contender *e, s64 lease);
/* Write the key with @e->value, and then call @written. An error ends the call. */
void claim_write(struct contender *e, void (*written)(struct call *call, s64 revision));
/* The key is withdrawn after its last contender has left, unless one was @granted the lock. */
void claim_leave(struct contender *e, bool granted);
/* Return the claim for @key, or NULL. */
struct claim *claim_find(struct gateway *g, struct pbft_slice key);
/* Proclaim has replaced @previous at @revision. That is no retry, so it prevents no withdrawal. */
void claim_proclaimed(struct gateway *g, const struct pbft_mvcc_kv *previous, s64 revision);

static inline void contender_expired(const struct contender *e)
{
	call_finish(e->call, GRPC_UNKNOWN, "mutex: session is expired");
}

#endif /* PBFT_GATEWAY_ETCD_ELECTION_H */
