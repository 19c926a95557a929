/* SPDX-License-Identifier: GPL-2.0 */
/* Finds and opens a replica's database. Functions return 0, or an exit status after an error. */
#ifndef PBFT_TOOLS_PBFTCTL_BACKUP_DATABASE_H
#define PBFT_TOOLS_PBFTCTL_BACKUP_DATABASE_H

#include "convert/rescue.h"
#include "tools/pbftctl/common/pbftctl.h"

struct database {
	const struct command *cmd;
	const char *name;	/* the replica's name */
	char dir[PATH_MAX];
	struct pbft_path journal, cluster_file;		/* see stopped.c */
};

/* Find the database of replica @name. @dir is the value of --db, or NULL. */
int find_database(struct database *db, const struct command *cmd, const char *name,
		  const char *dir);
/* Open the database read-only. With @checkpoints, also make its last checkpoints readable. */
int open_database(struct database *db, bool checkpoints, struct pbft_store **st);
/*
 * Wait until the daemon has taken another checkpoint, or has exited. Return EXIT_TIMEOUT, without a
 * message, at @deadline.
 */
int await_checkpoint(struct database *db, u64 deadline);
/*
 * Open the database with its checkpoints, and set *@confirmed to one of them that is stable and no
 * older than the present newest. Wait for one until @deadline. Set it to NULL if there is none, or if
 * the replica cannot be asked.
 */
int open_confirmed(struct database *db, u64 deadline, struct pbft_store **st,
		   const struct pbft_snapshot **confirmed);
/*
 * Set *@lacks if the database should contain the cluster's membership but does not yet. A cluster
 * with administrators keeps its membership in the replicated state, but first writes it there some
 * seconds after the cluster's first start.
 */
int lacks_members(struct database *db, bool *lacks);

/* Return the cluster file with which the daemon runs, or else the usual one, or NULL. */
const char *find_cluster_file(struct database *db);

/* ---- stopped.c ------------------------------------------------------------------------- */

/* Does the journal have requests that @st lacks? Fail if a crash has left that unknown. */
int read_journal(struct database *db, struct pbft_store *st, bool *ahead);
/* Save the replica with that journal. The caller closes @r, which must be all zero. */
int rescue_replica(struct database *db, struct pbft_snap_output *out, struct pbft_replay *r,
		   struct pbft_rescue *rescue);

/* ---- save.c and download.c ------------------------------------------------------------- */

#define SNAPSHOT_TIMEOUT	(60 * NSEC_PER_SEC)

int run_save(const struct command *cmd, int argc, char **argv);
/* Save the cluster's state to @out, as the client @l. */
int download_snapshot(const struct command *cmd, struct login *l, struct pbft_snap_output *out,
		      u64 deadline);
/* Append the voters' @note and their @chain to the snapshot in @fd, and to @info. */
int append_proof(const struct command *cmd, int fd, struct pbft_snap_info *info, struct span note,
		 struct span chain);

/* ---- verify_archive.c ------------------------------------------------------------------ */

int verify_archive(const struct command *cmd, const char *dir, const struct pbft_trust *trust);

/* ---- snapshot.c ------------------------------------------------------------------------ */

/* Open a snapshot file for reading; "-" is the standard input. */
int open_snapshot(const struct command *cmd, const char *path, struct pbft_snap_file *f);

/* What the cluster has confirmed. It never confirms the time of saving. */
enum confirmed {
	CONFIRMED_NOTHING,
	CONFIRMED_STATE,
	CONFIRMED_EPOCH,	/* the state, and the epoch in the header */
};

/* What is known about a snapshot, besides what it says itself. */
struct evidence {
	enum confirmed confirmed;
	bool stable;			/* the saved replica has reported that a quorum agrees */
	struct pbft_signers signers;	/* the set is empty if no signature has been checked */
	const struct pbft_rescue *rescue;
};

/* What the operator accepts of a database of etcd. */
struct import_options {
	bool without_auth, ignore_alarm;
};

void print_info(FILE *f, const struct pbft_snap_info *info, const struct evidence *known);
/* Read the whole file, and recompute its digest. With @accepted, also call demand_decisions(). */
int verify_snapshot(const struct command *cmd, const char *path,
		    const struct import_options *accepted, struct pbft_snap_info *info);
int check_signatures(const struct command *cmd, const struct pbft_snap_info *info,
		     struct pbft_trust trust, struct evidence *known);

#define IMPORT_ARGS	"[--without-auth] [--ignore-alarm]"
#define IMPORT_OPTIONS(o) \
	{ .name = "without-auth", .flag = &(o)->without_auth, .claims = 1 }, \
	{ .name = "ignore-alarm", .flag = &(o)->ignore_alarm }

/* Let the reading of @f fail if it needs a decision that is not among the @accepted ones. */
void demand_decisions(struct pbft_snap_file *f, const struct import_options *accepted);
/* If the snapshot is one of etcd, say what is imported, and what is not. */
void describe_import(FILE *f, const struct pbft_snap_info *info);
void print_warning(const char *text);

#endif /* PBFT_TOOLS_PBFTCTL_BACKUP_DATABASE_H */
