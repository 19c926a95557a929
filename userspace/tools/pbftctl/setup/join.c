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
#include <pwd.h>
#include <signal.h>
#include <spawn.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "apply/apply.h"
#include "lib/crypto/key_file.h"
#include "lib/certificate/certificate.h"
#include "lib/certificate/save.h"
#include "lib/config/resolve.h"
#include "lib/journal/file.h"
#include "lib/util/default_paths.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"
#include "tools/pbftctl/backup/database.h"
#include "tools/pbftctl/config/bundle.h"

#define UNIT_DIR	"/etc/systemd/system"
#define CLIENTS_DIR	"clients"
#define USER		"pbft"
#define NAME_CHARS	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define DIR_MAX		1024
#define SERVICE_FILE	"service"	/* the bundle's options for the service, for a start without it */

struct join {
	const struct command *cmd;
	const char *name, *dir, *restore, *client;
	char listen[PBFT_ENDPOINT_TEXT_LEN];
	bool userspace, run;
	const char *arg[2 + VALUES_MAX];	/* the bundle, options for pbftd, and NULL */
	struct bundle b;
	bool outdated;		/* the installed cluster file is not newer than the bundle's */
	bool later_key;		/* an epoch has replaced the bundle's key, so the cluster has begun */
	bool renews_key;	/* the installed key has ended, and gives way to the bundle's */
	uid_t uid;		/* the user that the daemon runs as; -1: our own user */
	gid_t gid;
	char conf_dir[DIR_MAX + 128], conf[DIR_MAX + 192], key[DIR_MAX + 192], state[DIR_MAX + 64];
};

struct path {
	char s[PATH_MAX];
};

static struct path in_state(const struct join *j, const char *name)
{
	struct path path;

	snprintf(path.s, sizeof(path.s), "%s/%s", j->state, name);
	return path;
}

static bool exists(const char *path)
{
	return !access(path, F_OK);
}

static int os_failed(const struct join *j, const char *path, int err)
{
	if (err == EACCES && j->dir)
		return failed(j->cmd, "%s: %s; this program runs as user %u, who must own %s", path,
			      strerror(err), geteuid(), j->dir);
	return failed(j->cmd, "%s: %s%s", path, strerror(err),
		      err == EACCES ? "; run this as root, or use --dir" : "");
}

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

/* ---- checks before anything is changed ------------------------------------------------- */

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

static int check_options(const struct join *j)
{
	if (j->arg[1] && !j->run)
		return usage_error(j->cmd, "too many arguments: %s", j->arg[1]);
	if (j->run && (!j->dir || j->b.role == BUNDLE_CLIENT))
		return usage_error(j->cmd, "--run needs --dir and the bundle of a replica");
	if (j->restore && !j->b.snapshot[0])
		return usage_error(j->cmd, "--restore needs a replica's bundle from pbftctl init --from");
	if (!j->restore && j->b.snapshot[0] && !exists(in_state(j, "db/data.mdb").s))
		return usage_error(j->cmd, "the cluster begins with snapshot %.8s: name its file by --restore",
				   j->b.snapshot);
	return 0;
}

/* A restore from a time that lies ahead would raise the revisions above those of later restores. */
static int check_time(const struct join *j)
{
	const u64 now = clock_ns(CLOCK_REALTIME);

	if (j->b.time <= now + PBFT_TIME_LEAD_MAX || exists(in_state(j, "db/data.mdb").s))
		return 0;
	return failed(j->cmd, "the bundle was made %llu s in the future: correct this machine's clock, or correct that of the machine that ran pbftctl init and run that again",
		      (unsigned long long)((j->b.time - now) / NSEC_PER_SEC));
}

/*
 * Check the files that an earlier join has installed. If they belong to this cluster, they will not
 * be overwritten from the bundle, because a later epoch may have given the replica a newer key than
 * the bundle has. Files of another cluster are an error.
 */
static int check_files(struct join *j)
{
	const bool replica = j->b.role != BUNDLE_CLIENT;
	struct pbft_cluster c;
	bool same;

	if (!exists(j->conf)) {
		if (exists(j->key) || (replica && (exists(in_state(j, "db/data.mdb").s) ||
						   exists(in_state(j, "journal").s))))
			return failed(j->cmd, "%s exists, but not its cluster file %s: put that back%s, or use --name or --dir for another cluster",
				      exists(j->key) ? j->key : j->state, j->conf,
				      replica ? " from db/" PBFT_MEMBERS_DIR "/cluster.conf" : "");
		return 0;
	}
	if (load_cluster(j->cmd, &c, j->conf))
		return EXIT_FAILED;
	same = c.cfg.cluster == j->b.cluster.cfg.cluster;
	j->outdated = !pbft_cluster_precedes(&j->b.cluster, &c);
	pbft_cluster_free(&c);
	if (same)
		return 0;
	if (!replica)
		return failed(j->cmd, "%s is a file of another cluster: move it and %s away, or use --dir",
			      j->conf, j->key);
	return failed(j->cmd, "%s is a file of another cluster: use --name; or, only if that cluster has ended, stop its replica and move this file, %s and %s away",
		      j->conf, j->key, j->state);
}

/* Return the serial of the member that has @key in the cluster file @path, or 0. */
static u32 serial_in(const char *path, const u8 key[32], u32 *serials)
{
	const struct pbft_node *owner;
	struct pbft_cluster *c;
	u32 serial;

	if (pbft_cluster_open(&c, path, NULL, 0))
		return 0;
	owner = bundle_key_owner(c, key);
	serial = owner ? owner->serial : 0;
	*serials = min(*serials, c->serials);
	pbft_cluster_close(c);
	return serial;
}

/*
 * Is @key a later key of the member that the bundle is for? Each epoch replaces it, and the daemon
 * keeps that epoch's cluster file. If that is lost or lags, it suffices that the bundle's member was
 * invited before these files were installed.
 */
static bool is_later_key(const struct join *j, const u8 key[32])
{
	const struct pbft_node *invited = bundle_key_owner(&j->b.cluster, j->b.key);
	u32 serials = U32_MAX;
	const u32 serial = serial_in(in_state(j, "db/" PBFT_MEMBERS_DIR "/cluster.conf").s, key, &serials) ?:
			   serial_in(j->conf, key, &serials);

	if (!invited || serial)
		return invited && serial == invited->serial;
	return invited->serial <= serials;
}

/* With fsGroup, Kubernetes gives the group access to all files of a volume at each mount. */
static int protect_key(const struct join *j)
{
	struct stat sb;

	if (j->run && !stat(j->key, &sb) && sb.st_mode & 070 && chmod(j->key, sb.st_mode & 0707))
		return os_failed(j, j->key, errno);
	return 0;
}

/*
 * Refuse an installed key that differs from the bundle's, because it may belong to another machine
 * or to one that has left the cluster. Only a client's key that has ended is replaced, and that of a
 * replica which has lost its state and was invited again.
 */
static int check_key(struct join *j)
{
	const bool client = j->b.role == BUNDLE_CLIENT;
	u8 key[32], public_key[32];
	bool same;

	if (client && !bundle_key_owner(&j->b.cluster, j->b.key))
		return failed(j->cmd, "the key in this bundle was rotated or revoked: ask for a new bundle");
	if (!exists(j->key))
		return 0;
	if (protect_key(j) || (client ? load_client_key : load_key)(j->cmd, key, public_key, j->key))
		return EXIT_FAILED;
	same = !memcmp(key, j->b.key, sizeof(key));
	j->later_key = !same && !client && is_later_key(j, key);
	same |= j->later_key;
	if (client)
		j->renews_key = j->outdated && !bundle_key_owner(&j->b.cluster, key);
	else
		j->renews_key = !same && j->outdated && j->b.role == BUNDLE_STANDBY &&
				!exists(in_state(j, "db/data.mdb").s) && !exists(in_state(j, "journal").s);
	explicit_bzero(key, sizeof(key));
	if (same || j->renews_key)
		return 0;
	return failed(j->cmd, "%s has another key than the bundle: this machine has joined before with another bundle; %s",
		      j->key, client ? "use --dir, or --client NAME for a further key" :
		      "use that one, or --name for a further replica. If this bundle is to replace the machine's own replica, stop that, and move its database and journal away");
}

/*
 * With --restore, accept an existing database only if it was restored from the same snapshot. With
 * --run, leave that to the daemon, which can repair a database that we cannot open.
 */
static int check_database(const struct join *j)
{
	char id[2 * PBFT_DIGEST_LEN + 1];
	struct pbft_origin origin;
	struct pbft_store *st;
	struct database db;
	int rc;

	if (!j->restore || j->run || !exists(in_state(j, "db/data.mdb").s))
		return 0;
	rc = find_database(&db, j->cmd, j->name, in_state(j, "db").s) ?: open_database(&db, false, &st);
	if (rc)
		return rc;
	rc = pbft_store_origin(st, &origin) ? failed(j->cmd, "%s", st->err) : 0;
	pbft_store_close(st);
	if (rc)
		return rc;
	pbft_to_hex(id, origin.snapshot.b, PBFT_DIGEST_LEN);
	if (strcmp(id, j->b.snapshot))
		return failed(j->cmd, "%s was not restored from snapshot %.8s: use --name or --dir; move it away only if its cluster has ended", db.dir,
			      j->b.snapshot);
	print_warning("the database is restored already, and stays as it is");
	return 0;
}

/*
 * Is the bundle meant for this machine? Behind NAT or in a container, no member's address is local,
 * so only that of another member proves a mistake. A container's name server may lag even then.
 */
static int check_address(const struct join *j)
{
	const struct pbft_cluster *c = &j->b.cluster;
	const struct pbft_node *owner = bundle_key_owner(c, j->b.key), *other = c->replicas;
	const struct pbft_node *const end = c->replicas + pbft_cluster_members(c);
	char meant[PBFT_ENDPOINT_TEXT_LEN], here[PBFT_ENDPOINT_TEXT_LEN];

	if (!owner || j->listen[0] || exists(j->key))
		return 0;
	pbft_cluster_resolve(c);
	if (pbft_node_is_local(owner))
		return 0;
	while (other < end && !pbft_node_is_local(other))
		other++;
	pbft_node_endpoint(meant, owner);
	if (other < end && !j->run && !pbft_node_unresolved(owner))
		return failed(j->cmd, "this bundle is for %s, but this machine is %s: join with its own bundle, and delete this copy, which has another machine's private key; if NAT forwards %s to here, give --listen",
			      meant, pbft_node_endpoint(here, other), meant);
	report_error("warning: this bundle is for %s, which %s; unless that leads here, as through NAT%s, it is another machine's bundle and private key",
		     meant, pbft_node_unresolved(owner) ? "does not resolve here" : "is not an address of this machine",
		     owner->host[0] ? "" : " and with --listen");
	return 0;
}

/* The daemon creates the journal only when all machines have joined, which is late for an error. */
static int check_disk(const struct join *j)
{
	const struct path journal = in_state(j, "journal");
	char err[PATH_MAX + 512];

	for (const char *const *option = j->arg + 1; *option; option++)
		if (!strncmp(*option, "--journal", strlen("--journal")))
			return 0;
	if (exists(j->key) || exists(journal.s) ||
	    !pbft_journal_file_check_room(journal.s, &j->b.cluster.cfg, err, sizeof(err)))
		return 0;
	return failed(j->cmd, "%s; for a journal elsewhere, make that path a symbolic link to its device or empty file",
		      err);
}

static int check_machine(struct join *j)
{
	const struct passwd *user = j->userspace && !j->dir ? getpwnam(USER) : NULL;
	struct pbft_nl *nl;
	const char *service = service_file(j->b.service);
	char err[512];

	if (service && !exists(service))
		report_error("warning: the cluster's service %s does not exist: install it at that path, or the replica cannot start",
			     service);
	if (j->dir)
		return 0;
	if (geteuid())
		return failed(j->cmd, "only root can install a replica; --dir prepares one without systemd");
	if (!exists("/run/systemd/system"))
		return failed(j->cmd, "systemd does not run here; --dir prepares a replica without it");
	if (j->userspace && !user)
		return failed(j->cmd, "the user " USER " does not exist: run systemd-sysusers");
	if (j->userspace) {
		j->uid = user->pw_uid;
		j->gid = user->pw_gid;
		return 0;
	}
	if (pbft_nl_connect(&nl, NULL, false, err, sizeof(err)))
		return failed(j->cmd, "%s With --userspace a replica needs no module", err);
	pbft_nl_close(nl);
	return 0;
}

static int make_conf_dir(const struct join *j)
{
	const char *dir = j->dir ?: PBFT_CONF_DIR;
	const int rc = make_dir(j, dir, 0755);
	struct path clients;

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
		.new_are_unrestricted = true,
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
	const struct path dir = in_state(j, "db/" PBFT_MEMBERS_DIR);
	const struct path marker = in_state(j, j->run ? "db/" PBFT_MEMBERS_DIR "/" PBFT_HELD_JOIN_FILE :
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
	const struct path db = in_state(j, "db");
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
static struct path quoted(const char *text)
{
	struct path path;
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
	const struct path db = in_state(j, "db"), journal = in_state(j, "journal");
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
	int rc = check_address(j) ?: check_disk(j) ?: check_machine(j) ?: install_files(j) ?:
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
	};
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), j.arg, 1, 1 + VALUES_MAX) ?:
		 run_without_bundle(&j) ?: bundle_read(cmd, &j.b, j.arg[0]);

	/* All pods have the same command, but one that was invited later fetches its state. */
	if (j.run && j.b.role == BUNDLE_STANDBY)
		j.restore = NULL;
	rc = rc ?: find_paths(&j) ?: check_options(&j) ?: check_time(&j) ?: check_files(&j) ?:
	     check_key(&j) ?: check_database(&j);
	if (!rc)
		rc = j.b.role == BUNDLE_CLIENT ? join_client(&j) : join_replica(&j);
	bundle_free(&j.b);
	return rc;
}

const struct command cmd_join = {
	.name = "join",
	.args = "BUNDLE [--userspace] [--name NAME] [--restore SNAPSHOT] [--listen ADDRESS] [--dir DIR] [--client NAME] [--run [-- OPTION...]]",
	.summary = "Install a bundle on this machine, and start its replica.",
	.help =
	"A client's bundle is installed as cluster.conf and client.key in " PBFT_CONF_DIR ".\n"
	"Joining again after a lost disk is safe: the replica recovers before it votes.\n"
	"  --userspace         run the replica without the module\n"
	"  --name NAME         name of the instance and of its unit pbft@NAME; default: r\n"
	"  --restore SNAPSHOT  restore the snapshot that was given to pbftctl init --from\n"
	"  --listen ADDRESS    listen on this address instead of the replica's Endpoint, for\n"
	"                      example behind NAT\n"
	"  --dir DIR           put all files in DIR, and print the command that runs the\n"
	"                      replica instead of using systemd\n"
	"  --run               with --dir, become the userspace replica, which gets each OPTION;\n"
	"                      a new cluster then also needs pbftctl begin\n"
	"  --client NAME       install a client's bundle in " PBFT_CONF_DIR "/" CLIENTS_DIR "/NAME, as a\n"
	"                      further key of this machine, such as that of pbft-etcd@NAME\n",
	.run = run,
};
