/* SPDX-License-Identifier: GPL-2.0 */
/* Options of pbftd and pbft-service-check for a service that runs in its own process. */
#ifndef PBFT_SERVICES_EXEC_OPTIONS_H
#define PBFT_SERVICES_EXEC_OPTIONS_H

#include <getopt.h>
#include "process.h"

enum { PBFT_OPT_SERVICE_TIME = 512, PBFT_OPT_SERVICE_MEMORY, PBFT_OPT_SERVICE_READ };

#define PBFT_SERVICE_OPTIONS \
	{ "service-time", required_argument, NULL, PBFT_OPT_SERVICE_TIME }, \
	{ "service-memory", required_argument, NULL, PBFT_OPT_SERVICE_MEMORY }, \
	{ "service-read", required_argument, NULL, PBFT_OPT_SERVICE_READ }

#define PBFT_SERVICE_OPTIONS_HELP \
"      --service-time TIME   time limit for one operation; default 10 seconds\n" \
"      --service-memory SIZE   memory limit for the service's data; default 1G\n" \
"      --service-read PATH[:PATH...]\n" \
"                            additional directories that the service may read\n"

/* Parse a number up to @max. If @suffix is set, it may end with K, M or G. */
bool pbft_size_from_text(const char *text, bool suffix, u64 max, u64 *out);
/* Store the argument @text of option @opt in @o. Return NULL, or an error message. */
const char *pbft_service_option(struct pbft_run_opts *o, int opt, const char *text);

#endif /* PBFT_SERVICES_EXEC_OPTIONS_H */
