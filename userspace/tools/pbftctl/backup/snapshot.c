// SPDX-License-Identifier: GPL-2.0
/* pbftctl snapshot save, verify and restore. */
#include <fcntl.h>
#include <inttypes.h>
#include <pbft/client.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "database.h"
#include "import/etcd.h"
#include "lib/cli/suggest.h"
#include "lib/util/hex.h"
#include "snapshot/attest.h"
#include "store/files/reader_guard.h"
#include "store/offline.h"

#define TIMEOUT	(60 * NSEC_PER_SEC)
#define NICE	10	/* added to our nice value, so that a running replica has priority */

int open_snapshot(const struct command *cmd, const char *path, struct pbft_snap_file *f)
{
	const bool input = !strcmp(path, "-");
	u8 start[32] = { 0 };
	const char *wrong;

	*f = (struct pbft_snap_file){
		.fd = input ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC),
		.name = input ? "the standard input" : path, .progress = progress_record,
	};
	if (f->fd < 0)
		return failed(cmd, "%s: %s", f->name, strerror(errno));
	if (pread(f->fd, start, sizeof(start), 0) > 0 && pbft_snap_is_etcd(start, sizeof(start)))
		f->import = pbft_etcd_import;
	if (read(f->fd, start, 0) && errno == EISDIR)
		wrong = "Is a directory; in the data directory of a stopped etcd, take member/snap/db";
	else if (!memcmp(start, "\x1f\x8b", 2) || !memcmp(start, "PK\3\4", 4))
		wrong = "this is not a snapshot file, but compressed: unpack it with gunzip or unzip";
	else
		return 0;
	close(f->fd);
	f->fd = -1;
	return failed(cmd, "%s: %s", f->name, wrong);
}

void demand_decisions(struct pbft_snap_file *f, const struct import_options *accepted)
{
	f->refuses_auth = !accepted->without_auth;
	f->refuses_alarm = !accepted->ignore_alarm;
}

void describe_import(FILE *f, const struct pbft_snap_info *info)
{
	if (info->etcd.revision && !info->etcd.has_checksum)
		print_warning("the file lacks the checksum that etcdctl snapshot save appends, so damaged or lost keys may go unnoticed");
	if (info->etcd.is_corrupt)
		print_warning("etcd has the alarm CORRUPT, so the data may be wrong; an import needs --ignore-alarm");
	if (info->etcd.has_auth)
		print_warning("etcd's authentication ends with the move, because a gateway checks no passwords; an import needs --without-auth");
	if (info->etcd.users_and_roles)
		print_warning("etcd's users and roles are not imported: every client of a gateway has the role of that gateway's key");
	if (info->etcd.revision && !wants_json)
		fprintf(f, "The file has etcd's revision %" PRIu64 ", with %" PRIu64 " keys and %" PRIu64 " leases; the history is left out.\n",
			info->etcd.revision, info->etcd.keys, info->etcd.leases);
}

void print_warning(const char *text)
{
	report_error("warning: %s", text);
}

static struct json_object *info_json(const struct pbft_snap_info *info)
{
	struct json_object *o = json_object_new_object();
	char hex[2 * PBFT_DIGEST_LEN + 1];

	pbft_to_hex(hex, info->id.b, PBFT_DIGEST_LEN);
	put_string(o, "id", hex);
	put_string(o, "service", info->service);
	snprintf(hex, sizeof(hex), "0x%016" PRIx64, info->cluster);
	put_string(o, "cluster", hex);
	put_u64(o, "epoch", info->epoch);
	put_u64(o, "batch", info->head.seq);
	put_u64(o, "records", info->pairs);
	put_u64(o, "bytes", info->bytes);
	put_u64(o, "time", info->head.time);
	put_u64(o, "saved", info->saved);
	pbft_to_hex(hex, info->root.b, PBFT_DIGEST_LEN);
	put_string(o, "digest", hex);
	if (info->etcd.revision) {
		put_u64(o, "etcd_revision", info->etcd.revision);
		put_u64(o, "etcd_keys", info->etcd.keys);
		put_u64(o, "etcd_leases", info->etcd.leases);
	}
	return o;
}

/* What the cluster has confirmed. It never confirms the time of saving. */
enum confirmed {
	CONFIRMED_NOTHING,
	CONFIRMED_STATE,
	CONFIRMED_EPOCH,	/* the state, and the epoch in the header */
};

static void print_info(FILE *f, const struct pbft_snap_info *info, enum confirmed confirmed,
		       bool stable, const struct pbft_rescue *rescue)
{
	static const char doubt[] = " (unconfirmed)";
	char id[2 * PBFT_DIGEST_LEN + 1], root[2 * PBFT_DIGEST_LEN + 1];

	progress_end();
	describe_import(f, info);
	if (wants_json) {
		struct json_object *o = info_json(info), *list;

		put_bool(o, "attested", confirmed);
		if (stable)
			put_bool(o, "stable", true);
		if (confirmed) {
			list = json_object_new_array();
			put_json(o, "unconfirmed", list);
			if (confirmed != CONFIRMED_EPOCH)
				json_object_array_add(list, json_object_new_string("epoch"));
			json_object_array_add(list, json_object_new_string("saved"));
		}
		if (rescue)
			put_json(o, "rescue", pbft_rescue_json(rescue));
		/* Print to @f, because the standard output may carry the snapshot itself. */
		fprint_json(f, o);
		return;
	}
	pbft_to_hex(id, info->id.b, PBFT_DIGEST_LEN);
	pbft_to_hex(root, info->root.b, PBFT_DIGEST_LEN);
	fprintf(f, "snapshot %s\nservice  %s\ncluster  0x%016" PRIx64 ", epoch %u%s\n", id,
		info->service, info->cluster, info->epoch, confirmed == CONFIRMED_STATE ? doubt : "");
	fprintf(f, "batch    %" PRIu64 "\nsize     %" PRIu64 " bytes in %" PRIu64 " records\n",
		info->head.seq, info->bytes, info->pairs);
	fprintf(f, "time     %s\n", info->head.time ? timestamp_text(info->head.time).s : "none");
	fprintf(f, "saved    %s%s\ndigest   %s\n", timestamp_text(info->saved).s,
		confirmed ? doubt : "", root);
	if (confirmed)
		fprintf(f, "A correct replica confirms this snapshot, except for what is marked.\n");
	if (rescue)
		pbft_rescue_print(f, rescue);
}

/* ---- save ------------------------------------------------------------------------------ */

static void print_saved(const struct pbft_snap_output *out, const struct pbft_snap_info *info,
			bool stable, const struct pbft_rescue *rescue)
{
	print_info(out->file.path ? stdout : stderr, info, CONFIRMED_NOTHING, stable, rescue);
	if (!stable && !(wants_json && !out->file.path))
		print_warning("the state matches this replica's own digests, but it is not known whether a quorum has confirmed it; only a running replica of a working cluster can tell");
}

static int write_snapshot(struct database *db, struct pbft_store *st, bool checkpoint,
			  const struct pbft_snapshot *confirmed, struct pbft_snap_output *out)
{
	struct pbft_snap_info info;
	char err[PBFT_ERR_MAX];
	int rc;

	if (checkpoint && !st->n_snapshots)
		return failed(db->cmd, "%s: the database has no checkpoint: stop the replica, and save its last state",
			      db->dir);
	rc = pbft_reader_guard_begin(db->dir);
	if (rc)
		return failed(db->cmd, "cannot start a process: %s", strerror(-rc));
	progress_begin("saving");
	rc = pbft_snap_save(st, confirmed ?: checkpoint ? st->snapshots[st->n_snapshots - 1] : NULL,
			    &out->to, &info, err) ?: pbft_snap_output_commit(out, err);
	pbft_reader_guard_end();
	if (rc)
		return failed(db->cmd, "%s", err);
	print_saved(out, &info, confirmed, NULL);
	return 0;
}

static int save_with_journal(struct database *db, struct pbft_snap_output *out)
{
	struct pbft_replay r = { 0 };
	struct pbft_rescue rescue;
	const int rc = rescue_replica(db, out, &r, &rescue);

	if (!rc)
		print_saved(out, &rescue.info, false, &rescue);
	pbft_replay_close(&r);
	return rc;
}

static int save(struct database *db, struct pbft_snap_output *out, bool last, u64 deadline)
{
	const struct pbft_snapshot *confirmed = NULL;
	struct pbft_store *st;
	bool running, early, ahead = false;
	int rc;

	progress_begin("waiting for a checkpoint");
	do {
		rc = lacks_members(db, &early);
		running = !last && pbft_store_in_use(db->dir);
		rc = rc ?: running ? await_checkpoint(db, deadline) : 0;
	} while (!rc && early && running);
	progress_end();
	if (rc == EXIT_TIMEOUT)
		failed(db->cmd, "%s: timeout; the replica reaches no new checkpoint. If the cluster has lost its quorum for good, stop all replicas, and give their files to pbft-convert --rescue. Otherwise save another replica, or use --last-checkpoint",
		       db->dir);
	running = pbft_store_in_use(db->dir);
	rc = rc ?: running ? open_confirmed(db, last ? 0 : deadline, &st, &confirmed) :
			     open_database(db, last, &st);
	if (rc)
		return rc;
	rc = running || last ? 0 : read_journal(db, st, &ahead);
	if (rc || ahead) {
		pbft_store_close(st);
		return rc ?: save_with_journal(db, out);
	}
	if (early)
		print_warning("the cluster's membership is not in the replicated state yet, so the snapshot does not list its clients");
	if (running)
		setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICE);
	rc = write_snapshot(db, st, running || last, confirmed, out);
	pbft_store_close(st);
	return rc;
}

static int run_save(const struct command *cmd, int argc, char **argv)
{
	const char *pos[2] = { 0 }, *dir = NULL;
	u64 deadline = now_ns() + TIMEOUT;
	bool last = false;
	const struct opt opts[] = {
		{ .name = "db", .value = &dir },
		{ .name = "last-checkpoint", .flag = &last },
		TIMEOUT_OPTION(&deadline),
	};
	struct pbft_snap_output out;
	char err[PBFT_ERR_MAX];
	struct database db;
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), pos, 1, 2);

	if (!rc && !pos[1])
		return usage_error(cmd, "this command runs on a replica's machine, and takes that replica's name before the file: run \"pbftctl snapshot save r FILE\" there, or \"ssh MACHINE pbftctl snapshot save r - >FILE\"");
	rc = rc ?: find_database(&db, cmd, pos[0], dir);
	if (rc)
		return rc;
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	if (!strcmp(pos[1], "-") && !protect_output(OUTPUT_DATA))
		return EXIT_FAILED;
	rc = pbft_snap_output_open(&out, pos[1], err);
	out.to.progress = progress_record;
	if (rc)
		rc = failed(cmd, "%s", err);
	else if (isatty(out.file.fd))
		rc = usage_error(cmd, "a snapshot is binary, and is not written to a terminal");
	else
		rc = save(&db, &out, last, deadline);
	pbft_snap_output_close(&out);
	return rc;
}

/* ---- verify ---------------------------------------------------------------------------- */

static int ask_cluster(const struct command *cmd, struct pbft_client *client,
		       const struct pbft_snap_info *info, u64 timeout)
{
	const struct pbft_attest_op op = pbft_attest_op(info->head.seq, &info->id);
	void *result = NULL;
	u8 status;
	u32 len;
	int rc = pbft_client_call(client, &op, sizeof(op), timeout, &status, &result, &len);

	if (rc)
		failed(cmd, "the file is intact, but the request to have the cluster confirm it has failed: %s",
		       pbft_client_explain(client, rc));
	else if (len != sizeof(op) || memcmp(result, &op, len))
		rc = failed(cmd, "the file is intact, but the cluster does not confirm it: the state is forged or wrong, or the replicas no longer remember batch %" PRIu64,
			    info->head.seq);
	free(result);
	return rc == -ETIMEDOUT ? EXIT_TIMEOUT : rc ? EXIT_FAILED : 0;
}

/*
 * The cluster has confirmed the state. Compare the header with the epoch of that state, which is
 * that of the cluster file if the members are fixed. A database enters an epoch before its state
 * does, so with administrators the header may be ahead.
 */
static int check_epoch(const struct command *cmd, const struct pbft_cluster *c,
		       const struct pbft_snap_info *info, enum confirmed *confirmed)
{
	const u32 epoch = pbft_snap_state_epoch(info) ?: c->n_admins ? 0 : c->cfg.epoch;

	*confirmed = epoch && epoch == info->epoch ? CONFIRMED_EPOCH : CONFIRMED_STATE;
	if (info->epoch == epoch || (info->epoch > epoch && c->n_admins))
		return 0;
	return failed(cmd, "the snapshot's header is forged or wrong: it has epoch %u, and the state is of epoch %u",
		      info->epoch, epoch);
}

static int attest(const struct command *cmd, const struct pbft_cluster *c, const char *key_path,
		  const struct pbft_snap_info *info, u64 timeout)
{
	struct login l = { .cluster_file = c->path, .key_file = key_path };
	struct pbft_client *client;
	int rc;

	if (c->cfg.cluster != info->cluster)
		return failed(cmd, "the snapshot belongs to cluster 0x%" PRIx64 ", but the cluster file describes cluster 0x%" PRIx64,
			      info->cluster, c->cfg.cluster);
	if (c->cfg.epoch == info->epoch && info->head.seq % c->cfg.k)
		return failed(cmd, "the file is intact, but replicas confirm only checkpoints, and batch %" PRIu64 " is not one: save a running replica, or use --last-checkpoint",
			      info->head.seq);
	if (!login_key(&l) || !login_client(&l, c, NULL, &client))
		return login_failed(cmd, &l);
	rc = ask_cluster(cmd, client, info, timeout);
	pbft_client_close(client);
	return rc;
}

static void warn_of_unchecked(const struct pbft_snap_file *f)
{
	char err[512];

	if (f->import)
		print_warning("the file is readable, but it is not checked that its contents are those of your etcd, which no replica can confirm");
	else
		report_error("warning: the file is intact, but unconfirmed: no replica was asked, so it may be forged or of another cluster; add \"-c %s\" to have the cluster confirm it",
			     pbft_find_cluster(NULL, "", err, sizeof(err)) ?: "CLUSTERFILE");
}

static int run_verify(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, *cluster = NULL, *key = NULL;
	const u64 began = now_ns();
	u64 deadline = began + TIMEOUT;
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &cluster },
		{ .name = "key", .letter = 'k', .value = &key },
		TIMEOUT_OPTION(&deadline),
	};
	struct pbft_snap_info info = { 0 };
	enum confirmed confirmed = CONFIRMED_NOTHING;
	struct pbft_cluster c = { 0 };
	struct pbft_snap_file f;
	char err[PBFT_ERR_MAX];
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &path, 1, 1);

	if (!rc && (cluster || key))
		rc = find_cluster(cmd, &c, cluster);
	rc = rc ?: open_snapshot(cmd, path, &f);
	if (!rc) {
		progress_begin("verifying");
		rc = pbft_snap_verify(&f, &info, err) ? failed(cmd, "%s", err) : 0;
		close(f.fd);
	}
	if (!rc && (cluster || key) && f.import)
		rc = failed(cmd, "no cluster can confirm a snapshot of etcd: leave out -c and -k");
	if (!rc && (cluster || key))
		rc = attest(cmd, &c, key, &info, deadline - began) ?:
		     check_epoch(cmd, &c, &info, &confirmed);
	if (!rc)
		print_info(stdout, &info, confirmed, false, NULL);
	/* In JSON, the field "attested" says this. */
	if (!rc && !confirmed && !wants_json && !fflush(stdout))
		warn_of_unchecked(&f);
	pbft_snap_info_free(&info);
	pbft_cluster_free(&c);
	return rc;
}

/* ---- restore --------------------------------------------------------------------------- */

static int parse_clients(const struct command *cmd, const struct pbft_cluster *c,
			 const struct values *given, u32 *ids)
{
	u64 id;

	for (int i = 0; i < given->count; i++) {
		const char *word = given->v[i];

		if (parse_value(&id, word, NUMBER(0, PBFT_CLIENT_ID_MAX)) && find_client(cmd, c, word, &id))
			return EXIT_USAGE;
		ids[i] = id;
	}
	return 0;
}

static int run_restore(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, *cluster = NULL;
	struct pbft_cluster c = { 0 };
	struct values clients = { 0 };
	u32 ids[VALUES_MAX];
	struct import_options accepted = { 0 };
	struct pbft_restore_opts o = { .cluster = &c, .new_clients = ids, .warn = print_warning };
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &cluster },
		{ .name = "db", .value = &o.dir },
		{ .name = "new-client", .values = &clients },
		{ .name = "after-revision", .number = &o.revision,
		  .range = NUMBER(1, PBFT_ORIGIN_REVISION_MAX) },
		IMPORT_OPTIONS(&accepted),
	};
	struct pbft_snap_info info = { 0 };
	struct pbft_snap_file f;
	char err[PBFT_ERR_MAX];
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &path, 1, 1);

	if (!rc && !o.dir)
		rc = usage_error(cmd, "--db is missing: give the directory of the new database; \"pbftctl init MACHINE... --from FILE\" restores a whole cluster");
	o.n_new_clients = clients.count;
	signal(SIGXFSZ, SIG_IGN);
	rc = rc ?: find_cluster(cmd, &c, cluster);
	if (!rc && !c.has_encrypt)
		rc = failed(cmd, "the cluster file " PBFT_LACKS_ENCRYPT);
	rc = rc ?: parse_clients(cmd, &c, &clients, ids) ?: open_snapshot(cmd, path, &f);
	if (!rc) {
		demand_decisions(&f, &accepted);
		progress_begin("restoring");
		rc = pbft_snap_restore(&f, &o, &info, err) ? failed(cmd, "%s", err) : 0;
		close(f.fd);
	}
	if (!rc)
		print_info(stdout, &info, CONFIRMED_NOTHING, false, NULL);
	if (!rc && !wants_json)
		printf("Restored to %s. Start each replica once with --genesis and a new journal.\n",
		       o.dir);
	pbft_snap_info_free(&info);
	pbft_cluster_free(&c);
	return rc;
}

static const struct command actions[] = {
	{
		.name = "snapshot save",
		.args = "NAME FILE [--db DIR] [--last-checkpoint] [--timeout SECONDS]",
		.summary = "Write a replica's state to FILE; - is the standard output.",
		.help =
		"For a running replica, saves the next checkpoint, which includes everything\n"
		"executed so far. For a stopped replica, saves all that its database and its\n"
		"journal have. Warns if no quorum has confirmed the saved state in time.\n"
		"One stopped replica may lack acknowledged writes; pbft-convert --rescue combines\n"
		"the files of several.\n"
		"  --db DIR           the database, if NAME is an instance and not a systemd service\n"
		"  --last-checkpoint  save the last checkpoint instead, without waiting\n"
		"  --timeout SECONDS  exit with status 3 if the checkpoint is not reached\n"
		"                     within this time; default 60\n",
		.run = run_save,
	}, {
		.name = "snapshot verify",
		.args = "FILE [-c CLUSTERFILE] [-k FILE] [--timeout SECONDS]",
		.summary = "Recompute a snapshot's digest, and describe it.",
		.help =
		"With -c or -k, also ask the cluster whether a correct replica confirms it.\n"
		"Without them a forged file passes too, whatever PBFT_CLUSTER and PBFT_KEY say.\n"
		"  -c, --cluster FILE  the cluster file of the cluster that the snapshot came\n"
		"                      from\n"
		"  -k, --key FILE      the private key of a client\n"
		"  --timeout SECONDS   exit with status 3 if the cluster does not answer within\n"
		"                      this time; default 60\n",
		.run = run_verify,
	}, {
		.name = "snapshot restore",
		.args = "FILE [-c CLUSTERFILE] --db DIR [--new-client CLIENT]... [--after-revision N] " IMPORT_ARGS,
		.summary = "Create the database of a replica of a new cluster.",
		.help =
		"Restore every replica from the same snapshot, with the same options.\n"
		"  -c, --cluster FILE   the new cluster file; must have a different Id or a\n"
		"                       later Epoch\n"
		"  --db DIR             a new or empty directory\n"
		"  --new-client CLIENT  serve this client although the saved cluster did not\n"
		"  --after-revision N   begin above revision N, whatever the clocks say\n"
		"  --without-auth       import an etcd although its authentication is lost\n"
		"  --ignore-alarm       import an etcd although it has the alarm CORRUPT\n",
		.run = run_restore,
	},
};

static int run(const struct command *cmd, int argc, char **argv)
{
	struct suggestion s = { .typed = argv[1] };
	const char *action = NULL;

	for (u32 i = 0; argc > 1 && i < ARRAY_SIZE(actions); i++) {
		suggest(&s, strchr(actions[i].name, ' ') + 1);
		if (strcmp(argv[1], strchr(actions[i].name, ' ') + 1))
			continue;
		set_error_command(&actions[i]);
		return actions[i].run(&actions[i], argc - 1, argv + 1);
	}
	return parse_args(cmd, min(argc, 2), argv, NULL, 0, &action, 1, 1) ?:
	       usage_error(cmd, "unknown action \"%s\"%s: use save, verify or restore", action,
			   did_you_mean(&s));
}

const struct command cmd_snapshot = {
	.name = "snapshot",
	.args = "save|verify|restore ...",
	.summary = "Back up the state of any service, and restore it.",
	.help =
	"  save NAME FILE                         write a replica's state to FILE\n"
	"  verify FILE [-c CLUSTERFILE -k FILE]   check FILE, and describe it\n"
	"  restore FILE -c CLUSTERFILE --db DIR   prepare a replica of a new cluster\n"
	"Run `pbftctl snapshot ACTION --help` for the options of each action.\n",
	.run = run,
};
