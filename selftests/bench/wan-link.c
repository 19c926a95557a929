// SPDX-License-Identifier: GPL-2.0
/*
 * A long and lossy link, for kernels without netem. Run it in a network namespace of its own.
 *
 *	wan-link far|mirror DELAY_MS LOSS_PERCENT SEED [FIFO]
 *
 * It creates the device "near" with the address 10.8.0.1. The delay and the loss apply to each
 * packet in each direction. A line "DELAY_MS LOSS_PERCENT" in FIFO, which it creates, changes them.
 * It prints a line whenever settings take effect.
 *
 * With "far" it moves itself into a new namespace, where the device "far" has the address 10.8.0.2.
 * Programs that nsenter starts there reach each other directly, and all others over the link.
 *
 * With "mirror" a packet to 10.8.0.2 comes back with its addresses exchanged, which keeps its
 * checksums valid. So programs that listen on 10.8.0.1 all reach each other over the link.
 */
#include <err.h>
#include <fcntl.h>
#include <net/if.h>
#include <linux/if_tun.h>
#include <netinet/ip.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define SLOTS 16384	/* packets under way; further ones wait in their device's queue */
#define BURST 64	/* packets read from a device before those that are due are delivered */
#define SECOND 1000000000LL

enum { NEAR, FAR, CONTROL, FILES };

static struct packet {
	long long due;
	int to, len;
	union {
		struct iphdr ip;
		char bytes[1500];
	};
} queue[SLOTS];

static struct pollfd files[FILES] = { [0 ... FILES - 1] = { .fd = -1, .events = POLLIN } };
static unsigned long head, tail;
static double delay_ms, loss_percent;
static bool mirror;
static long seed;

static long long now(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * SECOND + t.tv_nsec;
}

static int create_device(const char *name, const char *address)
{
	struct ifreq request = { .ifr_flags = IFF_TUN | IFF_NO_PI };
	const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	char command[200];

	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	if (fd < 0 || ioctl(fd, TUNSETIFF, &request))
		err(1, "cannot create the device %s", name);
	snprintf(command, sizeof(command),
		 "ip address add %s/24 dev %s && ip link set %s txqueuelen 20000 up && ip link set lo up",
		 address, name, name);
	if (system(command))
		errx(1, "cannot configure the device %s", name);
	return fd;
}

static void configure(const char *line)
{
	if (sscanf(line, "%lf %lf", &delay_ms, &loss_percent) != 2 ||
	    !(delay_ms >= 0 && delay_ms <= 60000 && loss_percent >= 0 && loss_percent <= 100))
		errx(2, "\"%s\" is not a delay in ms and a loss in percent", line);
	printf("delay %g ms, loss %g percent, seed %ld\n", delay_ms, loss_percent, seed);
	fflush(stdout);
}

static void read_control(void)
{
	char line[100] = "";

	if (read(files[CONTROL].fd, line, sizeof(line) - 1) > 0)
		configure(line);
}

static void receive(int from)
{
	for (int i = 0; i < BURST && tail - head < SLOTS; i++) {
		struct packet *p = &queue[tail % SLOTS];

		p->len = read(files[from].fd, p->bytes, sizeof(p->bytes));
		if (p->len < (int)sizeof(p->ip))
			return;
		if (p->ip.version != 4 || drand48() * 100 < loss_percent)
			continue;
		if (mirror) {
			const uint32_t source = p->ip.saddr;

			p->ip.saddr = p->ip.daddr;
			p->ip.daddr = source;
		}
		p->to = files[mirror || from == FAR ? NEAR : FAR].fd;
		p->due = now() + (long long)(delay_ms * 1e6);
		tail++;
	}
}

/* Deliver the packets that are due. Return the time until the next one is, in ns. */
static long long deliver(void)
{
	for (; head != tail; head++) {
		const struct packet *p = &queue[head % SLOTS];
		const long long left = p->due - now();

		if (left > 0)
			return left;
		if (write(p->to, p->bytes, p->len) < 0)
			warn("a packet is lost");
	}
	/* Reusing the first slots keeps them in the processor's cache. */
	head = 0;
	tail = 0;
	return 3600 * SECOND;
}

int main(int argc, char **argv)
{
	char line[100];

	if (argc < 5 || argc > 6 || (strcmp(argv[1], "far") && strcmp(argv[1], "mirror")))
		errx(2, "usage: wan-link far|mirror DELAY_MS LOSS_PERCENT SEED [FIFO]");
	mirror = !strcmp(argv[1], "mirror");
	seed = atol(argv[4]);
	srand48(seed);
	if (argv[5]) {
		files[CONTROL].fd = mkfifo(argv[5], 0600) ?: open(argv[5], O_RDWR | O_CLOEXEC);
		if (files[CONTROL].fd < 0)
			err(1, "cannot create %s", argv[5]);
	}
	files[NEAR].fd = create_device("near", "10.8.0.1");
	if (!mirror) {
		if (unshare(CLONE_NEWNET))
			err(1, "cannot create a network namespace");
		files[FAR].fd = create_device("far", "10.8.0.2");
	}
	prctl(PR_SET_TIMERSLACK, 1000);
	snprintf(line, sizeof(line), "%s %s", argv[2], argv[3]);
	configure(line);
	for (;;) {
		const long long left = deliver();
		const struct timespec wait = { left / SECOND, left % SECOND };

		if (ppoll(files, tail - head < SLOTS ? FILES : 0, &wait, NULL) <= 0)
			continue;
		for (int side = NEAR; side <= FAR; side++)
			if (files[side].revents)
				receive(side);
		if (files[CONTROL].revents)
			read_control();
	}
}
