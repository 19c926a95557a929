// SPDX-License-Identifier: GPL-2.0
/*
 * Installs the result of a conversion. Each of these steps is durable on all replicas before the
 * next begins, and can be repeated:
 *
 * 1. Write a mark with the result into each directory. A daemon refuses a marked directory.
 * 2. Rename the old database, and then the copy that replaces it.
 * 3. Append the result to the journal, as a stable checkpoint.
 * 4. Remove the mark.
 *
 * Until the first database is renamed, nothing has changed, and another run begins anew. From then
 * on it finishes the steps by the marks.
 */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "convert.h"
#include "lib/journal/file.h"
#include "lib/util/file.h"
#include "store/offline.h"

#define MAGIC	"pbftcnv1"
#define COPY	PBFT_CONVERTED_DIR "/data.mdb"

/* The contents of PBFT_CONVERTING_FILE. */
struct mark {
	char magic[8] __nonstring;
	__le64 seq, time;
	struct pbft_digest chain, root;
	struct pbft_digest journal_end;
	__le32 has_state;	/* the copy has the result; otherwise the replica fetches it */
	__le32 reserved;
	struct pbft_digest sum;	/* covers the fields above */
};

static struct pbft_digest sum_of(const struct mark *m)
{
	return pbft_hash_labelled(MAGIC, m, offsetof(struct mark, sum));
}

static bool has_file(const struct pbft_stopped *s, const char *name)
{
	return !access(pbft_path_in(s->db, name).s, F_OK);
}

static int failed(const struct pbft_stopped *s, const char *what, int rc)
{
	if (rc)
		report_error("%s: cannot %s: %s; repeat the command when that is mended", s->db,
			     what, strerror(-rc));
	return rc;
}

/* ---- the marks ------------------------------------------------------------------------- */

static int write_mark(const struct pbft_stopped *s, const struct pbft_replayed *outcome,
		      struct mark *m)
{
	const bool has_state = s->usable && pbft_same_outcome(&s->outcome, outcome);
	const struct pbft_path copy = pbft_path_in(s->db, COPY);
	struct stat old;

	*m = (struct mark){
		MAGIC, cpu_to_le64(outcome->head.seq), cpu_to_le64(outcome->head.time),
		outcome->head.chain, outcome->root, s->journal_end,
		.has_state = cpu_to_le32(has_state),
	};
	m->sum = sum_of(m);
	/* The daemon may run as another user. */
	if (has_state && (stat(pbft_path_in(s->db, "data.mdb").s, &old) ||
			  lchown(copy.s, old.st_uid, old.st_gid)))
		return failed(s, "give the copy to the database's owner", -errno);
	return failed(s, "mark the database",
		      (has_state ? pbft_file_sync_name(copy.s) : 0) ?:
		      pbft_file_replace(pbft_path_in(s->db, PBFT_CONVERTING_FILE).s, m, sizeof(*m)));
}

/* Return 1 with the mark in @m, or 0 if there is none. */
static int read_mark(const struct pbft_stopped *s, struct mark *m)
{
	const struct pbft_path path = pbft_path_in(s->db, PBFT_CONVERTING_FILE);
	struct pbft_digest sum;
	size_t len;
	u8 *data;
	const int rc = pbft_file_read(path.s, sizeof(*m), &data, &len);

	if (rc)
		return rc == -ENOENT ? 0 : pbft_report(rc, "%s: %s", path.s, strerror(-rc));
	memcpy(m, data, len);
	free(data);
	sum = sum_of(m);
	if (len == sizeof(*m) && pbft_digest_eq(&sum, &m->sum) && m->seq)
		return 1;
	return pbft_report(-EBADMSG, "%s is damaged: remove it and data.mdb beside it, and that replica fetches the state",
			   path.s);
}

static int remove_mark(struct pbft_stopped *s, const struct mark *m)
{
	const struct pbft_path path = pbft_path_in(s->db, PBFT_CONVERTING_FILE);

	pbft_db_remove_copy(pbft_path_in(s->db, PBFT_CONVERTED_DIR).s);
	return failed(s, "remove the mark", unlink(path.s) ? -errno : pbft_file_sync_name(path.s));
}

/* ---- the steps ------------------------------------------------------------------------- */

static bool has_old_database(const struct pbft_stopped *s)
{
	return has_file(s, "data.mdb") && !has_file(s, PBFT_UNCONVERTED_FILE);
}

static int move(const struct pbft_stopped *s, const char *from, const char *to)
{
	const struct pbft_path target = pbft_path_in(s->db, to);

	return failed(s, "rename a database", rename(pbft_path_in(s->db, from).s, target.s) ?
					      -errno : pbft_file_sync_name(target.s));
}

static int replace_database(struct pbft_stopped *s, const struct mark *m)
{
	const int rc = has_old_database(s) ? move(s, "data.mdb", PBFT_UNCONVERTED_FILE) : 0;

	unlink(pbft_path_in(s->db, PBFT_FETCHED_FILE).s);
	return rc ?: m->has_state && !has_file(s, "data.mdb") ? move(s, COPY, "data.mdb") : 0;
}

static int ignore(void *arg, const struct pbft_record *rec)
{
	return 0;
}

static int append_checkpoint(struct pbft_journal *j, const struct mark *m)
{
	const struct pbft_epoch_start start = {
		{ le64_to_cpu(m->seq), le64_to_cpu(m->time), m->chain }, m->root, m->has_state,
	};
	struct pbft_out records[PBFT_EPOCH_RECORDS];

	/* The first record would claim that the journal has all of its replica's votes. */
	pbft_epoch_records(&j->id, &start, records);
	return pbft_journal_append(j, &records[1]) ?: pbft_journal_append(j, &records[2]) ?:
	       pbft_journal_sync(j);
}

/*
 * The journal is continued and not replaced, because a replica that began again in view 0 would
 * accept recorded VIEW-CHANGEs of the same epoch. The daemon resets one that is not intact.
 */
static int close_journal(struct pbft_stopped *s, const struct mark *m)
{
	const struct pbft_journal_io io = pbft_journal_file_io(&s->journal_fd);
	struct pbft_journal j = { .frame = NULL };
	const char *why = "the journal cannot be read";
	struct pbft_wire_id id;
	char err[PBFT_ERR_MAX];
	u64 bytes;
	u32 self;
	int rc;

	if (!s->journal_intact || s->h >= le64_to_cpu(m->seq))
		return 0;
	close(s->journal_fd);
	s->journal_fd = pbft_journal_file_open_as_is(s->journal, err, sizeof(err));
	if (s->journal_fd < 0)
		return pbft_report(s->journal_fd, "%s", err);
	rc = pbft_journal_file_size(s->journal_fd, &bytes) ?:
	     pbft_journal_peek(&io, &id, &self, &why) ?:
	     pbft_journal_open(&j, &id, self, &io, bytes, 0, NULL, &why) ?:
	     pbft_journal_replay(&j, ignore, NULL, &why);
	if (rc)
		report_error("%s: %s", s->journal, why);
	else
		rc = failed(s, "write to the journal", append_checkpoint(&j, m));
	pbft_journal_close(&j);
	return rc;
}

/* ---- all replicas ---------------------------------------------------------------------- */

/* A replica without a mark has one that is all zero. */
#define for_each_marked(s, m, r, marks) \
	for_each_stopped(s, r) \
		for (const struct mark *m = &(marks)[s - (r)->replica]; m && m->seq; m = NULL)

static void print_result(const struct pbft_replay *r, const struct mark *marks)
{
	struct json_object *o = json_object_new_object(), *fetching = json_object_new_array();
	char hex[2 * PBFT_DIGEST_LEN + 1];
	u64 seq = 0;

	for_each_marked(s, m, r, marks) {
		seq = le64_to_cpu(m->seq);
		pbft_to_hex(hex, m->root.b, PBFT_DIGEST_LEN);
		if (!m->has_state)
			json_object_array_add(fetching, json_object_new_string(s->db));
		if (!m->has_state && !wants_json)
			printf("%s lacks that state, and its replica will fetch it.\n", s->db);
	}
	put_bool(o, "converted", true);
	put_u64(o, "batch", seq);
	put_string(o, "digest", hex);
	put_json(o, "fetching", fetching);
	if (wants_json) {
		print_json(o);
		return;
	}
	json_object_put(o);
	printf("The cluster is converted. It goes on after batch %llu, with the digest %s.\n"
	       "Start the replicas. When the cluster works, delete " PBFT_UNCONVERTED_FILE " in each directory.\n",
	       (unsigned long long)seq, hex);
}

static int finish(struct pbft_replay *r, const struct mark *marks)
{
	static int (*const steps[])(struct pbft_stopped *s, const struct mark *m) = {
		replace_database, close_journal, remove_mark,
	};
	int rc = 0;

	/* The copies must outlast a failure from now on. */
	for_each_stopped(s, r)
		s->work[0] = 0;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		for_each_marked(s, m, r, marks)
			rc = rc ?: steps[i](s, m);
	if (!rc)
		print_result(r, marks);
	return rc;
}

int pbft_install(struct pbft_replay *r, const struct pbft_replayed *outcome)
{
	struct mark marks[PBFT_N_MAX] = { 0 };
	int rc = 0;

	for_each_stopped(s, r) {
		if (s->usable && !pbft_same_outcome(&s->outcome, outcome)) {
			pbft_stopped_error(s, 0, "it leads to another state than the other databases");
			pbft_leave_out(s);
		}
		rc = rc ?: s->db ? write_mark(s, outcome, &marks[s - r->replica]) : 0;
	}
	return rc ?: finish(r, marks);
}

/* An old release does not know the marks, and may have acknowledged further writes. */
static int check_unused(const struct pbft_stopped *s, const struct mark *m)
{
	if (!has_old_database(s) || pbft_digest_eq(&s->journal_end, &m->journal_end))
		return 0;
	return pbft_report(-ESTALE, "%s: its journal is not the one with which the conversion began, so the replica may have run since; --rescue saves the data for a new cluster",
			   s->db);
}

int pbft_install_finish(struct pbft_replay *r)
{
	struct mark marks[PBFT_N_MAX] = { 0 };
	bool begun = false;
	int rc = 0;

	for_each_stopped(s, r)
		rc = rc ?: s->db ? min(read_mark(s, &marks[s - r->replica]), 0) : 0;
	for_each_marked(s, m, r, marks)
		begun |= has_file(s, PBFT_UNCONVERTED_FILE);
	if (!begun) {
		for_each_marked(s, m, r, marks)
			rc = rc ?: remove_mark(s, m);
		return rc;
	}
	rc = rc ?: pbft_journals_read(r);
	for_each_marked(s, m, r, marks)
		rc = rc ?: check_unused(s, m);
	return rc ?: finish(r, marks) ?: 1;
}
