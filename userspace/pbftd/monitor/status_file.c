// SPDX-License-Identifier: GPL-2.0
/*
 * Writes a userspace replica's status to a file, with the JSON keys of pbftctl show --json. The
 * file is replaced atomically.
 */
#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <stdlib.h>
#include "lib/status/json.h"
#include "lib/util/file.h"
#include "lib/log/log.h"
#include "pbftd/app/app.h"
#include "pbftd/config/options.h"
#include "pbftd/loop/task.h"

#define STATUS_INTERVAL	(250 * NSEC_PER_MSEC)
#define STATUS_MIN	(50 * NSEC_PER_MSEC)	/* least time between two writes */

struct last_write {
	u64 at;
	int rc;
};

static struct json_object *xfer_json(const struct pbft_xfer_stats *s)
{
	struct json_object *o = json_object_new_object();

	put_u64(o, "fetches", s->fetches);
	put_u64(o, "installed", s->installed);
	put_u64(o, "nodes", s->nodes);
	put_u64(o, "pages", s->pages);
	put_u64(o, "indexes", s->indexes);
	put_u64(o, "pages_patched", s->pages_patched);
	put_u64(o, "pages_kept", s->pages_kept);
	put_u64(o, "pages_damaged", s->pages_damaged);
	put_u64(o, "bytes", s->bytes);
	put_u64(o, "bytes_kept", s->bytes_kept);
	put_u64(o, "timeouts", s->timeouts);
	put_u64(o, "bad", s->bad);
	put_u64(o, "unexpected", s->unexpected);
	put_u64(o, "served", s->served);
	put_u64(o, "served_none", s->served_none);
	put_u64(o, "throttled", s->throttled);
	return o;
}

/* Build the contents of the status file. Return NULL if memory runs out. */
static struct json_object *file_json(struct pbft_backend *b, const struct pbft_app *app)
{
	struct pbft_nl_instance *in = b->ops->instance(b);
	struct json_object *o;

	if (!in)
		return NULL;
	o = replica_json(in, &b->stall_log.why);
	pbft_nl_instance_free(in);
	json_object_object_del(o, "name");
	if (pbft_app_store(app)) {
		put_u64(o, "state_bytes", pbft_app_store(app)->used);
		put_u64(o, "state_limit", pbft_app_store(app)->limit);
	}
	put_json(o, "state_transfer", xfer_json(pbft_app_xfer_stats(app)));
	return o;
}

static int pbft_status_write(const char *path, struct pbft_backend *b, const struct pbft_app *app)
{
	struct json_object *o = file_json(b, app);
	const char *json = o ? json_object_to_json_string_ext(o, JSON_C_TO_STRING_PRETTY |
			   JSON_C_TO_STRING_SPACED | JSON_C_TO_STRING_NOSLASHESCAPE) : NULL;
	char *text;
	const int len = json ? asprintf(&text, "%s\n", json) : -1;
	int rc;

	json_object_put(o);
	if (len < 0)
		return -ENOMEM;
	rc = pbft_file_write(path, text, len, 0666, PBFT_FILE_UNNAMED);
	free(text);
	return rc;
}

static int begin(struct pbft_task *t)
{
	return t->d->o->status ? 0 : PBFT_TASK_UNUSED;
}

static int run(struct pbft_task *t, u64 now)
{
	struct last_write *last = t->state;
	struct daemon *d = t->d;
	int rc;

	t->due = last->at + (d->backend->changed ? STATUS_MIN : STATUS_INTERVAL);
	if (now < t->due)
		return 0;
	d->backend->changed = false;
	rc = pbft_status_write(d->o->status, d->backend, d->app);
	/* Log each error only once, so that the log does not fill a disk that is nearly full. */
	if (rc && rc != last->rc)
		pbft_log(LOG_WARNING, "%s: cannot write the status: %s", d->o->status, strerror(-rc));
	*last = (struct last_write){ now, rc };
	t->due = now + STATUS_INTERVAL;
	return 0;
}

const struct pbft_task_ops pbft_status_task = {
	.size = sizeof(struct last_write), .eager = true, .begin = begin, .run = run,
};
