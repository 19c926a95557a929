// SPDX-License-Identifier: GPL-2.0
/* pbftctl snapshot save, and its form that runs on a replica's machine. */
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "database.h"
#include "libpbft/ledger/priv.h"
#include "store/files/reader_guard.h"
#include "store/members_record.h"
#include "store/offline.h"

#define NICE	10	/* added to our nice value, so that a running replica has priority */

struct saving {
	struct database db;
	struct pbft_snap_output out;
	bool last, stopped;	/* the options */
	u64 deadline;
	struct pbft_snap_info info;
	struct evidence known;
};

int append_proof(const struct command *cmd, int fd, struct pbft_snap_info *info, struct span note,
		 struct span chain)
{
	const int rc = buf_add(&info->proof, note.s, note.len) ?: buf_add(&info->proof, chain.s, chain.len) ?:
		       pbft_write_all(fd, info->proof.data, info->proof.len);

	return rc ? failed(cmd, "the snapshot cannot be written: %s", strerror(-rc)) : 0;
}

static int read_chain(struct database *db, struct buf *text)
{
	struct pbft_result piece = { .len = 1 };
	struct pbft_store *st;
	int rc = open_database(db, false, &st);

	if (rc)
		return rc;
	rc = pbft_store_begin(st);
	for (u32 number = 0; !rc && piece.len; number++)
		rc = pbft_store_get_rosters(st, number, &piece) ?: buf_add(text, piece.data, piece.len);
	rc = rc ? failed(db->cmd, "%s", rc == -ENOMEM ? "out of memory" : st->err) : 0;
	pbft_store_close(st);
	return rc;
}

/* Return 0, an exit status, or -EAGAIN with a message in @why. */
static int sign_with_chain(struct saving *s, struct span text, char *why)
{
	const struct pbft_statement id = { PBFT_STATES_SNAPSHOT, s->info.head.seq, s->info.id };
	const struct command *cmd = s->db.cmd;
	struct pbft_chain chain = {};
	struct pbft_cluster c = {};
	struct buf note = {};
	int rc = find_cluster(cmd, &c, find_cluster_file(&s->db));
	const struct pbft_trust trust = { .file = &c };

	if (!rc)
		resolve_cluster(cmd, &c);
	rc = rc ?: pbft_chain_read(&chain, text, &trust, why) ?:
	     pbft_statement_collect(&note, &id, &chain, &c, NSEC_PER_SEC, why) ?:
	     append_proof(cmd, s->out.to.fd, &s->info, span_of(&note), text) ?:
	     check_signatures(cmd, &s->info, trust, &s->known);
	if (rc < 0 && rc != -EAGAIN)
		rc = failed(cmd, "the snapshot cannot be signed: %s", rc == -ENOMEM ? "out of memory" : why);
	pbft_cluster_free(&c);
	pbft_chain_free(&chain);
	buf_free(&note);
	return rc;
}

/* Each attempt reads the chain and the cluster file again, because an epoch may end meanwhile. */
static int sign(struct saving *s, u64 timeout)
{
	const u64 deadline = now_ns() + (s->last ? 0 : timeout);
	char why[PBFT_PROOF_WHY_MAX];
	int rc;

	do {
		struct buf text = {};

		rc = read_chain(&s->db, &text) ?: text.len ? sign_with_chain(s, span_of(&text), why) : 0;
		buf_free(&text);
	} while (rc == -EAGAIN && now_ns() < deadline && !usleep(20000));
	if (rc != -EAGAIN || s->last)
		return max(rc, 0);
	failed(s->db.cmd, "timeout; the state may be wrong, because %s", why);
	return EXIT_TIMEOUT;
}

static void print_saved(const struct saving *s, const struct pbft_snap_info *info)
{
	print_info(s->out.file.path ? stdout : stderr, info, &s->known);
	if (s->known.confirmed || (wants_json && !s->out.file.path))
		return;
	print_warning(s->known.stable ? "the file has no signatures, so a restore needs --unconfirmed" :
		      "the state matches this replica's own digests, but it is not known whether a quorum has confirmed it; only a running replica of a working cluster can tell");
}

static int write_snapshot(struct saving *s, struct pbft_store *st, bool checkpoint,
			  const struct pbft_snapshot *confirmed)
{
	char err[PBFT_ERR_MAX];
	int rc;

	if (checkpoint && !st->n_snapshots)
		return failed(s->db.cmd, "%s: the database has no checkpoint: stop the replica, and save its last state with --stopped",
			      s->db.dir);
	rc = pbft_reader_guard_begin(s->db.dir);
	if (rc)
		return failed(s->db.cmd, "cannot start a process: %s", strerror(-rc));
	progress_begin("saving");
	rc = pbft_snap_save(st, confirmed ?: checkpoint ? st->snapshots[st->n_snapshots - 1] : NULL,
			    &s->out.to, &s->info, err);
	pbft_reader_guard_end();
	s->known.stable = confirmed;
	return rc ? failed(s->db.cmd, "%s", err) : 0;
}

static int save_with_journal(struct saving *s)
{
	struct pbft_replay r = { 0 };
	struct pbft_rescue rescue;
	const int rc = rescue_replica(&s->db, &s->out, &r, &rescue);

	s->known.rescue = &rescue;
	if (!rc)
		print_saved(s, &rescue.info);
	s->known.rescue = NULL;
	pbft_replay_close(&r);
	return rc;
}

/* Set *@early if the state lacks the members. */
static int await_state(struct saving *s, bool *early)
{
	struct database *db = &s->db;
	bool running;
	int rc;

	progress_begin("waiting for a checkpoint");
	do {
		rc = lacks_members(db, early);
		running = !s->last && pbft_store_in_use(db->dir);
		rc = rc ?: running ? await_checkpoint(db, s->deadline) : 0;
	} while (!rc && *early && running);
	progress_end();
	if (rc == EXIT_TIMEOUT)
		failed(db->cmd, "%s: timeout; the replica reaches no new checkpoint. If the cluster has lost its quorum for good, stop all replicas, and give their files to pbft-convert --rescue. Otherwise save another replica, or use --last-checkpoint",
		       db->dir);
	return rc;
}

static int save(struct saving *s)
{
	const u64 timeout = s->deadline - min(s->deadline, now_ns());
	const struct pbft_snapshot *confirmed = NULL;
	struct database *db = &s->db;
	bool early, ahead = false;
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;
	int rc = await_state(s, &early);
	const bool running = pbft_store_in_use(db->dir);

	rc = rc ?: running ? open_confirmed(db, s->last ? 0 : s->deadline, &st, &confirmed) :
			     open_database(db, s->last, &st);
	if (rc)
		return rc;
	if (!running && !s->stopped)
		rc = failed(db->cmd, "%s: the replica does not run, so its state may be old: \"pbftctl snapshot save FILE\" saves that of the cluster; to save this one all the same, give --stopped",
			    db->dir);
	rc = rc ?: running || s->last ? 0 : read_journal(db, st, &ahead);
	if (rc || ahead) {
		pbft_store_close(st);
		return rc ?: save_with_journal(s);
	}
	if (early)
		print_warning("the cluster's membership is not in the replicated state yet, so the snapshot does not list its clients");
	if (running)
		setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICE);
	rc = write_snapshot(s, st, running || s->last, confirmed);
	pbft_store_close(st);
	rc = rc ?: running ? sign(s, timeout) : 0;
	if (!rc && pbft_snap_output_commit(&s->out, err))
		rc = failed(db->cmd, "%s", err);
	if (!rc)
		print_saved(s, &s->info);
	return rc;
}

int run_save(const struct command *cmd, int argc, char **argv)
{
	struct saving s = { .deadline = now_ns() + SNAPSHOT_TIMEOUT };
	const char *pos[2] = { 0 }, *dir = NULL, *path;
	struct login l = {};
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &l.cluster_file },
		{ .name = "key", .letter = 'k', .value = &l.key_file },
		{ .name = "db", .value = &dir },
		{ .name = "last-checkpoint", .flag = &s.last },
		{ .name = "stopped", .flag = &s.stopped },
		TIMEOUT_OPTION(&s.deadline),
	};
	char err[PBFT_ERR_MAX];
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), pos, 1, 2);

	if (!rc && !pos[1] && (dir || s.last || s.stopped))
		return usage_error(cmd, "--db, --last-checkpoint and --stopped need a replica's name before the file, as in \"pbftctl snapshot save r FILE\"");
	if (!rc && !pos[1] && !strcmp(pos[0], "r"))
		return usage_error(cmd, "the file is missing after the replica's name; a file of that name is ./r");
	if (!rc && pos[1] && (l.cluster_file || l.key_file))
		return usage_error(cmd, "-c and -k do not go with a replica's name: name only the file");
	rc = rc ?: pos[1] ? find_database(&s.db, cmd, pos[0], dir) : 0;
	if (rc)
		return rc;
	path = pos[1] ?: pos[0];
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	if (!strcmp(path, "-") && !protect_output(OUTPUT_DATA))
		return EXIT_FAILED;
	rc = pbft_snap_output_open(&s.out, path, err);
	s.out.to.progress = progress_record;
	if (rc)
		rc = failed(cmd, "%s", err);
	else if (isatty(s.out.file.fd))
		rc = usage_error(cmd, "a snapshot is binary, and is not written to a terminal");
	else
		rc = pos[1] ? save(&s) : download_snapshot(cmd, &l, &s.out, s.deadline);
	pbft_snap_output_close(&s.out);
	pbft_snap_info_free(&s.info);
	return rc;
}
