/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The health monitor collects a host's diagnostics for operators. It tracks which nodes' messages
 * are received or rejected and how long each phase takes, and exchanges these findings, as REPORT
 * messages, with other replicas. It only reads the core's state. No REPORT is sent unless a query
 * asks for it.
 *
 * All calls are made under the host's lock, and use the core's clock.
 */
#ifndef PBFT_CORE_HEALTH_MONITOR_H
#define PBFT_CORE_HEALTH_MONITOR_H

#include <linux/pbft.h>
#include "core/core.h"
#include "core/base/report.h"

/* The part of the configuration that the host knows and the core does not. */
struct pbft_host_info {
	const char *release, *mac;
	bool kernel;
	/* The cluster serves unregistered clients (OpenClients): see relay_ids.h. */
	bool open;
	u32 mtu;
	u32 overhead;		/* bytes that encryption adds to a REPORT datagram */
	u64 recovery;
	u64 random;		/* a random number, chosen anew at each start */
	/* Checksums of public keys, as in struct pbft_report. */
	u64 own_key, replica_keys, client_keys;
};

/* How often a peer has shown itself to be faulty. Hosts export these among the peer's counters. */
struct pbft_evidence_count {
	u64 contradictions;	/* contradictory or invalid votes, proposals and view changes */
	u64 wrong_checkpoints;
};

struct pbft_monitor_peer {
	u64 heard;		/* time of the peer's last authentic message */
	/* When we last rejected a message from this peer. An authentic message resets it to 0. */
	u64 refused;
	/*
	 * When we last answered a health query from this peer although the query failed validation.
	 * Our answer lets the peer see how its configuration differs from ours.
	 */
	u64 hinted;
	u64 faulty;		/* when this peer last sent contradictory messages */
	struct pbft_evidence_count evidence;
	u64 answered;		/* when its last REPORT arrived; 0: never */
	u64 last_query;		/* when we sent the last health query that this peer answered */
	/* Health queries that we have sent to this peer since its last answer. */
	u32 unanswered;
	/*
	 * How many health queries this peer has sent us since its last full-MTU test datagram
	 * arrived. It sends one before each query, so a high count means that the network loses
	 * large datagrams.
	 */
	u32 small;
	struct pbft_nl_seen seen;
	struct pbft_report report;
};

struct pbft_monitor {
	struct pbft_host_info host_info;
	u64 (*clock)(void *arg);
	void *arg;
	u32 n, self;
	/* When we last queried all peers: [0] because a peer asked us to, [1] for our operator. */
	u64 asked[2];

	/*
	 * As of the last pbft_monitor_sample(): whether the replica votes, and its last committed
	 * and executed batches. The *_at fields hold the time at which each of these last changed.
	 */
	bool votes;
	u64 committed, executed;
	u64 votes_at, committed_at, executed_at;

	/*
	 * When the application began its unfinished checkpoint, or 0, and when we last saw that
	 * the other replicas had not finished that checkpoint either.
	 */
	u64 checkpoint_at, checkpoint_unstable_at;
	u64 checkpoint[3];	/* durations of the application's last three checkpoints */
	u64 checkpoint_usual;	/* their median */

	/* The last client whose message we dropped; 0 once we accept a message from that client. */
	u32 client;
	u8 client_drop;
	u64 client_at;

	struct pbft_nl_usage usage;
	/* When the application last reported @usage; 0: not since it bound. */
	u64 usage_at;

	/* The monitor samples one batch at a time and times its phases. */
	u64 seq, view;
	/*
	 * The phase that the sampled batch is in, or PBFT_PHASE_FLUSH if no batch is being sampled.
	 */
	u32 phase;
	u64 phase_at;
	u64 write_at;		/* start of a journal write outside of a flush; 0: none */
	u64 flush_at;		/* start of the journal flush in progress; 0: none */
	u64 flush[3];		/* durations of the last three journal flushes */
	u64 flush_longest;	/* of those that have ended since the last tick */
	struct pbft_nl_times times[PBFT_PHASES];

	struct pbft_monitor_peer peer[];
};

/* ---- monitor.c: timings and samples --------------------------------------- */

/*
 * Allocate a monitor; may sleep. Return NULL if out of memory. The caller fills in host_info, and
 * frees the monitor with kvfree().
 */
struct pbft_monitor *pbft_monitor_new(u32 n, u32 self, u64 now, u64 (*clock)(void *arg), void *arg);

static inline void pbft_monitor_received(struct pbft_monitor *w, u64 now, u32 sender)
{
	if (sender < w->n) {
		w->peer[sender].heard = now;
		w->peer[sender].refused = 0;
	} else if (sender == w->client) {
		w->client = 0;
	}
}

/*
 * Does drop reason @drop suggest that the sender is misconfigured? If so, the dropped datagram is
 * known to have a complete header.
 */
static inline bool pbft_monitor_tracks(enum pbft_drop drop)
{
	return BIT(drop) & (BIT(PBFT_DROP_VERSION) | BIT(PBFT_DROP_CLUSTER) | BIT(PBFT_DROP_EPOCH) |
			    BIT(PBFT_DROP_SENDER) | BIT(PBFT_DROP_KEY) | BIT(PBFT_DROP_MAC) |
			    BIT(PBFT_DROP_PLAINTEXT) | BIT(PBFT_DROP_ENCRYPTED));
}

/* Call pbft_monitor_step() after each call into the core, and _sample() after each pbft_tick(). */
void pbft_monitor_step(struct pbft_monitor *w, struct pbft_core *core);
void pbft_monitor_sample(struct pbft_monitor *w, const struct pbft_core *core, u64 now);
void pbft_monitor_event(struct pbft_monitor *w, u64 now, const struct pbft_out *event);
void pbft_monitor_usage(struct pbft_monitor *w, u64 now, const struct pbft_nl_usage *usage);
void pbft_monitor_flush_begin(struct pbft_monitor *w, u64 now);
void pbft_monitor_flush_end(struct pbft_monitor *w, u64 now);
/* A host whose flushes do not include the writes reports these, because they can hang too. */
void pbft_monitor_write_begin(struct pbft_monitor *w, u64 now);
void pbft_monitor_write_end(struct pbft_monitor *w, u64 now);
/* Return when the application's unfinished checkpoint is due, or 0 if there is none. */
u64 pbft_monitor_checkpoint_due(const struct pbft_monitor *w);
/* How long a flush of the journal takes. A single slow one is ignored. */
u64 pbft_monitor_flush_time(const struct pbft_monitor *w, u64 now);
/* Tell @core how long the flushes take. Call this before pbft_tick(). */
void pbft_monitor_tell_flushes(struct pbft_monitor *w, struct pbft_core *core, u64 now);
/* Map an enum pbft_event to the netlink event that administrators see. */
enum pbft_nl_event pbft_event_of_core(u8 code);

/* ---- report.c: exchanging REPORTs with peers ------------------------------ */

/*
 * Holds the health REPORTs that the monitor wants sent. The host passes in an empty struct, which
 * stays empty if there is nothing to send. It must send each REPORT with one MAC, and then release
 * it.
 */
struct pbft_reports {
	/*
	 * The REPORT that answers a query. It goes to the node that sent the query, or, if that is
	 * a client, to the query's source address.
	 */
	struct pbft_buf *answer;
	/*
	 * Messages to send to all other replicas, in this order: a test datagram of the full MTU,
	 * then the health query.
	 */
	struct pbft_buf *all[2];
};

/* Send a health query to all other replicas, at most ten times a second over all callers. */
void pbft_report_query(struct pbft_monitor *w, const struct pbft_core *core, u64 now,
		       struct pbft_reports *out);
/* Process an authenticated REPORT. Messages to send in response are returned in @out. */
void pbft_report_recv(struct pbft_monitor *w, const struct pbft_core *core, u64 now,
		      const struct pbft_report *m, struct pbft_reports *out);
/* Note a dropped datagram of @len bytes, if pbft_monitor_tracks() is true for @drop. */
void pbft_report_refused(struct pbft_monitor *w, const struct pbft_core *core, u64 now,
			 const struct pbft_hdr *h, u32 len, enum pbft_drop drop,
			 struct pbft_reports *out);

/*
 * The payload of the netlink attribute PBFT_A_SEEN: a replica's last REPORT, preceded by our own
 * observations of that replica, such as the REPORT's age.
 */
struct pbft_seen {
	struct pbft_nl_seen is;
	struct pbft_report report;
};

/* Write what we know of replica @id, or of ourselves, to @out as an unaligned struct pbft_seen. */
void pbft_report_seen(struct pbft_monitor *w, const struct pbft_core *core, u64 now, u32 id,
		      void *out);

#endif /* PBFT_CORE_HEALTH_MONITOR_H */
