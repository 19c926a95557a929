// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps a child of fork() from acting for its parent.
 *
 * A transport belongs to the process that has opened it. Its copy in a child sends and receives
 * nothing. When the child first uses the copy, it gets its own socket and its own client ids
 * (subclient.c), and the operations from before fork() fail there with -ESTALE.
 *
 * Nothing that is in progress passes to a child, even if the parent has exited, because a worker
 * cannot be told from a daemon, and would keep the locks of a dead parent.
 *
 * If a key cannot be shared, only one process can use it. A child then takes the transport over,
 * provided that nothing is in progress on it, and that no process has used it since fork().
 * Otherwise two would give the same request number to different operations. The transport counts
 * its uses twice for that: in private memory, and in a page that stays shared after fork().
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pack.h"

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

bool pbft_transport_is_shareable(const struct pbft_transport *t)
{
	const struct pbft_client *c;

	list_for_each_entry(c, &t->clients, entry)
		if (!c->sub.enabled)
			return false;
	return true;
}

static bool is_idle(const struct pbft_transport *t)
{
	const struct pbft_client *c;

	list_for_each_entry(c, &t->clients, entry)
		if (c->owed || c->tasks)
			return false;
	return !t->calling;
}

static bool claim(struct pbft_transport *t)
{
	struct fork_guard *g = &t->guard;

	if (pbft_transport_is_forked(t)) {
		g->lost = g->lost || pbft_transport_is_shareable(t) || !is_idle(t);
		note_process(g);
	}
	if (!g->lost && __sync_bool_compare_and_swap(g->shared_uses, g->uses, g->uses + 1))
		g->uses++;
	else
		g->lost = true;
	return !g->lost;
}

static bool prepare_client(struct pbft_client *c)
{
	struct callback *orphans = reallocarray(c->orphans, c->owed + 1, sizeof(*orphans));

	c->orphans = orphans ?: c->orphans;
	return orphans;
}

static bool may_reopen(struct pbft_transport *t)
{
	struct pbft_client *c;

	if (t->calling || !pbft_transport_is_shareable(t))
		return false;
	list_for_each_entry(c, &t->clients, entry)
		if (!prepare_client(c))
			return false;
	return true;
}

/* We may have been called to submit an operation, so callbacks must wait for the next poll. */
static void orphan_operations(struct pbft_client *c)
{
	c->orphaning = true;
	pbft_client_end(c, -ESTALE);
	c->orphaning = false;
	client_activate(c);
}

void pbft_client_fail_orphans(struct pbft_client *c)
{
	while (c->n_orphans && !c->orphaning) {
		struct callback oldest = c->orphans[0];

		memmove(c->orphans, c->orphans + 1, --c->n_orphans * sizeof(oldest));
		pbft_client_call_back(c, &oldest, -ESTALE, 0, NULL, 0);
	}
}

static void reopen_client(struct pbft_client *c)
{
	orphan_operations(c);
	for (u32 i = 0; c->cluster->encrypt && i < c->n; i++)
		pbft_link_reseed(&c->peers[i].link);
	c->oldest = c->next_t;
	c->undecided = 0;
	c->reading = 0;
	c->reading_bulk = 0;
	if (c->packer)
		pbft_packer_reset(c);
	c->left_behind = pbft_subclient_begin(c);
	c->stale = c->left_behind;
	if (!c->stale)
		pbft_client_new_session(c, now_ns());
}

static bool reopen(struct pbft_transport *t)
{
	struct fork_guard guard = { 0 };
	struct pbft_client *c;

	if (!may_reopen(t) || pbft_fork_guard_init(&guard) || pbft_transport_new_socket(t)) {
		pbft_fork_guard_free(&guard);
		return false;
	}
	/* This discards the datagrams that the parent had queued, because the old guard is lost. */
	pbft_transport_flush(t);
	pbft_fork_guard_free(&t->guard);
	t->guard = guard;
	t->generation++;
	if (t->follow)
		pbft_cert_fetch_end(&t->follow->ask);
	/*
	 * Closing our copy of the descriptor does not release the other process's locks on
	 * sub-client ids, because they are open file description locks.
	 */
	if (t->locks >= 0)
		close(t->locks);
	t->locks = -1;
	t->machine = 0;
	list_for_each_entry(c, &t->clients, entry)
		reopen_client(c);
	return true;
}

bool pbft_transport_claim(struct pbft_transport *t)
{
	return claim(t) || reopen(t);
}
