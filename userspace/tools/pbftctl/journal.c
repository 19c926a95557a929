// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl journal: prints a journal, which it opens read-only. It needs neither the cluster
 * file nor the kernel module.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "core/journal/record.h"
#include "lib/journal/file.h"
#include "lib/util/hex.h"
#include "tools/pbftctl/common/pbftctl.h"

struct inspection {
	const char *path;
	int fd;
	bool dump;
	struct pbft_journal j;
	u64 first, last;	/* journal positions of the first and the last frame */
	u64 records, frames;
	bool any;
	/*
	 * Whether the journal has all of the replica's votes: PBFT_REC_REMEMBERS (yes) or
	 * PBFT_REC_FORGOT (no), whichever record came last.
	 */
	u8 memory;
};

static bool has_view(u8 code)
{
	return code == PBFT_REC_PRE_PREPARED || code == PBFT_REC_PREPARED ||
	       code == PBFT_REC_VIEW_CHANGE || code == PBFT_REC_NEW_VIEW;
}

static bool has_seq(u8 code)
{
	return code != PBFT_REC_VIEW_CHANGE && code != PBFT_REC_REMEMBERS &&
	       code != PBFT_REC_FORGOT;
}

static void print_record(const struct inspection *l, const struct pbft_record *rec)
{
	char digest[2 * 8 + 1];

	printf("%12" PRIu64 " %-12s", (u64)l->j.end, pbft_record_name(rec->code));
	if (has_seq(rec->code))
		printf(" seq %" PRIu64, (u64)rec->head.seq);
	if (has_view(rec->code))
		printf(" view %" PRIu64, (u64)rec->view);
	if (has_seq(rec->code)) {
		pbft_to_hex(digest, rec->digest.b, 8);
		printf(" digest %s", digest);
	}
	if (rec->buf)
		printf(" message %u", rec->buf->len);
	if (rec->again)
		printf(" again");
	putchar('\n');
}

static struct json_object *record_json(const struct inspection *l, const struct pbft_record *rec)
{
	struct json_object *o = json_object_new_object();
	char digest[2 * PBFT_DIGEST_LEN + 1];

	put_u64(o, "position", l->j.end);
	put_string(o, "record", pbft_record_name(rec->code));
	if (has_view(rec->code))
		put_u64(o, "view", rec->view);
	if (has_seq(rec->code)) {
		put_u64(o, "seq", rec->head.seq);
		pbft_to_hex(digest, rec->digest.b, PBFT_DIGEST_LEN);
		put_string(o, "digest", digest);
	}
	put_u64(o, "message", rec->buf ? rec->buf->len : 0);
	put_bool(o, "again", rec->again);
	return o;
}

static int on_record(void *arg, const struct pbft_record *rec)
{
	struct inspection *l = arg;

	if (!l->any || l->last != l->j.end)
		l->frames++;
	if (!l->any)
		l->first = l->j.end;
	l->any = true;
	l->last = l->j.end;
	l->records++;
	progress_record();
	if (rec->code == PBFT_REC_REMEMBERS || rec->code == PBFT_REC_FORGOT)
		l->memory = rec->code;
	if (l->dump && wants_json)
		print_json_line(record_json(l, rec));
	else if (l->dump)
		print_record(l, rec);
	return 0;
}

static int read_all(struct inspection *l, const char **why)
{
	struct pbft_journal_io io = pbft_journal_file_io_ro(&l->fd);
	struct pbft_wire_id id = { 0 };
	char cluster[19];
	u32 self = 0;
	u64 bytes;
	int rc;

	*why = "cannot determine the file's size";
	rc = pbft_journal_file_size(l->fd, &bytes);
	if (rc)
		return rc;
	*why = "this is too short to be a journal";
	if (bytes < 2 * PBFT_JOURNAL_BLOCK)
		return -ENODATA;
	rc = pbft_journal_peek(&io, &id, &self, why);
	if (rc)
		return rc;
	snprintf(cluster, sizeof(cluster), "0x%016" PRIx64, (u64)id.cluster);
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_u64(o, "self", self);
		put_u64(o, "replicas", id.n);
		put_string(o, "cluster", cluster);
		put_u64(o, "epoch", id.epoch);
		print_json_line(o);
	} else {
		printf("%s: replica %u of %u, cluster %s epoch %u\n", l->path, self, id.n, cluster,
		       id.epoch);
	}
	if (!l->dump || !isatty(STDOUT_FILENO))
		progress_begin("reading");
	rc = pbft_journal_open(&l->j, &id, self, &io, bytes, 0, NULL, why);
	if (!rc)
		rc = pbft_journal_replay(&l->j, on_record, l, why);
	return rc;
}

static struct json_object *summary_json(const struct inspection *l, int rc)
{
	struct json_object *o = json_object_new_object();

	put_u64(o, "records", l->records);
	put_u64(o, "frames", l->frames);
	put_u64(o, "size", l->j.size);
	put_u64(o, "used", l->j.end - l->j.start);
	put_bool(o, "torn", l->j.torn);
	put_bool(o, "damaged", rc);
	put_bool(o, "resumes", !rc && l->memory == PBFT_REC_REMEMBERS);
	return o;
}

static void summary(const struct inspection *l, int rc)
{
	if (wants_json) {
		print_json_line(summary_json(l, rc));
		return;
	}
	printf("%" PRIu64 " records in %" PRIu64 " frames", l->records, l->frames);
	if (l->any)
		printf(", positions %" PRIu64 " to %" PRIu64 ", %" PRIu64 " of %" PRIu64
		       " bytes used", l->first, l->last, (u64)(l->j.end - l->j.start),
		       (u64)l->j.size);
	if (l->j.torn)
		printf(", the last write is incomplete");
	if (rc == -EUCLEAN)
		printf(", records are lost");
	if (l->any)
		printf(": the replica would %s",
		       rc || l->memory != PBFT_REC_REMEMBERS ?
		       "have to recover before it votes" : "resume");
	putchar('\n');
}

static int inspect_journal(const struct command *cmd, struct inspection *l)
{
	const char *why;
	char err[256];
	int rc;

	l->fd = pbft_journal_file_open_ro(l->path, err, sizeof(err));
	if (l->fd < 0)
		return failed(cmd, "%s", err);
	rc = read_all(l, &why);
	progress_end();
	if (!rc || rc == -EUCLEAN)
		summary(l, rc);
	pbft_journal_close(&l->j);
	close(l->fd);
	return rc ? failed(cmd, "%s: %s", l->path, why) : EXIT_OK;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *pos[2] = { 0 };
	struct inspection l = { 0 };

	if (parse_args(cmd, argc, argv, NULL, 0, pos, 2, 2))
		return EXIT_USAGE;
	l.path = pos[1];
	l.dump = !strcmp(pos[0], "dump");
	if (!l.dump && strcmp(pos[0], "verify"))
		return usage_error(cmd, "%s: the journal commands are dump and verify", pos[0]);
	return inspect_journal(cmd, &l);
}

const struct command cmd_journal = {
	.name = "journal",
	.args = "dump|verify PATH",
	.summary = "Inspect a journal that is not in use.",
	.help =
	"  dump    print one line for each record: frame position, type, sequence number, view,\n"
	"          digest and message size\n"
	"  verify  print only the summary\n\n"
	"Fails if the journal cannot be read or if durable records are missing.\n"
	"An incomplete last record is not a failure, because it was never durable.\n",
	.run = run,
};
