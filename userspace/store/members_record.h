/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The membership and the chain of rosters, as records of the state (state_record.h). The chain only
 * grows, and is stored in pieces of whole links. Functions return 0, or -errno with st->err.
 */
#ifndef PBFT_STORE_MEMBERS_RECORD_H
#define PBFT_STORE_MEMBERS_RECORD_H

#include "store.h"

/* Encode @m if it has changed, and replace the stored membership. */
int pbft_store_put_members(struct pbft_store *st, struct pbft_members *m);
/* Append @link, which has run out of memory if link->lost is set, and free it. */
int pbft_store_add_roster(struct pbft_store *st, struct buf *link);
/* Get a piece of the chain. It is empty if @number is past the last one. */
int pbft_store_get_rosters(struct pbft_store *st, u32 number, struct pbft_result *piece);
/* Call pbft_members_found(), and store the first roster. */
int pbft_store_found_members(struct pbft_store *st, struct pbft_members *m);
/* Give a new state the membership of the founding @file. */
int pbft_store_found(struct pbft_store *st, const struct pbft_cluster *file);

#endif /* PBFT_STORE_MEMBERS_RECORD_H */
