// SPDX-License-Identifier: GPL-2.0
/* Detects that two processes have a copy of one socket after fork(). */
#include <errno.h>
#include <sys/mman.h>

#include "port.h"

static void *map_page(int flags)
{
	void *page = mmap(NULL, sizeof(long), PROT_READ | PROT_WRITE, flags | MAP_ANONYMOUS, -1, 0);

	return page == MAP_FAILED ? NULL : page;
}

static void unmap_page(void *page)
{
	if (page)
		munmap(page, sizeof(long));
}

static void note_process(struct fork_guard *g)
{
	g->pid = getpid();
	if (g->unforked)
		*g->unforked = true;
}

int pbft_fork_guard_init(struct fork_guard *g)
{
	g->shared_uses = map_page(MAP_SHARED);
	g->unforked = map_page(MAP_PRIVATE);
	if (g->unforked && madvise(g->unforked, sizeof(long), MADV_WIPEONFORK)) {
		unmap_page(g->unforked);
		g->unforked = NULL;
	}
	note_process(g);
	return g->shared_uses ? 0 : -ENOMEM;
}

void pbft_fork_guard_free(struct fork_guard *g)
{
	unmap_page(g->shared_uses);
	unmap_page(g->unforked);
}

void pbft_fork_guard_adopt(struct fork_guard *g, bool lose)
{
	g->lost |= lose;
	note_process(g);
}
