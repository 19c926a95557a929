// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl: finds the replica that a NAME argument refers to. A NAME with a slash is the path of a
 * userspace replica's control socket, or of the directory that contains it. Any other NAME refers
 * to the userspace replica of the systemd unit pbft@NAME if that is running, and otherwise to the
 * kernel instance NAME.
 */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/netlink/control_socket.h"
#include "lib/cli/default_paths.h"
#include "pbftctl.h"

#define SERVICE_SOCKET(name)	PBFT_STATE_DIR "/" name "/db/" PBFT_CONTROL_FILE

bool is_listening(const char *path)
{
	int fd = pbft_control_socket(path, false);

	return fd >= 0 && !close(fd);
}

const char *control_path(const char *name)
{
	static char path[PATH_MAX];
	struct stat sb;

	if (!name)
		return NULL;
	if (!strchr(name, '/')) {
		snprintf(path, sizeof(path), SERVICE_SOCKET("%s"), name);
		return is_listening(path) ? path : NULL;
	}
	if (stat(name, &sb) || !S_ISDIR(sb.st_mode))
		return name;
	snprintf(path, sizeof(path), "%s/" PBFT_CONTROL_FILE, name);
	return path;
}

static int no_module(const struct command *cmd, const char *err, int rc)
{
	return failed(cmd, "%s%s", err, rc != -ENOENT ? "" :
		      " A userspace replica is named by the path of its database, such as ./db");
}

static int connect_replica(const struct command *cmd, const char *name, bool events,
			   struct pbft_nl **nl)
{
	char err[512];
	int rc = pbft_nl_connect(nl, control_path(name), events, err, sizeof(err));

	return rc ? no_module(cmd, err, rc) : 0;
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
		return *list ? 0 : no_module(cmd, err, rc);
	}
	if (pbft_nl_get(nl, NULL, list))
		rc = set_failed(cmd, nl, "cannot list the instances");
	else
		get_services(list);
	pbft_nl_close(nl);
	return rc;
}

int default_instance(const struct command *cmd, const char **name)
{
	static char only[PBFT_NAME_MAX + 1];
	struct pbft_nl_instance *list;
	int rc = 0;

	if (*name)
		return 0;
	if (get_all(cmd, &list))
		return EXIT_FAILED;
	if (!list)
		rc = failed(cmd, "no replica is found here: name a userspace replica by the path of its database");
	else if (list->next)
		rc = usage_error(cmd, "there are several replicas, such as %s and %s: name one",
				 list->st.name, list->next->st.name);
	else
		*name = strcpy(only, list->st.name);
	pbft_nl_instance_free(list);
	return rc;
}
