/* SPDX-License-Identifier: GPL-2.0 */
/* Options of pbftd and pbft-service-check for a service that runs in its own process. */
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

#endif /* PBFT_SERVICES_EXEC_OPTIONS_H */
