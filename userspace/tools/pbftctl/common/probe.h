/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbftctl: collects all replicas' health reports, by querying them repeatedly. A replica on this
 * machine does that for us, or else we ask as a client.
 */
#ifndef PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H
#define PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H

#include "lib/health/daemon_report.h"
#include "lib/membership/members.h"
#include "pbftctl.h"

#define PROBE_ROUND	(200 * NSEC_PER_MSEC)
#define PROBE_TIMEOUT	(3 * NSEC_PER_SEC)	/* of one operation */

struct probe {
	const struct command *cmd;
	const struct pbft_cluster *cluster;
	/* Only with a local replica: */
	const char *name;
	struct pbft_nl *nl;
	struct pbft_nl_instance *in;	/* its status at the start of the probe */
	/* Only as a client: */
	struct pbft_cluster *file;	/* @cluster may be of a later epoch */
	struct pbft_querier *querier;
	/* After probe_connect(): */
	struct pbft_client *client;
	struct pbft_members members;	/* empty if the cluster has not told them */

	u64 began;
	/* The replicas' latest health reports. Those from before the probe began are ignored. */
	struct pbft_health_query s;
	struct pbft_health health;	/* the health derived from @s */
	u32 rounds;
	/* Optional; called in each round of health queries. */
	void (*each_round)(const struct probe *v);
	struct {
		u32 answers;		/* rounds in which this replica sent a new report */
		u64 last_query;		/* number of the last query that this replica answered */
		u64 delay;		/* the lowest round-trip time */
		u64 first_view;		/* the view in its first report */
	} of[PBFT_N_MAX];
};

/*
 * Start probing through replica @name, or through the only local replica if @name is NULL. This and
 * probe_round() return 0, or an exit status after reporting the error.
 */
int probe_begin(struct probe *v, const struct command *cmd, const char *name);
/* Collect the reports that have arrived at the local replica, and query again. */
int probe_round(struct probe *v);
/*
 * Run rounds of queries for @ns. With @until_all, stop as soon as all replicas have answered. Show
 * the progress if stderr is a terminal.
 */
int probe_for(struct probe *v, u64 ns, bool until_all);
void probe_end(struct probe *v);
/* Take note of the reports that a round has left in v->s. */
void probe_count(struct probe *v);

/* Add what could not be checked, and the reason, to the JSON array @list. */
void add_unchecked(struct json_object *list, const char *code, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
void print_unchecked(const struct json_object *list);

/* Can only pbftctl change alter the cluster file? */
static inline bool probe_has_admins(const struct probe *v)
{
	return v->querier ? v->cluster->n_admins : pbft_cluster_has_member_clients(v->cluster);
}

/* ---- probe_client.c ------------------------------------------------------- */

/*
 * Should a command ask as a client, given its arguments NAME and -c? It does so with -c, or if it
 * finds no replica but a cluster file.
 */
bool probes_as_client(const char *name, struct login *l);
/* Like probe_begin(), as a client. Fill in the files that @l does not name. */
int probe_begin_as_client(struct probe *v, const struct command *cmd, const char *name,
			  struct login *l);
/* Query, and wait for a round. If the epoch has ended, the probe begins again, with no rounds. */
int probe_round_as_client(struct probe *v, bool until_all);
/* Return a sentence with the possible reasons why no replica answers us as a client. */
const char *probe_silence(const struct probe *v);
/* Open v->client, and try to fetch v->members. Return false with a message in @l->error. */
bool probe_connect(struct probe *v, struct login *l);
/*
 * Return the members of the probed epoch, or NULL if they are not known. A client's own file misses
 * the standbys that have come or gone within the epoch.
 */
const struct pbft_cluster *probe_members(const struct probe *v);

/* Return the machine of member @id, valid in the enclosing block. */
#define MACHINE(c, id)	pbft_node_endpoint((char [PBFT_ENDPOINT_TEXT_LEN]) { 0 }, &(c)->replicas[id])

#define PROBE_HELP \
"Without a replica on this machine, or with -c, this asks the replicas as a client.\n" \
"  -c, --cluster FILE  the cluster file; default: $PBFT_CLUSTER, else\n" \
"                      " PBFT_CONF_DIR "/cluster.conf, else cluster/cluster.conf\n" \
"  -k, --key FILE      a client's private key; default: $PBFT_KEY, else client.key beside\n" \
"                      that cluster file, else " PBFT_CONF_DIR "/client.key\n"

#endif /* PBFT_TOOLS_PBFTCTL_COMMON_PROBE_H */
