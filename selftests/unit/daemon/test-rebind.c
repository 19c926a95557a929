// SPDX-License-Identifier: GPL-2.0
/*
 * Runs pbftd against a mock kernel that unbinds the daemon once, so that it must BIND again. Work
 * that arrives together with the reply to that BIND does not make any descriptor readable, so the
 * daemon must check for work before it sleeps.
 */
#include <signal.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "pbftd/loop/backend.h"
#include "../tap.h"

#define WAIT_MAX	(10 * NSEC_PER_SEC)

int __real_main(int argc, char **argv);
int __wrap_main(int argc, char **argv);

static int silent[2];		/* a pipe that never becomes readable */
static u32 binds;
static u64 bound_at, polled_at;

static int mock_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	binds++;
	bound_at = now_ns();
	return 0;
}

static int mock_poll(struct pbft_backend *b)
{
	if (binds == 1) {
		b->lost = true;
		return 0;
	}
	polled_at = now_ns();
	raise(SIGTERM);
	return 0;
}

static int mock_fd(struct pbft_backend *b)
{
	return silent[0];
}

static u64 mock_deadline(struct pbft_backend *b)
{
	return bound_at + WAIT_MAX;
}

static void mock_tick(struct pbft_backend *b, u64 now)
{
}

static struct pbft_nl_instance *mock_instance(struct pbft_backend *b)
{
	return NULL;
}

static void mock_close(struct pbft_backend *b)
{
}

int pbft_backend_kernel(struct pbft_backend **out, const char *name, char *err,
			size_t errlen)
{
	static const struct pbft_backend_ops ops = {
		.bind = mock_bind,
		.poll = mock_poll,
		.fd = mock_fd,
		.deadline = mock_deadline,
		.tick = mock_tick,
		.instance = mock_instance,
		.close = mock_close,
	};
	static struct pbft_backend b = { .ops = &ops };

	*out = &b;
	return pipe(silent);
}

int __wrap_main(int argc, char **argv)
{
	char *args[] = { "pbftd", "-i", "mock", "--service", "null", NULL };

	ok(!__real_main(ARRAY_SIZE(args) - 1, args) && binds == 2,
	   "a daemon whose binding ends binds again");
	ok(polled_at < bound_at + WAIT_MAX,
	   "a daemon polls for work after binding, before it sleeps");
	return done_testing();
}
