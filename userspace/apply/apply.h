/* SPDX-License-Identifier: GPL-2.0 */
/* Executes batches and read-only requests on a store. */
#ifndef PBFT_APPLY_APPLY_H
#define PBFT_APPLY_APPLY_H

#include "budget.h"
#include "results.h"
#include "shared/siphash.h"
#include "store/format.h"
#include "store/service_ops.h"

struct pbft_ballot;

/* What execution keeps in memory, as st->apply. None of it is part of the replicated state. */
struct pbft_apply {
	/* Executes the voters' votes: pbft_vote_execute(), or NULL if the log has none. */
	int (*execute_vote)(struct pbft_op *op, const struct pbft_ballot *b);
	/*
	 * Tracks which batch last changed each key, for read-only requests. It is NULL until it is
	 * first needed.
	 */
	struct pbft_recent *recent;
	struct pbft_siphash_key tag_key;	/* see pbft_key_tag() */
	struct pbft_store_results read_result;	/* buffer for the result of the last read */
	/*
	 * Read-only requests that wait for the state to change (long polls). NULL if unsupported.
	 */
	struct pbft_waiters *waiters;
	u64 read_records;	/* how many records the last read has examined */
	bool read_streams;	/* it continues a stream: see struct pbft_read_answer */
	/* This batch has already updated the clock by which the leases of mvcc expire. */
	bool batch_ticked;
	/* Operations that must not be executed (skip.c); NULL: not loaded yet. */
	struct pbft_skipped *skipped;
	u32 n_skipped;
	/*
	 * The operation at which execution has stopped. Either it made the service fail even when
	 * it was retried in a new process, or a vote on skipping it is undecided (@withheld).
	 */
	struct pbft_failed {
		struct pbft_log_head head;
		u32 number;		/* the operation's number in its batch; 0: none failed */
		/* The service failed by crashing, as opposed to running out of time or memory. */
		bool crashed;
	} failed;
	/*
	 * An operation that makes the service fail. This replica has voted to skip it
	 * (pbftd/membership/failure_vote.c), and therefore must not execute it.
	 */
	struct pbft_withheld {
		u64 seq;
		u32 number;
	} withheld;
	struct pbft_traces *traces;	/* checksums of recent operations, or NULL */
	bool wakes_voter;	/* the daemon should check at once whether it has a vote to submit */
	/* The voters have agreed on st->limit through the log (limit.c). */
	bool limit_replicated;
	/*
	 * How many requests of open (unregistered) clients this process has examined. Voters submit
	 * these requests on the clients' behalf, and a request that exceeds its voter's quota is
	 * not counted.
	 */
	u32 open_requests;
	/* The last batch that this process has begun, and st->installs at that time. */
	u64 last_seq;
	u32 last_installs;
	u32 version;		/* the cluster version that was enabled before that batch */
	/* Set before a batch: the timestamp that its proposer gave it, or 0 for the agreed time. */
	u64 proposed_time;
	u64 time;		/* what the last batch with requests took for the present time */
	/* What the service has derived from its keys. It holds while st->cache.changes is @changes. */
	struct pbft_memo {
		u64 changes, number[16];
	} memo;
	/* The heads of the ledger's tree that the last batch has offered, as struct pbft_statement. */
	struct buf tree_heads;
	struct pbft_budget budget;
	struct pbft_holders holders;
};

/* Does the current batch follow the rule PBFT_SINCE_@rule? */
#define pbft_batch_has(st, rule)	pbft_has_rule((st)->apply->version, rule)
/* The same for the state, whose version may have risen during the batch. Return 1, 0 or -errno. */
#define pbft_state_has(st, rule) \
	(pbft_has_rule(0, rule) ? 1 : pbft_store_has_version(st, PBFT_SINCE_##rule))

/* May the current batch remove more obsolete records in passing? */
static inline bool pbft_batch_may_clean(const struct pbft_store *st)
{
	return !pbft_batch_has(st, BUDGETS) || st->apply->budget.cleanup_bytes < PBFT_CLEANUP_BYTES;
}

/* An agreed time that leads a batch's own by more than this is the remains of wrong clocks. */
#define PBFT_TIME_LEAD_MAX	(60 * NSEC_PER_SEC)

/* Like pbft_store_open(), for a store that executes operations. pbft_store_close() closes it. */
int pbft_apply_open(struct pbft_store **out, const struct pbft_store_opts *opts, char *err,
		    size_t errlen);

/* ---- membership (membership.c) ------------------------------------ */

/* Bring st->members up to date. Return 0, or -errno with st->err. */
int pbft_apply_members(struct pbft_store *st);
/* Return the last batch of our epoch according to st->members, or 0 if it is not known. */
u64 pbft_apply_epoch_end(const struct pbft_store *st);
/*
 * Return the last batch for which the replica may send LOGGED replies. A LOGGED reply is sent
 * before execution, and promises the client that its request will execute. The limit is therefore
 * at most @safe_seq, the last batch for which the store is sure to have space. It is also capped at
 * the end of the epoch, and at a batch that revokes a client.
 */
u64 pbft_apply_max_logged_seq(const struct pbft_store *st, u64 safe_seq);

/* ---- execution (batch.c, read.c, skip.c) ----------------------------------- */

/**
 * pbft_apply_batch() - execute the batch that leads to @head
 * @res: one result is appended for each request
 *
 * A preceding tentative batch becomes final. Nothing is durable before pbft_store_commit(). @count
 * is 0 for a null batch. Return 0; -EINVAL if @head is not the next sequence number; or -EIO,
 * -ENOSPC or -ENOMEM with st->err, after which the store must be closed.
 */
int pbft_apply_batch(struct pbft_store *st, const struct pbft_log_head *head,
		     const struct pbft_store_req *reqs, u32 count,
		     struct pbft_store_results *res);
/**
 * pbft_apply_tentative() - like pbft_apply_batch(), but execute the batch tentatively
 *
 * Until the batch is final it is not made durable and enters no digest. Only execution and reads
 * see its effects; all other functions see the state before it.
 */
int pbft_apply_tentative(struct pbft_store *st, const struct pbft_log_head *head,
			 const struct pbft_store_req *reqs, u32 count,
			 struct pbft_store_results *res);
/**
 * pbft_apply_read() - answer a read-only request from the state at st->head
 * @res: its data is valid until the next call
 * @since: the result is the same in every state from this batch on
 *
 * Only operations that change nothing, and requests for stored results, are answered. Return 1 with
 * an answer, 0 without one, or -errno with st->err.
 */
int pbft_apply_read(struct pbft_store *st, const struct pbft_read *read,
		    struct pbft_result *res, u64 *since);
/*
 * Return the hashes of the keys (invalidation tags) that the last read depended on, for the read
 * cache, or NULL if its result must not be cached.
 */
const struct pbft_tags *pbft_recent_read_tags(const struct pbft_store *st);
/*
 * Return the hashes of the keys (invalidation tags) that were written since the last call, or NULL
 * if all results in the read cache are stale. The list is valid until the next batch.
 */
const struct pbft_tags *pbft_recent_changes(struct pbft_store *st);
/*
 * Record durably that operation @number of batch @seq must not be executed (the option --skip). Its
 * client gets a refusal instead. All replicas must skip the same operations, or their states
 * diverge. Return 0, or -errno with a message in st->err.
 */
int pbft_apply_skip(struct pbft_store *st, u64 seq, u32 number);

/* ---- checksums of recent operations (op_digest.c) ------------------------- */

struct pbft_traced {
	u64 seq, sum;		/* @sum: checksum of the operation's result and writes */
	u32 number, client;
	u32 len;		/* length of the operation */
	u8 text[44];		/* first bytes of the operation */
};

/*
 * Look up the checksum of a recently executed operation. Find the first checksum record at or after
 * operation @number of batch @seq, and return the record @skip positions later, or NULL if there is
 * none.
 */
const struct pbft_traced *pbft_traced_from(struct pbft_store *st, u64 seq, u32 number, u32 skip);

#endif /* PBFT_APPLY_APPLY_H */
