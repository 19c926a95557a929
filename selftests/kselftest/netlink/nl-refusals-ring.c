// SPDX-License-Identifier: GPL-2.0
/* Checks that BIND refuses invalid shared-memory rings, and that no ring's memory stays locked. */
#include <errno.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

#include "nl-refusals.h"

#define SIZE	65536
#define SIZES	"the ring's size must be a power of two from 4096 to 4194304"
#define MEMORY	"the ring must be private, writable memory whose pages are already faulted in"
#define BELL	"the ring's wake-up descriptor (bell) is not an eventfd of the caller"

static const struct pbft_nl_head head;

static u64 memory(int prot, int flags)
{
	return (uintptr_t)mmap(NULL, 2 * SIZE, prot, MAP_ANONYMOUS | flags, -1, 0);
}

static struct nl_msg *bind_msg(struct fixture *fx, const struct pbft_nl_ring *ring)
{
	struct nl_msg *msg = pbft_nl_msg(fx->nl, PBFT_CMD_BIND, NLM_F_REQUEST | NLM_F_ACK, 256);

	nla_put_string(msg, PBFT_A_NAME, fx->name);
	nla_put(msg, PBFT_A_HEAD, sizeof(head), &head);
	nla_put(msg, PBFT_A_RING, sizeof(*ring), ring);
	return msg;
}

static int bind_by_write(struct fixture *fx, const struct pbft_nl_ring *ring)
{
	struct nl_msg *msg = bind_msg(fx, ring);
	struct nlmsghdr *nlh = nlmsg_hdr(msg);
	struct pbft_nl *nl = fx->nl;
	int err = -EIO;

	if (write(nl->fd, nlh, nlh->nlmsg_len) > 0 && read(nl->fd, nl->buf, nl->cap) > 0)
		err = pbft_nl_error_of((void *)nl->buf, nlh, nl->error, sizeof(nl->error));
	nlmsg_free(msg);
	return err;
}

static long locked_kb(void)
{
	FILE *f = fopen("/proc/self/status", "r");
	char line[256];
	long kb = -1;

	while (f && fgets(line, sizeof(line), f))
		if (!strncmp(line, "VmLck:", 6))
			kb = atol(line + 6);
	if (f)
		fclose(f);
	return kb;
}

static void test_bad_rings(struct fixture *fx, int bell)
{
	const int rw = PROT_READ | PROT_WRITE, own = MAP_PRIVATE | MAP_POPULATE;
	u64 good = memory(rw, own), cut = memory(rw, own);
	const struct {
		const char *what;
		struct pbft_nl_ring ring;
		int err;
		const char *text;
	} bad[] = {
		{ "an empty ring", { good, 0, bell }, -EINVAL, SIZES },
		{ "a tiny ring", { good, PBFT_RING_MIN / 2, bell }, -EINVAL, SIZES },
		{ "a huge ring", { good, PBFT_RING_MAX * 2, bell }, -EINVAL, SIZES },
		{ "an odd size", { good, SIZE - 16, bell }, -EINVAL, SIZES },
		{ "an odd place", { good + 16, SIZE, bell }, -EINVAL, "the ring must be page-aligned" },
		{ "no eventfd", { good, SIZE, -1 }, -EBADF, BELL },
		{ "a socket as eventfd", { good, SIZE, fx->nl->fd }, -EBADF, BELL },
		{ "no memory", { 0, SIZE, bell }, -EFAULT, MEMORY },
		{ "the last addresses", { -SIZE, SIZE, bell }, -EFAULT, MEMORY },
		{ "too little memory", { cut, SIZE, bell }, -EFAULT, MEMORY },
		{ "read-only", { memory(PROT_READ, own), SIZE, bell }, -EFAULT, MEMORY },
		{ "shared", { memory(rw, MAP_SHARED | MAP_POPULATE), SIZE, bell }, -EFAULT, MEMORY },
	};

	mprotect((void *)(uintptr_t)(cut + SIZE), SIZE, PROT_NONE);
	for (u32 i = 0; i < ARRAY_SIZE(bad); i++)
		was_refused(fx, pbft_nl_transact(fx->nl, bind_msg(fx, &bad[i].ring), NULL, NULL),
			    bad[i].err, bad[i].text, bad[i].what);
	was_refused(fx, bind_by_write(fx, &(struct pbft_nl_ring){ good, SIZE, bell }), -EPERM,
		    "a BIND with a ring needs an explicit destination address: use sendto(), not write()", "BIND by write()");
}

/* Bind repeatedly, on the same socket and on new ones, with accepted and refused rings. */
static bool bind_often(const char *name)
{
	static const struct pbft_nl_head lived = { .seq = 7 };
	struct pbft_nl_bound bound;
	struct pbft_nl *nl;
	bool good = true;
	char err[256];

	for (int i = 0; good && i < 5; i++) {
		if (pbft_nl_open(&nl, err, sizeof(err)))
			return false;
		pbft_nl_use_ring(nl, SIZE);
		good = pbft_nl_bind(nl, name, &lived, false, &bound) == -ESTALE &&
		       !pbft_nl_bind(nl, name, &head, false, &bound) &&
		       !pbft_nl_bind(nl, name, &head, true, &bound) && locked_kb() > SIZE / 1024;
		pbft_nl_close(nl);
	}
	return good;
}

void test_ring(struct fixture *fx)
{
	int bell = eventfd(0, 0);

	test_bad_rings(fx, bell);
	close(bell);
	point(!locked_kb(), "no refused ring leaves memory locked");
	point(bind_often(fx->name), "a valid ring is accepted and charged as locked memory");
	for (int tries = 60000; tries && locked_kb(); tries--)
		usleep(10000);
	point(!locked_kb(), "a ring's locked memory is released when its binding ends");
}
