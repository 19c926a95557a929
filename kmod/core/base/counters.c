// SPDX-License-Identifier: GPL-2.0
/* The core's counters by name, for hosts that export them. */
#include "core/core.h"

static const struct {
	const char *name;
	size_t offset;
} counters[] = {
#define COUNTER(field, help) { #field, offsetof(struct pbft_counters, field) }
#include "core/base/counters.h"
};

const char *pbft_counter(const struct pbft_counters *c, u32 i, u64 *value)
{
	if (i >= ARRAY_SIZE(counters))
		return NULL;
	*value = *(const u64 *)((const char *)c + counters[i].offset);
	return counters[i].name;
}
