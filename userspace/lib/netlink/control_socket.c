// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "control_socket.h"

int pbft_control_timeout = 60;

static int attach(const struct sockaddr_un *addr, bool listens)
{
	const struct timeval timeout = { .tv_sec = pbft_control_timeout };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | (listens ? SOCK_NONBLOCK : 0), 0), rc;

	if (fd < 0)
		return -errno;
	/* Call fchmod() before bind(), because the socket file inherits the socket's mode. */
	if (listens)
		rc = fchmod(fd, 0600) ?: bind(fd, (const void *)addr, sizeof(*addr)) ?:
		     listen(fd, SOMAXCONN);
	else
		rc = setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) ?:
		     setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) ?:
		     connect(fd, (const void *)addr, sizeof(*addr));
	if (!rc)
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

int pbft_control_socket(const char *path, bool listens)
{
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	const int room = sizeof(addr.sun_path);
	const char *slash = strrchr(path, '/');
	int dir, fd = -ENAMETOOLONG;

	if (snprintf(addr.sun_path, room, "%s", path) < room)
		return attach(&addr, listens);
	if (!slash)
		return fd;
	/* The path is too long for sun_path, so reach its directory through /proc/self/fd. */
	dir = open(strndupa(path, slash - path + 1), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return -errno;
	if (snprintf(addr.sun_path, room, "/proc/self/fd/%d%s", dir, slash) < room)
		fd = attach(&addr, listens);
	close(dir);
	return fd;
}
