// SPDX-License-Identifier: GPL-2.0
/*
 * bench-norep: the clients of the unreplicated service in pbft_floor.ko, which is a baseline for the
 * same exchange without agreement. Each client keeps one request outstanding. The output has
 * pbft-bench's JSON format.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "lib/util/clock.h"
#include "result.h"

#define SIZE_MAX_BYTES	8192
#define CLIENTS_MAX	1024
/* Resend a request after this time without a reply. */
#define RESEND_NS	(2 * NSEC_PER_SEC)
#define BATCH		64

/* The header of requests and replies. */
struct tag {
	u32 zero;		/* 0, so that pbft_floor.ko answers the datagram as a request */
	u32 number;
};

struct load {
	u32 request, clients;
	u64 warm_end, end;
	struct {
		int fd;
		u32 number;
		u64 sent;
	} client[CLIENTS_MAX];
	u64 resent;
	struct hist hist;
};

__attribute__((noreturn)) static void die(const char *what)
{
	fprintf(stderr, "bench-norep: %s: %s\n", what, strerror(errno));
	exit(1);
}

static u32 number(const char *what, const char *text, u32 most)
{
	char *end;
	unsigned long v = strtoul(text, &end, 10);

	if (*end || end == text || v > most) {
		fprintf(stderr, "bench-norep: the %s \"%s\" is not a number up to %u\n",
			what, text, most);
		exit(2);
	}
	return v;
}

static struct sockaddr_in endpoint(const char *address, const char *port)
{
	struct sockaddr_in to = { .sin_family = AF_INET };

	to.sin_port = htons(number("port", port, 65535));
	if (inet_pton(AF_INET, address, &to.sin_addr) != 1) {
		fprintf(stderr, "bench-norep: \"%s\" is no IPv4 address\n", address);
		exit(2);
	}
	return to;
}

static void request(struct load *l, u32 i, u64 now)
{
	static u8 msg[SIZE_MAX_BYTES];
	struct tag tag = { 0, l->client[i].number };

	memcpy(msg, &tag, sizeof(tag));
	l->client[i].sent = now;
	send(l->client[i].fd, msg, l->request < sizeof(tag) ? sizeof(tag) : l->request, 0);
}

static void answered(struct load *l, u32 i)
{
	static u8 msg[SIZE_MAX_BYTES];
	struct tag tag;
	u64 now;

	if (recv(l->client[i].fd, msg, sizeof(msg), MSG_DONTWAIT) < (ssize_t)sizeof(tag))
		return;
	memcpy(&tag, msg, sizeof(tag));
	if (tag.number != l->client[i].number)
		return;
	now = now_ns();
	if (now >= l->warm_end && now < l->end)
		hist_add(&l->hist, now - l->client[i].sent);
	l->client[i].number++;
	request(l, i, now);
}

static void resend(struct load *l, u64 now)
{
	u32 i;

	for (i = 0; i < l->clients; i++) {
		if (now - l->client[i].sent < RESEND_NS)
			continue;
		l->resent++;
		request(l, i, now);
	}
}

static int load(struct load *l, const struct sockaddr_in *to, double warmup,
		double seconds)
{
	int ep = epoll_create1(0), n, k;
	struct epoll_event events[BATCH];
	u64 now = now_ns(), look = now + NSEC_PER_SEC;
	u32 i;

	l->warm_end = now + (u64)(warmup * 1e9);
	l->end = l->warm_end + (u64)(seconds * 1e9);
	for (i = 0; i < l->clients; i++) {
		struct epoll_event ev = { .events = EPOLLIN, .data.u32 = i };
		int fd = socket(AF_INET, SOCK_DGRAM, 0);

		l->client[i].fd = fd;
		if (fd < 0 || connect(fd, (const void *)to, sizeof(*to)) ||
		    epoll_ctl(ep, EPOLL_CTL_ADD, fd, &ev))
			die("cannot open a client");
		request(l, i, now_ns());
	}
	while (now < l->end) {
		n = epoll_wait(ep, events, BATCH, 100);
		for (k = 0; k < n; k++)
			answered(l, events[k].data.u32);
		now = now_ns();
		if (now < look)
			continue;
		resend(l, now);
		look = now + NSEC_PER_SEC;
	}
	result_print(&l->hist, l->clients, l->end - l->warm_end, l->resent);
	return l->hist.count ? 0 : 3;
}

int main(int argc, char **argv)
{
	static struct load l;
	struct sockaddr_in at;

	if (argc == 8 && !strcmp(argv[1], "load")) {
		at = endpoint(argv[2], argv[3]);
		l.request = number("request size", argv[4], SIZE_MAX_BYTES);
		l.clients = number("number of clients", argv[5], CLIENTS_MAX);
		return load(&l, &at, atof(argv[6]), atof(argv[7]));
	}
	fputs("usage: bench-norep load ADDRESS PORT REQUEST CLIENTS WARMUP SECONDS\n", stderr);
	return 2;
}
