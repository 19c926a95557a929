/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Open clients are clients whose keys are not in the cluster file
 * (Documentation/internals/open-clients.rst). This header defines their requests, the rules for
 * executing them, and when such a client accepts a reply. An open client sends its request to a
 * voter's daemon. The daemon submits the request for ordering through a client of its own, which is
 * called the voter's relay. This code uses no clock, socket or database.
 */
#ifndef PBFT_LIB_OPEN_OPEN_H
#define PBFT_LIB_OPEN_OPEN_H

#include <pbft/open.h>

#include "lib/util/clock.h"
#include "core/base/quorum.h"
#include "lib/crypto/sign.h"

/* ---- request.c: the signed requests of open clients ------------------------------------ */

/*
 * The first bytes of every operation that a voter submits for open (unregistered) clients. An
 * operation that has only these PBFT_OPEN_EMPTY bytes is a no-op.
 */
#define PBFT_OPEN_MAGIC	"\0pbftoc\1"
#define PBFT_OPEN_EMPTY	8

struct pbft_open_request {
	char magic[PBFT_OPEN_EMPTY] __nonstring;
	/* The proof of work: @stamp identifies the challenge, and @nonce solves it. */
	__le64 stamp, nonce;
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
	/* The time at which the challenge began, or 0 if there is none yet. */
	__le64 stamp;
	u8 bits;
} __packed;

bool pbft_is_open_op(const void *op, u32 len);
/*
 * Return the digest that the client signs, or the request's id. Here and below, @len is the length
 * of the request's header and operation together.
 */
struct pbft_digest pbft_open_to_sign(const struct pbft_open_request *r, u32 len);
struct pbft_digest pbft_open_id(const struct pbft_open_request *r, u32 len);
bool pbft_open_has_work(const struct pbft_open_request *r, const struct pbft_digest *id, u32 bits);
/* Try at most @tries nonces as the proof of work of @r. Return true if one meets @challenge. */
bool pbft_open_solve(struct pbft_open_request *r, const struct pbft_digest *id,
		     const struct pbft_open_challenge *challenge, u32 tries);

/* ---- request_table.c: the replicated state --------------------------------------------- */

#define PBFT_OPEN_KEPT	4096

struct pbft_open_rule {
	u32 kept;		/* capacity of the table in requests; a multiple of 8 */
	/* If this many requests arrive within one @step, the required proof of work doubles. */
	u32 load;
	/* While a proof of work is required at all, its difficulty is at least this many bits. */
	u32 least;
	/*
	 * The difficulty of the proof of work is adjusted every @step ns. The challenge changes
	 * every @round ns, and each challenge stays valid for two rounds.
	 */
	u64 step, round;
};

/* The parameters that all real clusters use. Only the simulator uses smaller ones. */
extern const struct pbft_open_rule pbft_open_rule;

/*
 * The replicated counters of the table that remembers open clients' requests. Times are the
 * timestamps of batches. The struct is all zero until the table is initialized.
 */
struct pbft_open_state {
	/*
	 * Admitted requests get consecutive numbers. @first is the number at which the table began
	 * counting, and @next is the number for the next request.
	 */
	u64 first, next;
	/*
	 * The stamps of the two proof-of-work challenges that are valid now. A stamp is the time at
	 * which its challenge began (see pbft_open_rule.round).
	 */
	u64 stamp[2];
	u64 step_at, load, bits;
};

/*
 * The table of recent requests, which prevents a request from executing twice. Requests are
 * numbered as they are admitted. The caller stores each one's id and result in slot (number %
 * rule->kept), and the callback @id_at reads the id back from a slot.
 */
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
	PBFT_OPEN_FORGOTTEN,	/* too old to tell if it was executed; it cannot execute any more */
};

enum pbft_open_entry {
	PBFT_OPEN_IGNORED,
	/*
	 * The request's proof of work is valid but its signature is not. It takes a slot in the
	 * table of requests, but is not executed.
	 */
	PBFT_OPEN_FORGED,
	PBFT_OPEN_ADMITTED,
};

struct pbft_open_challenge pbft_open_challenge(const struct pbft_open_table *b, u64 time);
/* Look up the request @id. If the result is PBFT_OPEN_DONE, *@place is its slot in the table. */
enum pbft_open_status pbft_open_status(struct pbft_open_table *b, const struct pbft_digest *id,
				       u64 since, u32 *place);
/* Would the table accept the untrusted request @r at @time? Its signature is not verified. */
bool pbft_open_admissible(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len,
			  u64 time, struct pbft_digest *id);
/*
 * Decide whether to execute the request @r, which a voter has submitted for an open client. Return
 * enum pbft_open_entry, or -ENOMEM, after which the caller must discard @b. Unless the result is
 * PBFT_OPEN_IGNORED, the caller stores the request's id, *@id, in slot *@place of the table.
 */
int pbft_open_admit(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len, u64 time,
		    struct pbft_digest *id, u32 *place);

/* ---- relay_quota.c: limits the requests that each voter submits for open clients ------- */

/*
 * How many requests a voter may submit for open (unregistered) clients. After that it must wait
 * until the voters agree to refill the quotas.
 */
#define PBFT_OPEN_QUOTA	16

/*
 * Each voter has a quota of requests that it may submit for open clients. With this operation it
 * votes to refill the quotas of all voters.
 */
struct pbft_open_refill_vote {
	char magic[PBFT_OPEN_EMPTY] __nonstring;
	__le64 refill;		/* which refill of the quotas this vote is for, from 0 */
} __packed;

/*
 * How many requests each voter has submitted on behalf of open (unregistered) clients. This is part
 * of the replicated state. It stays all zero, and no quota applies, until a voter first votes to
 * refill the quotas.
 */
struct pbft_open_relay_quotas {
	u64 refills;		/* how often the voters' quotas have been refilled */
	u64 epoch;		/* the epoch whose voters the fields below refer to */
	/* Bitmap of the voters that have voted for the next refill of the quotas. */
	u64 refill_votes;
	struct {
		/*
		 * How many requests this voter has submitted for open clients in this epoch,
		 * whether or not they were executed.
		 */
		u64 taken;
		u64 base;	/* the value of @taken when the quotas were last refilled */
	} relay[PBFT_N_MAX];
};

struct pbft_open_refill_vote pbft_open_refill_vote(u64 refill);
/*
 * Call this before any other use of @a. If @epoch is a new epoch, it refills each voter's quota of
 * requests for open clients.
 */
void pbft_open_relay_quotas_in(struct pbft_open_relay_quotas *a, u32 epoch);
/*
 * Voter @voter has submitted @op, which is an open client's request or a vote to refill the quotas.
 * Count it against the voter's quota, or count the vote. @voter may be invalid. Return false if the
 * operation must be ignored.
 */
bool pbft_open_allows(struct pbft_open_relay_quotas *a, const struct pbft_voters *v, u32 voter,
		      const void *op, u32 len);
/*
 * May voter @self submit another request for an open (unregistered) client without exceeding its
 * quota? @sent is how many it has submitted, both those counted in @a and those still in flight.
 */
bool pbft_open_may_send(const struct pbft_open_relay_quotas *a, u32 self, u64 sent);
/*
 * Should voter @self vote now to refill the quotas of requests that voters may submit for open
 * clients? It should if a refill is due and it has not voted yet.
 */
bool pbft_open_wants_refill_vote(const struct pbft_open_relay_quotas *a, u32 self);

/* ---- reply_quorum.c: when an open client accepts the voters' replies ------------------- */

/* Each voter's latest reply about one request. */
struct pbft_open_responses {
	u64 voters;
	struct pbft_open_response {
		struct pbft_open_challenge challenge;
		u8 request_status;
		struct pbft_digest outcome;	/* digest of the operation's status and result */
		/*
		 * When the reply arrived. A reply is ignored once it is older than the setting
		 * TimeoutMax. At most f voters are faulty at once, but more may be over time. If
		 * replies never expired, the false ones could add up to a quorum.
		 */
		u64 at;
	} from[PBFT_N_MAX];
};

/*
 * Return a voter whose reply enough voters agree with, or -1 if there is none. The first function
 * compares the proof-of-work challenges in the replies. The second compares the request's status
 * and result, and never accepts the status PBFT_OPEN_PENDING.
 */
int pbft_open_accept_challenge(const struct pbft_config *cfg, const struct pbft_open_responses *h,
			       u64 now);
int pbft_open_accept_status(const struct pbft_config *cfg, const struct pbft_open_responses *h,
			    u64 now);

#endif /* PBFT_LIB_OPEN_OPEN_H */
