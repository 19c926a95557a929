// SPDX-License-Identifier: GPL-2.0
/*
 * Detects that two processes use copies of one transport after fork().
 *
 * Both copies would give the same session and request number to different operations, and the
 * replicas would answer the second with the cached result of the first. The transport therefore
 * counts its uses twice: in its own memory, which fork() copies, and in a shared page, which it
 * does not. The first process to use the transport after fork() advances both counters and keeps
 * it; in every other process they differ from then on. Comparing process ids instead would
 * break programs that open a client and then daemonize.
 */
#include <errno.h>
#include <sys/mman.h>

#include "client_priv.h"

int pbft_fork_guard_init(struct fork_guard *g)
{
	void *page = mmap(NULL, sizeof(*g->shared_uses), PROT_READ | PROT_WRITE,
			  MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (page == MAP_FAILED)
		return -ENOMEM;
	g->shared_uses = page;
	return 0;
}

void pbft_fork_guard_free(struct fork_guard *g)
{
	if (g->shared_uses)
		munmap(g->shared_uses, sizeof(*g->shared_uses));
}

bool pbft_fork_guard_claim(struct fork_guard *g)
{
	if (!g->lost && __sync_bool_compare_and_swap(g->shared_uses, g->uses, g->uses + 1))
		g->uses++;
	else
		g->lost = true;
	return !g->lost;
}
