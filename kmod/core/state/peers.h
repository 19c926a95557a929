/* SPDX-License-Identifier: GPL-2.0 */
/* Other replicas: what each said last, and what it may cost us. */
#ifndef PBFT_CORE_STATE_PEERS_H
#define PBFT_CORE_STATE_PEERS_H

#include "clients.h"

/* What a peer may have us do for its recovery in one interval. See amnesia.c. */
struct pbft_quota {
	u64 interval;		/* grows with use */
	u64 from;		/* start of the current one */
	u64 asked;		/* when last */
};

struct pbft_known_peer {
	u64 status_at;		/* when we last answered a STATUS of it */
	u64 status_nonce;
	u64 wall_offset;	/* its wall clock minus our monotonic clock ... */
	u64 clock_at;		/* ... according to the STATUS received at this time */
	u64 nv_sent;		/* when NEW-VIEW and VIEW-CHANGEs were last passed on to it */
	struct pbft_budget answers;	/* see answer.c */
	u64 heard;		/* last message from it */
	u8 key_id;		/* generation of its keys */
	u64 view;		/* by its last STATUS */
	u32 settings;		/* likewise: see settings.c */
	bool mute;		/* it says that it has forgotten, and does not vote */
	bool early;		/* it knows PREPARE-EARLY and LOST */
	u64 said_view;		/* the most that it said to have on record: in this view ... */
	u64 said_records;	/* ... so many promises */
	struct pbft_quota padding;
	u64 pad_limit;		/* in this interval we pad the log for it up to here */
	struct pbft_quota rejoin;
	u64 rejoin_view;	/* in which it last asked us to move on */
	u32 rejoin_views;	/* in how many it did in this interval */
	u64 ahead_view;		/* it waits for this view, beyond ours ... */
	u64 ahead_since;	/* ... since */
};

/* ---- answer.c: what is not sent for lack of room is asked for again ------------ */

bool pbft_answer_room(struct pbft_core *c, u32 to, u32 bytes);
void pbft_answer(struct pbft_core *c, u32 to, u8 auth, struct pbft_buf *buf);
bool pbft_repeat_room(struct pbft_core *c, struct pbft_client *cl, u32 bytes);

/* ---- clock.c: bounds on the time of a batch ------------------------------------ */

/* Is the time of @b more than ClockSkew ahead of our clock? */
bool pbft_time_ahead(const struct pbft_core *c, const struct pbft_batch *b);
void pbft_clock_note(struct pbft_core *c, u32 from, u64 clock);
/* The peers whose clocks are known to be at most ClockSkew behind @b, which may be NULL. */
u64 pbft_clocks_allow(const struct pbft_core *c, const struct pbft_batch *b);

/* ---- settings.c: what must be the same everywhere ------------------------------ */

u32 pbft_settings_flags(const struct pbft_core *c);
void pbft_settings_note(struct pbft_core *c, u32 from, u32 flags);

#endif /* PBFT_CORE_STATE_PEERS_H */
