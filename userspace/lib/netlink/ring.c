// SPDX-License-Identifier: GPL-2.0
/*
 * The daemon's end of the shared-memory rings. The kernel signals the eventfd after it has written
 * a message, and we consume the signal before we read, so no wakeup is lost.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "netlink.h"
#include "ring.h"

#define DOORBELL	"/proc/self/net/" PBFT_GENL_NAME

static int watch_fd(struct nl_ring *ring, int fd, u32 events)
{
	struct epoll_event ev = { .events = events, .data.fd = fd };

	return epoll_ctl(ring->fd, EPOLL_CTL_ADD, fd, &ev);
}

struct nl_ring *pbft_nl_ring_new(u32 size, bool answers, int sock)
{
	struct nl_ring *ring = calloc(1, sizeof(*ring));
	int err;

	if (!ring)
		return NULL;
	ring->size = size;
	ring->doorbell = answers ? open(DOORBELL, O_RDONLY | O_CLOEXEC) : -1;
	ring->mapped = (1 + answers) * (sizeof(*ring->shared) + size);
	ring->shared = mmap(NULL, ring->mapped, PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
	if (answers && ring->shared != MAP_FAILED)
		ring->answers = (void *)(ring->shared->messages + size);
	ring->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	ring->fd = epoll_create1(EPOLL_CLOEXEC);
	/* The eventfd is edge-triggered, so its counter never has to be read. */
	if (ring->shared != MAP_FAILED && ring->bell >= 0 && ring->fd >= 0 &&
	    !madvise(ring->shared, ring->mapped, MADV_DONTFORK) &&
	    !watch_fd(ring, ring->bell, EPOLLIN | EPOLLET) && !watch_fd(ring, sock, EPOLLIN))
		return ring;
	err = errno;
	pbft_nl_ring_free(ring);
	errno = err;
	return NULL;
}

void pbft_nl_ring_free(struct nl_ring *ring)
{
	if (!ring)
		return;
	if (ring->fd >= 0)
		close(ring->fd);
	if (ring->bell >= 0)
		close(ring->bell);
	if (ring->doorbell >= 0)
		close(ring->doorbell);
	if (ring->shared != MAP_FAILED)
		munmap(ring->shared, ring->mapped);
	free(ring);
}

void pbft_nl_ring_wait(struct nl_ring *ring, int ms)
{
	struct epoll_event ev[2];
	int n = epoll_wait(ring->fd, ev, ARRAY_SIZE(ev), ms);

	ring->socket = n == 1 ? ev[0].data.fd != ring->bell : n;
	ring->waited = true;
}

bool pbft_nl_ring_woken(struct nl_ring *ring)
{
	if (!ring->waited)
		pbft_nl_ring_wait(ring, 0);
	ring->waited = false;
	return ring->socket;
}

void pbft_nl_ring_rearm(struct nl_ring *ring)
{
	const struct nlmsghdr *first = pbft_nl_ring_first(ring);

	if (first && first->nlmsg_type != NLMSG_OVERRUN)
		eventfd_write(ring->bell, 1);
}

u32 pbft_nl_ring_used(const struct nl_ring *ring)
{
	return __atomic_load_n(&ring->shared->tail, __ATOMIC_ACQUIRE) - ring->head;
}

struct nlmsghdr *pbft_nl_ring_first(const struct nl_ring *ring)
{
	u32 at = ring->head & (ring->size - 1), used = pbft_nl_ring_used(ring);
	struct nlmsghdr *nlh = (void *)(ring->shared->messages + at);

	if (!used || used > ring->size || nlh->nlmsg_len < sizeof(*nlh) ||
	    nlh->nlmsg_len > min(used, ring->size - at))
		return NULL;
	return nlh;
}

void pbft_nl_ring_pop(struct nl_ring *ring, const struct nlmsghdr *first)
{
	ring->head += (first->nlmsg_len + PBFT_RING_ALIGN - 1) & ~(PBFT_RING_ALIGN - 1);
	__atomic_store_n(&ring->shared->head, ring->head, __ATOMIC_RELEASE);
}

/* ---- the answer ring ------------------------------------------------------- */

u32 pbft_nl_ring_answers_left(const struct nl_ring *ring)
{
	return ring->answers_tail - __atomic_load_n(&ring->answers->head, __ATOMIC_ACQUIRE);
}

void pbft_nl_ring_doorbell(struct nl_ring *ring, u32 id)
{
	u32 left = pbft_nl_ring_answers_left(ring), before = 0;

	while (left && left != before && ring->doorbell >= 0 &&
	       !ioctl(ring->doorbell, PBFT_IOC_ANSWERS, (unsigned long)id)) {
		before = left;
		left = pbft_nl_ring_answers_left(ring);
	}
}

bool pbft_nl_ring_answer_and_wait(struct nl_ring *ring, u32 id)
{
	if (ring->doorbell < 0 || ioctl(ring->doorbell, PBFT_IOC_WAIT, (unsigned long)id) <= 0)
		return false;
	ring->socket = false;
	ring->waited = true;
	return true;
}

void *pbft_nl_ring_answer_reserve(struct nl_ring *ring, u32 size)
{
	const u32 at = ring->answers_tail & (ring->size - 1);
	const u32 skip = size > ring->size - at ? ring->size - at : 0;
	struct nlmsghdr *place = (void *)(ring->answers->messages + at);

	if ((u64)pbft_nl_ring_answers_left(ring) + skip + ALIGN(size, PBFT_RING_ALIGN) > ring->size)
		return NULL;
	if (!skip)
		return place;
	*place = (struct nlmsghdr){ .nlmsg_len = skip, .nlmsg_type = NLMSG_NOOP };
	ring->answers_tail += skip;
	return ring->answers->messages;
}

void pbft_nl_ring_answer_publish(struct nl_ring *ring, u32 len)
{
	ring->answers_tail += ALIGN(len, PBFT_RING_ALIGN);
	__atomic_store_n(&ring->answers->tail, ring->answers_tail, __ATOMIC_RELEASE);
}
