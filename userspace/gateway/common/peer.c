// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <linux/kernel.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/cli/cli.h"
#include "lib/util/clock.h"
#include "peer.h"

/* In each LOG_PERIOD a text is logged once, and at most LOG_VARIANTS texts of one format. */
#define LOG_PERIOD	(10 * NSEC_PER_SEC)
#define LOG_VARIANTS	6

static struct logged {
	const char *fmt;
	char text[400];
	u64 until;
	u32 omitted;
} logged[48];

int peer_accept(int listener, struct peer *peer)
{
	struct sockaddr_storage address = { 0 };
	socklen_t len = sizeof(address);
	const int fd = accept4(listener, (struct sockaddr *)&address, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
	char host[48], port[8];

	*peer = (struct peer){ .name = "a local client", .local = address.ss_family == AF_UNIX };
	if (fd < 0 && errno != EAGAIN && errno != ECONNABORTED)
		peer_log(&(struct peer){ .name = "a client" }, "cannot accept the connection: %s",
			 strerror(errno));
	if (fd >= 0 && !peer->local &&
	    !getnameinfo((struct sockaddr *)&address, len, host, sizeof(host), port, sizeof(port),
			 NI_NUMERICHOST | NI_NUMERICSERV))
		sprintf(peer->name, address.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
	return fd;
}

/* TCP_USER_TIMEOUT would also end the connection of a live peer whose program pauses. */
bool peer_has_vanished(int fd)
{
	struct tcp_info info;
	socklen_t len = sizeof(info);

	return !getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) &&
	       info.tcpi_last_ack_recv >= PEER_TIMEOUT * 1000 &&
	       (info.tcpi_retransmits > 2 || info.tcpi_probes > 2);
}

bool peer_discard_input(int fd)
{
	u8 data[64 * 1024];
	ssize_t n = 1;

	for (int i = 0; n > 0 && i < 16; i++)
		n = recv(fd, data, sizeof(data), 0);
	return n > 0 || (n < 0 && errno == EAGAIN);
}

/* Return the entry that suppresses this text, or else the one that has expired first. */
static struct logged *find_entry(const char *fmt, const char *text, u64 now)
{
	struct logged *oldest = logged;
	u32 variants = 0;

	for (struct logged *l = logged; l < logged + ARRAY_SIZE(logged); l++) {
		if (l->fmt == fmt && now < l->until &&
		    (!strcmp(l->text, text) || ++variants == LOG_VARIANTS))
			return l;
		if (l->until < oldest->until)
			oldest = l;
	}
	return oldest;
}

static u32 take_omitted(const char *fmt)
{
	u32 count = 0;

	for (struct logged *l = logged; l < logged + ARRAY_SIZE(logged); l++) {
		if (l->fmt == fmt) {
			count += l->omitted;
			l->omitted = 0;
		}
	}
	return count;
}

void peer_log(const struct peer *peer, const char *fmt, ...)
{
	const u64 now = now_ns();
	struct logged line = { .fmt = fmt, .until = now + LOG_PERIOD }, *entry;
	u32 omitted;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(line.text, sizeof(line.text), fmt, ap);
	va_end(ap);
	entry = find_entry(fmt, line.text, now);
	if (now < entry->until) {
		entry->omitted++;
		return;
	}
	omitted = take_omitted(fmt);
	*entry = line;
	if (omitted)
		report_error("%s: %s (similar lines omitted: %u)", peer->name, line.text, omitted);
	else
		report_error("%s: %s", peer->name, line.text);
}
