/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Open clients (Documentation/operate/open-clients.rst): their requests, which of these execute, and what a
 * client believes. Nothing here has a clock, a socket or a database.
 */
#ifndef PBFT_LIB_OPEN_OPEN_H
#define PBFT_LIB_OPEN_OPEN_H

#include <pbft/open.h>

#include "lib/util/clock.h"
#include "core/base/quorum.h"
#include "lib/crypto/sign.h"

/* ---- request.c ------------------------------------------------------------------------- */

#define PBFT_OPEN_MAGIC	"\0pbftoc\1"	/* alone it is the empty operation of a relay */
#define PBFT_OPEN_EMPTY	8

struct pbft_open_request {
	char magic[PBFT_OPEN_EMPTY];
	__le64 stamp, nonce;			/* the work */
	u8 signature[PBFT_SIGNATURE_LEN];	/* its id is the digest from here on */
	__le64 cluster;				/* it is signed from here on */
	__le64 since;
	u8 key[32];
	u8 salt[16];
	u8 op[PBFT_OPEN_OP_MAX];
} __packed;

#define PBFT_OPEN_HEAD	offsetof(struct pbft_open_request, op)

/* What a request must have just now. */
struct pbft_open_challenge {
	__le64 since;
	__le64 stamp;		/* 0: there are no terms yet */
	u8 bits;
} __packed;

bool pbft_is_open_op(const void *op, u32 len);
/* @len, here and below, counts head and operation. */
struct pbft_digest pbft_open_to_sign(const struct pbft_open_request *r, u32 len);
struct pbft_digest pbft_open_id(const struct pbft_open_request *r, u32 len);
bool pbft_open_has_work(const struct pbft_open_request *r, const struct pbft_digest *id, u32 bits);
/* Try at most @tries nonces. Return true if @r meets @challenge. */
bool pbft_open_work(struct pbft_open_request *r, const struct pbft_digest *id,
		    const struct pbft_open_challenge *challenge, u32 tries);

/* ---- book.c: the replicated state ------------------------------------------------------ */

#define PBFT_OPEN_KEPT	4096

struct pbft_open_rule {
	u32 kept;		/* requests that are remembered; a multiple of 8 */
	u32 load;		/* so many within a step double the work */
	u32 least;		/* bits, if there is any work */
	u64 step, round;	/* ns; a stamp lasts for two rounds */
};

/* That of all clusters. The simulator has smaller ones. */
extern const struct pbft_open_rule pbft_open_rule;

/* Times are agreed ones. All zero: the book has not begun. */
struct pbft_open_state {
	u64 first, next;	/* numbers of requests */
	u64 stamp[2];		/* when this round began, and the one before */
	u64 step_at, load, bits;
};

/* Its owner keeps id and result of each request, in the place of its number modulo rule->kept. */
struct pbft_open_table {
	const struct pbft_open_rule *rule;
	u64 cluster;
	struct pbft_open_state is;
	const void *(*id_at)(struct pbft_open_table *b, u32 place);
};

enum pbft_open_status {
	PBFT_OPEN_WAITS,	/* it has not executed, and may */
	PBFT_OPEN_DONE,
	PBFT_OPEN_LAPSED,	/* it has not, and never will */
	PBFT_OPEN_FORGOTTEN,	/* it may have, and will not from here on */
};

enum pbft_open_entry {
	PBFT_OPEN_IGNORED,
	PBFT_OPEN_FORGED,	/* it takes a place, for it has work, but does not execute */
	PBFT_OPEN_ADMITTED,
};

struct pbft_open_challenge pbft_open_challenge(const struct pbft_open_table *b, u64 time);
/* *@place: of one that is done. */
enum pbft_open_status pbft_open_status(struct pbft_open_table *b, const struct pbft_digest *id, u64 since,
				       u32 *place);
/* Would these bytes from outside take a place at @time? No signature is checked. */
bool pbft_open_fits(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len, u64 time,
		    struct pbft_digest *id);
/*
 * Execute an operation of a relay. Unless it is ignored, the caller puts *@id into *@place.
 * Return enum pbft_open_entry, or -ENOMEM, after which the caller must discard @b.
 */
int pbft_open_enter(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len, u64 time,
		    struct pbft_digest *id, u32 *place);

/* ---- allowance.c: replicated, too ------------------------------------------------------ */

#define PBFT_OPEN_QUOTA	16	/* requests of a relay from one refill to the next */

/* An operation of a relay. */
struct pbft_open_refill_vote {
	char magic[PBFT_OPEN_EMPTY];
	__le64 refill;		/* they count from 0 */
} __packed;

/* All zero: there has been no consent, and nothing is counted or bounded. */
struct pbft_open_relay_quotas {
	u64 refills;		/* so far */
	u64 epoch;		/* whose voters the rest is about */
	u64 refill_votes;		/* voters, to the next refill */
	struct {
		u64 taken;	/* its requests in this epoch, whatever became of them */
		u64 base;	/* ... at the last refill */
	} relay[PBFT_N_MAX];
};

struct pbft_open_refill_vote pbft_open_refill_vote(u64 refill);
/* Before any other use. A new epoch is a refill. */
void pbft_open_relay_quotas_in(struct pbft_open_relay_quotas *a, u32 epoch);
/* Count an operation of the relay of @voter, which may be none of @v. false: it is to be ignored. */
bool pbft_open_allows(struct pbft_open_relay_quotas *a, const struct pbft_voters *v, u32 voter,
		      const void *op, u32 len);
/* Is one more request allowed? @sent: what relay[@self].taken will be after those under way. */
bool pbft_open_may_send(const struct pbft_open_relay_quotas *a, u32 self, u64 sent);
/* Is a refill due that lacks the consent of @self? */
bool pbft_open_wants_refill_vote(const struct pbft_open_relay_quotas *a, u32 self);

/* ---- believe.c: the client ------------------------------------------------------------- */

/* The last words of the voters on one request. */
struct pbft_open_heard {
	u64 voters;
	struct pbft_open_response {
		struct pbft_open_challenge challenge;
		u8 request_status;
		struct pbft_digest outcome;	/* of status and result */
		u64 at;			/* it counts for TimeoutMax: a liar may be repaired */
	} word[PBFT_N_MAX];
};

/* Both return a voter whose word holds, or -1. That a request waits is never believed. */
int pbft_open_accept_challenge(const struct pbft_config *cfg, const struct pbft_open_heard *h, u64 now);
int pbft_open_accept_status(const struct pbft_config *cfg, const struct pbft_open_heard *h, u64 now);

#endif /* PBFT_LIB_OPEN_OPEN_H */
