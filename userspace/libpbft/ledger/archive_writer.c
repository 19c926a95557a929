// SPDX-License-Identifier: GPL-2.0
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive_writer.h"

/* This file has the frontier after the last part, so that an update need not read that part. */
#define RESUME	".resume"

static int failed(struct archive_writer *w, int rc)
{
	w->has_failed |= rc;
	return rc ? pbft_explain(w->why, rc, "%.300s cannot be written: %s", w->a.dir, strerror(-rc)) : 0;
}

static struct pbft_path path_of(const struct archive_writer *w, const char *name)
{
	return pbft_path_in(pbft_part_path(&w->a, w->number).s, name);
}

static int replace(struct archive_writer *w, struct pbft_path path, struct span text)
{
	return failed(w, pbft_file_replace(path.s, text.s, text.len));
}

static u64 size_of(const struct archive_writer *w, const char *name)
{
	struct stat sb;

	return stat(path_of(w, name).s, &sb) ? 0 : sb.st_size;
}

static void close_files(struct archive_writer *w)
{
	if (w->entries)
		fclose(w->entries);
	if (w->values)
		fclose(w->values);
	w->entries = NULL;
	w->values = NULL;
}

static int open_file(struct archive_writer *w, FILE **f, const char *name, u64 len)
{
	const int fd = open(path_of(w, name).s, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	int rc;

	*f = fd < 0 || ftruncate(fd, len) ? NULL : fdopen(fd, "a");
	rc = *f ? 0 : -errno;
	if (rc && fd >= 0)
		close(fd);
	return failed(w, rc);
}

/* Open a part, without what no checkpoint covers. */
static int open_files(struct archive_writer *w, u32 number)
{
	close_files(w);
	w->number = number;
	return open_file(w, &w->entries, "entries", number ? w->last.entries_len : 0) ?:
	       open_file(w, &w->values, "values", number ? w->last.values_len : 0);
}

/* ---- opening --------------------------------------------------------------------------- */

static bool resume(struct archive_writer *w, const struct pbft_statement *head)
{
	struct pbft_part *p = &w->last;
	struct mvcc_reader r = {};
	u8 *data = NULL;

	pbft_file_read(pbft_path_in(w->a.dir, RESUME).s, 16 + PBFT_FRONTIER_MAX, &data, &r.left);
	r = (struct mvcc_reader){ data, data ? r.left : 0, false };
	p->entries_len = mvcc_get(&r, 8);
	p->values_len = mvcc_get(&r, 8);
	pbft_frontier_get(&r, &p->tree);
	free(data);
	return mvcc_get_done(&r) && pbft_frontier_has_head(&p->tree, *head) &&
	       p->entries_len == size_of(w, "entries") && p->values_len == size_of(w, "values");
}

static int open_last_part(struct archive_writer *w)
{
	struct pbft_statement head;
	int rc = pbft_part_open(&w->last, &head, &w->a, w->a.parts, w->why);

	w->number = w->a.parts;
	if (!rc && !resume(w, &head))
		rc = pbft_part_read(&w->last, &w->a, w->number, w->why);
	w->first = w->last.first;
	w->tree = w->last.tree;
	return rc ?: open_files(w, w->number);
}

static int check_empty(struct archive_writer *w)
{
	DIR *d = opendir(w->a.dir);
	const struct dirent *e = NULL;

	if (!d)
		return failed(w, -errno);
	while ((e = readdir(d)) && (e->d_name[0] == '.' || !strcmp(e->d_name, "lost+found") ||
				    !strncmp(e->d_name, "rosters", 7)))
		;
	closedir(d);
	return e ? pbft_explain(w->why, -ENOTEMPTY, "%.300s is neither an archive nor empty", w->a.dir) :
		   failed(w, fchmod(w->a.fd, 0700) ? -errno : 0);
}

/* A cluster that has gone back to a copy of its disks may have other rosters for the same epochs. */
static int check_chain(struct archive_writer *w, const struct pbft_chain *chain)
{
	const struct span own = span_of_string(w->a.rosters);

	if (memcmp(own.s, chain->text.s, min(own.len, chain->text.len)))
		return pbft_invalid(w->why, "its rosters are not the cluster's, so it is damaged, or of another cluster, or from before a restore or a rollback: name a new directory");
	return pbft_chain_read(&w->a.chain, own, &(struct pbft_trust){ chain->fingerprint, NULL }, w->why);
}

int archive_open(struct archive_writer *w, const char *dir, const struct pbft_chain *chain, char *why)
{
	char reason[PBFT_PROOF_WHY_MAX];
	int rc;

	*w = (struct archive_writer){ .a = { .dir = dir, .fd = -1 }, .why = why };
	rc = mkdir(dir, 0700) ? failed(w, errno == EEXIST ? 0 : -errno) : failed(w, pbft_file_sync_name(dir));
	rc = rc ?: pbft_archive_open(&w->a, dir, LOCK_EX, why) ?:
	     w->a.parts ? check_chain(w, chain) ?: open_last_part(w) : check_empty(w);
	w->has_failed = rc;
	return rc != -EBADMSG ? rc :
	       pbft_invalid(why, "%.100s cannot be continued: %.270s", dir, strcpy(reason, why));
}

void archive_close(struct archive_writer *w)
{
	char ignored[PBFT_PROOF_WHY_MAX];

	if (w->number && w->tree.size != w->last.tree.size) {
		w->why = ignored;
		open_files(w, w->number);
	}
	close_files(w);
	buf_free(&w->line);
	pbft_archive_close(&w->a);
}

/* ---- writing --------------------------------------------------------------------------- */

int archive_begin_part(struct archive_writer *w, const struct pbft_frontier *first)
{
	int rc = w->number ? open_files(w, w->number) : 0;

	if (!rc && mkdir(pbft_part_path(&w->a, 0).s, 0700) && errno != EEXIST)
		rc = failed(w, -errno);
	w->first = *first;
	w->tree = *first;
	return rc ?: open_files(w, 0);
}

static int put_line(struct archive_writer *w, FILE *f, struct span line)
{
	return fwrite(line.s, 1, line.len, f) == line.len && putc('\n', f) != EOF ? 0 : failed(w, -errno);
}

int archive_add(struct archive_writer *w, struct span entry, const void *salt, struct pbft_slice value)
{
	int rc = 0;

	if (salt) {
		buf_clear(&w->line);
		buf_printf(&w->line, "%" PRIu64 "\t", w->tree.size);
		pbft_base64_add(&w->line, salt, PBFT_DIGEST_LEN);
		buf_add(&w->line, "\t", 1);
		pbft_base64_add(&w->line, value.data, value.len);
		rc = w->line.lost ? -ENOMEM : put_line(w, w->values, span_of(&w->line));
	}
	pbft_frontier_add(&w->tree, entry);
	return rc ?: put_line(w, w->entries, entry);
}

static int sync_file(struct archive_writer *w, FILE *f)
{
	return failed(w, fflush(f) || fdatasync(fileno(f)) ? -errno : 0);
}

static int store_chain(struct archive_writer *w, const struct pbft_chain *chain)
{
	if (w->a.parts && w->a.chain.last_epoch >= chain->last_epoch)
		return 0;
	w->a.chain.last_epoch = chain->last_epoch;
	return replace(w, pbft_path_in(w->a.dir, "rosters"), chain->text);
}

static int publish_part(struct archive_writer *w)
{
	const struct pbft_path to = pbft_part_path(&w->a, w->a.parts + 1);
	int rc;

	buf_clear(&w->line);
	buf_printf(&w->line, "%" PRIu64 "\n", w->first.size);
	pbft_frontier_print(&w->line, &w->first, false);
	rc = w->line.lost ? -ENOMEM : replace(w, path_of(w, "frontier"), span_of(&w->line)) ?:
	     failed(w, rename(pbft_part_path(&w->a, 0).s, to.s) ? -errno : 0);
	if (rc)
		return rc;
	w->number = ++w->a.parts;
	return failed(w, pbft_file_sync_name(to.s));
}

int archive_commit(struct archive_writer *w, struct span checkpoint, const struct pbft_chain *chain)
{
	u8 bytes[16 + PBFT_FRONTIER_MAX];
	struct pbft_kv_writer cache = { bytes, sizeof(bytes), 0 };
	int rc = sync_file(w, w->entries) ?: sync_file(w, w->values) ?: store_chain(w, chain);

	if (rc)
		return rc;
	/* From here on the entries must stay, because a failure may leave the new checkpoint. */
	w->last.tree = w->tree;
	w->last.entries_len = size_of(w, "entries");
	w->last.values_len = size_of(w, "values");
	rc = replace(w, path_of(w, "checkpoint"), checkpoint) ?: w->number ? 0 : publish_part(w);
	mvcc_put(&cache, w->last.entries_len, 8);
	mvcc_put(&cache, w->last.values_len, 8);
	pbft_frontier_put(&cache, &w->tree);
	return rc ?: failed(w, pbft_file_replace_nosync(pbft_path_in(w->a.dir, RESUME).s, cache.out, cache.len));
}
