/* SPDX-License-Identifier: GPL-2.0 */
/* Per-peer state: what each replica last reported, and its rate limits. */
#ifndef PBFT_CORE_STATE_PEERS_H
#define PBFT_CORE_STATE_PEERS_H

#include "clients.h"

/*
 * A rate limit on one peer's requests for null batches or view changes.
 *
 * A peer that has lost its votes may vote again only beyond every sequence number and view in which
 * it may have voted before (estimation.c). It makes those requests to get there sooner.
 */
struct pbft_quota {
	/*
	 * Length of the rate-limit interval in ns. It doubles while the peer keeps asking for null
	 * batches or view changes.
	 */
	u64 interval;
	u64 from;		/* start of the current rate-limit interval */
	u64 asked;		/* when the peer last asked for null batches or a view change */
};

struct pbft_known_peer {
	u64 status_at;		/* when we last answered the peer's STATUS */
	u64 status_nonce;
	u64 max_nonce;		/* the highest nonce in any STATUS of the peer */
	u64 wall_offset;	/* the peer's wall clock minus our monotonic clock */
	u64 clock_at;		/* when the STATUS that gave wall_offset arrived */
	u64 nv_sent;		/* when we last resent the NEW-VIEW to the peer */
	struct pbft_budget answers;	/* rate limit on our responses to the peer: ratelimit.c */
	u64 heard;		/* when we last received a message from the peer */
	u64 view;		/* the view in the peer's last STATUS */
	/* The cluster settings in the peer's last STATUS: see config_check.c. */
	u32 settings;
	u8 key_id;		/* the key generation that the peer is using */
	bool mute;		/* the peer reports that it has lost its votes and does not vote */
	bool leaving;		/* the peer has announced that it is stopping */
	/* The peer accepts votes that are sent before they are durable: see early_vote.c. */
	bool early;
	/*
	 * Each STATUS has the peer's view and its number of journal records. We keep the highest
	 * such pair, so that we can tell the peer if it restarts from an outdated journal
	 * (rollback_check.c).
	 */
	u64 max_view;
	u64 max_records;	/* the peer's highest number of journal records in @max_view */
	struct pbft_quota padding;
	/*
	 * The highest sequence number up to which the peer may ask us to fill the log with null
	 * batches, during the current interval of the rate limit @padding.
	 */
	u64 pad_limit;
	struct pbft_quota rejoin;
	u64 rejoin_view;	/* our view when the peer last asked for a view change */
	/*
	 * The number of views in which the peer has asked for a view change, counted since the
	 * current interval of @rejoin began.
	 */
	u32 rejoin_views;
	u64 ahead_view;		/* a view beyond ours that the peer is waiting to enter */
	u64 ahead_since;	/* when the peer first reported @ahead_view */
};

/* ---- ratelimit.c: byte budgets for responses to peers and clients --------- */

bool pbft_peer_budget_take(struct pbft_core *c, u32 to, u32 bytes);
void pbft_send_limited(struct pbft_core *c, u32 to, u8 auth, struct pbft_buf *buf);
bool pbft_client_budget_take(struct pbft_core *c, struct pbft_client *cl, u32 bytes);

/* ---- clock.c: bounds on the time of a batch ------------------------------------ */

/* Is the time of @b more than ClockSkew ahead of our clock? */
bool pbft_time_ahead(const struct pbft_core *c, const struct pbft_batch *b);
void pbft_clock_record(struct pbft_core *c, u32 from, u64 clock);
/*
 * Return the bitmap of the peers that would accept the timestamp of batch @b, because it is at most
 * ClockSkew ahead of their recently reported clocks. For the null batch (@b is NULL), return all
 * replicas.
 */
u64 pbft_clocks_allow(const struct pbft_core *c, const struct pbft_batch *b);

/* ---- config_check.c: settings that all replicas must share ---------------- */

u32 pbft_settings_flags(const struct pbft_core *c);
void pbft_settings_note(struct pbft_core *c, u32 from, u32 flags);

#endif /* PBFT_CORE_STATE_PEERS_H */
