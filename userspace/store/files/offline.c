// SPDX-License-Identifier: GPL-2.0
/* The database's files, as tools see them: see offline.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/offline.h"

/* What a process may read besides its database, such as its journal and its own code. */
#define OTHER_READS	(1ULL << 30)

bool pbft_journal_beside(const char *dir, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/journal", dir);
	if (access(path, F_OK))
		snprintf(path, PATH_MAX, "%s/../journal", dir);
	return !access(path, F_OK);
}

bool pbft_store_in_use(const char *dir)
{
	char path[PATH_MAX];
	bool locked;
	int fd;

	snprintf(path, sizeof(path), "%s/" PBFT_STORE_LOCK, dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	locked = flock(fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK;
	close(fd);
	return locked;
}

/*
 * Find LMDB's mapping in /proc/self/maps, because LMDB does not expose its address. It is the only
 * shared read-only mapping of that length.
 */
static void find_mapping(struct pbft_store *st, struct pbft_mapping *map)
{
	FILE *f = fopen("/proc/self/maps", "re");
	char line[PATH_MAX + 128], mode[5];
	struct pbft_mapping m;
	MDB_envinfo info;

	mdb_env_info(st->env, &info);
	while (f && fgets(line, sizeof(line), f))
		if (sscanf(line, "%lx-%lx %4s", &m.from, &m.to, mode) == 3 && !strcmp(mode, "r--s") &&
		    m.to - m.from == ALIGN(info.me_mapsize, (size_t)getpagesize()))
			*map = m;
	if (f)
		fclose(f);
}

/*
 * Remove the database's pages from our resident set by mapping the file again at the same address.
 * Unlike MADV_DONTNEED, that also frees the page tables, so repeated calls do not become slower.
 */
int pbft_store_unmap_pages(struct pbft_store *st, struct pbft_mapping *map)
{
	int fd;

	if (!map->from)
		find_mapping(st, map);
	if (!map->from || mdb_env_get_fd(st->env, &fd))
		return 0;
	if (mmap((void *)map->from, map->to - map->from, PROT_READ, MAP_SHARED | MAP_FIXED, fd,
		 0) == MAP_FAILED)
		return pbft_store_fail(st, "map the database", errno);
	return 0;
}

static u64 bytes_read(void)
{
	struct rusage usage;

	return getrusage(RUSAGE_SELF, &usage) ? 0 : usage.ru_inblock * 512ULL;
}

/*
 * For a page that is not cached, the kernel reads dozens of its neighbours too. That fills a cold
 * cache quickly. But in a cache that is too small, they evict the pages in use.
 */
bool pbft_store_limit_read_ahead(struct pbft_store *st)
{
	struct pbft_mapping map = { 0 };
	struct stat sb;
	int fd;

	if (st->no_read_ahead || mdb_env_get_fd(st->env, &fd) || fstat(fd, &sb) ||
	    bytes_read() <= st->read_before + sb.st_size + OTHER_READS)
		return false;
	st->no_read_ahead = true;
	find_mapping(st, &map);
	return map.from && !madvise((void *)map.from, map.to - map.from, MADV_RANDOM);
}

/* Mapped pages cannot be evicted, so they are unmapped first. Dirty pages stay in the cache. */
void pbft_store_drop_cache(struct pbft_store *st)
{
	struct pbft_mapping map = { 0 };
	int fd;

	find_mapping(st, &map);
	madvise((void *)map.from, map.to - map.from, MADV_DONTNEED);
	if (!mdb_env_get_fd(st->env, &fd))
		posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	madvise((void *)map.from, map.to - map.from, MADV_NORMAL);
	st->no_read_ahead = false;
	st->read_before = bytes_read();
}
