// SPDX-License-Identifier: GPL-2.0
/*
 * Detects that two processes use copies of one transport after fork().
 *
 * Both copies would give the same session and request number to different operations, and the
 * replicas would answer the second with the cached result of the first. The transport therefore
 * counts its uses twice: in private memory, which fork() copies, and in a page that stays shared
 * after fork(). The first process to use the transport after fork() advances both counters and
 * keeps the transport; in every other process the counters differ from then on. Comparing process
 * ids instead would break programs that open a client and then daemonize.
 *
 * In a process that does not keep the transport, the operations from before fork() fail with
 * -ESTALE. That process then continues with its own socket and its own client ids (subclient.c).
 */
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pack.h"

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

static bool claim(struct fork_guard *g)
{
	if (!g->lost && __sync_bool_compare_and_swap(g->shared_uses, g->uses, g->uses + 1))
		g->uses++;
	else
		g->lost = true;
	return !g->lost;
}

static bool may_reopen(const struct pbft_transport *t)
{
	const struct pbft_client *c;

	list_for_each_entry(c, &t->clients, entry)
		if (c->owed || c->calls || !c->sub.enabled)
			return false;
	return !t->calling;
}

static void reopen_client(struct pbft_client *c)
{
	/* Forget the requests that timed out before fork(). The other process retransmits them. */
	for (u32 i = 0; i < PBFT_CLIENT_WINDOW; i++)
		c->slots[i].state = SLOT_FREE;
	for (u32 i = 0; c->cluster->encrypt && i < c->n; i++)
		pbft_link_reseed(&c->peers[i].link);
	c->oldest = c->next_t;
	c->undecided = 0;
	for (u32 i = 0; i < c->reads_used; i++)
		c->reads[i].state = SLOT_FREE;
	c->reading = 0;
	c->reading_bulk = 0;
	if (c->packer)
		pbft_packer_reset(c);
	c->left_behind = pbft_subclient_begin(c);
	c->stale = c->left_behind;
	c->sub.must_share = true;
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
	pbft_fork_guard_free(&t->guard);
	t->guard = guard;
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
	t->opener = getpid();
	list_for_each_entry(c, &t->clients, entry)
		reopen_client(c);
	return true;
}

bool pbft_transport_claim(struct pbft_transport *t)
{
	return claim(&t->guard) || reopen(t);
}

bool pbft_transport_owns_ids(const struct pbft_transport *t)
{
	return t->opener == getpid() && *t->guard.shared_uses == t->guard.uses;
}
