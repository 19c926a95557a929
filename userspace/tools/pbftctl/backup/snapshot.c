// SPDX-License-Identifier: GPL-2.0
/* pbftctl snapshot, with its actions verify and restore. */
#include <fcntl.h>
#include <inttypes.h>
#include <pbft/client.h>
#include <signal.h>
#include <unistd.h>

#include "database.h"
#include "import/etcd.h"
#include "lib/cli/suggest.h"
#include "lib/util/hex.h"
#include "snapshot/attest.h"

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

void print_info(FILE *f, const struct pbft_snap_info *info, const struct evidence *known)
{
	const enum confirmed confirmed = known->confirmed;
	static const char doubt[] = " (unconfirmed)";
	char id[2 * PBFT_DIGEST_LEN + 1], root[2 * PBFT_DIGEST_LEN + 1];

	progress_end();
	describe_import(f, info);
	if (wants_json) {
		struct json_object *o = info_json(info), *list;

		put_bool(o, "attested", confirmed);
		if (known->stable)
			put_bool(o, "stable", true);
		if (known->signers.set)
			put_signers(o, &known->signers);
		if (confirmed) {
			list = json_object_new_array();
			put_json(o, "unconfirmed", list);
			if (confirmed != CONFIRMED_EPOCH)
				json_object_array_add(list, json_object_new_string("epoch"));
			json_object_array_add(list, json_object_new_string("saved"));
		}
		if (known->rescue)
			put_json(o, "rescue", pbft_rescue_json(known->rescue));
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
	if (known->signers.set)
		print_signers(f, &known->signers);
	if (confirmed)
		fprintf(f, "A correct replica confirms this snapshot, except for what is marked.\n");
	if (known->rescue)
		pbft_rescue_print(f, known->rescue);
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
	const bool is_fixed = c && !c->n_admins;
	const u32 epoch = pbft_snap_state_epoch(info) ?: is_fixed ? c->cfg.epoch : 0;

	*confirmed = epoch && epoch == info->epoch ? CONFIRMED_EPOCH : CONFIRMED_STATE;
	if (info->epoch == epoch || (info->epoch > epoch && !is_fixed))
		return 0;
	return failed(cmd, "the snapshot's header is forged or wrong: it has epoch %u, and the state is of epoch %u",
		      info->epoch, epoch);
}

int check_signatures(const struct command *cmd, const struct pbft_snap_info *info,
		     struct pbft_trust trust, struct evidence *known)
{
	char err[PBFT_ERR_MAX];

	if (pbft_snap_confirm(info, &trust, &known->signers, err))
		return failed(cmd, "%s", err);
	return check_epoch(cmd, NULL, info, &known->confirmed);
}

int verify_snapshot(const struct command *cmd, const char *path,
		    const struct import_options *accepted, struct pbft_snap_info *info)
{
	struct pbft_snap_file f;
	char err[PBFT_ERR_MAX];
	int rc = open_snapshot(cmd, path, &f);

	if (rc)
		return rc;
	if (accepted)
		demand_decisions(&f, accepted);
	progress_begin("verifying");
	rc = pbft_snap_verify(&f, info, err) ? failed(cmd, "%s", err) : 0;
	progress_end();
	close(f.fd);
	return rc;
}

static int check_cluster(const struct command *cmd, const struct pbft_cluster *c,
			 const struct pbft_snap_info *info)
{
	return c->cfg.cluster == info->cluster ? 0 :
	       failed(cmd, "the snapshot belongs to cluster 0x%" PRIx64 ", but the cluster file describes cluster 0x%" PRIx64,
		      info->cluster, c->cfg.cluster);
}

static int attest(const struct command *cmd, const struct pbft_cluster *c, const char *key_path,
		  const struct pbft_snap_info *info, u64 timeout)
{
	struct login l = { .cluster_file = c->path, .key_file = key_path };
	struct pbft_client *client;
	int rc;

	if (check_cluster(cmd, c, info))
		return EXIT_FAILED;
	if (c->cfg.epoch == info->epoch && info->head.seq % c->cfg.k)
		return failed(cmd, "the file is intact, but replicas confirm only checkpoints, and batch %" PRIu64 " is not one: save a running replica, or use --last-checkpoint",
			      info->head.seq);
	if (!login_key(&l) || !login_client(&l, c, NULL, &client))
		return login_failed(cmd, &l);
	rc = ask_cluster(cmd, client, info, timeout);
	pbft_client_close(client);
	return rc;
}

static const char *usual_cluster_file(void)
{
	char err[512];

	return pbft_find_cluster(NULL, "", err, sizeof(err));
}

static void warn_of_unchecked(const struct pbft_snap_info *info)
{
	if (info->etcd.revision)
		print_warning("the file is readable, but it is not checked that its contents are those of your etcd, which no replica can confirm");
	else
		report_error("warning: the file is intact, but unconfirmed: no replica was asked, so it may be forged or of another cluster; add \"-c %s\" to have the cluster confirm it",
			     usual_cluster_file() ?: "CLUSTERFILE");
}

static int run_verify(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, *cluster = NULL, *key = NULL;
	const u64 began = now_ns();
	u64 deadline = began + SNAPSHOT_TIMEOUT;
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &cluster },
		{ .name = "key", .letter = 'k', .value = &key },
		TIMEOUT_OPTION(&deadline),
	};
	struct pbft_snap_info info = { 0 };
	struct evidence known = {};
	struct pbft_cluster c = { 0 };
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &path, 1, 1);
	const bool asks = cluster || key;

	rc = rc ?: (asks ? find_cluster(cmd, &c, cluster) : 0) ?:
	     verify_snapshot(cmd, path, NULL, &info);
	if (!rc && asks && info.etcd.revision)
		rc = failed(cmd, "no cluster can confirm a snapshot of etcd: leave out -c and -k");
	if (!rc && !asks && !info.etcd.revision && usual_cluster_file())
		rc = find_cluster(cmd, &c, NULL);
	if (!rc && c.n_replicas && info.proof.len)
		rc = check_signatures(cmd, &info, pbft_snap_trust(&c, &info), &known);
	else if (!rc && asks)
		rc = attest(cmd, &c, key, &info, deadline - began) ?:
		     check_epoch(cmd, &c, &info, &known.confirmed);
	else if (!rc && c.n_replicas && !pbft_descends_from(&c, &info))
		rc = check_cluster(cmd, &c, &info);
	if (!rc)
		print_info(stdout, &info, &known);
	/* In JSON, the field "attested" says this. */
	if (!rc && !known.confirmed && !wants_json && !fflush(stdout))
		warn_of_unchecked(&info);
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
		{ .name = "unconfirmed", .flag = &o.unconfirmed },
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
		o.time = pbft_cluster_is_founding(&c) ? c.restored.time : 0;
		o.revision = o.revision ?: o.time ? c.restored.revision : 0;
		demand_decisions(&f, &accepted);
		progress_begin("restoring");
		rc = pbft_snap_restore(&f, &o, &info, err) ? failed(cmd, "%s", err) : 0;
		close(f.fd);
	}
	if (!rc)
		print_info(stdout, &info, &(struct evidence){});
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
		.args = "[NAME] FILE [-c FILE] [-k FILE] [--db DIR] [--last-checkpoint] [--stopped] [--timeout SECONDS]",
		.summary = "Write the state to FILE, signed by a quorum; - is the standard output.",
		.help =
		"Without NAME it runs anywhere, as a client that may read all keys. The file has\n"
		"every write that was acknowledged before, although replicas are down or lie.\n"
		"  -c, --cluster FILE  the cluster file\n"
		"  -k, --key FILE      the private key of the client\n"
		"  --timeout SECONDS   exit with status 3 after this time, but only when\n"
		"                      each voter has been asked; default 60\n"
		"With NAME it runs on that replica's machine, and saves its next checkpoint.\n"
		"  --db DIR            the database, if NAME is an instance and not a systemd service\n"
		"  --last-checkpoint   save the last checkpoint instead, without waiting\n"
		"  --stopped           save a replica that does not run, with all that its database\n"
		"                      and its journal have. The file is unsigned, and may lack\n"
		"                      acknowledged writes; pbft-convert --rescue combines several.\n",
		.run = run_save,
	}, {
		.name = "snapshot verify",
		.args = "FILE [-c CLUSTERFILE] [-k FILE] [--timeout SECONDS]",
		.summary = "Recompute a snapshot's digest, and describe it.",
		.help =
		"The signatures are checked if there is a cluster file. A file without any may be\n"
		"forged; with -c or -k, the cluster is asked whether a correct replica confirms it.\n"
		"  -c, --cluster FILE  the cluster file of the cluster that the snapshot came\n"
		"                      from\n"
		"  -k, --key FILE      the private key of a client\n"
		"  --timeout SECONDS   exit with status 3 if the cluster does not answer within\n"
		"                      this time; default 60\n",
		.run = run_verify,
	}, {
		.name = "snapshot restore",
		.args = "FILE [-c CLUSTERFILE] --db DIR [--new-client CLIENT]... [--after-revision N] [--unconfirmed] " IMPORT_ARGS,
		.summary = "Create the database of a replica of a new cluster.",
		.help =
		"Restore every replica from the same snapshot, with the same options.\n"
		"  -c, --cluster FILE   the new cluster file; must have a different Id or a\n"
		"                       later Epoch\n"
		"  --db DIR             a new or empty directory\n"
		"  --new-client CLIENT  serve this client although the saved cluster did not\n"
		"  --after-revision N   begin above revision N, whatever the clocks say\n"
		"  --unconfirmed        restore a file that no quorum of the old cluster has signed\n"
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
	"  save FILE                              write the cluster's state to FILE\n"
	"  save NAME FILE                         the same, on a replica's machine\n"
	"  verify FILE [-c CLUSTERFILE -k FILE]   check FILE, and describe it\n"
	"  restore FILE -c CLUSTERFILE --db DIR   prepare a replica of a new cluster\n"
	"A restore needs --unconfirmed for a file that no quorum has signed.\n"
	"Run `pbftctl snapshot ACTION --help` for the options of each action.\n",
	.run = run,
};
