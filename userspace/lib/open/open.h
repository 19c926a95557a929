/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Open clients (Documentation/operate/open-clients.rst): their requests, the rules for executing
 * them, and when a client accepts a reply. This code uses no clock, socket or database.
 */
#ifndef PBFT_LIB_OPEN_OPEN_H
#define PBFT_LIB_OPEN_OPEN_H

#include <pbft/open.h>

#include "lib/util/clock.h"
#include "core/base/quorum.h"
#include "lib/crypto/sign.h"

/* ---- request.c ------------------------------------------------------------------------- */

#define PBFT_OPEN_MAGIC	"\0pbftoc\1"	/* by itself, a relay's empty operation */
#define PBFT_OPEN_EMPTY	8

struct pbft_open_request {
	char magic[PBFT_OPEN_EMPTY];
	__le64 stamp, nonce;			/* the proof of work */
	/* The request's id is the digest of this field and all that follow. */
	u8 signature[PBFT_SIGNATURE_LEN];
	__le64 cluster;				/* the signature covers everything from here on */
	__le64 since;
	u8 key[32];
	u8 salt[16];
	u8 op[PBFT_OPEN_OP_MAX];
} __packed;

#define PBFT_OPEN_HEAD	offsetof(struct pbft_open_request, op)

/* The proof-of-work challenge that a request must currently meet. */
struct pbft_open_challenge {
	__le64 since;
	__le64 stamp;		/* 0: there is no challenge yet */
	u8 bits;
} __packed;

bool pbft_is_open_op(const void *op, u32 len);
/* @len, here and below, counts head and operation. */
struct pbft_digest pbft_open_to_sign(const struct pbft_open_request *r, u32 len);
struct pbft_digest pbft_open_id(const struct pbft_open_request *r, u32 len);
bool pbft_open_has_work(const struct pbft_open_request *r, const struct pbft_digest *id, u32 bits);
/* Try at most @tries nonces. Return true if @r meets @challenge. */
bool pbft_open_solve(struct pbft_open_request *r, const struct pbft_digest *id,
		     const struct pbft_open_challenge *challenge, u32 tries);

/* ---- request_table.c: the replicated state --------------------------------------------- */

#define PBFT_OPEN_KEPT	4096

struct pbft_open_rule {
	u32 kept;		/* capacity of the table in requests; a multiple of 8 */
	/* This many requests within one @step double the required proof of work. */
	u32 load;
	u32 least;		/* the lowest difficulty in bits, if any work is required */
	/*
	 * In ns. The difficulty is adjusted once per @step. The challenge gets a new stamp in each
	 * @round, and a stamp is valid for two rounds.
	 */
	u64 step, round;
};

/* The parameters of all clusters. The simulator uses smaller ones. */
extern const struct pbft_open_rule pbft_open_rule;

/* Times are agreed times. All zero: the table is not initialized yet. */
struct pbft_open_state {
	u64 first, next;	/* numbers of the table's first request and of its next one */
	u64 stamp[2];		/* when this round began, and when the previous one began */
	u64 step_at, load, bits;
};

/* The table's owner stores each request's id and result in slot (number % rule->kept). */
struct pbft_open_table {
	const struct pbft_open_rule *rule;
	u64 cluster;
	struct pbft_open_state is;
	const void *(*id_at)(struct pbft_open_table *b, u32 place);
};

enum pbft_open_status {
	PBFT_OPEN_PENDING,	/* not executed yet, but it still may be */
	PBFT_OPEN_DONE,
	PBFT_OPEN_EXPIRED,	/* not executed, and it never will be */
	PBFT_OPEN_FORGOTTEN,	/* possibly executed, but it will not be from now on */
};

enum pbft_open_entry {
	PBFT_OPEN_IGNORED,
	PBFT_OPEN_FORGED,	/* valid work but a bad signature: takes a slot, is not executed */
	PBFT_OPEN_ADMITTED,
};

struct pbft_open_challenge pbft_open_challenge(const struct pbft_open_table *b, u64 time);
/* *@place is set to the request's slot if it is done. */
enum pbft_open_status pbft_open_status(struct pbft_open_table *b, const struct pbft_digest *id,
				       u64 since, u32 *place);
/* Would the table accept the untrusted request @r at @time? Its signature is not verified. */
bool pbft_open_admissible(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len,
			  u64 time, struct pbft_digest *id);
/*
 * Execute an operation of a relay. Unless it is ignored, the caller stores *@id in slot *@place.
 * Return enum pbft_open_entry, or -ENOMEM, after which the caller must discard @b.
 */
int pbft_open_admit(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len, u64 time,
		    struct pbft_digest *id, u32 *place);

/* ---- relay_quota.c: also replicated ---------------------------------------------------- */

#define PBFT_OPEN_QUOTA	16	/* requests of a relay from one refill to the next */

/* The operation by which a relay votes for a refill. */
struct pbft_open_refill_vote {
	char magic[PBFT_OPEN_EMPTY];
	__le64 refill;		/* its number, counted from 0 */
} __packed;

/* All zero: there has been no refill vote, and nothing is counted or limited. */
struct pbft_open_relay_quotas {
	u64 refills;		/* so far */
	u64 epoch;		/* the epoch whose voters the fields below refer to */
	u64 refill_votes;		/* bitmap of the voters for the next refill */
	struct {
		u64 taken;	/* the relay's requests in this epoch, whatever their outcome */
		u64 base;	/* the value of @taken at the last refill */
	} relay[PBFT_N_MAX];
};

struct pbft_open_refill_vote pbft_open_refill_vote(u64 refill);
/* Call before any other use. A new epoch counts as a refill. */
void pbft_open_relay_quotas_in(struct pbft_open_relay_quotas *a, u32 epoch);
/* Count an operation of @voter's relay; @voter may be invalid. Return false to ignore it. */
bool pbft_open_allows(struct pbft_open_relay_quotas *a, const struct pbft_voters *v, u32 voter,
		      const void *op, u32 len);
/* May we send another request? @sent is relay[@self].taken including the requests in flight. */
bool pbft_open_may_send(const struct pbft_open_relay_quotas *a, u32 self, u64 sent);
/* Is a refill due for which @self has not voted? */
bool pbft_open_wants_refill_vote(const struct pbft_open_relay_quotas *a, u32 self);

/* ---- reply_quorum.c: the client -------------------------------------------------------- */

/* Each voter's latest reply about one request. */
struct pbft_open_responses {
	u64 voters;
	struct pbft_open_response {
		struct pbft_open_challenge challenge;
		u8 request_status;
		struct pbft_digest outcome;	/* of status and result */
		/*
		 * When the reply arrived. It expires after TimeoutMax, so that replies of voters
		 * that were faulty at different times cannot add up.
		 */
		u64 at;
	} word[PBFT_N_MAX];
};

/*
 * Both return a voter whose reply has enough support, or -1. PBFT_OPEN_PENDING is never accepted.
 */
int pbft_open_accept_challenge(const struct pbft_config *cfg, const struct pbft_open_responses *h,
			       u64 now);
int pbft_open_accept_status(const struct pbft_config *cfg, const struct pbft_open_responses *h,
			    u64 now);

#endif /* PBFT_LIB_OPEN_OPEN_H */
