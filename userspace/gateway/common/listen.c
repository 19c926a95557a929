// SPDX-License-Identifier: GPL-2.0
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "admission.h"
#include "lib/cli/values.h"
#include "listen.h"
#include "peer.h"

union address {
	struct sockaddr any;
	struct sockaddr_storage storage;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
	struct sockaddr_un un;
};

static bool is_path(const char *where)
{
	return strchr(where, '/') && !strstr(where, "://");
}

static bool is_loopback(const union address *a)
{
	return a->any.sa_family == AF_INET ? ntohl(a->v4.sin_addr.s_addr) >> 24 == 127 :
					     IN6_IS_ADDR_LOOPBACK(&a->v6.sin6_addr);
}

/* Return true if the path is a socket on which no process listens, so that it may be removed. */
static bool is_stale_socket(const union address *a, socklen_t len)
{
	struct stat sb;
	bool left;
	int fd;

	if (lstat(a->un.sun_path, &sb) || !S_ISSOCK(sb.st_mode))
		return false;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	left = connect(fd, &a->any, len) && errno == ECONNREFUSED;
	close(fd);
	return left;
}

static bool set_option(int fd, int level, int name, int value)
{
	return !setsockopt(fd, level, name, &value, sizeof(value));
}

/*
 * Accepted connections inherit these options. The last one is optional, and keeps a small reply
 * from queueing behind megabytes of a large one.
 */
static bool set_tcp_options(int fd)
{
	if (!set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) || !set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1) ||
	    !set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1) ||
	    !set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, PEER_TIMEOUT / 2) ||
	    !set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, PEER_TIMEOUT / 6) ||
	    !set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, 3))
		return false;
	set_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, 128 * 1024);
	return true;
}

static int bind_to(const union address *a, socklen_t len, char *err, size_t errlen,
		   const char *where)
{
	const int fd = socket(a->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int cause;

	if (fd >= 0 && (a->any.sa_family == AF_UNIX || set_tcp_options(fd)) &&
	    !bind(fd, &a->any, len) && !listen(fd, SOMAXCONN))
		return fd;
	cause = errno;
	snprintf(err, errlen, "%s: %s%s", where, strerror(cause),
		 cause == EADDRINUSE ? "; stop the server that this gateway replaces, or use --listen" : "");
	if (fd >= 0)
		close(fd);
	errno = cause;
	return -1;
}

/* The umask would shut out the users whom the operator has named. Admission stops all others. */
static int bind_to_path(const union address *a, char *err, size_t errlen)
{
	const mode_t mask = umask(0111);
	int fd;

	if (!allowed_users.count && !allowed_groups.count)
		umask(mask);
	fd = bind_to(a, sizeof(a->un), err, errlen, a->un.sun_path);
	umask(mask);
	return fd;
}

int listen_on(const char *where, u16 default_port, const char *remote_refusal, char *err,
	      size_t errlen)
{
	union address a = { .un.sun_family = AF_UNIX };
	const socklen_t len = sizeof(a.un);

	if (!is_path(where)) {
		if (parse_address(&a.storage, where, default_port))
			snprintf(err, errlen, "the listen address \"%s\" is neither ADDRESS:PORT nor the path of a socket%s",
				 where, strstr(where, "://") ? "; leave out the scheme" : "");
		else if (remote_refusal && !is_loopback(&a))
			snprintf(err, errlen, "%s is reachable from other machines: %s", where, remote_refusal);
		else
			return bind_to(&a, sizeof(a.storage), err, errlen, where);
		return -1;
	}
	if (strlen(where) >= sizeof(a.un.sun_path)) {
		snprintf(err, errlen, "%s: the path of a socket must be shorter than %zu bytes", where,
			 sizeof(a.un.sun_path));
		return -1;
	}
	strcpy(a.un.sun_path, where);
	if (is_stale_socket(&a, len))
		unlink(where);
	return bind_to_path(&a, err, errlen);
}

void listen_end(const char *where)
{
	if (is_path(where))
		unlink(where);
}
