// SPDX-License-Identifier: GPL-2.0
/* pbftctl: finds out what a daemon does when its replica cannot be asked. */
#include <fcntl.h>
#include <glob.h>
#include <unistd.h>

#include "lib/util/default_paths.h"
#include "lib/health/activity.h"
#include "pbftctl.h"

static bool read_record(const char *path, struct pbft_activity *a)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct flock lock = { .l_type = F_RDLCK };
	bool valid;

	if (fd < 0)
		return false;
	valid = !fcntl(fd, F_OFD_GETLK, &lock) && lock.l_type != F_UNLCK &&
		read(fd, a, sizeof(*a)) == sizeof(*a) && a->kind < PBFT_ACTIVITY_KINDS &&
		a->self <= PBFT_N_MAX;
	close(fd);
	return valid;
}

bool read_activity(const char *name, struct pbft_activity *a)
{
	char path[PATH_MAX], *newline;

	snprintf(path, sizeof(path), "%s/" PBFT_ACTIVITY_FILE, database_path(name));
	if (!read_record(path, a))
		return false;
	pbft_health_text(a->instance, a->instance, sizeof(a->instance) - 1);
	newline = memchr(a->text, '\n', sizeof(a->text) - 1);
	pbft_health_text(a->text, a->text, sizeof(a->text) - 1);
	if (newline)
		*newline = '\n';
	return true;
}

const char *activity_text(const char *name)
{
	static struct pbft_activity a;

	if (!name || !read_activity(name, &a) || a.kind == PBFT_RUNS_REPLICA)
		return NULL;
	a.text[strcspn(a.text, "\n")] = 0;
	return a.text;
}

const char *only_service(void)
{
	static char name[PBFT_NAME_MAX + 1];
	const char *only = NULL;
	glob_t found;

	if (glob(PBFT_STATE_DIR "/*/db/{" PBFT_ACTIVITY_FILE "," PBFT_LAST_ERROR_FILE "}",
		 GLOB_BRACE, NULL, &found))
		return NULL;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		char *next = found.gl_pathv[i] + sizeof(PBFT_STATE_DIR);

		next[strcspn(next, "/")] = 0;
		only = i && strcmp(next, name) ? NULL : name;
		if (!only)
			break;
		snprintf(name, sizeof(name), "%s", next);
	}
	globfree(&found);
	return only;
}
