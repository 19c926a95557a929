// SPDX-License-Identifier: GPL-2.0
#include "apply/packed.h"
#include "options.h"

const char *pbft_parse_skip(void *skips, const char *text)
{
	struct pbft_skips *s = skips;
	u64 v[2];

	if (!parse_both(v, text, '.', NUMBER(1, U64_MAX), NUMBER(1, PBFT_BATCH_OPS_MAX)))
		return "an operation, named by its batch and its position in it, such as 4711.3";
	if (s->count == ARRAY_SIZE(s->op))
		bad_usage("--skip takes at most 64 operations; the database remembers earlier ones");
	s->op[s->count++] = (struct pbft_skip){ v[0], v[1] };
	return NULL;
}
