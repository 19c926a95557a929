/* SPDX-License-Identifier: GPL-2.0 */
/* Code shared by all gateways: options, signals, the cluster client and the listening sockets. */
#ifndef PBFT_GATEWAY_COMMON_STARTUP_H
#define PBFT_GATEWAY_COMMON_STARTUP_H

#include <linux/types.h>
#include <pbft/client.h>
#include <sys/epoll.h>

#include "admission.h"
#include "lib/cli/cli.h"
#include "lib/cli/connect.h"

#define LISTEN_MAX	8
_Static_assert(2 * LISTEN_MAX <= VALUES_MAX, "each address may get a second one on ::1");
/*
 * A client notices a new epoch only while it waits for a result. So a gateway without work asks the
 * cluster something at this interval. Otherwise all machines that it knows could be replaced.
 */
/* After SIGTERM, accepted requests have this long to complete. */
#define STOP_TIME		(7 * NSEC_PER_SEC)
/* How long a peer has to close a connection after the last reply: see peer_discard_input(). */
#define LINGER_TIME		NSEC_PER_SEC

enum exit_code {
	EXIT_DONE = 0,
	EXIT_USAGE = 2,		/* wrong arguments, files or keys */
	EXIT_CLUSTER = 3,	/* a fatal error of the cluster client */
};

/* The options that all gateways share, for the end of a help text and of a table. */
#define COMMON_USAGE \
"      --allow-user USER, --allow-group GROUP\n" \
"                       serve this local user or group without TLS, besides root and\n" \
"                       the gateway's own user; may be repeated\n" \
LOGIN_HELP \
"      --saved-cluster FILE\n" \
"                       store new epochs in FILE instead of the cluster file, and\n" \
"                       start from the newer of the two\n" \
"  -t, --timeout TIME   timeout for each operation, in seconds or with a unit (500ms,\n" \
"                       2min); default 60\n" \
"      --json           print errors and the listening addresses as JSON\n" \
"  -h, --help\n" \
"  -V, --version\n"

#define COMMON_OPTIONS(rt) \
	LOGIN_OPTIONS(&(rt)->login), \
	{ "listen", 'l', .values = &(rt)->where, .claims = 5 }, \
	{ "listen-metrics", .value = &(rt)->metrics }, \
	{ "allow-user", .values = &allowed_users }, \
	{ "allow-group", .values = &allowed_groups }, \
	{ "saved-cluster", .value = &(rt)->login.saved_cluster }, \
	{ "timeout", 't', .number = &(rt)->timeout, .range = SECONDS(1, TIME_LIMIT) }, \
	{ "json", .flag = &wants_json }

struct program {
	const char *name, *usage;
	u16 default_port;
	const struct opt *opts;
	int n_opts;
};

struct runtime {
	struct login login;
	u64 timeout;		/* time limit for one operation, in ns */
	struct values where;
	const char *metrics;	/* a further address, which anybody may reach, or NULL */
	u16 default_port;
	char default_listen[24], ipv6_loopback[LISTEN_MAX][24];

	struct pbft_cluster *cluster;
	struct pbft_client *client;
	int epoll, signals;
	u64 stop_by;		/* after SIGTERM or SIGINT, when to give up open requests; else 0 */
	int listeners[2 * LISTEN_MAX + 1], n_listeners;	/* those of @where, then that of @metrics */
	u32 conns_max;
};

/* Set up the process and parse the options. Exit after the help or a usage error. */
void runtime_init(struct runtime *rt, const struct program *p, int argc, char **argv);
/*
 * Open the cluster client and the listeners; see listen_on() for @remote_refusal. Return false
 * after reporting an error.
 */
bool runtime_open(struct runtime *rt, const char *remote_refusal);
/* Close the listeners and the cluster client, whose outstanding operations then fail. */
void runtime_close(struct runtime *rt);

/* Release the addresses, so that a successor can start while we finish our requests. */
void runtime_stop_listening(struct runtime *rt);
/*
 * Wait for epoll events until @deadline, in CLOCK_MONOTONIC ns. Return their number, or -1 after
 * reporting an error. An event whose data.ptr is NULL belongs to no connection.
 */
int runtime_wait(struct runtime *rt, struct epoll_event *events, int size, u64 deadline);
/* Return the index of the listener that @ev belongs to, or -1. */
int runtime_listener(const struct runtime *rt, const struct epoll_event *ev);

#endif /* PBFT_GATEWAY_COMMON_STARTUP_H */
