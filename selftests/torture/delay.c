// SPDX-License-Identifier: GPL-2.0
/*
 * Makes a userspace replica slow: its disk, its processor, or only its proposals or its intake of
 * requests. Messages are recognized by their headers, which are never encrypted. A packet of several
 * datagrams shares the fate of its first, so the choice is exact only with pbftd --no-offload.
 *
 * It also delays and thins out the replies, as a long link to the clients would.
 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/subclient.h"
#include "lib/util/clock.h"
#include "inject.h"

#define HELD_MAX	4096	/* further late packets are lost */
#define FIRST_DELAY	(20 * NSEC_PER_MSEC)
#define CLIENTS		251

struct packet {
	struct packet *next;
	u64 due;
	int fd;
	bool outgoing;
	struct msghdr msg;
	struct iovec iov;
	struct sockaddr_storage name;
	u64 ancillary[32];
	u8 data[];
};

/* The packets that are held back, in the order in which they are due. */
static __thread struct packet *held;
static __thread u32 held_count;

static void count_delay(void)
{
	__atomic_add_fetch(&control->delayed, 1, __ATOMIC_RELAXED);
}

void delay_flush(void)
{
	if (!control->flush_ms)
		return;
	count_delay();
	usleep(1000 * control->flush_ms);
}

/* Sleep in proportion to the processor time since the last call, which costs other processes none. */
static void slow_down(void)
{
	static __thread u64 last;
	const u64 factor = control->slowdown;

	if (factor && last) {
		count_delay();
		usleep((clock_ns(CLOCK_THREAD_CPUTIME_ID) - last) * (factor - 1) / 1000);
	}
	last = factor ? clock_ns(CLOCK_THREAD_CPUTIME_ID) : 0;
}

/* Copy the address, the ancillary data and @len bytes of @from into the buffers of @to. */
static void copy_message(struct msghdr *to, const struct msghdr *from, size_t len)
{
	size_t done = 0, part;

	to->msg_flags = 0;
	to->msg_namelen = min(to->msg_namelen, from->msg_namelen);
	memcpy(to->msg_name, from->msg_name, to->msg_namelen);
	to->msg_controllen = min(to->msg_controllen, from->msg_controllen);
	if (to->msg_controllen)
		memcpy(to->msg_control, from->msg_control, to->msg_controllen);
	for (const struct iovec *iov = from->msg_iov; done < len; iov++, done += part) {
		part = min(iov->iov_len, len - done);
		if (part)
			memcpy((u8 *)to->msg_iov->iov_base + done, iov->iov_base, part);
	}
}

static struct packet *hold(int fd, const struct msghdr *msg, size_t len, bool outgoing, u64 delay)
{
	struct packet *p = held_count < HELD_MAX ? malloc(sizeof(*p) + len) : NULL, **at = &held;

	if (!p)
		return NULL;
	*p = (struct packet){ .due = now_ns() + delay, .fd = fd, .outgoing = outgoing };
	p->iov = (struct iovec){ p->data, len };
	p->msg = (struct msghdr){
		.msg_name = &p->name, .msg_namelen = sizeof(p->name),
		.msg_iov = &p->iov, .msg_iovlen = 1,
		.msg_control = p->ancillary, .msg_controllen = sizeof(p->ancillary),
	};
	copy_message(&p->msg, msg, len);
	while (*at && (*at)->due <= p->due)
		at = &(*at)->next;
	p->next = *at;
	*at = p;
	held_count++;
	count_delay();
	return p;
}

static size_t length_of(const struct msghdr *msg)
{
	size_t len = 0;

	for (size_t i = 0; i < msg->msg_iovlen; i++)
		len += msg->msg_iov[i].iov_len;
	return len;
}

/* Remove single datagrams from a GSO packet, which a real link would carry one by one. */
static void lose_datagrams(struct packet *p)
{
	const size_t len = p->iov.iov_len;
	size_t size = len;

	for (struct cmsghdr *c = CMSG_FIRSTHDR(&p->msg); c; c = CMSG_NXTHDR(&p->msg, c))
		if (c->cmsg_level == SOL_UDP && c->cmsg_type == UDP_SEGMENT)
			size = *(u16 *)CMSG_DATA(c);
	p->iov.iov_len = 0;
	for (size_t at = 0; at < len; at += size) {
		if (chance(control->reply_loss))
			continue;
		memmove(p->data + p->iov.iov_len, p->data + at, min(size, len - at));
		p->iov.iov_len += min(size, len - at);
	}
}

bool delay_reply(int fd, const struct msghdr *msg)
{
	const u64 delay = control->reply_ms * NSEC_PER_MSEC;
	struct packet *p = delay ? hold(fd, msg, length_of(msg), true, delay) : NULL;

	if (p)
		lose_datagrams(p);
	return delay;
}

static bool read_header(struct pbft_hdr *h, const struct msghdr *msg, size_t len)
{
	if (len < sizeof(*h) || !msg->msg_name)
		return false;
	memcpy(h, msg->msg_iov->iov_base, sizeof(*h));
	return le32_to_cpu(h->magic) == PBFT_MAGIC;
}

/* A fragment may belong to any long message, but a replica sends few others than proposals. */
bool delay_proposal(int fd, const struct msghdr *msg)
{
	struct pbft_hdr h;

	if (!control->proposal_ms || !read_header(&h, msg, msg->msg_iov->iov_len) ||
	    (h.type != PBFT_PRE_PREPARE && h.type != PBFT_BATCH && h.type != PBFT_FRAGMENT))
		return false;
	hold(fd, msg, length_of(msg), true, control->proposal_ms * NSEC_PER_MSEC);
	return true;
}

/* Add a quarter for each new request, which a timer that adapts to the latency follows. */
static u64 growing_delay(const struct pbft_hdr *h, u64 limit)
{
	static u64 delay[CLIENTS], newest[CLIENTS];
	const u32 i = le32_to_cpu(h->sender) % CLIENTS;

	if (newest[i] != le64_to_cpu(h->seq))
		delay[i] = min_t(u64, delay[i] * 5 / 4 ?: FIRST_DELAY, limit);
	newest[i] = le64_to_cpu(h->seq);
	return delay[i];
}

/* All RELAYs are late, because encryption hides whose request a backup forwards. */
static u64 intake_delay(const struct pbft_hdr *h)
{
	const u64 delay = control->intake_ms * NSEC_PER_MSEC;
	const u32 sender = le32_to_cpu(h->sender);

	if (h->type == PBFT_RELAY)
		return delay;
	if (sender < PBFT_CLIENT_ID_MIN || (h->type != PBFT_REQUEST && h->type != PBFT_FRAGMENT))
		return 0;
	if (control->intake_client && control->intake_client != pbft_subclient_owner(sender))
		return 0;
	return control->intake_grows ? growing_delay(h, delay) : delay;
}

/* Send the packets of @fd that are due. Put its due requests into @msg, and return their number. */
static int release(int fd, struct mmsghdr *msg, int room)
{
	struct packet **at = &held, *p;
	int count = 0;

	while ((p = *at) && p->due <= now_ns()) {
		if (p->fd != fd || (!p->outgoing && count == room)) {
			at = &p->next;
			continue;
		}
		if (p->outgoing) {
			if (p->iov.iov_len)
				sendmsg(fd, &p->msg, MSG_DONTWAIT);
		} else if (p->iov.iov_len <= msg[count].msg_hdr.msg_iov->iov_len) {
			copy_message(&msg[count].msg_hdr, &p->msg, p->iov.iov_len);
			msg[count++].msg_len = p->iov.iov_len;
		}
		*at = p->next;
		held_count--;
		free(p);
	}
	return count;
}

int delay_received(int fd, struct mmsghdr *msg, int count, int room)
{
	const int error = errno;
	int total = max(count, 0);
	struct pbft_hdr h;

	slow_down();
	for (int i = 0; control->intake_ms && i < count; i++) {
		const u64 delay =
			read_header(&h, &msg[i].msg_hdr, msg[i].msg_len) ? intake_delay(&h) : 0;

		if (delay) {
			hold(fd, &msg[i].msg_hdr, msg[i].msg_len, false, delay);
			msg[i].msg_len = 0;
		}
	}
	total += release(fd, msg + total, room - total);
	errno = error;
	return total ?: count;
}

/* Wake the event loop, whose first descriptor is the replica's socket, when a packet is due. */
static int wait_until_due(struct pollfd *fds, nfds_t count, const struct timespec *timeout,
			  const sigset_t *mask)
{
	const struct packet *p = count ? held : NULL;
	struct timespec until_due;

	while (p && p->fd != fds->fd)
		p = p->next;
	if (p) {
		const u64 ns = max_t(s64, p->due - now_ns(), 0);

		until_due = (struct timespec){ ns / NSEC_PER_SEC, ns % NSEC_PER_SEC };
		if (!timeout || ns < (u64)timeout->tv_sec * NSEC_PER_SEC + timeout->tv_nsec)
			timeout = &until_due;
	}
	return REAL(ppoll)(fds, count, timeout, mask);
}

/* With _FORTIFY_SOURCE, programs call the second name, with a last argument that we ignore. */
typeof(wait_until_due) ppoll __attribute__((alias("wait_until_due")));
typeof(wait_until_due) __ppoll_chk __attribute__((alias("wait_until_due")));
