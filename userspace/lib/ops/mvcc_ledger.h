/* SPDX-License-Identifier: GPL-2.0 */
/* Encodings of the service mvcc for its ledger (Documentation/develop/mvcc-format.rst). */
#ifndef PBFT_LIB_OPS_MVCC_LEDGER_H
#define PBFT_LIB_OPS_MVCC_LEDGER_H

#include "mvcc.h"

#define MVCC_NAME_MAX	100
#define MVCC_AUTHOR_MAX	(8 + 4 + 1 + 32 + 1 + MVCC_NAME_MAX)

/* Who has made a change, and when. It is all zero for an event from before cluster version 7. */
struct mvcc_author {
	u64 time;
	u32 client;	/* 0 for an open client, and for the expiry of a lease */
	bool has_key;	/* the state has no keys of clients unless it has administrators */
	u8 key[32];
	char name[MVCC_NAME_MAX + 1];
};

/* Decode an author. No bytes at all stand for an unknown one. */
static inline bool mvcc_decode_author(struct mvcc_author *a, struct pbft_slice bytes)
{
	struct mvcc_reader r = { bytes.data, bytes.len, false };
	struct pbft_slice key, name;

	*a = (struct mvcc_author){};
	a->time = mvcc_get(&r, 8);
	a->client = mvcc_get(&r, 4);
	a->has_key = mvcc_get(&r, 1);
	key = mvcc_get_bytes(&r, a->has_key ? sizeof(a->key) : 0);
	name = mvcc_get_bytes(&r, min_t(u32, mvcc_get(&r, 1), MVCC_NAME_MAX));
	memcpy(a->key, key.data, key.len);
	memcpy(a->name, name.data, name.len);
	return !bytes.len || mvcc_get_done(&r);
}

/* A flag of MVCC_OP_LOG: include the values of up to MVCC_LOG_INLINE bytes. */
#define MVCC_LOG_VALUES	1
#define MVCC_LOG_INLINE	8192

/* The state has a record for each append to the tree, and MVCC_OP_ENTRIES returns those. */
enum mvcc_append_type {
	MVCC_APPENDED_LINE = 'I',	/* one entry that is no event */
	MVCC_APPENDED_EVENTS = 'J',	/* a run of sealed events */
};

#endif /* PBFT_LIB_OPS_MVCC_LEDGER_H */
