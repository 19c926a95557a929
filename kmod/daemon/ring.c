// SPDX-License-Identifier: GPL-2.0
/*
 * Two ring buffers in memory that the module shares with the daemon. The message ring carries our
 * messages to the daemon, and an eventfd wakes the daemon to read them. The optional answer ring
 * carries the daemon's answers to us. Both lie in pages of the daemon, which we pin and map.
 *
 * The daemon can write to this memory at any time, so we do not trust its contents.
 *
 * From the message ring we read only the daemon's read position (head), and only to see whether
 * there is space. We keep our write position (tail) in private memory. So a daemon that corrupts
 * this ring only damages its own messages, or appears to have stopped reading.
 *
 * For the answer ring we keep our read position in private memory. We read each answer's length
 * only once, and copy the answer before we look at its contents.
 */
#include <linux/log2.h>
#include <linux/mm.h>
#include <linux/sched/mm.h>
#include <linux/sched/task.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>
#include <asm/shmparam.h>
#include "lib/compat.h"
#include "lib/extack.h"
#include "lib/genl.h"
#include "ring.h"

/* The longest that we delay waking the daemon for messages that no client waits for. */
#define LAZY_WAKE_MS		10

struct pbft_ring {
	struct pbft_ring_memory *shared;
	u32 size;		/* bytes in shared->messages */
	u32 tail;
	u32 woken;		/* @tail when we last woke the daemon without a delay */
	u32 timed;		/* @tail when we last woke the daemon or scheduled a wakeup */
	struct pbft_ring_memory *answers;	/* the ring for the daemon's answers; NULL: none */
	u32 answers_head;
	struct pbft_ring_answer *copy;	/* our private copy of the answer being decoded */
	struct eventfd_ctx *bell;
	struct task_struct *waiter;	/* is woken instead of @bell; holds a reference */
	struct delayed_work doorbell_work;
	struct work_struct free_work;
	struct mm_struct *mm;	/* charged for the pinned pages; holds a reference */
	u32 pages, pinned;
	struct page *page[];
};

/* ---- writing messages for the daemon -------------------------------------- */

bool pbft_ring_fits(const struct pbft_ring *ring, size_t len)
{
	return len <= min_t(u32, ring->size / 2, PBFT_RING_MESSAGE_MAX);
}

u32 pbft_ring_used(const struct pbft_ring *ring)
{
	/*
	 * Pairs with the daemon's store-release of head, so that we overwrite a message only after
	 * the daemon has finished reading it.
	 */
	return ring->tail - smp_load_acquire(&ring->shared->head);
}

void pbft_ring_publish(struct pbft_ring *ring, u32 len)
{
	ring->tail += ALIGN(len, PBFT_RING_ALIGN);
	/* Use a store-release, so that the daemon sees the new tail only with the whole message. */
	smp_store_release(&ring->shared->tail, ring->tail);
}

static void publish_mark(struct pbft_ring *ring, void *place, u16 type, u32 len)
{
	const struct nlmsghdr mark = { .nlmsg_len = len, .nlmsg_type = type };

	BUILD_BUG_ON(sizeof(mark) > PBFT_RING_ALIGN);
	memcpy(place, &mark, sizeof(mark));
	pbft_ring_publish(ring, len);
}

void *pbft_ring_reserve(struct pbft_ring *ring, u32 len)
{
	u32 at = ring->tail & (ring->size - 1);
	u32 skip = len > ring->size - at ? ring->size - at : 0;

	if ((u64)pbft_ring_used(ring) + skip + ALIGN(len, PBFT_RING_ALIGN) > ring->size)
		return NULL;
	if (!skip)
		return ring->shared->messages + at;
	publish_mark(ring, ring->shared->messages + at, NLMSG_NOOP, skip);
	return ring->shared->messages;
}

bool pbft_ring_announce(struct pbft_ring *ring)
{
	void *place = pbft_ring_reserve(ring, NLMSG_HDRLEN);

	if (place)
		publish_mark(ring, place, NLMSG_OVERRUN, NLMSG_HDRLEN);
	return place;
}

/* ---- reading answers ------------------------------------------------------ */

static u32 answers_used(const struct pbft_ring *ring)
{
	/*
	 * Pairs with the daemon's store-release of tail, so that all messages before the tail are
	 * complete when we read them.
	 */
	return ring->answers ? smp_load_acquire(&ring->answers->tail) - ring->answers_head : 0;
}

bool pbft_ring_has_answers(const struct pbft_ring *ring)
{
	return answers_used(ring);
}

void pbft_ring_answer_pop(struct pbft_ring *ring, u32 len)
{
	ring->answers_head += ALIGN(len, PBFT_RING_ALIGN);
	/*
	 * Use a store-release, so that we have finished copying the message before the daemon can
	 * overwrite it.
	 */
	smp_store_release(&ring->answers->head, ring->answers_head);
}

int pbft_ring_answer_get(struct pbft_ring *ring, struct pbft_ring_answer **copy)
{
	u32 used = answers_used(ring), at = ring->answers_head & (ring->size - 1), len;
	const struct nlmsghdr *nlh;

	if (!used)
		return 0;
	nlh = (const void *)(ring->answers->messages + at);
	if (READ_ONCE(nlh->nlmsg_type) == NLMSG_NOOP) {
		/*
		 * A NOOP means that the rest of the buffer is padding, so a message must follow at
		 * the start of the buffer.
		 */
		if (used <= ring->size - at)
			return -EBADMSG;
		used -= ring->size - at;
		pbft_ring_answer_pop(ring, ring->size - at);
		at = 0;
		nlh = (const void *)ring->answers->messages;
	}
	len = READ_ONCE(nlh->nlmsg_len);
	if (used > ring->size || len < NLMSG_HDRLEN || len > min(used, ring->size - at) ||
	    !pbft_ring_fits(ring, len))
		return -EBADMSG;
	memcpy(ring->copy->bytes, ring->answers->messages + at, len);
	*copy = ring->copy;
	return len;
}

struct pbft_cache_deferred *pbft_ring_uncached(const struct pbft_ring *ring)
{
	return ring && ring->copy && ring->copy->deferred.pending ? &ring->copy->deferred : NULL;
}

/* ---- waking the daemon ---------------------------------------------------- */

static void doorbell_work(struct work_struct *work)
{
	struct pbft_ring *ring =
		container_of(to_delayed_work(work), struct pbft_ring, doorbell_work);

	pbft_compat_eventfd_signal(ring->bell);
}

void pbft_ring_wake(struct pbft_ring *ring, bool at_once)
{
	if (at_once && ring->woken != ring->tail) {
		ring->woken = ring->tail;
		if (ring->waiter)
			wake_up_process(ring->waiter);
		else
			pbft_compat_eventfd_signal(ring->bell);
		if (delayed_work_pending(&ring->doorbell_work))
			cancel_delayed_work(&ring->doorbell_work);
	} else if (ring->timed != ring->tail) {
		queue_delayed_work(pbft_wq, &ring->doorbell_work, msecs_to_jiffies(LAZY_WAKE_MS));
	}
	ring->timed = ring->tail;
}

bool pbft_ring_prepare_wait(struct pbft_ring *ring)
{
	if (ring->mm != current->mm || ring->waiter || pbft_ring_used(ring) || answers_used(ring))
		return false;
	ring->waiter = get_task_struct(current);
	set_current_state(TASK_INTERRUPTIBLE);
	return true;
}

bool pbft_ring_finish_wait(struct pbft_ring *ring)
{
	if (ring->waiter == current) {
		ring->waiter = NULL;
		put_task_struct(current);
	}
	return pbft_ring_used(ring);
}

/* ---- setup and teardown --------------------------------------------------- */

static void ring_free(struct pbft_ring *ring)
{
	cancel_delayed_work_sync(&ring->doorbell_work);
	if (ring->waiter)
		put_task_struct(ring->waiter);
	if (ring->shared)
		vunmap(ring->shared);
	unpin_user_pages_dirty_lock(ring->page, ring->pinned, ring->shared);
	if (ring->mm) {
		account_locked_vm(ring->mm, ring->pages, false);
		mmdrop(ring->mm);
	}
	if (!IS_ERR(ring->bell))
		eventfd_ctx_put(ring->bell);
	kvfree(ring->copy);
	kfree(ring);
}

static void free_work(struct work_struct *work)
{
	ring_free(container_of(work, struct pbft_ring, free_work));
}

void pbft_ring_close(struct pbft_ring *ring)
{
	if (ring)
		queue_work(pbft_wq, &ring->free_work);
}

/*
 * Pin the pages of the daemon's ring. Do not take page faults, because the daemon could stall a
 * fault for ever, as with userfaultfd, and so block other netlink commands. Reject file-backed
 * pages, because their file system would not notice our writes.
 */
static bool pin(struct pbft_ring *ring, u64 address)
{
	int got = pin_user_pages_fast(address, ring->pages,
				      FOLL_WRITE | FOLL_LONGTERM | FOLL_NOFAULT, ring->page);
	u32 i;

	ring->pinned = max(got, 0);
	for (i = 0; i < ring->pinned; i++)
		if (!folio_test_anon(page_folio(ring->page[i])))
			return false;
	return ring->pinned == ring->pages;
}

static int no_memory(struct genl_info *info)
{
	return pbft_refuse(info->extack, NULL, -ENOMEM, "no memory for the ring");
}

static int attach(struct pbft_ring *ring, const struct pbft_nl_ring *nl, struct genl_info *info)
{
	const struct nlattr *attr = info->attrs[PBFT_A_RING];

	ring->bell = eventfd_ctx_fdget(nl->bell);
	if (IS_ERR(ring->bell))
		return pbft_refuse(info->extack, attr, -EBADF,
				   "the ring's wake-up descriptor (bell) is not an eventfd of the caller");
	if (account_locked_vm(current->mm, ring->pages, true))
		return pbft_refuse(info->extack, attr, -EDQUOT,
				   "the ring is larger than RLIMIT_MEMLOCK allows (ulimit -l)");
	ring->mm = current->mm;
	mmgrab(ring->mm);
	if (!pin(ring, nl->address))
		return pbft_refuse(info->extack, attr, -EFAULT,
				   "the ring must be private, writable memory whose pages are already faulted in");
	ring->shared = vmap(ring->page, ring->pages, VM_MAP, PAGE_KERNEL);
	if (!ring->shared)
		return no_memory(info);
	if (!info->attrs[PBFT_A_ANSWER_RING])
		return 0;
	ring->answers = (void *)(ring->shared->messages + ring->size);
	ring->copy = kvzalloc(sizeof(*ring->copy), GFP_KERNEL_ACCOUNT);
	return ring->copy ? 0 : no_memory(info);
}

static int check(const struct pbft_nl_ring *nl, struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *attr = info->attrs[PBFT_A_RING];

	if (SHMLBA > PAGE_SIZE)
		return pbft_refuse(info->extack, attr, -EOPNOTSUPP,
				   "this processor's aliasing caches do not allow a ring");
	/*
	 * Accept shared memory only if the BIND command was sent with an explicit destination
	 * address, as by sendto(). A program can be tricked into a plain write() to this socket,
	 * and must not thereby share its memory with us.
	 */
	if (!(NETLINK_CB(skb).flags & NETLINK_SKB_DST) || !current->mm)
		return pbft_refuse(info->extack, attr, -EPERM,
				   "a BIND with a ring needs an explicit destination address: use sendto(), not write()");
	if (!is_power_of_2(nl->size) || nl->size < PBFT_RING_MIN || nl->size > PBFT_RING_MAX)
		return pbft_refuse(info->extack, attr, -EINVAL,
				   "the ring's size must be a power of two from %u to %u",
				   PBFT_RING_MIN, PBFT_RING_MAX);
	if (!PAGE_ALIGNED(nl->address))
		return pbft_refuse(info->extack, attr, -EINVAL, "the ring must be page-aligned");
	return 0;
}

struct pbft_ring *pbft_ring_open(struct sk_buff *skb, struct genl_info *info)
{
	struct pbft_ring *ring;
	struct pbft_nl_ring nl;
	u32 rings, pages;
	int err;

	nla_memcpy(&nl, info->attrs[PBFT_A_RING], sizeof(nl));
	err = check(&nl, skb, info);
	if (err)
		return ERR_PTR(err);
	rings = info->attrs[PBFT_A_ANSWER_RING] ? 2 : 1;
	pages = PFN_UP(rings * (sizeof(*ring->shared) + nl.size));
	ring = kzalloc(struct_size(ring, page, pages), GFP_KERNEL_ACCOUNT);
	if (!ring)
		return ERR_PTR(no_memory(info));
	ring->size = nl.size;
	ring->pages = pages;
	INIT_DELAYED_WORK(&ring->doorbell_work, doorbell_work);
	INIT_WORK(&ring->free_work, free_work);
	err = attach(ring, &nl, info);
	if (!err)
		return ring;
	ring_free(ring);
	return ERR_PTR(err);
}
