/* SPDX-License-Identifier: GPL-2.0 */
/* Per-peer state: what each replica last reported, and its rate limits. */
#ifndef PBFT_CORE_STATE_PEERS_H
#define PBFT_CORE_STATE_PEERS_H

#include "clients.h"

/* Rate limit on the help that a recovering peer gets. See estimation.c. */
struct pbft_quota {
	u64 interval;		/* grows with use */
	u64 from;		/* start of the current one */
	u64 asked;		/* time of the last request */
};

struct pbft_known_peer {
	u64 status_at;		/* when we last answered a STATUS of it */
	u64 status_nonce;
	u64 wall_offset;	/* its wall clock minus our monotonic clock ... */
	u64 clock_at;		/* ... according to the STATUS received at this time */
	u64 nv_sent;		/* when NEW-VIEW and VIEW-CHANGEs were last passed on to it */
	struct pbft_budget answers;	/* see ratelimit.c */
	u64 heard;		/* last message from it */
	u8 key_id;		/* generation of its keys */
	u64 view;		/* by its last STATUS */
	u32 settings;		/* likewise: see config_check.c */
	bool mute;		/* it reports that it has lost its state and does not vote */
	bool leaving;		/* it has announced that it is stopping */
	bool early;		/* it knows PREPARE-EARLY and LOST */
	u64 max_view;		/* highest view that it reported with a record count */
	u64 max_records;	/* highest record count that it reported in that view */
	struct pbft_quota padding;
	u64 pad_limit;		/* in this interval we pad the log for it up to here */
	struct pbft_quota rejoin;
	u64 rejoin_view;	/* in which it last asked us to move on */
	u32 rejoin_views;	/* in how many it did in this interval */
	u64 ahead_view;		/* a view beyond ours that it waits for */
	u64 ahead_since;	/* since when */
};

/* ---- ratelimit.c: a node asks again for what exceeded its budget ---------- */

bool pbft_answer_room(struct pbft_core *c, u32 to, u32 bytes);
void pbft_answer(struct pbft_core *c, u32 to, u8 auth, struct pbft_buf *buf);
bool pbft_repeat_room(struct pbft_core *c, struct pbft_client *cl, u32 bytes);

/* ---- clock.c: bounds on the time of a batch ------------------------------------ */

/* Is the time of @b more than ClockSkew ahead of our clock? */
bool pbft_time_ahead(const struct pbft_core *c, const struct pbft_batch *b);
void pbft_clock_note(struct pbft_core *c, u32 from, u64 clock);
/* The peers whose clocks are known to be at most ClockSkew behind @b, which may be NULL. */
u64 pbft_clocks_allow(const struct pbft_core *c, const struct pbft_batch *b);

/* ---- config_check.c: settings that all replicas must share ---------------- */

u32 pbft_settings_flags(const struct pbft_core *c);
void pbft_settings_note(struct pbft_core *c, u32 from, u32 flags);

#endif /* PBFT_CORE_STATE_PEERS_H */
