// SPDX-License-Identifier: GPL-2.0
#include <dirent.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "database.h"
#include "lib/netlink/control_socket.h"
#include "store/offline.h"
#include "store/state_record.h"

#define POLL_MS		20
#define ASK_INTERVAL	(500 * NSEC_PER_MSEC)

int find_database(struct database *db, const struct command *cmd, const char *name,
		  const char *dir)
{
	const bool path = dir || is_path(name);
	struct stat sb;

	*db = (struct database){ .cmd = cmd, .name = name };
	if (snprintf(db->dir, sizeof(db->dir), "%s", dir ?: database_path(name)) >=
	    (int)sizeof(db->dir) - NAME_MAX)
		return usage_error(cmd, "the name is too long");
	if (!path && access(db->dir, F_OK) && errno == ENOENT && !has_instance(name))
		return replica_absent(cmd, name, NULL);
	if (stat(db->dir, &sb))
		return failed(cmd, "%s: %s%s", db->dir, strerror(errno), path ? "" :
			      errno == EACCES ? "; run this as root" :
			      "; name the database by its path, such as ./db, or by --db");
	if (!S_ISDIR(sb.st_mode))
		return failed(cmd, "%s is not the directory of a database: name the database with --db DIR", db->dir);
	/* A userspace replica has its control socket there, whatever its name. */
	if (dir && is_path(dir) && is_listening(control_path(dir)))
		db->name = dir;
	pbft_store_take_free_pid(db->dir);
	return 0;
}

int open_database(struct database *db, bool checkpoints, struct pbft_store **st)
{
	const struct pbft_store_opts opts = {
		.dir = db->dir, .read_only = true, .no_snapshots = !checkpoints,
	};
	char err[PBFT_ERR_MAX];
	int rc;

	/* There LMDB reads without a lock, and the daemon would overwrite what is being read. */
	if (access(db->dir, W_OK) && errno == EROFS && pbft_store_in_use(db->dir))
		return failed(db->cmd, "%s is mounted read-only, but reading beside its running daemon needs a lock in lock.mdb: mount it writable",
			      db->dir);
	rc = pbft_store_open(st, &opts, err, sizeof(err));
	return rc ? failed(db->cmd, "%s%s", err, rc != -EMEDIUMTYPE ? "" :
			   ". With --rescue FILE, that program saves a snapshot of one replica") : 0;
}

/*
 * Ask the replica for an early checkpoint. Ignore errors, because even an idle cluster
 * reaches its next checkpoint through empty heartbeat batches.
 */
static void force_checkpoint(const struct database *db)
{
	struct pbft_nl *nl;
	char err[512];

	if (pbft_nl_connect(&nl, control_path(db->name), false, err, sizeof(err)))
		return;
	pbft_nl_force_checkpoint(nl, db->name);
	pbft_nl_close(nl);
}

/* Set *@last to the sequence number of the database's newest checkpoint, or to 0. */
static int read_last_checkpoint(struct database *db, u64 *last)
{
	struct pbft_store *st;
	const int rc = open_database(db, true, &st);

	if (rc)
		return rc;
	*last = st->n_snapshots ? st->snapshots[st->n_snapshots - 1]->seq : 0;
	pbft_store_close(st);
	return 0;
}

/* Return when the database was last written, in ns, or 0 if that is unknown. */
static u64 modified_at(const struct database *db)
{
	char path[PATH_MAX + sizeof("/data.mdb")];
	struct stat sb;

	snprintf(path, sizeof(path), "%s/data.mdb", db->dir);
	return stat(path, &sb) ? 0 : sb.st_mtim.tv_sec * NSEC_PER_SEC + sb.st_mtim.tv_nsec;
}

/*
 * Finding the last checkpoint is expensive, because it sorts the whole undo log. So check again
 * only when the file's mtime has changed. The mtime is coarse, so also check once per ASK_INTERVAL.
 */
int await_checkpoint(struct database *db, u64 deadline)
{
	u64 first = 0, last, ask_at = 0, seen = modified_at(db);
	int rc = read_last_checkpoint(db, &first);

	for (last = first; !rc && last == first && pbft_store_in_use(db->dir);) {
		const bool ask = now_ns() >= ask_at;
		const u64 before = seen;

		if (now_ns() >= deadline)
			return EXIT_TIMEOUT;
		if (ask) {
			force_checkpoint(db);
			ask_at = now_ns() + ASK_INTERVAL;
		}
		poll(NULL, 0, POLL_MS);
		seen = modified_at(db);
		if (ask || seen != before)
			rc = read_last_checkpoint(db, &last);
	}
	return rc;
}

/*
 * Get the replica's latest checkpoint. Return 1 if it is stable, 0 if not, or -1 without an answer.
 * A replica whose digest differs from the stable one withdraws it, and fetches the state.
 */
static int ask_checkpoint(const struct database *db, u64 *seq, struct pbft_digest *root)
{
	struct pbft_nl_instance *inst;
	struct pbft_nl *nl;
	char err[512];
	int ret = -1;

	if (pbft_nl_connect(&nl, control_path(db->name), false, err, sizeof(err)))
		return ret;
	if (!pbft_nl_get(nl, db->name, &inst)) {
		*seq = inst->st.checkpoint;
		memcpy(root->b, inst->st.checkpoint_digest, sizeof(root->b));
		ret = *seq == inst->st.stable && !(inst->st.flags & PBFT_F_FETCHING);
		pbft_nl_instance_free(inst);
	}
	pbft_nl_close(nl);
	return ret;
}

int open_confirmed(struct database *db, u64 deadline, struct pbft_store **st,
		   const struct pbft_snapshot **confirmed)
{
	struct pbft_digest root;
	u64 least, seq;
	int stable, rc = read_last_checkpoint(db, &least);

	for (; !rc; poll(NULL, 0, POLL_MS)) {
		const bool late = now_ns() >= deadline || !pbft_store_in_use(db->dir);

		/* A daemon that hangs, or installs a state, must not delay --last-checkpoint. */
		pbft_control_timeout = late ? 1 : pbft_control_timeout;
		stable = least ? ask_checkpoint(db, &seq, &root) : -1;
		if (stable > 0 && seq < least)
			stable = 0;
		if (!stable && !late)
			continue;
		rc = open_database(db, true, st);
		*confirmed = !rc && stable > 0 ? pbft_store_snapshot(*st, seq, &root) : NULL;
		if (rc || *confirmed || late || stable < 0)
			break;
		pbft_store_close(*st);
	}
	return rc;
}

/*
 * Does this cluster keep its membership in the replicated state? It does if the daemon has stored a
 * certificate of the cluster's first start (PBFT_CERT_JOIN) or of its initial membership
 * (PBFT_CERT_BOOTSTRAP).
 */
static bool expects_members(const struct database *db)
{
	char path[PATH_MAX + sizeof(PBFT_MEMBERS_DIR)];
	const struct dirent *e;
	bool found = false;
	DIR *dir;

	snprintf(path, sizeof(path), "%s/" PBFT_MEMBERS_DIR, db->dir);
	dir = opendir(path);
	if (!dir)
		return false;
	while (!found && (e = readdir(dir)))
		found = !strncmp(e->d_name, "joined.", 7) || !strncmp(e->d_name, "founding.", 9);
	closedir(dir);
	return found;
}

int lacks_members(struct database *db, bool *lacks)
{
	struct pbft_session session;
	struct pbft_store *st;
	bool known = true;
	int rc;

	*lacks = false;
	if (!expects_members(db))
		return 0;
	rc = open_database(db, false, &st);
	if (rc)
		return rc;
	if (pbft_store_begin(st) ?: pbft_store_load_session(st, PBFT_SESSION_MEMBERS, &session, &known))
		rc = failed(db->cmd, "%s", st->err);
	*lacks = !known;
	pbft_store_close(st);
	return rc;
}

const char *find_cluster_file(struct database *db)
{
	struct pbft_path *path = &db->cluster_file;
	char err[512];

	*path = pbft_path_in(db->dir, PBFT_MEMBERS_DIR "/cluster.conf");
	if (access(path->s, F_OK))
		*path = pbft_path_in(db->dir, PBFT_USED_CLUSTER_FILE);
	return access(path->s, F_OK) ? pbft_find_cluster(NULL, "", err, sizeof(err)) : path->s;
}
