/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The watch: what a shell notes for people. It knows who is heard, who is refused and how long
 * things take, and exchanges REPORTs with other replicas. It looks at the core and changes nothing
 * there. No REPORT is sent unless somebody asks.
 *
 * All calls are under the shell's lock. Times are those of the core.
 */
#ifndef PBFT_CORE_HEALTH_MONITOR_H
#define PBFT_CORE_HEALTH_MONITOR_H

#include <linux/pbft.h>
#include "core/core.h"
#include "core/base/report.h"

/* What the shell knows of the configuration, and the core does not. */
struct pbft_roster {
	const char *release, *mac;
	bool kernel;
	bool open;		/* one of the clients is our relay: relays.h */
	u32 mtu;
	u64 recovery;
	u64 random;		/* another one in each life */
	u64 own_key, replica_keys, client_keys;	/* as in a REPORT */
};

struct pbft_watched {
	u64 heard;		/* its last authentic message */
	u64 refused;		/* the last in its name that was not; 0: it was heard since */
	u64 hinted;		/* when such a question was answered */
	u64 faulty;		/* when it contradicted itself */
	u64 answered;		/* when the report below came; 0: none has */
	u64 question;		/* when the last one that it answered was asked */
	u32 unanswered;		/* questions since then */
	u32 small;		/* its questions since its last LARGE */
	struct pbft_nl_seen seen;
	struct pbft_report report;
};

struct pbft_monitor {
	struct pbft_roster roster;
	u64 (*clock)(void *arg);
	void *arg;
	u32 n, self;
	u64 asked[2];		/* when all were asked last: for another replica, for this one */

	/* as of the last look, and since when */
	bool votes;
	u64 committed, executed;
	u64 votes_at, committed_at, executed_at;

	u32 client;		/* the last that was refused; 0: it was heard since */
	u8 client_drop;
	u64 client_at;

	struct pbft_nl_usage usage;
	u64 usage_at;		/* 0: this application has not told */

	/* One batch at a time is followed through its phases. */
	u64 seq, view;
	u32 phase;		/* enum pbft_nl_phase; PBFT_PHASE_FLUSH: none is */
	u64 phase_at;
	u64 flush_at;		/* 0: none is under way */
	u64 flush[3];		/* what the last ones took */
	struct pbft_nl_times times[PBFT_PHASES];

	struct pbft_watched peer[];
};

/* ---- watch.c ---------------------------------------------------------------- */

/* May sleep. NULL: no memory. The shell fills in the roster, and frees it with kvfree(). */
struct pbft_monitor *pbft_monitor_new(u32 n, u32 self, u64 now, u64 (*clock)(void *arg), void *arg);

static inline void pbft_monitor_heard(struct pbft_monitor *w, u64 now, u32 sender)
{
	if (sender < w->n) {
		w->peer[sender].heard = now;
		w->peer[sender].refused = 0;
	} else if (sender == w->client) {
		w->client = 0;
	}
}

/* May a node with another configuration be behind that? The datagram has a header then. */
static inline bool pbft_monitor_minds(enum pbft_drop drop)
{
	return BIT(drop) & (BIT(PBFT_DROP_VERSION) | BIT(PBFT_DROP_CLUSTER) | BIT(PBFT_DROP_EPOCH) |
			    BIT(PBFT_DROP_SENDER) | BIT(PBFT_DROP_KEY) | BIT(PBFT_DROP_MAC));
}

/* After each call into the core; after each tick, too. */
void pbft_monitor_step(struct pbft_monitor *w, struct pbft_core *core);
void pbft_monitor_look(struct pbft_monitor *w, const struct pbft_core *core, u64 now);
void pbft_monitor_event(struct pbft_monitor *w, u64 now, const struct pbft_out *event);
void pbft_monitor_usage(struct pbft_monitor *w, u64 now, const struct pbft_nl_usage *usage);
void pbft_monitor_flush_begin(struct pbft_monitor *w, u64 now);
void pbft_monitor_flush_end(struct pbft_monitor *w, u64 now);
/* How administrators are told of an enum pbft_event. */
enum pbft_nl_event pbft_event_of_core(u8 code);

/* ---- report.c --------------------------------------------------------------- */

/* For the shell to send, with one MAC each, and to put. It comes empty, and may stay so. */
struct pbft_reports {
	struct pbft_buf *answer;	/* to who has asked; to a client where it asked from */
	struct pbft_buf *all[2];	/* to all other replicas, in this order */
};

/* Ask all others how they are. Whoever calls, they are asked ten times a second at most. */
void pbft_report_survey(struct pbft_monitor *w, const struct pbft_core *core, u64 now,
			struct pbft_reports *out);
/* An authentic REPORT. */
void pbft_report_recv(struct pbft_monitor *w, const struct pbft_core *core, u64 now,
		      const struct pbft_report *m, struct pbft_reports *out);
/* A datagram of @len bytes was dropped, for a reason that the watch minds. */
void pbft_report_refused(struct pbft_monitor *w, const struct pbft_core *core, u64 now,
			 const struct pbft_hdr *h, u32 len, enum pbft_drop drop,
			 struct pbft_reports *out);

/* PBFT_A_SEEN */
struct pbft_seen {
	struct pbft_nl_seen is;
	struct pbft_report report;
};

/* What is known of replica @id, which may be this one. @out: a struct pbft_seen, not aligned. */
void pbft_report_seen(struct pbft_monitor *w, const struct pbft_core *core, u64 now, u32 id,
		      void *out);

#endif /* PBFT_CORE_HEALTH_MONITOR_H */
