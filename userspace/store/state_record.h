/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Replicated records that belong to pbftd and not to the service. They are stored as the replies of
 * sessions whose ids no client can have, so that they are digested, undone and transferred like the
 * rest of the state. All functions return 0, or -errno with a message in st->err.
 */
#ifndef PBFT_STORE_STATE_RECORD_H
#define PBFT_STORE_STATE_RECORD_H

#include "store.h"

#define PBFT_SESSION_MEMBERS	(PBFT_CLIENT_ID_MAX + 1u)
#define PBFT_SESSION_LIMIT	(PBFT_CLIENT_ID_MAX + 2u)
#define PBFT_SESSION_SERVICE	(PBFT_CLIENT_ID_MAX + 3u)
/* The first of the reserved sessions that hold the records of open (unregistered) clients. */
#define PBFT_SESSION_OPEN	(PBFT_CLIENT_ID_MAX + 4u)
/*
 * A request may carry several operations. Results that do not fit in the reply are stored in a
 * reserved session, whose id is the client's id XOR this value.
 */
#define PBFT_SESSION_DEFERRED_XOR	0xc0000000u
#define PBFT_SESSION_DEFERRED_FIRST	0x80010000u
#define PBFT_SESSION_DEFERRED_LAST	0xfffeffffu
#define PBFT_SESSION_CLUSTER_VERSION	0xffffff00u
#define PBFT_SESSION_HOLDERS	0xffffff01u	/* see apply/results.h */
#define PBFT_SESSION_WALL_CLOCK	0xffffff02u	/* see apply/wall_clock.h */
#define PBFT_SESSION_RESULT_AGE	0xffffff10u	/* see apply/result_age.h */
/* This one and all up to the next have the chain of rosters (members_record.h). */
#define PBFT_SESSION_ROSTERS	0xffffff20u
#define PBFT_SESSION_ORIGIN	0xffffffffu

#define PBFT_STATE_NUMBERS_MAX	(3 + 2 * PBFT_N_MAX)

/*
 * Get record number @index, counted from 0, of the reserved @session. If its length is not between
 * @least and @most bytes, mark it for repair and return -ENOENT.
 */
int pbft_state_get(struct pbft_store *st, u32 session, u32 index, u32 least, u32 most,
		   struct pbft_result *res);
/* Write record number @index of @session. Create records in ascending order, without gaps. */
int pbft_state_put(struct pbft_store *st, u32 session, u32 index, u8 status, const void *data,
		   u32 len);
/* Get or put a record of @count le64 numbers. Numbers beyond the record's end are read as zero. */
int pbft_state_get_numbers(struct pbft_store *st, u32 session, u32 index, u32 least, u64 *number,
			   u32 count);
int pbft_state_put_numbers(struct pbft_store *st, u32 session, u32 index, const u64 *number,
			   u32 count);

/* The top bits of a stored reply's status byte have its age (apply/result_age.h). */
#define PBFT_REPLY_AGE_SHIFT	6
#define PBFT_REPLY_AGE_MAX	3

static inline u8 pbft_reply_status(const struct pbft_reply_rec *rec)
{
	return le32_to_cpu(rec->status) & ((1u << PBFT_REPLY_AGE_SHIFT) - 1);
}

/* session.c: append the id of each session to @ids, as a u32, in ascending order. */
int pbft_store_list_sessions(struct pbft_store *st, struct buf *ids);

#endif /* PBFT_STORE_STATE_RECORD_H */
