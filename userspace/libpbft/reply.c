// SPDX-License-Identifier: GPL-2.0
/*
 * Receives replies and decides when to accept a result.
 *
 * An operation is decided by f + 1 committed replies that agree on status and result digest. If the
 * cluster serves unordered reads, the client needs a quorum instead, so that later reads see the
 * operation. If some replies are tentative, it needs a quorum of replies from one view (Castro and
 * Liskov 2002, section 4.1). Only one replica has to send the result itself, because any result
 * that matches the digest will do.
 *
 * An operation from pbft_client_append() needs no result, but only replies with the status LOGGED,
 * which say that its order is final. pbft_accept_logged() decides when enough of those have
 * arrived.
 */
#include <errno.h>
#include <stdlib.h>

#include "core/base/logged_cert.h"
#include "client_priv.h"

/* How long a replica's previous key generation stays valid. Replicas use the same grace period. */
#define KEY_GRACE	(5 * NSEC_PER_SEC)
#define REPLY_MAX	(sizeof(struct pbft_reply) + PBFT_OP_MAX + PBFT_MAC_LEN)

/* ---- authentication ------------------------------------------------- */

/*
 * May replica @p authenticate a message with key generation @key_id? A replica may switch to a
 * later generation at any time. We then derive the new key, and keep it if the MAC verifies. The
 * previous key stays valid briefly, for packets in flight. Older keys are rejected, because they
 * may have been stolen before the replica's proactive recovery.
 */
static bool follows(struct peer *p, u8 key_id, u64 now)
{
	return key_id >= p->rx[0].id ||
	       (p->rx[1].key.valid && key_id == p->rx[1].id && now < p->rx_old_until);
}

static void derive_rx(struct pbft_client *c, const struct pbft_head *head, struct rx_key *key)
{
	const struct pbft_pair_id pair = {
		c->wire.cluster, c->wire.epoch, c->id, head->sender, c->mac
	};
	const struct peer *p = &c->peers[head->sender];

	key->id = head->key_id;
	pbft_pair_key_shared(&pair, p->shared, c->public_key, p->public_key, head->key_id, false,
			     &key->key);
}

static void adopt(struct peer *p, const struct rx_key *key, u64 now)
{
	p->rx[1] = p->rx[0];
	p->rx[0] = *key;
	p->rx_old_until = now + KEY_GRACE;
}

static bool verify_mac(struct pbft_client *c, const void *data,
		       const struct pbft_head *head, u64 now)
{
	struct peer *p = &c->peers[head->sender];
	const u8 *mac = (const u8 *)data + head->len;
	struct rx_key fresh;

	if (!follows(p, head->key_id, now))
		return false;
	if (head->key_id <= p->rx[0].id)
		return pbft_mac_ok(&p->rx[head->key_id != p->rx[0].id].key, data, head->len, mac);
	derive_rx(c, head, &fresh);
	if (!pbft_mac_ok(&fresh.key, data, head->len, mac))
		return false;
	adopt(p, &fresh, now);
	return true;
}

bool pbft_client_decrypt(struct pbft_client *c, void *data, const struct pbft_crypt_head *h,
			 u64 now)
{
	struct rx_key fresh;
	struct peer *p;

	if (h->head.sender >= c->n)
		return false;
	p = &c->peers[h->head.sender];
	if (!follows(p, h->head.key_id, now) || !pbft_link_decrypt(&p->link, data, h))
		return false;
	if (h->head.key_id > p->rx[0].id) {
		derive_rx(c, &h->head, &fresh);
		adopt(p, &fresh, now);
	}
	return true;
}

/*
 * Verify the MAC of a message, and record that its sender is alive. With encryption there is no MAC
 * to check, because pbft_client_decrypt() has already authenticated the datagram.
 */
static bool authentic(struct pbft_client *c, const void *data,
		      const struct pbft_head *head, u64 now)
{
	if (!c->cluster->encrypt && !verify_mac(c, data, head, now))
		return false;
	c->peers[head->sender].heard = true;
	c->peers[head->sender].asked = 0;
	return true;
}

/*
 * Record the view that @sender reports. Adopt the highest view that f + 1 replicas have reached,
 * since one of them is correct. Byzantine replicas can thus neither raise nor lower our view. The
 * median of the f + 1 replies to a single request would not give that guarantee.
 */
static void update_view(struct pbft_client *c, u32 sender, u64 view, u64 now)
{
	struct peer *from = &c->peers[sender];
	bool same = from->view == view && from->view_at &&
		    still_counts(c, from->view_at, now);
	u64 views[PBFT_N_MAX], known = 0;
	u32 i;

	from->view = view;
	from->view_at = now;
	if (same)
		return;
	for (i = 0; i < c->n; i++) {
		views[i] = c->peers[i].view;
		if (c->peers[i].view_at && still_counts(c, c->peers[i].view_at, now))
			known |= BIT_ULL(i);
	}
	if (known & c->trusted)
		c->view = views[__ffs64(c->trusted)];
	else if (pbft_has_honest(&c->voters, known))
		c->view = pbft_honest_bound(&c->voters, known, views);
}

/* ---- storing full results ------------------------------------------- */

struct body *pbft_client_find_body(struct slot *s, const struct pbft_digest *digest)
{
	u32 i;

	for (i = 0; i < BODIES; i++)
		if (s->body[i].used && pbft_digest_eq(&s->body[i].digest, digest))
			return &s->body[i];
	return NULL;
}

static u32 count_votes(const struct pbft_client *c, const struct slot *s,
		       const struct pbft_digest *digest)
{
	u32 i, count = 0;

	for (i = 0; i < c->n; i++)
		if (s->votes[i].given && pbft_digest_eq(&s->votes[i].digest, digest))
			count += c->voters.weight[i];
	return count;
}

/* Does the result in this reply have the digest it claims? */
static bool body_ok(struct slot *s, const struct pbft_reply *m)
{
	u32 len = le32_to_cpu(m->result_len);
	struct pbft_digest claimed, real;
	struct body *known;

	memcpy(&claimed, &m->result_digest, sizeof(claimed));
	known = pbft_client_find_body(s, &claimed);
	/*
	 * Most replies repeat a result that is already verified, and comparing is cheaper than
	 * hashing.
	 */
	if (known && known->bytes.len == len &&
	    (!len || !memcmp(known->bytes.data, m->result, len)))
		return true;
	pbft_result_digest(&real, m->status, m->result, len);
	return pbft_digest_eq(&real, &claimed);
}

/*
 * Store a full result until enough replicas agree on a digest. Byzantine replicas may send wrong
 * results, so if there is no space, evict the result with the fewest matching replies.
 */
static void keep_body(struct pbft_client *c, struct slot *s,
		      const struct pbft_reply *m, u32 sender)
{
	u32 len = le32_to_cpu(m->result_len), i, votes, fewest = U32_MAX;
	struct pbft_digest digest;
	struct body *to = NULL;

	memcpy(&digest, &m->result_digest, sizeof(digest));
	if (pbft_client_find_body(s, &digest))
		return;
	for (i = 0; i < BODIES; i++) {
		votes = s->body[i].used ?
			count_votes(c, s, &s->body[i].digest) : 0;
		if (votes < fewest) {
			fewest = votes;
			to = &s->body[i];
		}
	}
	if (to->used && fewest > count_votes(c, s, &digest))
		return;
	if (!buf_reserve(&to->bytes, len))
		return;
	if (len)
		memcpy(to->bytes.data, m->result, len);
	to->bytes.len = len;
	to->digest = digest;
	to->sender = sender;
	to->used = true;
}

/* ---- accepting a result --------------------------------------------- */

void pbft_client_expire_votes(const struct pbft_client *c, struct slot *s, u64 now)
{
	u32 i;

	for (i = 0; i < c->n; i++)
		if (!still_counts(c, s->votes[i].received_at, now))
			s->votes[i].given = false;
}

static bool votes_match(const struct vote *a, const struct vote *b)
{
	return a->given && b->given && a->status == b->status &&
	       pbft_digest_eq(&a->digest, &b->digest) &&
	       (a->status != PBFT_ST_OUT_OF_ORDER || a->seq == b->seq);
}

static bool enough_votes(const struct pbft_client *c, u64 who, u8 status)
{
	bool executed = status == PBFT_ST_OK || status == PBFT_ST_APP_ERROR;

	if (!executed)
		return pbft_has_honest(&c->voters, who);
	/*
	 * Require a quorum if the cluster serves unordered reads, so that later reads see the
	 * operation, and otherwise f + 1 replies. Even with FaultModel = crash, one reply is not
	 * enough, because results may still differ: one replica may have more free space than the
	 * others, or a damaged database.
	 */
	return c->cluster->cfg.read_only ? pbft_is_quorum(&c->voters, who) :
					   pbft_has_survivor(&c->voters, who);
}

static bool says_dropped(const struct vote *v)
{
	struct pbft_digest dropped;

	if (v->status != PBFT_ST_APP_ERROR)
		return false;
	pbft_result_digest(&dropped, v->status, PBFT_DROPPED_TEXT, strlen(PBFT_DROPPED_TEXT));
	return pbft_digest_eq(&v->digest, &dropped);
}

/*
 * Correct replicas differ if some have dropped a result that others still have in their caches.
 * Both answers confirm the execution, so they count together towards a quorum.
 */
static bool confirms_execution(const struct vote *v, const struct vote *w)
{
	return w->given && !w->tentative &&
	       (w->status == PBFT_ST_OK || w->status == PBFT_ST_APP_ERROR) &&
	       (says_dropped(v) || says_dropped(w));
}

static bool certified(const struct pbft_client *c, const struct slot *s,
		      const struct vote *v)
{
	u64 committed = 0, same_view = 0, executed = 0;
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct vote *w = &s->votes[i];

		if (!votes_match(v, w)) {
			executed |= (u64)confirms_execution(v, w) << i;
			continue;
		}
		committed |= (u64)!w->tentative << i;
		same_view |= (u64)(w->view == v->view) << i;
	}
	if (executed && pbft_has_survivor(&c->voters, committed))
		committed |= executed;
	return enough_votes(c, vouched(c, committed), v->status) ||
	       pbft_is_quorum(&c->voters, same_view);
}

/* Return true if enough replicas agree on the result's digest, but the full result is missing. */
bool pbft_client_lacks_body(const struct pbft_client *c, struct slot *s)
{
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct vote *v = &s->votes[i];

		if (v->given && v->status != PBFT_ST_OUT_OF_ORDER && v->status != PBFT_ST_LOGGED &&
		    certified(c, s, v))
			return !pbft_client_find_body(s, &v->digest);
	}
	return false;
}

/*
 * Called when f + 1 replicas report that they skipped the request in @s, because an earlier request
 * of the session was missing. Retransmit the outstanding requests up to @s, in order. Omit any
 * request that was sent more recently than @s, because it has already been retransmitted for this
 * loss.
 */
static void out_of_order(struct pbft_client *c, struct slot *s, u64 seq, u64 now)
{
	u64 sent = s->last_sent, t;
	u32 i;

	c->stats.out_of_order++;
	if (seq > slot_of(c, c->oldest)->executed &&
	    pbft_client_check_session(c, seq, s->t == c->oldest, now))
		return;
	c->resent_at = now;
	s->out_of_order = seq;
	for (i = 0; i < c->n; i++)
		if (s->votes[i].status == PBFT_ST_OUT_OF_ORDER)
			s->votes[i].given = false;
	for (t = c->oldest; t <= s->t; t++) {
		struct slot *u = slot_of(c, t);

		if (u->state != SLOT_SENT || u->last_sent > sent || u->paced.left)
			continue;
		/* This restarts the request's timer, which thus may never report the loss. */
		if (t == c->oldest && u != s && slot_is_fragmented(c, u)) {
			pbft_send_pace_lost(c, u, pbft_client_timeout(c), now);
			u->to_all = true;
		}
		pbft_client_transmit(c, u, now);
	}
}

static void decided(struct pbft_client *c, struct slot *s, const struct vote *v,
		    const struct body *body, u64 now)
{
	u64 agreeing = 0;

	for (u32 i = 0; i < c->n; i++) {
		if (votes_match(v, &s->votes[i]))
			agreeing |= BIT_ULL(i);
		else
			c->stats.replies_bad += s->votes[i].given && s->votes[i].status != PBFT_ST_LOGGED;
	}
	pbft_audit_agreed(c, s, agreeing, body, now);
	if (body->sender == s->replier)
		c->peers[s->replier].avoid_until = 0;
	pbft_client_decided(c, s, now);
	pbft_slot_finish(c, s, 0, v->status,
			 body->bytes.len ? body->bytes.data : NULL, body->bytes.len);
}

/*
 * A request with PBFT_REQUEST_LOGGED waits only until it has committed, not until it has executed.
 * If enough replicas have confirmed the commit, complete it and return true.
 */
static bool try_logged(struct pbft_client *c, struct slot *s, u64 now)
{
	struct pbft_timed_vote timed[PBFT_N_MAX];
	u32 i, count = 0;
	u64 seq;

	if (!(request_of(s)->flags & PBFT_REQUEST_LOGGED))
		return false;
	for (i = 0; i < c->n; i++) {
		const struct vote *v = &s->votes[i];

		if (v->given)
			timed[count++] = (struct pbft_timed_vote){ v->view, v->seq, v->status,
								   v->tentative, i };
	}
	seq = count ? pbft_accept_logged(&c->voters, c->cluster->cfg.read_only, timed, count) : 0;
	if (!seq)
		return false;
	pbft_client_decided(c, s, now);
	pbft_slot_finish(c, s, 0, PBFT_ST_LOGGED, &seq, sizeof(seq));
	return true;
}

static void try_decide(struct pbft_client *c, struct slot *s,
		       const struct vote *v, u64 now)
{
	u64 soon = now + c->srtt + NSEC_PER_MSEC;
	struct body *body;

	if (v->status == PBFT_ST_LOGGED || !certified(c, s, v)) {
		try_logged(c, s, now);
		return;
	}
	switch (v->status) {
	case PBFT_ST_OUT_OF_ORDER:
		out_of_order(c, s, v->seq, now);
		break;
	case PBFT_ST_STALE:
		pbft_client_end_stale(c);
		break;
	default:
		body = pbft_client_find_body(s, &v->digest);
		if (body)
			decided(c, s, v, body, now);
		else if (!try_logged(c, s, now) && !s->body_asked_at && s->resend_at > soon)
			/* Only the full result is missing. Retransmit early if it does not come. */
			s->resend_at = soon;
	}
}

static bool is_final_result(const struct vote *v)
{
	return v->given && !v->tentative && pbft_status_executed(v->status) && !says_dropped(v);
}

/*
 * Return the replicas that have sent a final result, if these differ so much that none can be
 * accepted, whatever the others send. Faulty replicas alone cannot cause that.
 */
static u64 irreconcilable(const struct pbft_client *c, const struct slot *s)
{
	u64 open = 0;

	for (u32 i = 0; i < c->n; i++)
		open |= (u64)!is_final_result(&s->votes[i]) << i;
	for (u32 i = 0; i < c->n; i++) {
		u64 same = open;

		for (u32 j = 0; j < c->n; j++)
			same |= (u64)votes_match(&s->votes[i], &s->votes[j]) << j;
		if (enough_votes(c, vouched(c, same), PBFT_ST_OK))
			return 0;
	}
	return all_replicas(c) & ~open;
}

/* Call this when @v has left the request in @s undecided. */
static void check_differences(struct pbft_client *c, struct slot *s, const struct vote *v)
{
	u64 who = 0;

	for (u32 i = 0; !who && i < c->n; i++)
		who = s->votes[i].given && !votes_match(v, &s->votes[i]);
	who = who ? irreconcilable(c, s) : 0;
	if (!who)
		return;
	c->differing = who;
	pbft_client_give_up(c, s, -ENOTUNIQ);
}

/* ---- message handlers ----------------------------------------------- */

/* Return the slot of the request that reply @m answers, or NULL if it no longer awaits replies. */
static struct slot *reply_slot(struct pbft_client *c, const struct pbft_reply *m)
{
	u64 t = le64_to_cpu(m->t) + c->t_offset;
	struct slot *s = slot_of(c, t);

	if (le64_to_cpu(m->session) != c->session || t < c->oldest ||
	    t >= c->next_t || s->t != t || s->state != SLOT_SENT)
		return NULL;
	return s;
}

/* Check the authentic reply @m. @mixed: its fragments may stem from several replies. */
static bool reply_ok(struct pbft_client *c, struct slot *s, const struct pbft_reply *m, bool mixed,
		     u64 now)
{
	if (m->status == PBFT_ST_LOGGED)
		return m->hdr.type == PBFT_REPLY && !m->flags &&
		       le32_to_cpu(m->result_len) == sizeof(m->hdr.seq) &&
		       !memcmp(m->result, &m->hdr.seq, sizeof(m->hdr.seq));
	if (m->status > (m->hdr.type == PBFT_REPLY ? PBFT_ST_APP_ERROR : PBFT_ST_ORDER))
		return false;
	if (m->flags & PBFT_REPLY_DIGEST_ONLY)
		return !m->result_len;
	if (m->full_len == m->result_len && body_ok(s, m))
		return true;
	if (!mixed)
		pbft_audit_false_digest(c, le32_to_cpu(m->hdr.sender), now);
	return false;
}

/* Store the reply @m of replica @sender, in place of its earlier one. */
static void store_vote(struct slot *s, u32 sender, const struct pbft_reply *m, u64 now)
{
	struct vote *v = &s->votes[sender];

	if (unlikely(v->given) && pbft_status_executed(v->status) &&
	    memcmp(&v->digest, &m->result_digest, sizeof(v->digest))) {
		s->retracted = *v;
		s->retracted_by = sender;
	}
	vote_from(v, m, now);
}

static void take_vote(struct pbft_client *c, struct slot *s,
		      const struct pbft_reply *m, const struct pbft_head *head,
		      u64 now)
{
	struct vote *v = &s->votes[head->sender];

	pbft_client_expire_votes(c, s, now);
	/* Ignore a tentative reply that arrives after the same replica's committed reply. */
	if (v->given && !v->tentative && m->flags & PBFT_REPLY_TENTATIVE)
		return;
	/*
	 * A LOGGED reply confirms only that the request has committed. Ignore it if we did not ask
	 * for one, or if this replica has already sent the result.
	 */
	if (m->status == PBFT_ST_LOGGED &&
	    (!(request_of(s)->flags & PBFT_REQUEST_LOGGED) ||
	     (v->given && !v->tentative &&
	      (v->status == PBFT_ST_OK || v->status == PBFT_ST_APP_ERROR))))
		return;
	if (m->status == PBFT_ST_OUT_OF_ORDER &&
	    (head->seq <= s->out_of_order ||
	     (v->given && v->status != PBFT_ST_OUT_OF_ORDER)))
		return;
	store_vote(s, head->sender, m, now);
	if (!(m->flags & PBFT_REPLY_DIGEST_ONLY) && m->status != PBFT_ST_LOGGED)
		keep_body(c, s, m, head->sender);
	pbft_client_partly_answered(c, s, now);
	try_decide(c, s, v, now);
	/* A reply that differs from the others may have completed their quorum. */
	for (u32 i = 0; s->state == SLOT_SENT && i < c->n; i++)
		if (confirms_execution(v, &s->votes[i]))
			try_decide(c, s, &s->votes[i], now);
	if (!c->srtt && s->state == SLOT_SENT && !s->body_asked_at && pbft_client_lacks_body(c, s))
		pbft_client_await_body(c, s, now);
	/* The other replies may never come, and only a repetition gets the final one. */
	if (s->state == SLOT_SENT && v->tentative && c->trusted >> head->sender & 1 && !s->to_all)
		pbft_client_repeat_soon(c, s, now);
	if (s->state == SLOT_SENT && !v->tentative)
		check_differences(c, s, v);
}

/* Handle a reply to an operation that awaits none any more. Only the audit has a use for it. */
static bool handle_late_reply(struct pbft_client *c, const struct pbft_reply *m,
			      const struct pbft_head *head, u64 now)
{
	if (pbft_audit_skims(c, m, head->sender, now))
		return true;
	if (!authentic(c, m, head, now))
		return false;
	pbft_audit_late(c, m, head->sender, true, now);
	return true;
}

static bool handle_reply(struct pbft_client *c, const struct pbft_reply *m,
			 const struct pbft_head *head, u64 now)
{
	struct slot *s;

	c->stats.replies++;
	if (le32_to_cpu(m->client) != c->sender)
		return pbft_subclient_owner(le32_to_cpu(m->client)) == c->id;
	s = reply_slot(c, m);
	if (!s)
		return handle_late_reply(c, m, head, now);
	if (!authentic(c, m, head, now) || !reply_ok(c, s, m, false, now))
		return false;
	update_view(c, head->sender, head->view, now);
	if (m->status != PBFT_ST_LOGGED)
		pbft_client_expect(c, head->sender, m->flags);
	take_vote(c, s, m, head, now);
	return true;
}

/* Take an authentic reply to the read in @s. */
static bool take_read_reply(struct pbft_client *c, struct slot *s, const struct pbft_reply *m,
			    const struct pbft_head *head, bool mixed, u64 now)
{
	if (!reply_ok(c, s, m, mixed, now))
		return false;
	update_view(c, head->sender, head->view, now);
	pbft_client_expire_votes(c, s, now);
	store_vote(s, head->sender, m, now);
	if (!(m->flags & PBFT_REPLY_DIGEST_ONLY))
		keep_body(c, s, m, head->sender);
	pbft_client_read_voted(c, s, now);
	return true;
}

static bool answers_read(const struct pbft_client *c, const struct slot *s, const struct pbft_reply *m)
{
	return s->state == SLOT_SENT && s->t == le64_to_cpu(m->t) &&
	       le64_to_cpu(m->session) == c->session && le32_to_cpu(m->client) == c->sender;
}

static bool handle_read_reply(struct pbft_client *c, const struct pbft_reply *m,
			      const struct pbft_head *head, u64 now)
{
	c->stats.replies++;
	if (le32_to_cpu(m->client) != c->sender)
		return pbft_subclient_owner(le32_to_cpu(m->client)) == c->id;
	for (struct slot *s = c->reads; s < c->reads + c->reads_used; s++)
		if (answers_read(c, s, m))
			return authentic(c, m, head, now) && take_read_reply(c, s, m, head, false, now);
	return handle_late_reply(c, m, head, now);
}

/* The first fragment of a READ-REPLY that is no longer needed still shows the result's digest. */
static void handle_late_fragment(struct pbft_client *c, const struct pbft_fragment *m, u32 sender,
				 u64 now)
{
	const struct pbft_reply *reply = (const void *)m->data;

	if (!m->offset && le32_to_cpu(m->hdr.length) >= sizeof(*m) + sizeof(*reply) &&
	    reply->hdr.type == PBFT_READ_REPLY && le32_to_cpu(reply->client) == c->sender)
		pbft_audit_late(c, reply, sender, false, now);
}

/*
 * Add an authentic fragment of a READ-REPLY to the slot of its read. The whole may mix several replies,
 * so its own MAC proves nothing. The fragments' MACs suffice, because none is older than the read.
 */
static bool handle_read_fragment(struct pbft_client *c, const struct pbft_fragment *m, u32 sender,
				 u64 now)
{
	struct slot *s = c->reads;
	struct pbft_head head;
	enum pbft_drop drop;
	struct pbft_buf *buf;
	bool good;

	while (s < c->reads + c->reads_used &&
	       (s->state != SLOT_SENT || s->replier != sender ||
		pbft_frag_read_tag(c->sender, s->t) != (u16)le64_to_cpu(m->id)))
		s++;
	if (s == c->reads + c->reads_used) {
		handle_late_fragment(c, m, sender, now);
		return true;
	}
	s->reasm = s->reasm ?: calloc(1, sizeof(*s->reasm));
	if (!s->reasm)
		return false;
	pbft_read_fragment_arrived(c, s, DIV_ROUND_UP(le32_to_cpu(m->total), le32_to_cpu(m->size)), now);
	buf = pbft_reasm_add(s->reasm, m, REPLY_MAX, &drop);
	if (!buf)
		return drop == PBFT_OK;
	c->stats.replies++;
	good = pbft_wire_check(&c->wire, buf->data, buf->len, &head) == PBFT_OK &&
	       head.sender == sender && head.type == PBFT_READ_REPLY &&
	       answers_read(c, s, (const void *)buf->data);
	good = good && take_read_reply(c, s, (const void *)buf->data, &head, s->read.repeats, now);
	pbft_buf_put(buf);
	return good;
}

/*
 * May a request in flight still complete? A correct replica refuses us even if another machine was
 * the first only there, and in the crash model one refusal is credible. The remaining replicas may
 * be down, so wait for them only for TimeoutMax.
 */
static bool may_complete(struct pbft_client *c, u64 now)
{
	return c->oldest <= c->last_sent_t && pbft_is_quorum(&c->voters, all_replicas(c) & ~c->replaced) &&
	       still_counts(c, slot_of(c, c->oldest)->first_sent, now);
}

/*
 * Handle a HELLO-ACK in which a replica reports a newer session of this client. That replica will
 * send no more replies to our session. Act only when f + 1 replicas report this in answer to the
 * same HELLO, so that at least one of them is correct.
 */
static void on_replaced(struct pbft_client *c, const struct pbft_head *head, u64 now)
{
	if (!still_counts(c, c->hello_first_sent, now))
		return;
	c->peers[head->sender].known_session = head->view;
	c->replaced |= BIT_ULL(head->sender);
	c->busy |= (u64)(head->seq == PBFT_HELLO_BUSY) << head->sender;
	if (pbft_has_honest(&c->voters, vouched(c, c->replaced)) && !may_complete(c, now))
		pbft_client_refused(c, now);
	else
		pbft_client_outbid(c);
}

static bool handle_hello_ack(struct pbft_client *c,
			     const struct pbft_hello_ack *m,
			     const struct pbft_head *head, u64 now)
{
	if (!authentic(c, m, head, now))
		return false;
	/* Ignore a HELLO-ACK that answers an earlier HELLO or is a replay. */
	if (le64_to_cpu(m->session) != c->hello_session)
		return true;
	if (head->seq == PBFT_HELLO_REPLACED || head->seq == PBFT_HELLO_BUSY) {
		on_replaced(c, head, now);
		return true;
	}
	update_view(c, head->sender, head->view, now);
	pbft_client_hello_acked(c, head->sender, now);
	return true;
}

static bool handle_fragment(struct pbft_client *c, const struct pbft_fragment *m,
			    const struct pbft_head *head, u64 now)
{
	struct pbft_head inner;
	enum pbft_drop drop;
	struct pbft_buf *buf;
	struct peer *p;
	bool good;

	if (!authentic(c, m, head, now))
		return false;
	pbft_transport_owner(c, head->sender, le64_to_cpu(m->id));
	if (le64_to_cpu(m->id) >> 32 == PBFT_FRAG_READ)
		return handle_read_fragment(c, m, head->sender, now);
	p = &c->peers[head->sender];
	p->reasm = p->reasm ?: calloc(REASM_TABLES, sizeof(*p->reasm));
	if (!p->reasm)
		return false;
	buf = pbft_reasm_add(&p->reasm[le64_to_cpu(m->id) % REASM_TABLES], m, REPLY_MAX, &drop);
	if (!buf) {
		/*
		 * The reply is still incomplete. A fragment does not name its request, so assume
		 * that it answers the oldest outstanding one.
		 */
		struct slot *oldest = slot_of(c, c->oldest);

		if (oldest->state == SLOT_SENT)
			pbft_client_partly_answered(c, oldest, now);
		return drop == PBFT_OK;
	}
	good = pbft_wire_check(&c->wire, buf->data, buf->len, &inner) == PBFT_OK &&
	       inner.sender == head->sender &&
	       (inner.type == PBFT_REPLY || inner.type == PBFT_READ_REPLY) &&
	       pbft_client_handle(c, buf->data, &inner, now);
	pbft_buf_put(buf);
	return good;
}

bool pbft_client_handle(struct pbft_client *c, const void *data,
			const struct pbft_head *head, u64 now)
{
	client_activate(c);
	if (head->sender < c->n)
		c->peers[head->sender].seen_at = now;
	switch (head->type) {
	case PBFT_REPLY:
		return handle_reply(c, data, head, now);
	case PBFT_READ_REPLY:
		return handle_read_reply(c, data, head, now);
	case PBFT_HELLO_ACK:
		return handle_hello_ack(c, data, head, now);
	case PBFT_REPORT:
		if (head->sender >= c->n || !authentic(c, data, head, now))
			return false;
		pbft_client_reported(c, data, head, now);
		return true;
	case PBFT_FRAGMENT:
		/* Accept a fragment only if its sender is a replica, not another client. */
		return head->sender < c->n && handle_fragment(c, data, head, now);
	default:
		return false;
	}
}
