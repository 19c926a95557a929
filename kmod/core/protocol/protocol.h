/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The protocol's rules, one section of it a file. Handlers, pbft_on_...(), store what a message
 * says. What follows from it is drawn by settle.c, which calls the functions named there.
 */
#ifndef PBFT_CORE_PROTOCOL_PROTOCOL_H
#define PBFT_CORE_PROTOCOL_PROTOCOL_H

#include "core/state/clients.h"
#include "core/state/log.h"
#include "core/state/views.h"

/* rota.c: whose turn it is to propose */
void pbft_proposers_set(struct pbft_core *c, u64 members);
void pbft_proposers_enter(struct pbft_core *c, const struct pbft_new_view *m);

/* agree.c: PRE-PREPARE, PREPARE, COMMIT */
void pbft_on_pre_prepare(struct pbft_core *c, const struct pbft_packet *pkt,
			 const struct pbft_verdict *verdict);
void pbft_on_prepare(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_prepare_early(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_commit(struct pbft_core *c, const struct pbft_packet *pkt);
/*
 * Batch @d is pre-prepared in our view, by PRE-PREPARE or by NEW-VIEW. From here on our word is
 * given. @pre_prepare: the primary's own, which is sent once that is on record; or NULL.
 */
void pbft_accept(struct pbft_core *c, struct pbft_slot *s, const struct pbft_digest *d,
		 struct pbft_batch *batch, struct pbft_buf *pre_prepare);
/* Is every request of @b its client's, as far as we, or one correct replica, can tell? */
bool pbft_authentic(struct pbft_core *c, const struct pbft_slot *s, const struct pbft_batch *b);
void pbft_try_held(struct pbft_core *c);

/* propose.c: the primary's batches */
void pbft_propose(struct pbft_core *c);
bool pbft_propose_null(struct pbft_core *c);

/* deliver.c: what is committed, in order */
void pbft_advance_committed(struct pbft_core *c);
void pbft_deliver(struct pbft_core *c);

/* tentative.c: one batch is executed before it is committed */
void pbft_tentative_next(struct pbft_core *c);		/* if c->ahead.allowed */
bool pbft_tentative_final(struct pbft_core *c, const struct pbft_slot *s); /* if c->ahead.seq */
int pbft_tentative_executed(struct pbft_core *c, const struct pbft_result *results, u32 count);

/* viewchange.c: leaving a view */
void pbft_on_view_change(struct pbft_core *c, const struct pbft_vc_body *body, bool authentic,
			 u32 from);
void pbft_on_vc_ack(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_send_ack(struct pbft_core *c, u32 origin, u64 to);
void pbft_try_leave(struct pbft_core *c);

/* newview.c: making, checking and entering a NEW-VIEW */
void pbft_on_new_view(struct pbft_core *c, struct pbft_buf *buf, const struct pbft_new_view *m,
		      u32 len);
void pbft_try_new_view(struct pbft_core *c);
int pbft_new_view_restore(struct pbft_core *c, struct pbft_buf *buf);

/* entries.c: what a NEW-VIEW has decided */
void pbft_take_entries(struct pbft_core *c);

/* checkpoint.c, behind.c */
void pbft_on_checkpoint(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_check_behind(struct pbft_core *c);

/* fetch.c: batches that are named but not here */
void pbft_on_fetch(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_batch(struct pbft_core *c, const struct pbft_packet *pkt,
		   const struct pbft_verdict *verdict);
void pbft_fetch_due(struct pbft_core *c);

/* status.c: all retransmission */
void pbft_send_status(struct pbft_core *c);
void pbft_on_status(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_committed(struct pbft_core *c, const struct pbft_packet *pkt);

/* words.c: how long the words of others count */
void pbft_votes_age(struct pbft_core *c);
void pbft_votes_expire(struct pbft_core *c, u32 from);

/* amnesia.c, witness.c */
void pbft_on_query_stable(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_reply_stable(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_rejoin(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_query_heard(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_heard(struct pbft_core *c, const struct pbft_packet *pkt);

/* request.c, hello.c: clients speak */
void pbft_on_request(struct pbft_core *c, const struct pbft_packet *pkt);
/* @authentic: its MAC holds here. If not, others vouch for it. */
void pbft_request_add(struct pbft_core *c, struct pbft_buf *buf, const struct pbft_request *msg,
		      u32 msg_len, bool relayed, bool authentic);
void pbft_clients_remind(struct pbft_core *c);
void pbft_on_hello(struct pbft_core *c, const struct pbft_packet *pkt);

/* guard.c: clients whose authenticators do not hold everywhere */
void pbft_on_nack(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_endorse(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_guard_hold(struct pbft_core *c, struct pbft_slot *s);
void pbft_guard_request(struct pbft_core *c, struct pbft_client *cl, struct pbft_pending *p,
			bool pass_on);
void pbft_guard_answered(struct pbft_core *c, const struct pbft_request *msg);
void pbft_clients_expired(struct pbft_core *c, u64 timeout);

/* reply.c: answers to clients */
/* Bytes of the result to send: everyone sends small ones, the replier large ones. */
u32 pbft_reply_wanted(const struct pbft_core *c, u8 replier, u32 len);
/* A REPLY with the whole result; of @it only who asked and what number. @digest may be NULL. */
struct pbft_buf *pbft_reply_build(struct pbft_core *c, const struct pbft_batch_item *it,
				  u64 seq, const struct pbft_result *res,
				  const struct pbft_digest *digest);
/* Our REPLY to @it goes out: whole, or its digest if another replica sends the result. */
void pbft_reply_send(struct pbft_core *c, const struct pbft_batch_item *it,
		     struct pbft_buf *reply);
/* One that was kept, to a client that asks again. */
void pbft_reply_again(struct pbft_core *c, u32 client, const struct pbft_buf *kept, u8 replier);
/* @it is committed and executed: its client gets the result. */
void pbft_reply_to(struct pbft_core *c, const struct pbft_batch_item *it, u64 seq,
		   const struct pbft_result *res);
/* The same, if @reply has answered it before. Its reference passes; NULL: it was lost. */
void pbft_replied(struct pbft_core *c, const struct pbft_batch_item *it, u64 seq, u8 status,
		  struct pbft_buf *reply);

/* Has the application seen the operation? With any other status we refused it ourselves. */
static inline bool pbft_status_executed(u8 status)
{
	return status == PBFT_ST_OK || status == PBFT_ST_APP_ERROR;
}

/* logged.c: answers as soon as the order is final */
void pbft_say_logged(struct pbft_core *c);
/* A request has come again that is ordered here, and not yet executed. */
void pbft_logged_again(struct pbft_core *c, struct pbft_client *cl,
		       const struct pbft_request *msg);
/* As pbft_reply_to(), for all of a batch for which LOGGED may have been said. */
void pbft_logged_executed(struct pbft_core *c, const struct pbft_batch *b,
			  const struct pbft_result *res);

/* read.c: answers from the state, without an order */
void pbft_on_read(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_reads_due(struct pbft_core *c);
void pbft_read_owed(struct pbft_core *c, struct pbft_client *cl, const struct pbft_pending *p);
void pbft_read_answered(struct pbft_core *c, const struct pbft_read *read,
			const struct pbft_read_answer *ans);
/* The application is about to be elsewhere than it was. */
void pbft_reads_moved(struct pbft_core *c);

#endif /* PBFT_CORE_PROTOCOL_PROTOCOL_H */
