// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps (stages) the fetched and verified pages of a state transfer, and its patches, until all have
 * arrived. They are appended to a file beside the database, so that they neither wait for a commit
 * nor leave free pages in the database. The file survives a restart. It is flushed only when an
 * installation comes to depend on it, because the installation verifies all that it reads.
 */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>
#include "store/changes.h"
#include "store/offline.h"
#include "install.h"

#define MAGIC	0x64656863746566ull	/* "fetched" */

/* This precedes each page or patch in the file. */
struct record {
	__le64 magic;
	__le64 base;		/* the last batch of the state that was to be replaced */
	__le32 page;		/* PBFT_TREE_PAGES for a patch, whose node has only a size */
	u8 node[sizeof(struct pbft_tree_child)];
} __packed;

static const char *file_path(const struct pbft_store *st, char path[PATH_MAX])
{
	const char *dir = st->opts.dir;

	mdb_env_get_path(st->env, &dir);
	snprintf(path, PATH_MAX, "%s/" PBFT_FETCHED_FILE, dir);
	return path;
}

static int open_file(struct pbft_store *st, int flags)
{
	if (st->stage_fd < 0)
		st->stage_fd = open(file_path(st, (char [PATH_MAX]) { 0 }),
				    flags | O_RDWR | O_CLOEXEC | O_NOFOLLOW, 0600);
	return st->stage_fd < 0 ? errno : 0;
}

/* A mapping begins at a multiple of the memory's page size, and is never empty. */
static u64 lead(u64 off)
{
	return (off - 1) % getpagesize() + 1;
}

void pbft_stage_forget(struct pbft_store *st, u32 page)
{
	const u64 before = lead(st->stage_off[page]);

	if (st->staged[page])
		munmap((u8 *)st->staged[page] - before, before + st->stage_node[page].size);
	st->staged[page] = NULL;
}

static int map_page(struct pbft_store *st, u32 page, const struct pbft_tree_node *node, u64 off)
{
	const u8 *map = mmap(NULL, lead(off) + node->size, PROT_READ, MAP_SHARED, st->stage_fd,
			     off - lead(off));

	if (map == MAP_FAILED)
		return pbft_store_fail(st, "map a fetched page", errno);
	pbft_stage_forget(st, page);
	st->staged[page] = map + lead(off);
	st->stage_node[page] = *node;
	st->stage_off[page] = off;
	return 0;
}

static int write_at(int fd, const u8 *data, u64 len, u64 off)
{
	for (ssize_t n; len; data += n, off += n, len -= n) {
		n = pwrite(fd, data, len, off);
		if (n <= 0)
			return n ? errno : ENOSPC;
	}
	return 0;
}

int pbft_stage_append(struct pbft_store *st, u32 page, const struct pbft_tree_node *node,
		      const void *data, u64 *off)
{
	const struct pbft_tree_child c = pbft_tree_child_of(node);
	struct record r = { cpu_to_le64(MAGIC), cpu_to_le64(st->head.seq), cpu_to_le32(page), {} };
	int rc;

	memcpy(r.node, &c, sizeof(c));
	*off = st->stage_end + sizeof(r);
	rc = open_file(st, O_CREAT | O_TRUNC) ?: write_at(st->stage_fd, data, node->size, *off) ?:
	     write_at(st->stage_fd, (u8 *)&r, sizeof(r), st->stage_end);
	if (rc)
		return pbft_store_fail(st, "keep what it has fetched", rc);
	st->stage_end = *off + node->size;
	return 0;
}

/* This may fail, and then only costs space. The record's header stays, so the file remains readable. */
void pbft_stage_release(struct pbft_store *st, u64 off, u64 len)
{
	if (len)
		fallocate(st->stage_fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, off, len);
}

int pbft_store_stage(struct pbft_store *st, u32 page, const struct pbft_tree_node *node,
		     const void *data)
{
	u64 off;
	const int err = pbft_stage_append(st, page, node, data, &off);

	if (err)
		return err;
	if (st->staged[page])
		pbft_stage_release(st, st->stage_off[page], st->stage_node[page].size);
	/* This spreads the writing, and may fail. */
	sync_file_range(st->stage_fd, off, node->size, SYNC_FILE_RANGE_WRITE);
	return map_page(st, page, node, off);
}

int pbft_stage_load(struct pbft_store *st, bool resumes)
{
	const int rc = open_file(st, 0);
	const u64 size = rc ? 0 : max_t(off_t, lseek(st->stage_fd, 0, SEEK_END), 0);
	int err = rc && rc != ENOENT ? pbft_store_fail(st, "open the fetched pages", rc) : 0;
	bool current = false;
	struct record r;

	for (u64 off = 0; !err && size - off >= sizeof(r);) {
		struct pbft_tree_node node;

		if (pread(st->stage_fd, &r, sizeof(r), off) != sizeof(r))
			break;
		off += sizeof(r);
		node = pbft_tree_node_of(r.node);
		if (le64_to_cpu(r.magic) != MAGIC || node.size > size - off)
			break;
		if (le32_to_cpu(r.page) < PBFT_TREE_PAGES) {
			err = map_page(st, le32_to_cpu(r.page), &node, off);
			st->stage_end = off + node.size;
			current = le64_to_cpu(r.base) == st->head.seq;
		}
		off += node.size;
	}
	if (err || resumes)
		return err;
	/* Cut off a torn record and the last patches, whose sums were in memory. */
	if (!current || ftruncate(st->stage_fd, st->stage_end))
		pbft_store_unstage(st);
	return 0;
}

void pbft_stage_close(struct pbft_store *st)
{
	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		pbft_stage_forget(st, i);
	pbft_patches_free(st);
	if (st->stage_fd >= 0)
		close(st->stage_fd);
	st->stage_fd = -1;
	st->stage_end = 0;
}

void pbft_store_unstage(struct pbft_store *st)
{
	pbft_stage_close(st);
	unlink(file_path(st, (char [PATH_MAX]) { 0 }));
	malloc_trim(0);
}
