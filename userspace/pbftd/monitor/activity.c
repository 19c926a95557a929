// SPDX-License-Identifier: GPL-2.0
#include <fcntl.h>
#include <stdarg.h>
#include <unistd.h>

#include "activity.h"

static const char *path_of(const struct pbft_activity_file *a, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/" PBFT_ACTIVITY_FILE, a->o->db);
	return path;
}

/* The lock is not one of flock(), because pbftctl has to test it without taking it. */
static void open_locked(struct pbft_activity_file *a)
{
	const struct flock lock = { .l_type = F_WRLCK };
	char path[PATH_MAX];
	struct stat sb;

	if (a->fd >= 0 || !a->o->db)
		return;
	a->fd = open(path_of(a, path), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	/* The file has no link if the daemon that held the lock has just removed it. */
	if (a->fd < 0 || (!fcntl(a->fd, F_OFD_SETLK, &lock) && !fstat(a->fd, &sb) && sb.st_nlink))
		return;
	close(a->fd);
	a->fd = -1;
}

static void write_record(struct pbft_activity_file *a)
{
	a->record.written = clock_ns(CLOCK_REALTIME);
	open_locked(a);
	/* No record is better than an outdated one. */
	if (a->fd >= 0 && pwrite(a->fd, &a->record, sizeof(a->record), 0) != sizeof(a->record))
		pbft_activity_end(a);
}

void pbft_activity_set(struct pbft_activity_file *a, enum pbft_activity_kind kind,
		       const char *fmt, ...)
{
	const struct pbft_node *self = a->config->self;
	struct pbft_activity *r = &a->record;
	va_list ap;

	*r = (struct pbft_activity){ .kind = kind, .self = self ? self->id : PBFT_N_MAX };
	snprintf(r->instance, sizeof(r->instance), "%s", a->o->instance ?: "");
	va_start(ap, fmt);
	vsnprintf(r->text, sizeof(r->text), fmt, ap);
	va_end(ap);
	write_record(a);
}

void pbft_activity_renew(struct pbft_activity_file *a, const struct pbft_daemon_report *report)
{
	a->record.report = *report;
	write_record(a);
}

void pbft_activity_end(struct pbft_activity_file *a)
{
	char path[PATH_MAX];

	if (a->fd < 0)
		return;
	unlink(path_of(a, path));
	close(a->fd);
	a->fd = -1;
}
