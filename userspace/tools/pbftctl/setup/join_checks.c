// SPDX-License-Identifier: GPL-2.0
/* What pbftctl join checks about a bundle and its machine, before it changes anything. */
#include <pwd.h>
#include <sys/stat.h>

#include "apply/apply.h"
#include "join.h"
#include "lib/config/resolve.h"
#include "lib/journal/file.h"
#include "lib/util/hex.h"
#include "tools/pbftctl/backup/database.h"

#define USER	"pbft"

int os_failed(const struct join *j, const char *path, int err)
{
	if (err == EACCES && j->dir)
		return failed(j->cmd, "%s: %s; this program runs as user %u, who must own %s", path,
			      strerror(err), geteuid(), j->dir);
	return failed(j->cmd, "%s: %s%s", path, strerror(err),
		      err == EACCES ? "; run this as root, or use --dir" : "");
}

static int check_options(const struct join *j)
{
	if (j->arg[1] && !j->run)
		return usage_error(j->cmd, "too many arguments: %s", j->arg[1]);
	if (j->service)
		return usage_error(j->cmd, "--service is for a cluster file; a bundle names its service");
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
int protect_key(const struct join *j)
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
	const struct pbft_path journal = in_state(j, "journal");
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

int check_bundle(struct join *j)
{
	return check_options(j) ?:
	       (pbft_digest_is_set(&j->fingerprint) ? check_fingerprint(j, &j->b.cluster) : 0) ?:
	       check_time(j) ?: check_files(j) ?: check_key(j) ?: check_database(j);
}

int check_host(struct join *j)
{
	return check_address(j) ?: check_disk(j) ?: check_machine(j);
}
