/* SPDX-License-Identifier: GPL-2.0 */
/* A replica's status in JSON, for pbftctl and for the status file of pbftd. */
#ifndef PBFT_LIB_STATUS_JSON_H
#define PBFT_LIB_STATUS_JSON_H

#include "lib/netlink/netlink.h"
#include "lib/health/diagnose.h"
#include "lib/cli/cli.h"

struct flag_name {
	u32 flag;		/* 0 ends the list */
	const char *name;	/* the flag's name in text output */
	const char *key;	/* the flag's key in JSON output */
};

extern const struct flag_name status_flags[], journal_flags[];

struct json_object *status_json(const struct pbft_nl_status *st);
struct json_object *counters_json(const struct pbft_nl_counters *cs);
/* Return a replica's status, the reason for any stall, its journal and its counters as JSON. */
struct json_object *replica_json(const struct pbft_nl_instance *in,
				 const struct pbft_diagnosis *why);

#endif /* PBFT_LIB_STATUS_JSON_H */
