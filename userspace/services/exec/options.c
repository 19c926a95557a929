// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "lib/util/number.h"
#include "options.h"

bool pbft_size_from_text(const char *text, bool suffix, u64 max, u64 *out)
{
	static const char units[] = "KMG";
	char *end;
	const char *unit;
	u64 v;

	if (text[0] < '0' || text[0] > '9')
		return false;
	errno = 0;
	v = strtoull(text, &end, 10);
	if (errno)
		return false;
	unit = suffix && *end ? strchr(units, *end) : NULL;
	if (unit) {
		u32 shift = 10 * (unit - units + 1);

		if (v > U64_MAX >> shift)
			return false;
		v <<= shift;
		end++;
	}
	*out = v;
	return !*end && v <= max;
}

const char *pbft_service_option(struct pbft_run_opts *o, int opt, const char *text)
{
	switch (opt) {
	case PBFT_OPT_SERVICE_TIME:
		if (pbft_seconds_from_text(&o->timeout, text, 3600) && o->timeout)
			return NULL;
		return "--service-time is a number of seconds, or a time such as 500ms";
	case PBFT_OPT_SERVICE_MEMORY:
		if (pbft_size_from_text(text, true, 1ull << 46, &o->memory) && o->memory >= 1u << 20)
			return NULL;
		return "--service-memory is a size such as 1G, and 1M at least";
	default:
		o->readable = text;
		return NULL;
	}
}
