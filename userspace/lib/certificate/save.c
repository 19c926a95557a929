// SPDX-License-Identifier: GPL-2.0
/*
 * Stores the epochs that a client has followed. A client that cannot do so keeps working until it
 * restarts, which may be long after the last machine in its file was replaced. So a failure is
 * never silent.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>

#include "lib/util/clock.h"
#include "lib/util/escape.h"
#include "lib/util/file.h"
#include "save.h"

/* A client that catches up with several epochs warns only once. */
#define WARN_INTERVAL	(60 * NSEC_PER_SEC)

void pbft_cluster_on_save(struct pbft_cluster *cluster, pbft_save_fn fn)
{
	if (cluster)
		cluster->on_save = fn;
}

__attribute__((format(printf, 3, 4)))
static void report(const struct pbft_cluster *c, int err, const char *format, ...)
{
	char text[PATH_MAX + 256];
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	if (c->on_save)
		c->on_save(err, text);
	else if (err)
		fprintf(stderr, "%s: %s\n", program_invocation_short_name,
			pbft_escaped(text, strlen(text)));
}

void pbft_cluster_save(struct pbft_cluster *next, const struct pbft_cluster *c)
{
	const int rc = pbft_cluster_update(next, c->path);

	memcpy(next->path, c->path, sizeof(next->path));
	next->on_save = c->on_save;
	next->quiet_until = c->quiet_until;
	if (rc > 0)
		report(c, 0, "the cluster file %s is updated to epoch %u", c->path, next->cfg.epoch);
	if (rc >= 0 || now_ns() < c->quiet_until)
		return;
	next->quiet_until = now_ns() + WARN_INTERVAL;
	report(c, rc, "warning: the cluster file %s is out of date, and cannot be written: %s; replace it with a copy that pbftctl members has updated, or a later start may find no replica",
	       c->path, strerror(-rc));
}

/* Write @c to the file @copy, which then receives its later epochs. */
static int move_to_copy(struct pbft_cluster *c, const char *copy)
{
	char *text = pbft_cluster_text(c);
	const int rc = text ? pbft_file_replace(copy, text, strlen(text)) : -ENOMEM;

	free(text);
	return rc ?: realpath(copy, c->path) ? 0 : -errno;
}

static bool same_text(const struct pbft_cluster *a, const struct pbft_cluster *b)
{
	char *x = pbft_cluster_text(a), *y = pbft_cluster_text(b);
	const bool same = x && y && !strcmp(x, y);

	free(x);
	free(y);
	return same;
}

int pbft_cluster_open_copy(struct pbft_cluster **cluster, const char *path, const char *copy,
			   char *err, size_t errlen)
{
	struct pbft_cluster *given, *stored = NULL;
	int rc = cluster && copy ? pbft_cluster_open(&given, path, err, errlen) : -EINVAL;

	if (rc)
		return rc;
	/* A copy that is missing or damaged is written again, and a good one needs no free space. */
	if (given->n_admins && !pbft_cluster_open(&stored, copy, NULL, 0) &&
	    (pbft_cluster_precedes(given, stored) || same_text(given, stored)))
		swap(given, stored);
	else if (given->n_admins)
		rc = move_to_copy(given, copy);
	pbft_cluster_close(stored);
	if (!rc) {
		*cluster = given;
		return 0;
	}
	snprintf(err, err ? errlen : 0, "%s cannot be written: %s", copy, strerror(-rc));
	pbft_cluster_close(given);
	return rc;
}
