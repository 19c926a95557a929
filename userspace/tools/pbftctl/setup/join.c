// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl join: installs a bundle (a file with a machine's key and the cluster file, see bundle.h),
 * and starts the replica as a systemd service.
 *
 * The bundle may have been used already, so this command cannot know whether the replica has voted
 * before. The daemon finds that out from the other voters (pbftd/first_start.h).
 *
 * Every step keeps what an earlier join has left, so the command can be repeated after an error.
 */
#include <signal.h>
#include <spawn.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "join.h"
#include "lib/crypto/key_file.h"
#include "lib/certificate/certificate.h"
#include "lib/util/default_paths.h"
#include "lib/util/hex.h"
#include "tools/pbftctl/backup/database.h"

#define UNIT_DIR	"/etc/systemd/system"
#define CLIENTS_DIR	"clients"
#define NAME_CHARS	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define SERVICE_FILE	"service"	/* the bundle's options for the service, for a start without it */

static int chown_to_daemon(const struct join *j, const char *path)
{
	return j->uid != (uid_t)-1 && lchown(path, j->uid, j->gid) ? os_failed(j, path, errno) : 0;
}

static int make_dir(const struct join *j, const char *path, mode_t mode)
{
	int rc;

	if (mkdir(path, mode))
		return errno == EEXIST ? 0 : os_failed(j, path, errno);
	rc = chmod(path, mode) ? -errno : pbft_file_sync_name(path);
	return rc ? os_failed(j, path, -rc) : 0;
}

static int put_file(const struct join *j, const char *path, const char *text, mode_t mode)
{
	int rc = pbft_file_replace(path, text, strlen(text));

	if (!rc && chmod(path, mode))
		rc = -errno;
	return rc ? os_failed(j, path, -rc) : 0;
}

static int find_paths(struct join *j)
{
	const bool client = j->b.role == BUNDLE_CLIENT;
	const char *dir = j->dir ?: PBFT_CONF_DIR;

	j->name = j->name ?: "r";
	if (!*j->name || strlen(j->name) > PBFT_NAME_MAX || j->name[strspn(j->name, NAME_CHARS)])
		return usage_error(j->cmd, "--name %s: not 1 to %u letters, digits, _ or -",
				   j->name, PBFT_NAME_MAX);
	if (strlen(dir) > DIR_MAX)
		return usage_error(j->cmd, "--dir: the name is too long");
	if (j->client && !client)
		return usage_error(j->cmd, "--client needs the bundle of a client, and this is a replica's");
	if (j->client && check_client_name(j->cmd, j->client))
		return EXIT_USAGE;
	sprintf(j->conf_dir, "%s%s%s", dir, j->client ? "/" CLIENTS_DIR "/" : "", j->client ?: "");
	sprintf(j->conf, "%s/%s.conf", j->conf_dir, client ? "cluster" : j->name);
	sprintf(j->key, "%s/%s.key", j->conf_dir, client ? "client" : j->name);
	sprintf(j->state, "%s/%s", j->dir ?: PBFT_STATE_DIR, j->name);
	return 0;
}

/* Write the address in its usual form, because it becomes part of the daemon's command line. */
static const char *parse_listen(void *listen, const char *text)
{
	struct sockaddr_storage address;
	const char *expected = parse_daemon_address(&address, text);

	if (expected)
		return expected;
	pbft_endpoint_to_text(listen, &address);
	if (!pbft_address_port(&address))
		*strrchr(listen, ':') = 0;
	return NULL;
}

static int make_conf_dir(const struct join *j)
{
	const char *dir = j->dir ?: PBFT_CONF_DIR;
	const int rc = make_dir(j, dir, 0755);
	struct pbft_path clients;

	if (rc || !j->client)
		return rc;
	sprintf(clients.s, "%s/" CLIENTS_DIR, dir);
	return make_dir(j, clients.s, 0755) ?: make_dir(j, j->conf_dir, 0755);
}

static int install_files(const struct join *j)
{
	char key[PBFT_KEY_FILE_LEN + 1];
	int rc = make_conf_dir(j);

	if (!rc && !exists(j->conf))
		rc = put_file(j, j->conf, j->b.cluster_text, 0644);
	if (!rc && !exists(j->key)) {
		rc = put_file(j, j->key, pbft_key_file_text(key, j->b.key), 0600);
		explicit_bzero(key, sizeof(key));
	}
	return rc;
}

static int restore(const struct join *j, const char *db)
{
	const struct pbft_cluster *c = &j->b.cluster;
	u32 *ids = calloc(c->n_clients + 1, sizeof(*ids));
	/*
	 * A restore refuses clients that were unknown or revoked in the snapshot, unless they are
	 * in @new_clients. List all clients of the cluster file there, because pbftctl init either
	 * took them from the snapshot or created them. It creates only the operator's.
	 */
	const struct pbft_restore_opts o = {
		.dir = db, .cluster = c, .new_clients = ids, .n_new_clients = c->n_clients,
		.id = j->b.snapshot, .time = j->b.time, .revision = j->b.revision,
		/* init has decided. Its founding file says so, unless it is of an earlier release. */
		.new_are_unrestricted = true, .unconfirmed = true,
	};
	struct pbft_snap_info info = { 0 };
	struct pbft_snap_file f;
	char err[PBFT_ERR_MAX];
	int rc = ids ? open_snapshot(j->cmd, j->restore, &f) : failed(j->cmd, "out of memory");

	for (u32 i = 0; !rc && i < c->n_clients; i++)
		ids[i] = c->clients[i].id;
	if (!rc) {
		signal(SIGXFSZ, SIG_IGN);
		progress_begin("restoring");
		rc = pbft_snap_restore(&f, &o, &info, err) ? failed(j->cmd, "%s", err) : 0;
		progress_end();
		close(f.fd);
	}
	pbft_snap_info_free(&info);
	free(ids);
	return rc;
}

/*
 * Write a random nonce, with which the other voters can confirm that this voter has never run
 * before. Do nothing if the directory "members" is not empty, because then a daemon has already run
 * here or an earlier join has written the nonce.
 *
 * Nobody watches a container that restarts, and all machines may have lost their volumes. So with
 * --run the nonce is held back, until the operator says by pbftctl begin that the cluster is new.
 */
static int mark_first_start(const struct join *j)
{
	const struct pbft_path dir = in_state(j, "db/" PBFT_MEMBERS_DIR);
	const struct pbft_path marker = in_state(j, j->run ? "db/" PBFT_MEMBERS_DIR "/" PBFT_HELD_JOIN_FILE :
							"db/" PBFT_MEMBERS_DIR "/" PBFT_JOIN_FILE);
	char text[PBFT_JOIN_NONCE_LEN + 1];
	u8 nonce[PBFT_JOIN_NONCE_LEN / 2];
	int rc;

	if (j->b.role != BUNDLE_VOTER || j->later_key || (rmdir(dir.s) && errno != ENOENT))
		return 0;
	if (getentropy(nonce, sizeof(nonce)))
		return failed(j->cmd, "cannot get random numbers: %s", strerror(errno));
	pbft_to_hex(text, nonce, sizeof(nonce));
	rc = make_dir(j, dir.s, 0700) ?: chown_to_daemon(j, dir.s);
	if (rc)
		return rc;
	/* put_file() would set the mode afterwards, when pbftctl begin may have renamed the file. */
	rc = pbft_file_replace(marker.s, text, strlen(text));
	return rc ? os_failed(j, marker.s, -rc) : chown_to_daemon(j, marker.s);
}

static int install_state(const struct join *j)
{
	const struct pbft_path db = in_state(j, "db");
	int rc = make_dir(j, j->dir ?: PBFT_STATE_DIR, 0755) ?:
		 make_dir(j, j->state, 0700) ?: chown_to_daemon(j, j->state) ?:
		 make_dir(j, db.s, 0700) ?: chown_to_daemon(j, db.s);

	if (!rc && j->restore && !exists(in_state(j, "db/data.mdb").s))
		rc = restore(j, db.s);
	return rc ?: mark_first_start(j) ?: chown_to_daemon(j, j->key);
}

static int systemctl(const struct join *j, const char *verb, const char *unit)
{
	const char *argv[] = { "systemctl", "--quiet", verb, unit, NULL };
	int status, rc;
	pid_t pid;

	signal(SIGCHLD, SIG_DFL);
	rc = posix_spawnp(&pid, argv[0], NULL, NULL, (char **)argv, environ);
	if (rc)
		return failed(j->cmd, "systemctl cannot be run: %s", strerror(rc));
	if (TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid && !status)
		return 0;
	return failed(j->cmd, "systemctl %s has failed: see journalctl -u pbft@%s, and join again",
		      verb, j->name);
}

static int start_unit(const struct join *j, const char *options)
{
	char unit[64], dir[128], path[160], text[SERVICE_MAX + 256];

	sprintf(unit, "pbft@%s.service", j->name);
	sprintf(dir, UNIT_DIR "/%s.d", unit);
	sprintf(path, "%s/10-join.conf", dir);
	snprintf(text, sizeof(text),
		 "# Written by pbftctl join.\n[Service]\nEnvironment=\"PBFTD_JOIN_OPTIONS=%s\"\n",
		 options);
	return make_dir(j, dir, 0755) ?: put_file(j, path, text, 0644) ?:
	       systemctl(j, "daemon-reload", NULL) ?: systemctl(j, "enable", unit) ?:
	       systemctl(j, "start", unit);
}

static void report(const struct join *j, const char *command)
{
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, "cluster_file", j->conf);
		put_string(o, "key_file", j->key);
		put_string(o, "command", command);
		print_json(o);
	} else if (j->b.role == BUNDLE_CLIENT) {
		printf("Installed %s and %s.\n", j->conf, j->key);
	} else if (j->dir) {
		puts(command);
	} else {
		printf("pbft@%s is enabled and started. %s\nDelete the bundle: it has a private key.\n",
		       j->name, j->b.role == BUNDLE_VOTER ?
		       "A new cluster begins when all its machines have joined." :
		       "On the workstation, pbftctl members shows when it votes.");
	}
}

/* Quote @text for a shell, if it needs that. */
static struct pbft_path quoted(const char *text)
{
	struct pbft_path path;
	char *to = path.s;

	if (!text[strspn(text, NAME_CHARS "/.:")]) {
		snprintf(path.s, sizeof(path.s), "%s", text);
		return path;
	}
	*to++ = '\'';
	for (; *text && to < path.s + sizeof(path.s) - 6; text++)
		to = *text == '\'' ? stpcpy(to, "'\\''") : mempcpy(to, text, 1);
	strcpy(to, "'");
	return path;
}

/* The old key stays beside the new one. */
static int renew_key(const struct join *j)
{
	char old[sizeof(j->key) + 8], key[PBFT_KEY_FILE_LEN + 1];
	int rc;

	sprintf(old, "%s.old", j->key);
	unlink(old);
	if (link(j->key, old))
		return os_failed(j, old, errno);
	rc = pbft_file_replace(j->key, pbft_key_file_text(key, j->b.key), PBFT_KEY_FILE_LEN);
	explicit_bzero(key, sizeof(key));
	return rc ? os_failed(j, j->key, -rc) : 0;
}

/* The key comes first, because beside the new cluster file the old key would pass for a later one. */
static int update_files(const struct join *j)
{
	const int rc = (j->renews_key ? renew_key(j) : 0) ?: min(pbft_cluster_update(&j->b.cluster, j->conf), 0);

	return rc < 0 ? os_failed(j, j->conf, -rc) : rc;
}

/* Replace this process by the pbftd beside this program, with the words of @options. */
static int become_replica(const struct join *j, char *options)
{
	const struct pbft_path db = in_state(j, "db"), journal = in_state(j, "journal");
	char program[PATH_MAX + 8] = "";
	const char *argv[20 + VALUES_MAX] = {
		"pbftd", "--userspace", "-c", j->conf, "-k", j->key, "--db", db.s, "--journal", journal.s,
	}, **next = argv + 10;

	if (readlink("/proc/self/exe", program, PATH_MAX) < 0)
		return os_failed(j, "/proc/self/exe", errno);
	strcpy(strrchr(program, '/'), "/pbftd");
	while (options)
		*next++ = strsep(&options, " ");
	memcpy(next, j->arg + 1, VALUES_MAX * sizeof(*next));
	fflush(stdout);
	execv(program, (char **)argv);
	return os_failed(j, program, errno);
}

/* Undo a first join whose restore has failed, because the next attempt may be for another cluster. */
static void remove_files(const struct join *j)
{
	if (rmdir(in_state(j, "db").s))
		return;
	rmdir(j->state);
	unlink(j->key);
	unlink(j->conf);
}

static void write_options(const struct join *j, char options[SERVICE_MAX + 128])
{
	sprintf(options, "--service %s%s%s%.80s", j->b.service, j->b.retain ? " --retain " DEFAULT_RETAIN : "",
		j->listen[0] ? " --listen " : "", j->listen);
}

/*
 * Become the replica of a directory that has joined before, if the bundle is gone. Kubernetes then
 * mounts an empty directory in its place. Return 0 if the bundle has to be read.
 */
static int run_without_bundle(struct join *j)
{
	char options[SERVICE_MAX + 128], err[512], *text;
	struct stat sb;
	bool known;

	if (!j->run || !j->dir || (stat(j->arg[0], &sb) ? errno != ENOENT : !S_ISDIR(sb.st_mode)))
		return 0;
	if (find_paths(j))
		return EXIT_USAGE;
	if (pbft_file_text(in_state(j, SERVICE_FILE).s, sizeof(options), &text, err, sizeof(err)))
		return failed(j->cmd, "%s is missing or a directory, and %s needs its bundle: in Kubernetes, put that into the Secret",
			      j->arg[0], j->dir);
	known = sscanf(text, "--service %255s", j->b.service) == 1 && !check_service(j->b.service);
	j->b.retain = strstr(text, " --retain ");
	free(text);
	write_options(j, options);
	if (known)
		print_warning("the bundle does not exist: the replica that has joined in this directory starts, and nothing is restored");
	return known ? protect_key(j) ?: become_replica(j, options) : 0;
}

static int join_replica(struct join *j)
{
	char options[SERVICE_MAX + 128], command[5 * PATH_MAX] = "";
	const bool first = !exists(j->conf);
	int rc = check_host(j) ?: install_files(j) ?:
		 (j->renews_key ? update_files(j) : 0) ?: install_state(j);

	if (rc && first && j->restore)
		remove_files(j);
	write_options(j, options);
	/* A failure, as on a full disk, only means that the next start needs the bundle too. */
	if (!rc && j->dir && !exists(in_state(j, SERVICE_FILE).s))
		pbft_file_replace(in_state(j, SERVICE_FILE).s, options, strlen(options));
	if (j->run)
		return rc ?: become_replica(j, options);
	if (j->dir)
		snprintf(command, sizeof(command),
			 "pbftd %s%s -c %s -k %s --db %s/db --journal %s/journal %s",
			 j->userspace ? "--userspace" : "-i ", j->userspace ? "" : j->name,
			 quoted(j->conf).s, quoted(j->key).s, quoted(j->state).s, quoted(j->state).s,
			 options);
	else
		rc = rc ?: start_unit(j, options);
	if (!rc)
		report(j, command);
	return rc;
}

static int join_client(const struct join *j)
{
	const int rc = install_files(j) ?: update_files(j);

	if (!rc)
		report(j, "");
	return rc;
}

static int join_with_bundle(struct join *j)
{
	const int rc = bundle_parse(j->cmd, &j->b, j->arg[0]);

	/* All pods have the same command, but one that was invited later fetches its state. */
	if (j->run && j->b.role == BUNDLE_STANDBY)
		j->restore = NULL;
	return rc ?: find_paths(j) ?: check_bundle(j) ?:
	       j->b.role == BUNDLE_CLIENT ? join_client(j) : join_replica(j);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct join j = { .cmd = cmd, .uid = -1 };
	const struct opt opts[] = {
		{ .name = "userspace", .flag = &j.userspace },
		{ .name = "name", .value = &j.name },
		{ .name = "restore", .value = &j.restore, .claims = 1 },
		{ .name = "run", .flag = &j.run },
		{ .name = "listen", .parse = parse_listen, .to = j.listen },
		{ .name = "dir", .value = &j.dir },
		{ .name = "client", .value = &j.client },
		{ .name = "service", .value = &j.service },
		FINGERPRINT_OPTION(&j.fingerprint),
	};
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), j.arg, 1, 1 + VALUES_MAX) ?:
		 run_without_bundle(&j) ?: bundle_read_text(cmd, &j.b, j.arg[0]);

	if (!rc)
		rc = bundle_is_cluster_file(&j.b) ? join_with_card(&j) : join_with_bundle(&j);
	bundle_free(&j.b);
	return rc;
}

const struct command cmd_join = {
	.name = "join",
	.args = "BUNDLE|CLUSTERFILE [--fingerprint F] [--service SERVICE] [--userspace] [--name NAME] [--restore SNAPSHOT] [--listen ADDRESS] [--dir DIR] [--client NAME] [--run [-- OPTION...]]",
	.summary = "Install a bundle and start its replica, or confirm a cluster for a card.",
	.help =
	"A client's bundle is installed as cluster.conf and client.key in " PBFT_CONF_DIR ".\n"
	"Joining again after a lost disk is safe: the replica recovers before it votes.\n"
	"With a cluster file, run it beside the directory of pbftctl card. It describes the\n"
	"cluster, and writes cluster.conf and the bundles of the card's machines there.\n"
	"  --fingerprint F     the cluster's fingerprint, as agreed with the other\n"
	"                      organisations; a cluster file needs it\n"
	"  --service SERVICE   with the file of a running cluster, the program of a service\n"
	"                      of your own on the new machine\n"
	"  --userspace         run the replica without the module\n"
	"  --name NAME         name of the instance and of its unit pbft@NAME; default: r\n"
	"  --restore SNAPSHOT  the snapshot that was given to pbftctl init --from; a bundle\n"
	"                      restores it, and a founding file shows its roles\n"
	"  --listen ADDRESS    listen on this address instead of the replica's Endpoint, for\n"
	"                      example behind NAT\n"
	"  --dir DIR           put all files in DIR, and print the command that runs the\n"
	"                      replica instead of using systemd; with a cluster file, the\n"
	"                      directory of pbftctl card; default: cluster\n"
	"  --run               with --dir, become the userspace replica, which gets each OPTION;\n"
	"                      a new cluster then also needs pbftctl begin\n"
	"  --client NAME       install a client's bundle in " PBFT_CONF_DIR "/" CLIENTS_DIR "/NAME, as a\n"
	"                      further key of this machine, such as that of pbft-etcd@NAME\n",
	.run = run,
};
