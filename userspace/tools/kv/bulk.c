// SPDX-License-Identifier: GPL-2.0
/*
 * The command load, which stores the records of a file in the cluster.
 *
 * A key is appended to the --acked file once enough replicas have acknowledged its write. "pbft-kv
 * verify --acked" can then check that no acknowledged write has been lost.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "tool.h"

struct load {
	struct records records;
	int acked_fd;		/* the --acked file, or -1 */
};

static bool next_record(struct pipeline *p, struct record *r)
{
	struct load *l = p->arg;

	return records_next(&l->records, r) == NEXT_RECORD;
}

/*
 * Append a key to the --acked file. This is unbuffered, so that the file is complete even if the
 * process is killed.
 */
static bool note_acked(struct pipeline *p, const struct pending *r, const struct pbft_slice *found)
{
	struct load *l = p->arg;
	char end = p->tool->nul ? '\0' : '\n';
	struct iovec iov[2] = { { (void *)r->key, r->klen }, { &end, 1 } };

	if (l->acked_fd < 0)
		return true;
	/* A short write does not set errno, so preset the error to report. */
	errno = ENOSPC;
	if (writev(l->acked_fd, iov, 2) == (ssize_t)r->klen + 1)
		return true;
	if (!p->tool->lost)
		report_error("%s: cannot append: %s", p->tool->acked, strerror(errno));
	p->tool->lost = true;
	return false;
}

static bool open_acked(struct tool *t, struct load *l)
{
	bool cut;

	l->acked_fd = -1;
	if (!t->acked)
		return true;
	if (!records_may_append(t->acked, t->nul, &cut))
		return false;
	l->acked_fd = open(t->acked, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	/* Terminate the file's last line first, if an editor has left it unterminated. */
	if (l->acked_fd >= 0 && (!cut || write(l->acked_fd, t->nul ? "" : "\n", 1) == 1))
		return true;
	report_error("%s: %s", t->acked, strerror(errno));
	return false;
}

static int load(struct tool *t, const char *path, enum records_kind kind)
{
	struct load l = { .acked_fd = -1 };
	struct pipeline p = {
		.tool = t,
		.stores = true,
		.arg = &l,
		.read = next_record,
		.result = note_acked,
	};
	int ret = EXIT_USAGE;
	struct record more;

	if (records_open(&l.records, path, kind, t) && open_acked(t, &l)) {
		p.total = l.records.count;
		p.needs_mvcc = l.records.needs_mvcc;
		ret = pipeline_run(&p);
		if (!ret && records_next(&l.records, &more) != NEXT_END)
			ret = EXIT_USAGE;
		if (wants_json) {
			struct json_object *o = json_object_new_object();

			put_u64(o, "acknowledged", p.done);
			put_u64(o, "records", p.total);
			print_json_line(o);
		} else {
			printf("%llu of %llu records acknowledged\n", (unsigned long long)p.done,
			       (unsigned long long)p.total);
		}
	}
	if (l.acked_fd >= 0 && close(l.acked_fd) && !t->lost) {
		report_error("%s: cannot append: %s", t->acked, strerror(errno));
		t->lost = true;
	}
	records_close(&l.records);
	return t->lost ? EXIT_OUTPUT : ret;
}

int cmd_load(struct tool *t, int argc, char **argv)
{
	return load(t, argv[0], t->backup ? RECORDS_BACKUP : RECORDS_TABLE);
}

int cmd_load_dpkg(struct tool *t, int argc, char **argv)
{
	return load(t, argc ? argv[0] : DPKG_STATUS, RECORDS_DPKG);
}
