// SPDX-License-Identifier: GPL-2.0
/*
 * Copies a service's standard error to pbftd's log. A service may print text that a client sent,
 * for example in the message of an exception. Each line is therefore logged with a prefix and
 * escaped, so that it cannot pass for a line of pbftd or control a terminal. A thread reads the
 * pipe, because a service may also print between operations.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "lib/util/escape.h"
#include "core/base/types.h"
#include "lib/log/log.h"
#include "stderr_log.h"

#define PARTIAL_LINE_MS	500	/* delay after which a line without a newline is logged */

static void flush_line(struct pbft_service_log *log)
{
	pbft_log(LOG_INFO, "service: %s", pbft_escaped(log->line, log->len));
	log->len = 0;
}

static void add_byte(struct pbft_service_log *log, char c)
{
	const bool continues_character = (c & 0xc0) == 0x80;

	if (c == '\n') {
		flush_line(log);
		return;
	}
	if (log->len >= sizeof(log->line) - (continues_character ? 0 : 3))
		flush_line(log);
	log->line[log->len++] = c;
}

/* Read from the pipe once, and log the complete lines. Return the result of read(). */
static ssize_t copy(struct pbft_service_log *log)
{
	char buf[4096];
	const ssize_t n = read(log->pipe, buf, sizeof(buf));

	for (ssize_t i = 0; i < n; i++)
		add_byte(log, buf[i]);
	return n;
}

static void *copy_until_stopped(void *arg)
{
	struct pbft_service_log *log = arg;
	struct pollfd p[] = { { log->pipe, POLLIN, 0 }, { log->stop, POLLIN, 0 } };
	int left = 0;
	ssize_t n;

	while (!p[1].revents) {
		if (!poll(p, ARRAY_SIZE(p), log->len ? PARTIAL_LINE_MS : -1))
			flush_line(log);
		else if (p[0].revents && !copy(log))
			break;
	}
	/* Read only what is in the pipe now, because a child of the service may keep writing. */
	ioctl(log->pipe, FIONREAD, &left);
	while (left > 0 && (n = copy(log)) > 0)
		left -= n;
	if (log->len)
		flush_line(log);
	return NULL;
}

int pbft_service_log_start(struct pbft_service_log *log, int pipe)
{
	sigset_t all, old;
	int err;

	*log = (struct pbft_service_log){ .pipe = pipe, .stop = eventfd(0, EFD_CLOEXEC) };
	if (log->stop < 0) {
		err = errno;
		close(pipe);
		return -err;
	}
	fcntl(pipe, F_SETFL, O_NONBLOCK);
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &old);
	err = pthread_create(&log->thread, NULL, copy_until_stopped, log);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	log->running = !err;
	if (err) {
		close(log->stop);
		close(pipe);
	}
	return -err;
}

void pbft_service_log_stop(struct pbft_service_log *log)
{
	if (!log->running)
		return;
	eventfd_write(log->stop, 1);
	pthread_join(log->thread, NULL);
	close(log->stop);
	close(log->pipe);
	log->running = false;
}
