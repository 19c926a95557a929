// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: the time of day is ahead by CLOCK_AHEAD seconds. If that variable is a path, the
 * number is in that file, which may be overwritten in place while the program runs. If
 * CLOCK_SLEPT is set, it is instead the time for which the machine has been suspended.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const char *ahead = "0", *slept;

__attribute__((constructor)) static void begin(void)
{
	int fd;

	slept = getenv("CLOCK_SLEPT");
	ahead = getenv("CLOCK_AHEAD") ?: ahead;
	if (*ahead != '/')
		return;
	fd = open(ahead, O_RDONLY | O_CLOEXEC);
	ahead = mmap(NULL, 32, PROT_READ, MAP_SHARED, fd, 0);
	if (ahead == MAP_FAILED)
		abort();
	close(fd);
}

int clock_gettime(clockid_t id, struct timespec *t)
{
	int (*real)(clockid_t id, struct timespec *t) = dlsym(RTLD_NEXT, "clock_gettime");
	int rc = real(id, t);

	if (!rc && id == CLOCK_REALTIME)
		t->tv_sec += slept ? 0 : atoll(ahead);
	if (!rc && id == CLOCK_MONOTONIC && slept)
		t->tv_sec -= atoll(ahead);
	return rc;
}

time_t time(time_t *out)
{
	struct timespec t;

	clock_gettime(CLOCK_REALTIME, &t);
	if (out)
		*out = t.tv_sec;
	return t.tv_sec;
}
