/* SPDX-License-Identifier: GPL-2.0 */
/* Code shared by all gateways: options, signals, the cluster client and the listening sockets. */
#ifndef PBFT_GATEWAY_COMMON_STARTUP_H
#define PBFT_GATEWAY_COMMON_STARTUP_H

#include <getopt.h>
#include <linux/types.h>
#include <pbft/client.h>
#include <sys/epoll.h>

#include "lib/cli/default_paths.h"

#define LISTEN_MAX	8
/*
 * A client notices a new epoch only while it waits for a result. So a gateway without work asks the
 * cluster something at this interval. Otherwise all machines that it knows could be replaced.
 */
#define IDLE_PROBE_INTERVAL	(3 * NSEC_PER_SEC)

enum exit_code {
	EXIT_DONE = 0,
	EXIT_USAGE = 2,		/* wrong arguments, files or keys */
	EXIT_CLUSTER = 3,	/* a fatal error of the cluster client */
};

/* The options that all gateways share, for the end of a help text and of a getopt table. */
#define COMMON_USAGE \
"  -c, --cluster FILE   the cluster file; default: $PBFT_CLUSTER, else\n" \
"                       " PBFT_CONF_DIR "/cluster.conf\n" \
"      --saved-cluster FILE\n" \
"                       store new epochs in FILE instead of the cluster file, and\n" \
"                       start from the newer of the two\n" \
"  -i, --id ID          the client id; default: the id that matches the key\n" \
"  -k, --key FILE       the client's private key; default: $PBFT_KEY, else\n" \
"                       " PBFT_CONF_DIR "/client.key\n" \
"  -t, --timeout TIME   timeout for each operation, in seconds or with a unit (500ms,\n" \
"                       2min); default 60\n" \
"      --json           print errors and the listening addresses as JSON\n" \
"  -h, --help\n" \
"  -V, --version\n"

#define COMMON_OPTIONS \
	{ "listen", required_argument, NULL, 'l' }, \
	{ "cluster", required_argument, NULL, 'c' }, \
	{ "saved-cluster", required_argument, NULL, 'S' }, \
	{ "id", required_argument, NULL, 'i' }, \
	{ "key", required_argument, NULL, 'k' }, \
	{ "timeout", required_argument, NULL, 't' }, \
	{ "json", no_argument, NULL, 'J' }, \
	{ "help", no_argument, NULL, 'h' }, \
	{ "version", no_argument, NULL, 'V' }, \
	{ 0 }

#define OWN_OPTION	256	/* first getopt value for a gateway's own options */

struct program {
	const char *name, *usage, *default_listen;
	const struct option *options;
	/* Handle an option specific to this gateway. Return false after reporting an error. */
	bool (*take_option)(int opt, const char *arg);
};

struct runtime {
	const char *cluster_file, *saved_cluster, *key_file;
	u32 id;
	u64 timeout;		/* time limit for one operation, in ns */
	const char *where[LISTEN_MAX];
	int n_where;

	struct pbft_cluster *cluster;
	struct pbft_client *client;
	int epoll;
	int listeners[LISTEN_MAX], n_listeners;
	u32 conns_max;
};

/* Set up the process and parse the options. Return -1 to continue, or the exit status. */
int runtime_init(struct runtime *rt, const struct program *p, int argc, char **argv);
/*
 * Open the cluster client and the listeners; see listen_on() for @remote_refusal. Return false
 * after reporting an error.
 */
bool runtime_open(struct runtime *rt, const char *remote_refusal);
/* Close the listeners and the cluster client, whose outstanding operations then fail. */
void runtime_close(struct runtime *rt);

/* Return true after SIGTERM or SIGINT. */
bool runtime_stopped(void);
/*
 * Wait for epoll events until @deadline, in CLOCK_MONOTONIC ns. Return their number, or -1 after
 * reporting an error. An event whose data.ptr is NULL belongs to the cluster client's descriptor.
 */
int runtime_wait(struct runtime *rt, struct epoll_event *events, int size, u64 deadline);
/* Return the index of the listener that @ev belongs to, or -1. */
int runtime_listener(const struct runtime *rt, const struct epoll_event *ev);

#endif /* PBFT_GATEWAY_COMMON_STARTUP_H */
