// SPDX-License-Identifier: GPL-2.0
/*
 * Spare memory blocks for large messages. Such messages arrive in atomic context, where a machine
 * with fragmented memory cannot supply a contiguous block of their size. In that case the message
 * is dropped, as on a network, and a worker vmallocs a block, which is ready when the message is
 * retransmitted.
 */
#include <linux/list.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/spinlock.h>
#include <linux/vmalloc.h>
#include <linux/workqueue.h>
#include "core/base/mem.h"
#include "instance.h"
#include "reserve.h"

/* Up to this size the page allocator eventually succeeds, however fragmented memory is. */
#define SMALL_MAX		(PAGE_SIZE << PAGE_ALLOC_COSTLY_ORDER)
#define UNUSED_MAX		8	/* max. unused blocks that the reserve keeps */

struct piece {
	struct list_head list;
	size_t size;
	u8 data[] __aligned(16);
};

static DEFINE_SPINLOCK(lock);
static LIST_HEAD(unused);
static unsigned int unused_count;
/* Size of the block that the worker is to add to the reserve next; 0: none. */
static size_t missing;

static void free_pieces(struct list_head *list)
{
	struct piece *piece, *next;

	list_for_each_entry_safe(piece, next, list, list)
		vfree(piece);
}

static void put(struct piece *piece)
{
	spin_lock_bh(&lock);
	list_add(&piece->list, &unused);
	unused_count++;
	spin_unlock_bh(&lock);
}

static void refill_reserve(struct work_struct *work)
{
	struct piece *piece;
	LIST_HEAD(old);
	size_t size;

	spin_lock_bh(&lock);
	size = missing;
	missing = 0;
	for (; unused_count > UNUSED_MAX; unused_count--)
		list_move(unused.prev, &old);
	spin_unlock_bh(&lock);
	free_pieces(&old);
	piece = size ? vmalloc(sizeof(*piece) + size) : NULL;
	if (piece) {
		piece->size = size;
		put(piece);
	}
}

static DECLARE_WORK(work, refill_reserve);

static void *take_reserved(size_t size)
{
	struct piece *piece;

	spin_lock_bh(&lock);
	list_for_each_entry(piece, &unused, list) {
		if (piece->size >= size) {
			list_del(&piece->list);
			unused_count--;
			spin_unlock_bh(&lock);
			return piece->data;
		}
	}
	missing = max(missing, size);
	spin_unlock_bh(&lock);
	queue_work(pbft_wq, &work);
	return NULL;
}

void *pbft_alloc(size_t size)
{
	void *p = kmalloc(size, GFP_ATOMIC | (size > SMALL_MAX ? __GFP_NOWARN : 0));

	return p || size <= SMALL_MAX ? p : take_reserved(size);
}

void pbft_free(const void *p)
{
	if (!is_vmalloc_addr(p)) {
		kfree(p);
		return;
	}
	put(container_of(p, struct piece, data[0]));
	if (READ_ONCE(unused_count) > UNUSED_MAX)
		queue_work(pbft_wq, &work);
}

void pbft_reserve_exit(void)
{
	free_pieces(&unused);
}
