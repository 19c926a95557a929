// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "lib/cli/no_coredump.h"
#include "lib/cli/output.h"
#include "lib/util/clock.h"
#include "lib/util/socket_buffers.h"
#include "listen.h"
#include "startup.h"

#define CONNS_MAX	4096
#define METRICS_PORT	2381

/* Receive SIGTERM and SIGINT by a descriptor, which a busy event loop notices too. */
static int open_signals(void)
{
	sigset_t set;

	signal(SIGPIPE, SIG_IGN);
	/* Tools that renew certificates send SIGHUP. Nothing needs it. */
	signal(SIGHUP, SIG_IGN);
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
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

void runtime_init(struct runtime *rt, const struct program *p, int argc, char **argv)
{
	struct command_line cl = { p->opts, p->n_opts, .help = p->usage, .lost_status = EXIT_USAGE };

	*rt = (struct runtime){
		.timeout = 60 * NSEC_PER_SEC, .where.max = LISTEN_MAX, .default_port = p->default_port,
		.epoll = -1, .conns_max = conns_max(),
	};
	program_name = p->name;
	errors_are_a_log = true;
	pbft_disable_coredump();
	pbft_output_begin();
	rt->signals = open_signals();
	read_options(&cl, argc, argv, 0);
	admission_check_names();
	sprintf(rt->default_listen, "127.0.0.1:%u", p->default_port);
	if (!rt->where.count)
		rt->where.v[rt->where.count++] = rt->default_listen;
}

/* ---- the cluster and the listeners ----------------------------------------------- */

static void report_save(int err, const char *message)
{
	if (err || !wants_json)
		report_error("%s", message);
}

static void report_suspicion(void *arg, u32 replica, const char *message)
{
	report_error("%s", message);
}

static bool open_cluster(struct runtime *rt)
{
	struct login *l = &rt->login;

	if (login_cluster(l, &rt->cluster)) {
		pbft_cluster_on_save(rt->cluster, report_save);
		if (login_key(l) && login_client(l, rt->cluster, NULL, &rt->client)) {
			pbft_client_on_suspicion(rt->client, report_suspicion, NULL);
			return true;
		}
	}
	report_error("%s", l->error);
	return false;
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

static bool add_listener(struct runtime *rt, const char *where, u16 port, const char *remote_refusal)
{
	int *listener = &rt->listeners[rt->n_listeners];
	char err[512];

	*listener = listen_on(where, port, remote_refusal, err, sizeof(err));
	if (*listener < 0) {
		report_error("%s", err);
		return false;
	}
	rt->n_listeners++;
	return add(rt, *listener, listener);
}

static bool is_given(const struct runtime *rt, const char *where)
{
	for (int i = 0; i < rt->where.count; i++)
		if (!strcmp(rt->where.v[i], where))
			return true;
	return false;
}

/* Return the port of @where if that names localhost or no host at all, and otherwise NULL. */
static const char *port_at_localhost(const struct runtime *rt, const char *where)
{
	if (where == rt->default_listen || !strcmp(where, "localhost"))
		return strchr(rt->default_listen, ':') + 1;
	if (!strncmp(where, "localhost:", strlen("localhost:")))
		return strchr(where, ':') + 1;
	return where[strspn(where, "0123456789")] ? NULL : where;
}

/*
 * Clients find a gateway by the name localhost, which is ::1 first on most machines. So for each of
 * the first @count addresses that means localhost, listen there too, if the machine has IPv6.
 */
static bool add_ipv6_loopback(struct runtime *rt, int count)
{
	for (int i = 0; i < count; i++) {
		const char *port = port_at_localhost(rt, rt->where.v[i]);
		char *where = rt->ipv6_loopback[i], err[512];
		int *listener = &rt->listeners[rt->n_listeners];

		if (!port)
			continue;
		snprintf(where, sizeof(rt->ipv6_loopback[i]), "[::1]:%s", port);
		*listener = listen_on(where, rt->default_port, NULL, err, sizeof(err));
		if (*listener < 0) {
			if (errno == EADDRINUSE && !is_given(rt, where))
				report_error("warning: clients of localhost may reach another server at %s", where);
			continue;
		}
		rt->where.v[rt->where.count++] = where;
		rt->n_listeners++;
		if (!add(rt, *listener, listener))
			return false;
	}
	return true;
}

bool runtime_open(struct runtime *rt, const char *remote_refusal)
{
	const int given = rt->where.count;
	char err[512];

	if (!open_cluster(rt))
		return false;
	if (pbft_socket_buffers_short(pbft_client_fd(rt->client), PBFT_SOCKET_BYTES, err, sizeof(err)))
		report_error("warning: %s", err);
	rt->epoll = epoll_create1(EPOLL_CLOEXEC);
	for (int i = 0; i < given; i++)
		if (!add_listener(rt, rt->where.v[i], rt->default_port, remote_refusal))
			return false;
	if (!add_ipv6_loopback(rt, given))
		return false;
	if (rt->metrics && !add_listener(rt, rt->metrics, METRICS_PORT, NULL))
		return false;
	if (!add(rt, pbft_client_fd(rt->client), NULL) || !add(rt, rt->signals, &rt->signals))
		return false;
	for (int i = 0; i < given; i++)
		if (!print_listening(rt->where.v[i]))
			return false;
	return true;
}

void runtime_stop_listening(struct runtime *rt)
{
	for (int i = 0; i < rt->n_listeners; i++) {
		listen_end(i < rt->where.count ? rt->where.v[i] : rt->metrics);
		close(rt->listeners[i]);
	}
	rt->n_listeners = 0;
}

void runtime_close(struct runtime *rt)
{
	runtime_stop_listening(rt);
	close(rt->signals);
	pbft_client_close(rt->client);
	if (rt->epoll >= 0)
		close(rt->epoll);
	if (rt->cluster)
		pbft_cluster_close(rt->cluster);
}

/* ---- waiting for events ---------------------------------------------------------- */

static void read_signal(struct runtime *rt)
{
	struct signalfd_siginfo info;

	if (read(rt->signals, &info, sizeof(info)) == sizeof(info) && !rt->stop_by)
		rt->stop_by = now_ns() + STOP_TIME;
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
	const int n = epoll_wait(rt->epoll, events, size, timeout_of(deadline));

	for (int i = 0; i < n; i++) {
		if (events[i].data.ptr == &rt->signals) {
			events[i].data.ptr = NULL;
			read_signal(rt);
		}
	}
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
