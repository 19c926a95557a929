// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include "lib/util/clock.h"
#include "lib/config/cluster.h"
#include "lib/log/log.h"
#include "pbftd/loop/task.h"
#include "sd_notify.h"

/* Keep-alives to send per watchdog timeout; more than one, because some may be lost. */
#define KEEPALIVES	4

static bool begun;	/* READY=1 has been sent */

/* Send @what to the service manager, if there is one. Return 0 or a positive errno. */
static int send_state(const char *what, int flags)
{
	const char *path = getenv("NOTIFY_SOCKET");
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	size_t len = path ? strlen(path) : 0;
	int fd, rc = 0;

	if (!len || len >= sizeof(addr.sun_path))
		return 0;
	memcpy(addr.sun_path, path, len);
	if (addr.sun_path[0] == '@')
		addr.sun_path[0] = 0;
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return errno;
	if (sendto(fd, what, strlen(what), MSG_NOSIGNAL | flags, (void *)&addr,
		   offsetof(struct sockaddr_un, sun_path) + len) < 0)
		rc = errno;
	close(fd);
	return rc;
}

void pbft_notify_ready(void)
{
	int rc = begun ? 0 : send_state("READY=1", 0);

	if (rc)
		pbft_log(LOG_WARNING, "cannot send READY=1 to the service manager at %s: %s",
			 getenv("NOTIFY_SOCKET"), strerror(rc));
	begun = true;
}

void pbft_notify(const char *what)
{
	if (begun)
		send_state(what, MSG_DONTWAIT);
}

/* ---- the watchdog: the service manager kills a daemon that sends no keep-alives ---- */

static int begin_watchdog(struct pbft_task *t)
{
	const char *time = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
	u64 *interval = t->state, v;

	/* Ignore a watchdog that is meant for another process, such as our parent. */
	if (pid && (!pbft_number_from_text(&v, pid, U32_MAX) || v != (u64)getpid()))
		return PBFT_TASK_UNUSED;
	if (time && pbft_number_from_text(&v, time, U64_MAX / 1000))
		*interval = v * 1000 / KEEPALIVES;
	return *interval ? 0 : PBFT_TASK_UNUSED;
}

static int keep_alive(struct pbft_task *t, u64 now)
{
	t->due = now + *(u64 *)t->state;
	pbft_notify("WATCHDOG=1");
	return 0;
}

const struct pbft_task_ops pbft_watchdog_task = {
	.size = sizeof(u64), .begin = begin_watchdog, .run = keep_alive,
};
