/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The steps of the protocol, each of which has its own file. A pbft_on_...() handler stores the
 * contents of a message and records what has changed (triggers.h). triggers.c then calls the steps
 * that the change may enable.
 */
#ifndef PBFT_CORE_PROTOCOL_PROTOCOL_H
#define PBFT_CORE_PROTOCOL_PROTOCOL_H

#include "core/state/clients.h"
#include "core/state/log.h"
#include "core/state/views.h"

/* state/proposer.c: proposer rotation */
void pbft_proposers_set(struct pbft_core *c, u64 members);
void pbft_proposers_enter(struct pbft_core *c, const struct pbft_new_view *m);

/* normal_case.c: PRE-PREPARE, PREPARE, COMMIT */
void pbft_on_pre_prepare(struct pbft_core *c, const struct pbft_packet *pkt,
			 const struct pbft_verdict *verdict);
void pbft_on_prepare(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_prepare_early(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_commit(struct pbft_core *c, const struct pbft_packet *pkt);
/*
 * Pre-prepare the batch with digest @d in our view, and vote for it. If we are its proposer,
 * @pre_prepare is our PRE-PREPARE, which is sent once the journal allows it. Otherwise it is NULL.
 */
void pbft_accept(struct pbft_core *c, struct pbft_slot *s, const struct pbft_digest *d,
		 struct pbft_batch *batch, struct pbft_buf *pre_prepare);
/* Has each request of @b been authenticated, by us or by at least one correct replica? */
bool pbft_authentic(struct pbft_core *c, const struct pbft_slot *s, const struct pbft_batch *b);
void pbft_try_held(struct pbft_core *c);

/* propose.c: building and proposing batches */
void pbft_propose(struct pbft_core *c);
bool pbft_propose_null(struct pbft_core *c);

/* deliver.c: passing committed batches to the application, in order */
void pbft_advance_committed(struct pbft_core *c);
void pbft_deliver(struct pbft_core *c);

/* tentative.c: executing a batch before it commits */
/*
 * Pass the next batch to the application. Call this only if tentative execution is enabled
 * (c->tentative.allowed).
 */
void pbft_tentative_next(struct pbft_core *c);
/*
 * Is the batch that committed in slot @s the one that we executed tentatively? If not, undo the
 * tentative batch. Call this only while a tentative batch exists (c->tentative.seq is set).
 */
bool pbft_tentative_final(struct pbft_core *c, struct pbft_slot *s);
void pbft_tentative_reply(struct pbft_core *c, const struct pbft_slot *s);
void pbft_tentative_delays_read(struct pbft_core *c, u64 arrived);
int pbft_tentative_executed(struct pbft_core *c, const struct pbft_result *results, u32 count);

/* handover.c: planned changes of the proposer */
/* The peers from which we have received a message recently. */
u64 pbft_peers_present(const struct pbft_core *c);
bool pbft_is_leaving(const struct pbft_core *c, u32 id);
bool pbft_proposer_left(const struct pbft_core *c);
bool pbft_successor_is_absent(const struct pbft_core *c);
void pbft_follow_departed(struct pbft_core *c);
int pbft_hand_over(struct pbft_core *c, bool leaving);

/* accuse.c: agreeing that the proposer is slow */
void pbft_accuse(struct pbft_core *c, u8 cause, u64 took);
/* Handle the accusation in a PING that was sent after time @at; 0: at an unknown time. */
void pbft_on_accusation(struct pbft_core *c, const struct pbft_packet *pkt, u64 at);
/* Call before leaving the view. If accusations have ended it, this records the replacement. */
void pbft_accusations_end(struct pbft_core *c);

/* pace.c: timing the proposer */
void pbft_on_ping(struct pbft_core *c, const struct pbft_packet *pkt);
/* Call when batch @b has committed, while its requests are still pending. */
void pbft_pace_committed(struct pbft_core *c, const struct pbft_batch *b);
void pbft_pace_padded(struct pbft_core *c);	/* the same for an empty batch of the proposer */
void pbft_pace_executed(struct pbft_core *c, u64 took);
void pbft_pace_tick(struct pbft_core *c);
u64 pbft_pace_due(const struct pbft_core *c);

/* viewchange.c: leaving a view */
void pbft_on_view_change(struct pbft_core *c, const struct pbft_vc_body *body, bool authentic,
			 u32 from);
void pbft_on_vc_ack(struct pbft_core *c, const struct pbft_packet *pkt);
/* Return our VIEW-CHANGE for c->view, or NULL if out of memory. */
struct pbft_buf *pbft_build_view_change(struct pbft_core *c);
void pbft_send_ack(struct pbft_core *c, u32 origin, u64 to);
void pbft_try_view_change(struct pbft_core *c);

/* newview.c: making, checking and entering a NEW-VIEW */
void pbft_on_new_view(struct pbft_core *c, struct pbft_buf *buf, const struct pbft_new_view *m,
		      u32 len);
void pbft_try_new_view(struct pbft_core *c);
int pbft_new_view_restore(struct pbft_core *c, struct pbft_buf *buf);

/* newview_entries.c: pre-preparing the entries of a NEW-VIEW */
void pbft_accept_entries(struct pbft_core *c);

/* state/checkpoint.c: counting CHECKPOINT messages until a checkpoint is stable */
void pbft_on_checkpoint(struct pbft_core *c, const struct pbft_packet *pkt);

/* fetch_state.c: deciding whether this replica needs a state transfer */
void pbft_check_behind(struct pbft_core *c);

/* fetch_batch.c: fetching batches of which we only know the digest */
void pbft_on_fetch(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_batch(struct pbft_core *c, const struct pbft_packet *pkt,
		   const struct pbft_verdict *verdict);
void pbft_fetch_due(struct pbft_core *c);

/* status.c: STATUS messages, and the retransmissions that they cause */
void pbft_send_status(struct pbft_core *c);
void pbft_on_status(struct pbft_core *c, const struct pbft_packet *pkt);
/* Tell the peers in c->pace.left_out of the last commit. */
void pbft_forward_committed(struct pbft_core *c);
void pbft_on_committed(struct pbft_core *c, const struct pbft_packet *pkt);

/* vote_expiry.c: expiry of other replicas' votes */
void pbft_votes_age(struct pbft_core *c);
void pbft_votes_expire(struct pbft_core *c, u32 from);

/* estimation.c, rollback_check.c: recovery after a restart */
void pbft_on_query_stable(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_reply_stable(struct pbft_core *c, const struct pbft_packet *pkt);
/* Start a view change for the sake of peer @id, subject to a per-peer rate limit. */
void pbft_view_change_for(struct pbft_core *c, u32 id);
void pbft_on_rejoin(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_query_heard(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_heard(struct pbft_core *c, const struct pbft_packet *pkt);

/* request.c, hello.c: messages from clients */
void pbft_on_request(struct pbft_core *c, const struct pbft_packet *pkt);
/*
 * Queue the request @msg, which has arrived in @pkt, for ordering. @authentic is true if we have
 * verified its MAC ourselves, and false if we accept it only because f + 1 peers report it as
 * authentic.
 */
void pbft_request_add(struct pbft_core *c, const struct pbft_packet *pkt,
		      const struct pbft_request *msg, u32 msg_len, bool relayed, bool authentic);
void pbft_clients_relay_overdue(struct pbft_core *c);
void pbft_clients_hand_over(struct pbft_core *c);
void pbft_on_hello(struct pbft_core *c, const struct pbft_packet *pkt);
/* Handle the application's answer to pbft_read_session(). @res may be NULL. */
void pbft_session_found(struct pbft_core *c, u32 client, const struct pbft_result *res);

/* client_auth.c: clients whose MACs are invalid at some replicas */
void pbft_on_nack(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_on_endorse(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_send_nack(struct pbft_core *c, struct pbft_slot *s);
void pbft_check_relayed(struct pbft_core *c, const struct pbft_request *msg, u32 from);
void pbft_suspect_withheld(struct pbft_core *c, const struct pbft_slot *s, u32 from);
void pbft_endorse_answered(struct pbft_core *c, const struct pbft_request *msg);

/* reply.c: answers to clients */
/*
 * Return how many bytes of a result of @len bytes this replica should send. All replicas send a
 * small result. A large one is sent only by @replier, the replica that the client has chosen,
 * unless that is PBFT_REPLIER_ALL.
 */
u32 pbft_reply_wanted(const struct pbft_core *c, u8 replier, u32 len);
/*
 * Build a REPLY with the full result. Only the client, session and number of @it are used. @digest
 * may be NULL.
 */
struct pbft_buf *pbft_reply_build(struct pbft_core *c, const struct pbft_batch_item *it,
				  u64 seq, const struct pbft_result *res,
				  const struct pbft_digest *digest);
/*
 * Send our REPLY to request @it once @after journal records are durable. It has only the digest if
 * another replica sends the result.
 */
void pbft_reply_send(struct pbft_core *c, u64 after, const struct pbft_batch_item *it,
		     struct pbft_buf *reply);
/* Resend a cached reply to a client that has retransmitted its request. */
void pbft_reply_resend(struct pbft_core *c, u32 client, const struct pbft_buf *kept, u8 replier);
/* Send the client the result of request @it, which is committed and executed. */
void pbft_reply_to(struct pbft_core *c, const struct pbft_batch_item *it, u64 seq,
		   const struct pbft_result *res);
/*
 * Record that request @it has executed: cache @reply and update the client's state, but send
 * nothing. Takes over the reference to @reply, which is NULL if it could not be allocated.
 */
void pbft_replied(struct pbft_core *c, const struct pbft_batch_item *it, u64 seq, u8 status,
		  struct pbft_buf *reply);

/* logged.c: LOGGED replies, which are sent on commit and before execution */
void pbft_send_logged(struct pbft_core *c);
/* Handle a retransmitted request that is committed here but not yet executed. */
void pbft_logged_resend(struct pbft_core *c, struct pbft_client *cl,
			const struct pbft_request *msg);
/*
 * Send the results of batch @b to its clients, except to those that only wanted confirmation of the
 * commit (a LOGGED reply) and already have it.
 */
void pbft_logged_executed(struct pbft_core *c, const struct pbft_batch *b,
			  const struct pbft_result *res);

/* read.c: the read-only path */
void pbft_on_read(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_reads_due(struct pbft_core *c);
void pbft_read_owed(struct pbft_core *c, struct pbft_client *cl, const struct pbft_pending *p);
/* Ask the application for the number of the client's stored session. */
void pbft_read_session(struct pbft_core *c, struct pbft_client *cl);
void pbft_read_answered(struct pbft_core *c, const struct pbft_read *read,
			const struct pbft_read_answer *ans);
/*
 * Call this before the application's state is replaced, because an application binds or a state
 * transfer happens. The new state may be older, so READs are then refused until the application has
 * executed every batch that clients may have seen through our earlier replies.
 */
void pbft_read_floor_raise(struct pbft_core *c);
void pbft_read_floor_approach(struct pbft_core *c);

#endif /* PBFT_CORE_PROTOCOL_PROTOCOL_H */
