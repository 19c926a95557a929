/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Replays the journals of stopped replicas on copies of their databases. A conversion brings a
 * cluster to the oldest version that a daemon runs, and a rescue saves what is left of a cluster
 * (Documentation/internals/versions.rst).
 *
 * The files of up to f replicas may be forged, and any of them may be damaged. Functions that
 * return int return 0, or -errno after they have reported the error.
 */
#ifndef PBFT_CONVERT_CONVERT_H
#define PBFT_CONVERT_CONVERT_H

#include "lib/util/file.h"
#include "core/base/quorum.h"
#include "lib/cli/cli.h"
#include "lib/util/hex.h"
#include "services/exec/command.h"
#include "services/exec/options.h"
#include "snapshot/snapshot.h"

#define PBFT_CONVERTED_VERSION	6

/* What a copy of a database has become. */
struct pbft_replayed {
	struct pbft_log_head head;
	struct pbft_digest root;
};

/* What a database says about itself. */
struct pbft_db_info {
	u64 cluster;
	u32 epoch, self;
	u32 format;
	u32 version;		/* the enabled cluster version of its state */
	bool complete;		/* no state transfer has left it half installed */
	struct pbft_log_head head;
	u64 announced;		/* see pbft_store_announced_size() */
	char service[PBFT_SERVICE_NAME_MAX + 1];
};

/* The files of one stopped replica. */
struct pbft_stopped {
	const char *db, *journal;	/* either is NULL if it is lost */
	u32 id;				/* in the latest epoch; PBFT_N_MAX if it is not known */

	int lock;
	struct pbft_db_info info;	/* all zero if the database cannot be read */
	bool usable;			/* if not, @why has the cause */
	char why[PBFT_ERR_MAX];
	char work[PATH_MAX];		/* the directory of the copy; empty if there is none */
	struct pbft_replayed outcome;

	int journal_fd;
	bool journal_intact;		/* it belongs to the latest epoch, and has no gap */
	struct pbft_digest journal_end;	/* the digest of its last frame */
	u64 h;				/* its low water mark */
	struct pbft_buf *view_change;	/* NULL unless it has all of the replica's votes */
};

/* A batch that some journals have prepared. */
struct pbft_claim {
	u64 view;			/* the highest in which one of them has */
	u64 journals;
	struct pbft_digest digest;
	struct pbft_batch *batch;	/* NULL for the null batch */
	struct pbft_claim *next;
};

/* What the journals have for one sequence number. */
struct pbft_number {
	u64 seq;
	struct pbft_claim *claims;
	const struct pbft_claim *chosen;	/* what is executed; NULL: a null batch */
	/* A checkpoint at this number, as each journal has it. */
	struct pbft_replayed *checkpoints;
};

struct pbft_replay_opts {
	const char *cluster_file;
	const char *service;		/* the argument of --service, or NULL for the stored name */
	const char *next_service;
	struct pbft_run_opts exec;
	u64 map_size;
	struct pbft_skips skips;
	bool rescue;			/* the given files are only read */
};

struct pbft_replay {
	struct pbft_replay_opts opts;
	struct pbft_cluster *cluster;	/* of the latest epoch */
	struct pbft_voters voters;
	/* This array is shared with the child processes that read the databases. */
	struct pbft_stopped *replica;
	u32 count;
	void *numbers;			/* a tree of struct pbft_number, for tsearch() */
	u64 last_prepared;
};

#define for_each_stopped(s, r) \
	for (struct pbft_stopped *s = (r)->replica; s < (r)->replica + (r)->count; s++)
#define pbft_report(rc, ...)	(report_error(__VA_ARGS__), (rc))

static inline u64 pbft_stopped_bit(const struct pbft_stopped *s)
{
	return s->id < PBFT_N_MAX ? BIT_ULL(s->id) : 0;
}

static inline bool pbft_same_head(const struct pbft_log_head *a, const struct pbft_log_head *b)
{
	return a->seq == b->seq && a->time == b->time && pbft_digest_eq(&a->chain, &b->chain);
}

static inline bool pbft_same_outcome(const struct pbft_replayed *a, const struct pbft_replayed *b)
{
	return pbft_same_head(&a->head, &b->head) && pbft_digest_eq(&a->root, &b->root);
}

/* ---- inputs.c -------------------------------------------------------------------------- */

/*
 * Lock the databases, and read what they say about themselves. @paths has a database and a journal
 * for each of @count replicas, where "-" stands for a lost one. Call pbft_replay_close() in any
 * case.
 */
int pbft_replay_open(struct pbft_replay *r, const struct pbft_replay_opts *opts,
		     const char *const *paths, u32 count);
void pbft_replay_close(struct pbft_replay *r);
/*
 * Call @fn in a child process, because LMDB trusts its pages and may crash at a damaged one. If
 * that happens, or @fn returns -EUCLEAN, the database is no longer usable. That is no error. @fn
 * leaves its message in s->why.
 */
int pbft_isolated(struct pbft_replay *r, struct pbft_stopped *s,
		  int (*fn)(struct pbft_replay *r, struct pbft_stopped *s, const void *arg),
		  const void *arg);
/* Put a message into s->why, and return @rc. */
int pbft_stopped_error(struct pbft_stopped *s, int rc, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Leave the database out for the reason in s->why, and say so. */
void pbft_leave_out(struct pbft_stopped *s);
/* Return the replicas whose copies have become @outcome. */
u64 pbft_reached_by(const struct pbft_replay *r, const struct pbft_replayed *outcome);
/* Return the only outcome that more than f replicas have reached, or NULL. */
const struct pbft_replayed *pbft_decided_outcome(const struct pbft_replay *r);
void pbft_report_outcomes(const struct pbft_replay *r);

/* ---- database.c: these fail as a function for pbft_isolated() does ------------------------ */

int pbft_db_describe(struct pbft_stopped *s);
/* Copy the database to s->work, in a format that the store opens. */
int pbft_db_copy(struct pbft_stopped *s);
/* Did the database have state format 1? Its copy then has no valid digests of its keys' pages. */
bool pbft_db_was_flat(const struct pbft_db_info *info);
/* Remove the directory @work of a copy. A signal handler may call this. */
void pbft_db_remove_copy(const char *work);

/* ---- journals.c ------------------------------------------------------------------------ */

/* Read all journals into r->numbers. */
int pbft_journals_read(struct pbft_replay *r);
void pbft_journals_free(struct pbft_replay *r);
struct pbft_number *pbft_number_of(const struct pbft_replay *r, u64 seq);
/*
 * Set *@seq to the last number at which the journal @path has prepared requests, or to 0. This
 * needs no cluster file. Return 0, or -errno without a message.
 */
int pbft_journal_last_requests(const char *path, u64 *seq);

/* ---- log.c ----------------------------------------------------------------------------- */

/*
 * Choose the log as a view change of the journals would. Set *@base to the checkpoint from which
 * that view starts. Only its number is set if no journal has the rest.
 */
int pbft_log_decide(struct pbft_replay *r, struct pbft_log_head *base);
/*
 * Choose the batches after @from, up to @to at most, that are prepared in the highest view. Stop
 * before a number that has none or two of them. Return the last number that was chosen.
 */
u64 pbft_log_extend(struct pbft_replay *r, u64 from, u64 to);
/* Advance @head by the next chosen batch, and return that, or NULL for a null batch. */
const struct pbft_batch *pbft_log_next(const struct pbft_replay *r, struct pbft_log_head *head);
/* Do the journals have batches that lead from @from to @to? If so, they are chosen. */
bool pbft_log_connects(struct pbft_replay *r, struct pbft_log_head from,
		       const struct pbft_log_head *to);

/* ---- execute.c ------------------------------------------------------------------------- */

/*
 * Copy the database of @s to s->work, and execute the chosen log there up to batch @end, or to the
 * end of the epoch. Then enable cluster version @version, unless the state has it. Set s->outcome.
 */
int pbft_replay_copy(struct pbft_replay *r, struct pbft_stopped *s, u64 end, u32 version);

/* ---- conversion.c and install.c -------------------------------------------------------- */

int pbft_convert(struct pbft_replay *r);
/* Give @outcome to the replicas whose copies have it, and set the other databases aside. */
int pbft_install(struct pbft_replay *r, const struct pbft_replayed *outcome);
/* Finish an interrupted installation. Return 1 if there was one, 0 if not, or -errno. */
int pbft_install_finish(struct pbft_replay *r);

#endif /* PBFT_CONVERT_CONVERT_H */
