/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Under which id and session number may a client send?
 *
 * No request may execute twice. So the id and the number change only while no request is in flight,
 * which this layer learns from struct activity, or after the caller has failed all that is in flight.
 */
#ifndef PBFT_LIBPBFT_SESSION_SESSION_H
#define PBFT_LIBPBFT_SESSION_SESSION_H

#include <stdio.h>

#include "libpbft/accept/accept.h"
#include "libpbft/channel/channel.h"

/*
 * Processes that share a client key each use an id of their own, a sub-client id, which they lease
 * from the replicas. This struct tracks how one client obtains and keeps its id. See subclient.c.
 */
struct subclient {
	/* If false, the client always uses its id from the cluster file, never a sub-client id. */
	bool enabled;
	bool locked;		/* we hold this machine's lock on sub-client number @index */
	u32 index, tried;
	/* When we last renewed our lease on the id, by a HELLO to all replicas. */
	u64 renewed_at;
};

/* What the sessions on one port share. */
struct session_pool {
	int locks;		/* lock file for reserving sub-client ids, or -1 */
	/*
	 * The identifier of this machine. Replicas use it to lease each client id to one
	 * machine at a time. 0: not chosen yet.
	 */
	u64 machine;
	u64 last_session;
	u32 hash_mask;
	struct session **by_hello;	/* by the number of their last HELLO */
	bool all_due;		/* every session has to send a HELLO now; the caller clears this */
	struct pbft_hello hello;
	/* The replicas' health reports. NULL until an operation is overdue. */
	struct health_query *health_query;
	u32 query_client;	/* the client that sent the last health query */
	u64 reached;		/* the caller's bitmap of the voters whose daemons answer by TCP */
};

struct session {
	struct channel *channel;
	struct accept *accept;
	struct session_pool *pool;
	struct session *next_by_hello;

	/* The id used in messages: the client's, or a sub-client id if others share the key. */
	u32 sender;
	struct subclient sub;
	u64 number;
	u32 attempt;		/* number of session numbers tried before this one */
	/* This session has been in use, so a newer one belongs to another running program. */
	bool begun;
	u64 round_trip;		/* of our last HELLO to a quorum, or of a quicker request since */

	u64 hello_seq;
	/* The session number in the last HELLO. It identifies that HELLO in the HELLO-ACKs. */
	u64 hello_session;
	u64 hello_first_sent;		/* when the last HELLO was first sent */
	/* Bitmap of the replicas that know a newer session of this client. */
	u64 replaced;
	u64 accepted;		/* bitmap of the replicas that have accepted the last HELLO */
	u64 hello_floor;	/* the next HELLO carries at least this session number */
	/* The subset of @replaced that also reports our client id as leased to another machine. */
	u64 busy;
	/*
	 * Set when f + 1 replicas first answer a HELLO without reporting a newer session of this
	 * client. It holds the session number of that HELLO, and is 0 until then.
	 */
	u64 newest;
	u64 newest_at;		/* when f + 1 replicas confirmed that our session is the newest */
	u64 hello_wait;		/* bitmap of the replicas that have not answered the HELLO */
	u64 recheck_at;		/* when to look for replicas that have stopped answering */
	u64 hello_sent;		/* when the last HELLO was sent */
	/* When the next HELLO is due. Ignored while requests wait for HELLO-ACKs (@held). */
	u64 hello_at;
	u64 hello_interval;
	/* Requests are held back until HELLO-ACKs accept the session and name the primary. */
	bool held;
	u64 held_since;
	/* The client's newest session, according to each replica's last refusal of a HELLO. */
	u64 known[PBFT_N_MAX];
};

/* What the client's operations are doing. */
struct activity {
	bool waits;		/* some operation has no result yet */
	bool has_sent;		/* a request of this session has been sent */
	bool in_flight;		/* such a request has no result yet */
	u64 in_flight_since;
	u64 srtt;		/* the usual time of a request */
};

/* What the caller has to do. */
enum session_event {
	SESSION_GOES_ON,
	SESSION_UNANSWERED,	/* requests have been held back for long, and may time out */
	SESSION_RESTARTED,	/* send all operations as if for the first time */
	SESSION_RENEWED,	/* the same, but number the requests from 1 again */
	SESSION_STALE,		/* fail all operations, because a newer session has replaced ours */
	SESSION_NO_ID,		/* fail them, because all ids of the key are taken */
};

static inline const struct pbft_config *session_config(const struct session *s)
{
	return &s->channel->cluster->cfg;
}

/* ---- hello.c: sends HELLOs ------------------------------------------------------------- */

/* @size is a power of two. Return 0 or -ENOMEM; call pbft_session_pool_free() in either case. */
int pbft_session_pool_init(struct session_pool *pool, u32 size);
void pbft_session_pool_free(struct session_pool *pool);
/* Return the session whose last HELLO has had this @number, or NULL. */
struct session *pbft_session_by_hello(const struct session_pool *pool, u64 number);
void pbft_session_unlink(struct session *s);
/* Send a new HELLO to the replicas in the bitmap @to. */
void pbft_session_hello(struct session *s, u64 to);
/* Retransmit the last HELLO unchanged, so that answers to either copy count. */
void pbft_session_resend_hello(struct session *s, u64 to);
/* Tell all replicas that the session has ended, and that its id is free. They do not answer. */
void pbft_session_last_hello(struct session *s);
/* Schedule a HELLO to all replicas, and hold back requests until they answer. */
void pbft_session_hold(struct session *s, u64 now);
/* Take another UDP port if no quorum has answered for long. */
void pbft_session_check_port(struct session *s, u64 now);

/* ---- number.c -------------------------------------------------------------------------- */

/*
 * Choose the first session number, or a higher one if the replicas know a newer session. The number
 * exceeds @known. Return false if there is none left to try.
 */
bool pbft_session_next_number(struct session *s, u64 known);
/* Return the highest session number that a correct replica has named in its refusal. */
u64 pbft_session_known_number(const struct session *s);
/* Call after each HELLO-ACK: prepare to win back the few replicas that know a newer session. */
void pbft_session_outbid(struct session *s);

/* ---- subclient.c ----------------------------------------------------------------------- */

/*
 * Choose s->sender, an id that no other process with this key uses on this machine. Return 0, or
 * -EUSERS if all are taken.
 */
int pbft_subclient_begin(struct session *s);
/* Give up the present id, and take the next one. Return false if none is left. */
bool pbft_subclient_next(struct session *s);
/* Give up the id, so that a process on another machine need not wait for its lease to expire. */
void pbft_subclient_end(struct session *s);
/* Keep a child of fork() from counting as its parent's machine, and from sharing its locks. */
void pbft_subclient_leave_parent(struct session_pool *pool);

/* ---- handshake.c ----------------------------------------------------------------------- */

/* Send a HELLO to all replicas, and hold back requests until they answer. */
void pbft_session_restart(struct session *s, u64 now);
/* The same under a new number. No request of the former one may ever be sent again. */
void pbft_session_renew(struct session *s, u64 now);
/* Switch to the next id, unless the key has only one or a request is in flight. */
enum session_event pbft_session_move(struct session *s, const struct activity *act, u64 now);
/* Handle an authentic HELLO-ACK. */
enum session_event pbft_session_acked(struct session *s, const struct pbft_hello_ack *m,
				      const struct pbft_head *head, const struct activity *act,
				      u64 now);
/* Send the HELLOs that are due. Afterwards s->held says whether operations must wait. */
enum session_event pbft_session_pump(struct session *s, const struct activity *act, u64 now);
/* Return when that is to be called again, provided that an operation waits. */
u64 pbft_session_deadline(const struct session *s, const struct activity *act);

/* ---- reports.c: asks the replicas for their health reports ----------------------------- */

struct pbft_report;
/* Ask, unless that has just been done, and keep the reports until somewhat after @until. */
void pbft_session_ask_reports(struct session *s, u64 until, u64 now);
/* Record a replica's verified REPORT. */
void pbft_session_reported(struct session *s, const struct pbft_report *m,
			   const struct pbft_head *head, u64 now);
/* Return the largest value of the u64 at offset @field that a quorum of the reports reach, or 0. */
u64 pbft_session_reported_by_quorum(const struct session *s, size_t field);
/* Do f + 1 reports from after @since say that this key waits for its role's share? */
bool pbft_session_is_held_back(const struct session *s, u64 since);
/* Print what the recent reports say about a timeout. */
void pbft_session_diagnose(const struct session *s, FILE *f, u64 now);
void pbft_session_forget_reports(struct session_pool *pool);

#endif /* PBFT_LIBPBFT_SESSION_SESSION_H */
