// SPDX-License-Identifier: GPL-2.0
/* Locks and checks the files of the stopped replicas, and compares what becomes of them. */
#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "convert.h"
#include "pbftd/config/node_config.h"
#include "store/offline.h"

int pbft_stopped_error(struct pbft_stopped *s, int rc, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(s->why, sizeof(s->why), fmt, ap);
	va_end(ap);
	return rc;
}

void pbft_leave_out(struct pbft_stopped *s)
{
	s->usable = false;
	report_error("warning: %s is left out: %s", s->db, s->why);
}

int pbft_isolated(struct pbft_replay *r, struct pbft_stopped *s,
		  int (*fn)(struct pbft_replay *r, struct pbft_stopped *s, const void *arg),
		  const void *arg)
{
	int status;
	pid_t pid;

	fflush(NULL);
	signal(SIGCHLD, SIG_DFL);
	pid = fork();
	if (!pid) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		status = fn(r, s, arg);
		_exit(!status ? 0 : status == -EUCLEAN ? EUCLEAN : EIO);
	}
	if (pid < 0 || TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
		return pbft_report(-ECHILD, "cannot run a child process: %m");
	if (WIFSIGNALED(status) && !pbft_is_crash_signal(WTERMSIG(status)))
		return pbft_report(-EINTR, "%s: the process that reads the database has ended: %s",
				   s->db, strsignal(WTERMSIG(status)));
	if (WIFSIGNALED(status))
		pbft_stopped_error(s, 0, "the database is damaged: reading it failed");
	else if (WEXITSTATUS(status) != EUCLEAN)
		return status ? pbft_report(-EIO, "%s: %s", s->db, s->why) : 0;
	pbft_leave_out(s);
	return 0;
}

/* ---- opening --------------------------------------------------------------------------- */

static int check_distinct(const char *const *paths, u32 count)
{
	struct stat a, b;

	for (u32 i = 0; i < count; i++) {
		if (!strcmp(paths[i], "-"))
			continue;
		if (stat(paths[i], &a))
			return pbft_report(-ENOENT, "%s: %m; if it is lost, give - in its place",
					   paths[i]);
		if (S_ISDIR(a.st_mode) == i % 2)
			return pbft_report(-EINVAL, "%s is not %s: give each replica's database directory, and then its journal",
					   paths[i], i % 2 ? "a journal" : "a directory");
		if (strlen(paths[i]) >= PATH_MAX - NAME_MAX)
			return pbft_report(-ENAMETOOLONG, "the name of a file is too long");
		for (u32 j = 0; j < i; j++)
			if (!stat(paths[j], &b) && a.st_dev == b.st_dev && a.st_ino == b.st_ino)
				return pbft_report(-EINVAL, "%s is given twice", paths[i]);
	}
	return 0;
}

/* A daemon leaves its lock file behind. A restored database that none has opened lacks it. */
static int lock(const struct pbft_replay *r, struct pbft_stopped *s)
{
	s->lock = open(pbft_path_in(s->db, PBFT_STORE_LOCK).s, O_RDONLY | O_CLOEXEC);
	if (s->lock < 0 && errno != ENOENT)
		return pbft_report(-EACCES, "%s: %m", s->db);
	if (s->lock < 0 && access(pbft_path_in(s->db, "data.mdb").s, F_OK) &&
	    access(pbft_path_in(s->db, PBFT_CONVERTING_FILE).s, F_OK) &&
	    access(pbft_path_in(s->db, PBFT_UNCONVERTED_FILE).s, F_OK))
		return pbft_report(-ENOENT, "%s is not the directory of a database; if that is lost, give - in its place",
				   s->db);
	if (s->lock < 0 || !flock(s->lock, (r->opts.rescue ? LOCK_SH : LOCK_EX) | LOCK_NB))
		return 0;
	if (errno == EWOULDBLOCK)
		return pbft_report(-EBUSY, "%s: a daemon or a tool uses this database: stop the replica first",
				   s->db);
	return pbft_report(-ENOLCK, "%s: cannot lock the database: %m", s->db);
}

/* Return the cluster file of the next epoch if a replica has its certificate, or else NULL. */
static struct pbft_cluster *next_epoch(const struct pbft_replay *r)
{
	const struct pbft_cert_id id = pbft_cert_id(r->cluster, PBFT_CERT_EPOCH);
	struct pbft_cluster *next = NULL;

	for_each_stopped(s, r) {
		struct pbft_cert *cert;

		if (!s->db || next)
			continue;
		cert = pbft_stored_cert(pbft_path_in(s->db, PBFT_MEMBERS_DIR).s, id);
		if (cert && pbft_cert_verify(cert, r->cluster) > 0 &&
		    pbft_cluster_open_text(&next, "the next epoch", cert->text, NULL, 0))
			next = NULL;
		free(cert);
	}
	return next;
}

static int open_cluster(struct pbft_replay *r)
{
	struct pbft_cluster *next;
	char err[1024];

	if (pbft_cluster_open(&r->cluster, r->opts.cluster_file, err, sizeof(err)))
		return pbft_report(-EINVAL, "%s", err);
	while (r->cluster->n_admins && (next = next_epoch(r))) {
		swap(r->cluster, next);
		pbft_cluster_close(next);
	}
	pbft_voters_init(&r->voters, &r->cluster->cfg);
	return 0;
}

static int describe(struct pbft_replay *r, struct pbft_stopped *s, const void *unused)
{
	return pbft_db_describe(s);
}

static int check_database(const struct pbft_replay *r, struct pbft_stopped *s)
{
	const struct pbft_config *cfg = &r->cluster->cfg;
	const struct pbft_db_info *db = &s->info;

	if (db->cluster != cfg->cluster)
		return pbft_report(-EXDEV, "%s: the database belongs to cluster 0x%llx, but %s describes cluster 0x%llx",
				   s->db, (unsigned long long)db->cluster, r->opts.cluster_file,
				   (unsigned long long)cfg->cluster);
	/* Without administrators, only a restore begins an epoch, and that has another log. */
	if (db->epoch > cfg->epoch || (db->epoch < cfg->epoch && !r->cluster->n_admins))
		return pbft_report(-EXDEV, "%s: the database belongs to epoch %u, but %s describes epoch %u",
				   s->db, db->epoch, r->opts.cluster_file, cfg->epoch);
	if (r->opts.service && !pbft_is_command(r->opts.service) &&
	    strcmp(r->opts.service, db->service))
		return pbft_report(-EINVAL, "%s: the database belongs to the service %s, not to %s",
				   s->db, db->service, r->opts.service);
	if (db->epoch == cfg->epoch && db->self < cfg->n)
		s->id = db->self;
	return 0;
}

static int open_database(struct pbft_replay *r, struct pbft_stopped *s)
{
	int rc;

	s->usable = true;
	rc = pbft_isolated(r, s, describe, NULL);
	if (!s->usable)
		s->info = (struct pbft_db_info){ 0 };
	return rc ?: s->usable ? check_database(r, s) : 0;
}

int pbft_replay_open(struct pbft_replay *r, const struct pbft_replay_opts *opts,
		     const char *const *paths, u32 count)
{
	void *shared = mmap(NULL, count * sizeof(*r->replica), PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int rc = 0;

	*r = (struct pbft_replay){ .opts = *opts };
	if (shared == MAP_FAILED)
		return pbft_report(-ENOMEM, "out of memory");
	r->replica = shared;
	for (; r->count < count; r->count++) {
		const char *db = paths[2 * r->count], *journal = paths[2 * r->count + 1];

		r->replica[r->count] = (struct pbft_stopped){
			.db = strcmp(db, "-") ? db : NULL,
			.journal = strcmp(journal, "-") ? journal : NULL,
			.id = PBFT_N_MAX, .lock = -1, .journal_fd = -1,
		};
	}
	rc = check_distinct(paths, 2 * count);
	for_each_stopped(s, r)
		rc = rc ?: s->db ? lock(r, s) : 0;
	rc = rc ?: open_cluster(r);
	for_each_stopped(s, r)
		rc = rc ?: s->db ? open_database(r, s) : 0;
	return rc;
}

void pbft_replay_close(struct pbft_replay *r)
{
	pbft_journals_free(r);
	for_each_stopped(s, r) {
		if (s->work[0])
			pbft_db_remove_copy(s->work);
		if (s->lock >= 0)
			close(s->lock);
	}
	if (r->replica)
		munmap(r->replica, r->count * sizeof(*r->replica));
	pbft_cluster_close(r->cluster);
}

/* ---- comparing the copies -------------------------------------------------------------- */

u64 pbft_reached_by(const struct pbft_replay *r, const struct pbft_replayed *outcome)
{
	u64 set = 0;

	for_each_stopped(s, r)
		if (s->usable && pbft_same_outcome(&s->outcome, outcome))
			set |= pbft_stopped_bit(s);
	return set;
}

const struct pbft_replayed *pbft_decided_outcome(const struct pbft_replay *r)
{
	const struct pbft_replayed *found = NULL;

	for_each_stopped(s, r) {
		if (!s->usable || !pbft_has_survivor(&r->voters, pbft_reached_by(r, &s->outcome)))
			continue;
		if (found && !pbft_same_outcome(found, &s->outcome))
			return NULL;
		found = &s->outcome;
	}
	return found;
}

void pbft_report_outcomes(const struct pbft_replay *r)
{
	char hex[2 * PBFT_DIGEST_LEN + 1];

	for_each_stopped(s, r) {
		if (!s->usable)
			continue;
		pbft_to_hex(hex, s->outcome.root.b, PBFT_DIGEST_LEN);
		report_error("%s leads to the digest %s at batch %llu", s->db, hex,
			     (unsigned long long)s->outcome.head.seq);
	}
}
