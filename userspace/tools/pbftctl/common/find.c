// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl: finds the replica that a NAME argument refers to. A NAME with a slash is a path: of a
 * userspace replica's control socket, of a database, or of the directory of pbftctl join --dir. Any
 * other NAME refers to the userspace replica of the systemd unit pbft@NAME if that is running, and
 * otherwise to the kernel instance NAME. If neither exists, it may be a path too.
 */
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/netlink/control_socket.h"
#include "lib/health/activity.h"
#include "lib/util/default_paths.h"
#include "pbftctl.h"

#define SERVICE_SOCKET(name)	PBFT_STATE_DIR "/" name "/db/" PBFT_CONTROL_FILE

bool is_listening(const char *path)
{
	int fd = pbft_control_socket(path, false);

	return fd >= 0 && !close(fd);
}

static bool exists_in(const char *dir, const char *name)
{
	char path[PATH_MAX];

	return snprintf(path, sizeof(path), "%s/%s", dir, name) < (int)sizeof(path) &&
	       !access(path, F_OK);
}

static bool is_database(const char *dir)
{
	return exists_in(dir, "data.mdb") || exists_in(dir, PBFT_CONTROL_FILE) ||
	       exists_in(dir, PBFT_ACTIVITY_FILE);
}

/* Set @db to the database in @dir, if pbftctl join --dir has installed exactly one there. */
static bool joined_database(const char *dir, char db[PATH_MAX])
{
	DIR *d = is_database(dir) ? NULL : opendir(dir);
	const struct dirent *e;
	char path[PATH_MAX];
	u32 count = 0;

	while (d && (e = readdir(d))) {
		snprintf(path, sizeof(path), "%s.conf", e->d_name);
		if (!exists_in(dir, path))
			continue;
		snprintf(path, sizeof(path), "%s/%s/db", dir, e->d_name);
		if (!access(path, F_OK) && !count++)
			strcpy(db, path);
	}
	if (d)
		closedir(d);
	return count == 1;
}

/*
 * A name without a slash is a directory only if it cannot mean an instance. A plain database must
 * not hide the instance that pbftctl setconf is about to create, so it counts only without the
 * module.
 */
bool is_path(const char *name)
{
	struct pbft_nl_instance *in = NULL;
	char db[PATH_MAX], err[512];
	struct pbft_nl *nl;
	bool path;

	if (strchr(name, '/'))
		return true;
	path = joined_database(name, db);
	if ((!path && !is_database(name)) || exists_in(PBFT_STATE_DIR, name))
		return false;
	if (pbft_nl_connect(&nl, NULL, false, err, sizeof(err)))
		return true;
	path = path && (pbft_nl_get(nl, name, &in) || !in);
	pbft_nl_instance_free(in);
	pbft_nl_close(nl);
	return path;
}

const char *database_path(const char *name)
{
	static char db[PATH_MAX];

	if (is_path(name))
		return joined_database(name, db) ? db : name;
	snprintf(db, sizeof(db), PBFT_STATE_DIR "/%s/db", name);
	return db;
}

const char *control_path(const char *name)
{
	static char path[PATH_MAX + sizeof(PBFT_CONTROL_FILE)];
	struct stat sb;

	if (!name)
		return NULL;
	snprintf(path, sizeof(path), "%s/" PBFT_CONTROL_FILE, database_path(name));
	if (!is_path(name))
		return is_listening(path) ? path : NULL;
	return stat(name, &sb) || !S_ISDIR(sb.st_mode) ? name : path;
}

bool has_instance(const char *name)
{
	struct pbft_nl_instance *in = NULL;
	struct pbft_nl *nl;
	char err[512];
	bool exists;

	if (!pbft_nl_connect(&nl, NULL, false, err, sizeof(err)))
		pbft_nl_get(nl, name, &in);
	exists = in;
	pbft_nl_instance_free(in);
	pbft_nl_close(nl);
	return exists;
}

static int connect_failed(const struct command *cmd, const char *name, const char *err, int rc)
{
	return rc == -ENOENT && !control_path(name) ? replica_absent(cmd, name, err) :
						      failed(cmd, "%s", err);
}

static int connect_replica(const struct command *cmd, const char *name, bool events,
			   struct pbft_nl **nl)
{
	char err[512];
	int rc = pbft_nl_connect(nl, control_path(name), events, err, sizeof(err));

	if (rc && activity_text(name))
		return failed(cmd, "%s: no replica runs: %s", name, activity_text(name));
	if (!rc && cmd != &cmd_setconf && !control_path(name) && is_machine(name) && !has_instance(name)) {
		pbft_nl_close(*nl);
		*nl = NULL;
		return replica_absent(cmd, name, NULL);
	}
	return rc ? connect_failed(cmd, name, err, rc) : 0;
}

int open_replica(const struct command *cmd, const char *name, struct pbft_nl **nl)
{
	return connect_replica(cmd, name, false, nl);
}

int open_events(const struct command *cmd, const char *name, struct pbft_nl **nl)
{
	return connect_replica(cmd, name, true, nl);
}

static void get_services(struct pbft_nl_instance **end)
{
	struct pbft_nl *nl;
	char err[512];
	glob_t found;

	if (glob(SERVICE_SOCKET("*"), 0, NULL, &found))
		return;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		if (pbft_nl_connect(&nl, found.gl_pathv[i], false, err, sizeof(err)))
			continue;
		while (*end)
			end = &(*end)->next;
		pbft_nl_get(nl, NULL, end);
		pbft_nl_close(nl);
	}
	globfree(&found);
}

int get_all(const struct command *cmd, struct pbft_nl_instance **list)
{
	struct pbft_nl *nl;
	char err[512];
	int rc = pbft_nl_connect(&nl, NULL, false, err, sizeof(err));

	*list = NULL;
	if (rc) {
		get_services(list);
		return *list ? 0 : connect_failed(cmd, NULL, err, rc);
	}
	if (pbft_nl_get(nl, NULL, list))
		rc = set_failed(cmd, nl, "cannot list the instances");
	else
		get_services(list);
	pbft_nl_close(nl);
	return rc;
}

/* A directory has no socket if its replica is in the kernel, but its daemon knows the instance. */
static void follow_to_kernel(const char **name)
{
	static struct pbft_activity a;

	if (is_path(*name) && read_activity(*name, &a) && a.kind == PBFT_RUNS_REPLICA &&
	    a.instance[0])
		*name = a.instance;
}

static bool any_replica(void)
{
	struct pbft_nl_instance *list = NULL;
	struct pbft_nl *nl;
	char err[512];
	bool any;

	if (!pbft_nl_connect(&nl, NULL, false, err, sizeof(err)))
		pbft_nl_get(nl, NULL, &list);
	pbft_nl_close(nl);
	get_services(&list);
	any = list;
	pbft_nl_instance_free(list);
	return any;
}

bool no_replica_here(void)
{
	return !only_service() && !any_replica();
}

int default_instance(const struct command *cmd, const char **name)
{
	static char only[PBFT_NAME_MAX + 1];
	struct pbft_nl_instance *list;
	int rc = 0;

	if (!*name && only_service() && !any_replica())
		*name = only_service();
	if (*name) {
		follow_to_kernel(name);
		return 0;
	}
	if (get_all(cmd, &list))
		return EXIT_FAILED;
	if (!list)
		rc = replica_absent(cmd, NULL, NULL);
	else if (list->next)
		rc = usage_error(cmd, "there are several replicas, such as %s and %s: name one",
				 list->st.name, list->next->st.name);
	else
		*name = strcpy(only, list->st.name);
	pbft_nl_instance_free(list);
	return rc;
}
