// SPDX-License-Identifier: GPL-2.0
/* pbft-redis: a gateway for Redis clients. This file has the options and the event loop. */
#include <errno.h>
#include <getopt.h>
#include <pbft/key.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "gateway.h"
#include "lib/util/number.h"
#include "lib/cli/output.h"
#include "lib/cli/default_paths.h"
#include "lib/cli/no_coredump.h"
#include "lib/cli/version.h"
#include "gateway/common/listen.h"
#include "lib/cli/cli.h"

#define LISTEN_MAX	8
#define CONNS_MAX	4096

enum exit_code {
	EXIT_DONE = 0,
	EXIT_USAGE = 2,		/* wrong arguments, files or keys */
	EXIT_CLUSTER = 3,	/* a fatal error of the cluster client */
};

struct options {
	const char *cluster, *key;
	const char *listen[LISTEN_MAX];
	int n_listen;
	u32 id;
	u64 timeout;
};

static volatile sig_atomic_t stopped;

static void stop(int signum)
{
	stopped = 1;
}

/* ---- options --------------------------------------------------------------------- */

static const char usage[] =
"usage: pbft-redis [OPTION...]\n"
"Serves Redis clients on this machine, as a client of a cluster whose replicas have the\n"
"service redis.\n"
"\n"
"  -l, --listen WHERE   [ADDRESS:]PORT on loopback, or the path of a Unix socket; may come\n"
"                       several times; default 127.0.0.1:6379\n"
"  -c, --cluster FILE   the cluster file; default: $PBFT_CLUSTER, else\n"
"                       " PBFT_CONF_DIR "/cluster.conf\n"
"  -i, --id ID          which of its clients we are; default: whose key it is\n"
"  -k, --key FILE       our private key; default: $PBFT_KEY, else\n"
"                       " PBFT_CONF_DIR "/client.key\n"
"  -t, --timeout TIME   for one operation: 500ms, 2min, or seconds; default 60\n"
"      --json           errors, and where it listens, in JSON\n"
"  -h, --help\n"
"  -V, --version\n";

static const struct option long_options[] = {
	{ "listen", required_argument, NULL, 'l' },
	{ "cluster", required_argument, NULL, 'c' },
	{ "id", required_argument, NULL, 'i' },
	{ "key", required_argument, NULL, 'k' },
	{ "timeout", required_argument, NULL, 't' },
	{ "json", no_argument, NULL, 'J' },
	{ "help", no_argument, NULL, 'h' },
	{ "version", no_argument, NULL, 'V' },
	{ 0 }
};

/* Return 0 to go on, else the exit status + 1. */
static int take_option(int opt, char **argv, struct options *o)
{
	u64 id;

	switch (opt) {
	case 'l':
		if (o->n_listen == LISTEN_MAX) {
			report_error("at most %d addresses may be given", LISTEN_MAX);
			return 1 + EXIT_USAGE;
		}
		o->listen[o->n_listen++] = optarg;
		return 0;
	case 'c':
		o->cluster = optarg;
		return 0;
	case 'k':
		o->key = optarg;
		return 0;
	case 'i':
		if (!pbft_number_from_text(&id, optarg, 0x7fffffff) || !id) {
			report_error("the client id \"%s\" is not a number from 1 to 2147483647", optarg);
			return 1 + EXIT_USAGE;
		}
		o->id = id;
		return 0;
	case 't':
		if (pbft_seconds_from_text(&o->timeout, optarg, 1000000000) && o->timeout)
			return 0;
		report_error("the timeout \"%s\" is neither a number of seconds nor a time such as 500ms",
			     optarg);
		return 1 + EXIT_USAGE;
	case 'J':
		return 0;
	case 'h':
		fputs(usage, stdout);
		return 1 + EXIT_DONE;
	case 'V':
		pbft_print_version("pbft-redis");
		return 1 + EXIT_DONE;
	default:
		wrong_option(argv);
		return 1 + EXIT_USAGE;
	}
}

static int take_options(int argc, char **argv, struct options *o)
{
	static const char letters[] = "l:c:i:k:t:hV";
	int opt, ret;

	find_json(argc, argv, letters, long_options, 'J');
	while ((opt = getopt_long(argc, argv, letters, long_options, NULL)) != -1) {
		ret = take_option(opt, argv, o);
		if (ret)
			return ret;
	}
	if (optind < argc) {
		report_error("unexpected argument: \"%s\"", argv[optind]);
		return 1 + EXIT_USAGE;
	}
	if (!o->n_listen)
		o->listen[o->n_listen++] = "127.0.0.1:6379";
	return 0;
}

/* ---- the cluster ----------------------------------------------------------------- */

static bool open_client(struct gateway *f, struct options *o, struct pbft_cluster *cluster,
			const uint8_t key[32])
{
	char err[512];
	int ret;

	if (pbft_cluster_hides(cluster, key, err, sizeof(err))) {
		report_error("%s: %s", o->cluster, err);
		return false;
	}
	if (!o->id && pbft_find_client(cluster, key, &o->id, err, sizeof(err))) {
		report_error("%s and %s: %s", o->key, o->cluster, err);
		return false;
	}
	ret = pbft_client_open(&f->client, cluster, o->id, key);
	if (ret)
		report_error("client %u of %s: %s", o->id, o->cluster, pbft_client_strerror(ret));
	return !ret;
}

static bool open_cluster(struct gateway *f, struct options *o, struct pbft_cluster **cluster)
{
	char err[512];
	uint8_t key[32];
	bool good;

	o->cluster = pbft_find_cluster(o->cluster, "-c FILE", err, sizeof(err));
	if (o->cluster)
		o->key = pbft_find_client_key(o->key, "-k FILE", err, sizeof(err));
	if (!o->cluster || !o->key || pbft_cluster_open(cluster, o->cluster, err, sizeof(err))) {
		report_error("%s", err);
		return false;
	}
	good = !pbft_key_load(o->key, false, key, err, sizeof(err));
	if (good)
		good = open_client(f, o, *cluster, key);
	else
		report_error("%s", err);
	explicit_bzero(key, sizeof(key));
	if (!good)
		pbft_cluster_close(*cluster);
	return good;
}

/* ---- the loop -------------------------------------------------------------------- */

/* Return the epoll timeout in ms, or -1 for none. */
static int patience(const struct gateway *f)
{
	const uint64_t deadline = pbft_client_deadline(f->client), t = op_now();

	if (f->sweep || deadline <= t)
		return 0;
	return deadline == UINT64_MAX ? -1 :
	       deadline - t > 1000000000 ? 1000 : (int)((deadline - t + 999999) / 1000000);
}

/* An event's pointer is within @listeners for a listener, and NULL for the cluster client. */
static void handle(struct gateway *f, const struct epoll_event *ev, int *listeners, int count)
{
	int *listener = ev->data.ptr;

	if (listener >= listeners && listener < listeners + count)
		conn_accept(f, *listener);
	else if (listener)
		conn_event(ev->data.ptr, ev->events);
}

static int loop(struct gateway *f, int *listeners, int count)
{
	struct epoll_event events[64];
	sigset_t none;
	int n, i;

	sigemptyset(&none);
	while (!stopped && !f->failed) {
		n = epoll_pwait(f->epoll, events, ARRAY_SIZE(events), patience(f), &none);
		if (n < 0 && errno != EINTR) {
			report_error("cannot wait for connections: %s", strerror(errno));
			return EXIT_CLUSTER;
		}
		for (i = 0; i < n; i++)
			handle(f, &events[i], listeners, count);
		pbft_client_poll(f->client, 0);
		op_send_waiting(f);
		if (f->sweep)
			conn_sweep(f);
	}
	if (!f->failed)
		return EXIT_DONE;
	report_error("%s", f->failed);
	return EXIT_CLUSTER;
}

static bool add(struct gateway *f, int fd, void *what)
{
	struct epoll_event ev = { .events = EPOLLIN, .data.ptr = what };

	if (!epoll_ctl(f->epoll, EPOLL_CTL_ADD, fd, &ev))
		return true;
	report_error("cannot wait for connections: %s", strerror(errno));
	return false;
}

/* false: standard output cannot be written, so whoever waits for this line would wait forever. */
static bool print_listening(const char *where)
{
	struct json_object *o;

	if (!wants_json) {
		report_error("listening on %s", where);
		return true;
	}
	o = json_object_new_object();
	put_bytes(o, "listening", where, strlen(where));
	print_json_line(o);
	return output_complete();
}

static int serve(struct gateway *f, const struct options *o)
{
	int listeners[LISTEN_MAX], i, count = 0, ret = EXIT_USAGE;
	char err[512];

	for (; count < o->n_listen; count++) {
		listeners[count] = listen_on(o->listen[count], err, sizeof(err));
		if (listeners[count] < 0) {
			report_error("%s", err);
			break;
		}
		if (!add(f, listeners[count], &listeners[count])) {
			close(listeners[count]);
			break;
		}
	}
	if (count == o->n_listen && add(f, pbft_client_fd(f->client), NULL)) {
		for (i = 0; i < count && print_listening(o->listen[i]); i++)
			;
		if (i == count)
			ret = loop(f, listeners, count);
	}
	for (i = 0; i < count; i++) {
		close(listeners[i]);
		listen_end(o->listen[i]);
	}
	return ret;
}

/* ---- all ------------------------------------------------------------------------- */

/* Block signals except while waiting for events. */
static void take_signals(void)
{
	struct sigaction sa = { .sa_handler = stop };
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigprocmask(SIG_BLOCK, &set, NULL);
	sigaction(SIGTERM, &sa, NULL);
	sigaction(SIGINT, &sa, NULL);
	signal(SIGPIPE, SIG_IGN);
}

/* The connection limit is the descriptor limit minus a reserve for other uses. */
static uint32_t conns_max(void)
{
	struct rlimit lim;

	if (getrlimit(RLIMIT_NOFILE, &lim))
		return 64;
	lim.rlim_cur = lim.rlim_max;
	setrlimit(RLIMIT_NOFILE, &lim);
	if (lim.rlim_cur > CONNS_MAX + 32)
		return CONNS_MAX;
	return lim.rlim_cur > 64 ? lim.rlim_cur - 32 : 32;
}

int main(int argc, char **argv)
{
	struct options o = { .timeout = 60 * 1000000000ull };
	struct gateway f = { .conns_max = conns_max() };
	struct pbft_cluster *cluster;
	int ret;

	program_name = "pbft-redis";
	pbft_keep_secrets();
	pbft_output_begin();
	take_signals();
	ret = take_options(argc, argv, &o);
	if (ret)
		return output_complete() ? ret - 1 : EXIT_USAGE;
	if (!open_cluster(&f, &o, &cluster))
		return EXIT_USAGE;
	f.timeout = o.timeout;
	f.waiting_end = &f.waiting;
	f.epoll = epoll_create1(EPOLL_CLOEXEC);
	ret = serve(&f, &o);
	pbft_client_close(f.client);	/* fails the connections' outstanding operations */
	conn_close_all(&f);
	free(f.cursors);
	close(f.epoll);
	pbft_cluster_close(cluster);
	return ret;
}
