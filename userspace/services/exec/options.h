/* SPDX-License-Identifier: GPL-2.0 */
/* The options for a service that runs in its own process. */
#ifndef PBFT_SERVICES_EXEC_OPTIONS_H
#define PBFT_SERVICES_EXEC_OPTIONS_H

#include "lib/cli/options.h"
#include "process.h"

/* The options that fill in the struct pbft_run_opts @o. Their tag is 'S'. */
#define PBFT_SERVICE_OPTIONS(o) \
	{ "service-time", .number = &(o)->timeout, .range = SECONDS(1, 3600 * NSEC_PER_SEC), .tag = 'S' }, \
	{ "service-memory", .number = &(o)->memory, .range = SIZE(1 << 20, 1ull << 46), .tag = 'S' }, \
	{ "service-read", .value = &(o)->readable, .tag = 'S' }

#define PBFT_SERVICE_OPTIONS_HELP \
"      --service-time TIME   time limit for one operation; default 10 seconds\n" \
"      --service-memory SIZE   memory limit for the service's data; default 1G\n" \
"      --service-read PATH[:PATH...]\n" \
"                            additional directories that the service may read\n"

/* The operations that --skip names. */
struct pbft_skips {
	struct pbft_skip {
		u64 seq;
		u32 number;
	} op[64];
	u32 count;
};

/* Add the operation @text to the struct pbft_skips @skips, as a parser of struct opt. */
const char *pbft_parse_skip(void *skips, const char *text);

#endif /* PBFT_SERVICES_EXEC_OPTIONS_H */
