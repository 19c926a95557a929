// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <pbft/key.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "lib/cli/cli.h"
#include "lib/cli/no_coredump.h"
#include "lib/cli/output.h"
#include "lib/cli/version.h"
#include "lib/util/clock.h"
#include "lib/util/number.h"
#include "lib/util/socket_buffers.h"
#include "listen.h"
#include "startup.h"

#define CONNS_MAX	4096

static volatile sig_atomic_t stopped;

static void stop(int signum)
{
	stopped = 1;
}

/* Block SIGTERM and SIGINT, so that they are delivered only inside runtime_wait(). */
static void setup_signals(void)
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

/*
 * Raise the descriptor limit, and return how many connections it allows, with 32 descriptors left
 * for other uses.
 */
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

/* ---- options --------------------------------------------------------------------- */

/* Handle one command-line option. Return -1 to continue, or the status to exit with. */
static int take_option(struct runtime *rt, const struct program *p, int opt, char **argv)
{
	u64 id;

	switch (opt) {
	case 'l':
		if (rt->n_where == LISTEN_MAX) {
			report_error("--listen may be given at most %d times", LISTEN_MAX);
			return EXIT_USAGE;
		}
		rt->where[rt->n_where++] = optarg;
		return -1;
	case 'c':
		rt->cluster_file = optarg;
		return -1;
	case 'S':
		rt->saved_cluster = optarg;
		return -1;
	case 'k':
		rt->key_file = optarg;
		return -1;
	case 'i':
		if (!pbft_number_from_text(&id, optarg, 0x7fffffff) || !id) {
			report_error("the client id \"%s\" is not a number from 1 to 2147483647",
				     optarg);
			return EXIT_USAGE;
		}
		rt->id = id;
		return -1;
	case 't':
		if (pbft_seconds_from_text(&rt->timeout, optarg, 1000000000) && rt->timeout)
			return -1;
		report_error("the timeout \"%s\" is neither a number of seconds nor a time such as 500ms",
			     optarg);
		return EXIT_USAGE;
	case 'J':
		return -1;
	case 'h':
		fputs(p->usage, stdout);
		return EXIT_DONE;
	case 'V':
		pbft_print_version(p->name);
		return EXIT_DONE;
	default:
		if (opt >= OWN_OPTION)
			return p->take_option(opt, optarg) ? -1 : EXIT_USAGE;
		wrong_option(opt, argv, p->options);
		return EXIT_USAGE;
	}
}

static int parse_options(struct runtime *rt, const struct program *p, int argc, char **argv)
{
	static const char letters[] = ":l:c:i:k:t:hV";
	int opt, ret;

	find_json(argc, argv, letters, p->options, 'J');
	while ((opt = getopt_long(argc, argv, letters, p->options, NULL)) != -1) {
		ret = take_option(rt, p, opt, argv);
		if (ret >= 0)
			return ret;
	}
	if (optind < argc) {
		report_error("unexpected argument: \"%s\"", argv[optind]);
		return EXIT_USAGE;
	}
	if (!rt->n_where)
		rt->where[rt->n_where++] = p->default_listen;
	return -1;
}

int runtime_init(struct runtime *rt, const struct program *p, int argc, char **argv)
{
	int ret;

	*rt = (struct runtime){ .timeout = 60 * NSEC_PER_SEC, .epoll = -1 };
	rt->conns_max = conns_max();
	program_name = p->name;
	pbft_disable_coredump();
	pbft_output_begin();
	setup_signals();
	ret = parse_options(rt, p, argc, argv);
	return ret < 0 || output_complete() ? ret : EXIT_USAGE;
}

/* ---- the cluster and the listeners ----------------------------------------------- */

static bool open_client(struct runtime *rt, const uint8_t key[32])
{
	char err[512];
	int ret;

	if (pbft_cluster_hides(rt->cluster, key, err, sizeof(err))) {
		report_error("%s: %s", rt->cluster_file, err);
		return false;
	}
	if (!rt->id && pbft_find_client(rt->cluster, key, &rt->id, err, sizeof(err))) {
		report_error("key file %s, cluster file %s: %s", rt->key_file, rt->cluster_file, err);
		return false;
	}
	ret = pbft_client_open(&rt->client, rt->cluster, rt->id, key);
	if (ret)
		report_error("cannot open client %u of %s: %s", rt->id, rt->cluster_file,
			     pbft_client_strerror(ret));
	return !ret;
}

static void report_save(int err, const char *message)
{
	if (err || !wants_json)
		report_error("%s", message);
}

static int read_cluster(struct runtime *rt, char *err, size_t errlen)
{
	const char *path = rt->cluster_file, *saved = rt->saved_cluster;
	const int rc = saved ? pbft_cluster_open_copy(&rt->cluster, path, saved, err, errlen) :
			       pbft_cluster_open(&rt->cluster, path, err, errlen);

	pbft_cluster_on_save(rt->cluster, report_save);
	return rc;
}

static bool open_cluster(struct runtime *rt)
{
	char err[512];
	uint8_t key[32];
	bool good;

	rt->cluster_file = pbft_find_cluster(rt->cluster_file, "-c FILE", err, sizeof(err));
	if (rt->cluster_file)
		rt->key_file = pbft_find_client_key(rt->key_file, "-k FILE", err, sizeof(err));
	if (!rt->cluster_file || !rt->key_file || read_cluster(rt, err, sizeof(err))) {
		report_error("%s", err);
		return false;
	}
	good = !pbft_key_load(rt->key_file, false, key, err, sizeof(err));
	if (good)
		good = open_client(rt, key);
	else
		report_error("%s", err);
	explicit_bzero(key, sizeof(key));
	return good;
}

static bool add(struct runtime *rt, int fd, void *what)
{
	struct epoll_event ev = { .events = EPOLLIN, .data.ptr = what };

	if (!epoll_ctl(rt->epoll, EPOLL_CTL_ADD, fd, &ev))
		return true;
	report_error("cannot wait for connections: %s", strerror(errno));
	return false;
}

/*
 * Report a listening address. Return false if standard output cannot be written, because a program
 * that waits for this line would then wait forever.
 */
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

bool runtime_open(struct runtime *rt, const char *remote_refusal)
{
	char err[512];

	if (!open_cluster(rt))
		return false;
	if (pbft_socket_buffers_short(pbft_client_fd(rt->client), PBFT_SOCKET_BYTES, err, sizeof(err)))
		report_error("warning: %s", err);
	rt->epoll = epoll_create1(EPOLL_CLOEXEC);
	for (int i = 0; i < rt->n_where; i++) {
		rt->listeners[i] = listen_on(rt->where[i], remote_refusal, err, sizeof(err));
		if (rt->listeners[i] < 0) {
			report_error("%s", err);
			return false;
		}
		rt->n_listeners++;
		if (!add(rt, rt->listeners[i], &rt->listeners[i]))
			return false;
	}
	if (!add(rt, pbft_client_fd(rt->client), NULL))
		return false;
	for (int i = 0; i < rt->n_where; i++)
		if (!print_listening(rt->where[i]))
			return false;
	return true;
}

void runtime_close(struct runtime *rt)
{
	for (int i = 0; i < rt->n_listeners; i++) {
		close(rt->listeners[i]);
		listen_end(rt->where[i]);
	}
	pbft_client_close(rt->client);
	if (rt->epoll >= 0)
		close(rt->epoll);
	if (rt->cluster)
		pbft_cluster_close(rt->cluster);
}

/* ---- waiting for events ---------------------------------------------------------- */

bool runtime_stopped(void)
{
	return stopped;
}

/* Return the epoll timeout in ms, or -1 for none. */
static int timeout_of(u64 deadline)
{
	const u64 now = now_ns();

	if (deadline <= now)
		return 0;
	if (deadline == UINT64_MAX)
		return -1;
	return deadline - now > NSEC_PER_SEC ? 1000 : (deadline - now - 1) / NSEC_PER_MSEC + 1;
}

int runtime_wait(struct runtime *rt, struct epoll_event *events, int size, u64 deadline)
{
	sigset_t none;
	int n;

	sigemptyset(&none);
	n = epoll_pwait(rt->epoll, events, size, timeout_of(deadline), &none);
	if (n >= 0 || errno == EINTR)
		return n < 0 ? 0 : n;
	report_error("cannot wait for connections: %s", strerror(errno));
	return -1;
}

int runtime_listener(const struct runtime *rt, const struct epoll_event *ev)
{
	for (int i = 0; i < rt->n_listeners; i++)
		if (ev->data.ptr == &rt->listeners[i])
			return i;
	return -1;
}
