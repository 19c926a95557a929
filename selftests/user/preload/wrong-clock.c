// SPDX-License-Identifier: GPL-2.0
/* For LD_PRELOAD: the time of day is ahead by CLOCK_AHEAD seconds. */
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

int clock_gettime(clockid_t id, struct timespec *t)
{
	int (*real)(clockid_t id, struct timespec *t) = dlsym(RTLD_NEXT, "clock_gettime");
	int rc = real(id, t);

	if (!rc && id == CLOCK_REALTIME)
		t->tv_sec += atoll(getenv("CLOCK_AHEAD"));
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
