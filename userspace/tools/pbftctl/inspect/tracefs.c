// SPDX-License-Identifier: GPL-2.0
/* A private trace buffer: a directory below "instances" in tracefs. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tracefs.h"

#define OURS	TRACEFS "/instances/pbftctl-"	/* followed by a process id */

static int open_file(const struct tracefs *t, const char *file, int flags)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/%s", t->dir, file);
	return open(path, flags | O_CLOEXEC);
}

static int set(const struct tracefs *t, const char *file, const char *value)
{
	int fd = open_file(t, file, O_WRONLY), rc;

	if (fd < 0)
		return -errno;
	rc = write(fd, value, strlen(value)) < 0 ? -errno : 0;
	close(fd);
	return rc;
}

/* Under `ip netns exec`, /sys lacks tracefs, so mount it in a private mount namespace. */
static int mount_tracefs(void)
{
	if (!access(TRACEFS "/instances", F_OK))
		return 0;
	if (errno != ENOENT || unshare(CLONE_NEWNS) ||
	    mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) ||
	    mount("tracefs", TRACEFS, "tracefs", 0, NULL))
		return -errno;
	return 0;
}

/*
 * Remove the trace buffers that killed pbftctl processes have left behind. The kernel refuses to
 * remove a buffer that is in use.
 */
static void sweep(void)
{
	glob_t found;

	if (glob(OURS "[1-9]*", 0, NULL, &found))
		return;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		pid_t pid = atoi(found.gl_pathv[i] + strlen(OURS));

		if (pid == getpid() || (kill(pid, 0) && errno == ESRCH))
			rmdir(found.gl_pathv[i]);
	}
	globfree(&found);
}

static int set_up(struct tracefs *t)
{
	/*
	 * Set the output format, because a new buffer inherits the machine's global options. Errors
	 * are ignored, because not every kernel has all of these options.
	 */
	static const char *const options[] = {
		"context-info", "nolatency-format", "noraw", "nohex", "nobin", "nofields",
		"disable_on_free", NULL,
	};
	int rc = set(t, "tracing_on", "0") ?: set(t, "trace_clock", "mono");

	if (rc)
		return rc;
	for (const char *const *option = options; *option; option++)
		set(t, "trace_options", *option);
	t->guard = open_file(t, "free_buffer", O_WRONLY);
	if (t->guard < 0)
		return -errno;
	t->pipe = open_file(t, "trace_pipe", O_RDONLY | O_NONBLOCK);
	return t->pipe < 0 ? -errno : 0;
}

int tracefs_open(struct tracefs *t)
{
	int rc = mount_tracefs();

	if (rc)
		return rc;
	sweep();
	*t = (struct tracefs){ .pipe = -1, .guard = -1 };
	snprintf(t->dir, sizeof(t->dir), OURS "%d", getpid());
	if (mkdir(t->dir, 0700))
		return -errno;
	rc = set_up(t);
	if (rc)
		tracefs_close(t);
	return rc;
}

int tracefs_add(struct tracefs *t, const char *event, const char *name)
{
	const char quote = strchr(name, '"') ? '\'' : '"';
	char filter[96], enable[96], ours[128];
	struct stat netns;

	if (stat("/proc/self/ns/net", &netns))
		return -errno;
	snprintf(ours, sizeof(ours), "netns == %u && name == %c%s%c", (unsigned int)netns.st_ino,
		 quote, name, quote);
	snprintf(filter, sizeof(filter), "events/pbft/%s/filter", event);
	snprintf(enable, sizeof(enable), "events/pbft/%s/enable", event);
	return set(t, filter, ours) ?: set(t, enable, "1");
}

int tracefs_start(struct tracefs *t)
{
	return set(t, "tracing_on", "1");
}

int tracefs_line(struct tracefs *t, char **line)
{
	for (;;) {
		char *end = memchr(t->text + t->at, '\n', t->len - t->at);
		ssize_t got;

		if (end) {
			*end = '\0';
			*line = t->text + t->at;
			t->at = end + 1 - t->text;
			return 1;
		}
		t->len -= t->at;
		memmove(t->text, t->text + t->at, t->len);
		t->at = 0;
		got = read(t->pipe, t->text + t->len, sizeof(t->text) - t->len);
		if (got <= 0)
			return !got || errno == EAGAIN || errno == EINTR ? 0 : -errno;
		t->len += got;
	}
}

void tracefs_close(struct tracefs *t)
{
	if (t->pipe >= 0)
		close(t->pipe);
	if (t->guard >= 0)
		close(t->guard);
	rmdir(t->dir);
}
