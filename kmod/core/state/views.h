/* SPDX-License-Identifier: GPL-2.0 */
/* View-change state: VIEW-CHANGEs, their acknowledgements, and NEW-VIEWs. */
#ifndef PBFT_CORE_STATE_VIEWS_H
#define PBFT_CORE_STATE_VIEWS_H

#include "core/core.h"
#include "core/base/newview_decide.h"

/* A VIEW-CHANGE with its authenticator. It need not be at the start of its buffer. */
struct pbft_vc_body {
	struct pbft_buf *buf;	/* the buffer that holds the VIEW-CHANGE; NULL: there is none */
	const struct pbft_view_change *vc;
	u32 len;
};

/* A VIEW-CHANGE that we have authenticated as coming from its original sender. */
struct pbft_vc_rec {
	struct pbft_vc_body body;
	u64 view;
	/* The next scan for expired votes drops this VIEW-CHANGE: see vote_expiry.c. */
	bool old;
	/* We have received it from its sender, and not only in a RELAY. */
	bool direct;
	struct pbft_digest dv;
};

struct pbft_ack_rec {
	u64 view;
	bool old;
	struct pbft_digest dv;
};

struct pbft_nv_rec {
	struct pbft_buf *buf;	/* the buffer that holds the NEW-VIEW @nv; NULL: there is none */
	const struct pbft_new_view *nv;
	u32 len;		/* length of nv; includes the authenticator if a peer sent it */
	u64 view;
	bool bad;		/* the NEW-VIEW is provably invalid */
	/* The next scan for expired votes drops this NEW-VIEW: see vote_expiry.c. */
	bool old;
	u64 proven;		/* replicas whose VIEW-CHANGE in vc[] we have verified */
	struct pbft_vc_body vc[PBFT_N_MAX];	/* the VIEW-CHANGEs that nv names, by sender */
};

u64 pbft_timeout(const struct pbft_core *c, u64 view);	/* the view-change timeout in @view */
/* Leave the current view, and wait for @view to begin. */
void pbft_leave_view(struct pbft_core *c, u64 view);
/* Request a view change to @view. */
void pbft_request_view(struct pbft_core *c, u64 view);

void pbft_vc_body_set(struct pbft_vc_body *at, const struct pbft_vc_body *body);
/* Return the authenticated VIEW-CHANGE of replica @origin for @view, or NULL if we hold none. */
struct pbft_vc_rec *pbft_vc_of(const struct pbft_core *c, u32 origin, u64 view);
/* Has a quorum sent VIEW-CHANGEs for our view or a later one? */
bool pbft_quorum_has_left(const struct pbft_core *c);
void pbft_vc_store(struct pbft_core *c, u32 origin, const struct pbft_vc_body *body,
		   const struct pbft_digest *dv);
/* Replica @from reports that it is in @view, so drop its VIEW-CHANGE and acks for later views. */
void pbft_vc_limit(struct pbft_core *c, u32 from, u64 view);
/*
 * Return the replicas that vouch for digest @dv of the VIEW-CHANGE from @origin. The primary of
 * @view vouches by listing @dv in its NEW-VIEW. Any other replica, except @origin and us, vouches
 * by sending a matching VIEW-CHANGE-ACK.
 */
u64 pbft_ackers(const struct pbft_core *c, u32 origin, u64 view, const struct pbft_digest *dv);
/*
 * On the new primary: does the VIEW-CHANGE of @origin have enough acks to be used in the NEW-VIEW?
 */
bool pbft_vc_certified(const struct pbft_core *c, u32 origin);

/* The two arrays of a NEW-VIEW: V names its VIEW-CHANGEs, and X has the digests of its batches. */
static inline const struct pbft_nv_v *pbft_nv_vs(const struct pbft_new_view *m)
{
	return (const void *)m->body;
}

static inline const struct pbft_digest *pbft_nv_xs(const struct pbft_new_view *m)
{
	return (const void *)(pbft_nv_vs(m) + le32_to_cpu(m->v_count));
}

void pbft_nv_release(struct pbft_nv_rec *nv);
void pbft_vcset_init(const struct pbft_core *c, struct pbft_vcset *s);
/* Fill @s with the VIEW-CHANGEs that NEW-VIEW @nv names and that we have received. */
void pbft_vcset_of(const struct pbft_core *c, const struct pbft_nv_rec *nv, struct pbft_vcset *s);
/* Store this VIEW-CHANGE, authenticated or not, if the NEW-VIEW that we are checking names it. */
void pbft_nv_offer(struct pbft_core *c, const struct pbft_vc_body *body,
		   const struct pbft_digest *dv);
/*
 * The received NEW-VIEW names a set of VIEW-CHANGEs. Return the senders of the VIEW-CHANGEs in that
 * set that we cannot verify yet, because we lack either the message or enough acks for it.
 */
u64 pbft_nv_need(const struct pbft_core *c);

#endif /* PBFT_CORE_STATE_VIEWS_H */
