// SPDX-License-Identifier: GPL-2.0
/*
 * The cases of fork-holder.sh: a program holds a lock, a lease and a watch, and forks. The arguments
 * are a case and a client id. It is built like a user's program.
 */
#include <assert.h>
#include <errno.h>
#include <pbft/client.h>
#include <pbft/cluster.h>
#include <pbft/key.h>
#include <pbft/mvcc.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define LONG	(120 * 1000000000ull)
#define TTL	600

static struct pbft_client *client;
static struct pbft_mvcc *mvcc;
static struct pbft_mvcc_lock *lock;
static const char *name;
static int lock_error, watch_error, lease_error, queued_error = 1, events, created;
static int64_t token;
static bool forks_at_event;
static ino_t forbidden;		/* in a child, the parent's socket */

static ino_t inode_of(int fd)
{
	struct stat sb;

	assert(!fstat(fd, &sb));
	return sb.st_ino;
}

/* These two replace the functions of the C library, with which libpbft sends and receives. */
int sendmmsg(int fd, struct mmsghdr *messages, unsigned int count, int flags)
{
	assert(inode_of(fd) != forbidden);
	return syscall(SYS_sendmmsg, fd, messages, count, flags);
}

int recvmmsg(int fd, struct mmsghdr *messages, unsigned int count, int flags, struct timespec *wait)
{
	assert(inode_of(fd) != forbidden);
	return syscall(SYS_recvmmsg, fd, messages, count, flags, wait);
}

static void lock_changed(void *arg, int err, int64_t new_token)
{
	lock_error = err;
	token = new_token;
}

static void queued_done(void *arg, int err, struct pbft_mvcc_response *res)
{
	queued_error = err;
	pbft_mvcc_response_free(res);
}

/* Fork in a callback. The child gives up its copy of the lock, and returns into the library. */
static void fork_and_unlock(void)
{
	const ino_t socket = inode_of(pbft_client_fd(client));
	int status;

	forks_at_event = false;
	if (fork()) {
		assert(wait(&status) > 0 && !status);
		return;
	}
	forbidden = socket;
	assert(pbft_mvcc_lock_close(lock, LONG, queued_done, NULL) == -ESTALE);
}

static void watch_changed(void *arg, int err, const struct pbft_mvcc_update *u)
{
	if (forks_at_event && u->n_events)
		fork_and_unlock();
	watch_error = err;
	created |= u->created;
	events += u->n_events;
}

static void renewed(void *arg, int err, uint64_t until)
{
	lease_error = err;
}

static void turn(void)
{
	assert(pbft_mvcc_poll(mvcc, LONG) > 0);
}

static struct pbft_mvcc_response *request(enum pbft_mvcc_type type, int64_t lease)
{
	const struct pbft_mvcc_request rq = { .type = type, .key = pbft_slice_of(name), .lease = lease };
	struct pbft_mvcc_response *res;

	assert(!pbft_mvcc_call(mvcc, &rq, LONG, &res));
	return res;
}

/* Take the lock, and leave a renewal and a put queued. */
static void hold(void)
{
	const struct pbft_mvcc_request put = { .type = PBFT_MVCC_PUT, .key = pbft_slice_of(name) };
	struct pbft_mvcc_keepalive *keepalive;
	struct pbft_mvcc_watch *watch;

	assert(!pbft_mvcc_lock_open(&lock, mvcc, put.key, put.key, TTL, lock_changed, NULL));
	assert(!pbft_mvcc_watch_open(&watch, mvcc, put.key, (struct pbft_slice){ 0 }, 0, 0,
				     watch_changed, NULL));
	while (!token || !created)
		turn();
	assert(!pbft_mvcc_keepalive_open(&keepalive, mvcc, pbft_mvcc_lock_lease(lock), renewed, NULL));
	assert(!pbft_mvcc_submit(mvcc, &put, LONG, queued_done, NULL));
}

/* The queued put must execute once, beside @others, and nothing must have been lost. */
static void check_holder(int others)
{
	while (queued_error > 0 || events < 1 + others)
		turn();
	assert(request(PBFT_MVCC_RANGE, 0)->kvs[0].version == 1 + others);
	assert(request(PBFT_MVCC_LEASE, pbft_mvcc_lock_lease(lock))->ttl > 0);
	assert(!queued_error && !lock_error && !watch_error && !lease_error);
}

static void child_polls(void)
{
	assert(!pbft_mvcc_lock_valid_until(lock) && !pbft_mvcc_deadline(mvcc));
	while (!lock_error || !watch_error || !lease_error || queued_error > 0)
		turn();
	assert(lock_error == -ESTALE && watch_error == -ESTALE && lease_error == -ESTALE);
	assert(queued_error == -ESTALE && !events);
}

static void child_puts(void)
{
	request(PBFT_MVCC_PUT, 0);
	assert(inode_of(pbft_client_fd(client)) != forbidden);
}

static void child_unlocks(void)
{
	assert(pbft_mvcc_lock_close(lock, LONG, queued_done, NULL) == -ESTALE);
	request(PBFT_MVCC_RANGE, 0);
}

static void child_is_refused(void)
{
	const struct pbft_mvcc_request rq = { .type = PBFT_MVCC_PUT, .key = pbft_slice_of(name) };
	struct pbft_mvcc_response *res;

	assert(pbft_mvcc_call(mvcc, &rq, LONG, &res) == -ESTALE);
	assert(pbft_mvcc_lock_close(lock, LONG, queued_done, NULL) == -ESTALE);
}

static void child_looks(void)
{
	assert(pbft_client_fd(client) >= 0);
}

static void child_closes(void)
{
	pbft_mvcc_close(mvcc);
	pbft_client_close(client);
}

static void in_child(void (*work)(void))
{
	const ino_t socket = inode_of(pbft_client_fd(client));
	int status;

	if (!fork()) {
		forbidden = socket;
		work();
		exit(0);
	}
	assert(wait(&status) > 0 && !status);
}

/* The daemon waits until its parent has exited. It then has a working client, and nothing else. */
static void daemonize(void)
{
	const pid_t parent = getpid();

	forbidden = inode_of(pbft_client_fd(client));
	if (fork())
		_exit(0);
	assert(setsid() > 0);
	while (getppid() == parent)
		usleep(1000);
	child_polls();
	child_puts();
	puts("holds");
	exit(0);
}

static void fork_in_callback(void)
{
	forks_at_event = true;
	while (forks_at_event)
		turn();
	if (forbidden) {
		request(PBFT_MVCC_RANGE, 0);
		exit(0);
	}
}

/* The parent has nothing outstanding, and leaves the client to its child. */
static void delegate(void)
{
	int status;

	in_child(child_looks);
	request(PBFT_MVCC_PUT, 0);
	if (!fork()) {
		request(PBFT_MVCC_PUT, 0);
		assert(request(PBFT_MVCC_RANGE, 0)->kvs[0].version == 2);
		exit(0);
	}
	assert(wait(&status) > 0 && !status);
}

static void hold_and_fork(const char *action)
{
	hold();
	if (!strcmp(action, "daemonizes"))
		daemonize();
	else if (!strcmp(action, "returns"))
		fork_in_callback();
	else
		in_child(!strcmp(action, "polls") ? child_polls : !strcmp(action, "puts") ? child_puts :
			 !strcmp(action, "unlocks") ? child_unlocks :
			 !strcmp(action, "refused") ? child_is_refused : child_closes);
	check_holder(!strcmp(action, "puts"));
}

int main(int argc, char **argv)
{
	struct pbft_cluster *cluster;
	char why[512], path[64], both[64];
	uint8_t key[32];

	snprintf(both, sizeof(both), "%s-%s", argv[1], argv[2]);
	name = both;
	snprintf(path, sizeof(path), "keys/client-%s.key", argv[2]);
	assert(!pbft_cluster_open(&cluster, "cluster.conf", why, sizeof(why)));
	assert(!pbft_key_load(path, false, key, why, sizeof(why)));
	assert(!pbft_client_open(&client, cluster, atoi(argv[2]), key) && !pbft_mvcc_open(&mvcc, client));
	/* A new client has queued its HELLO. */
	in_child(child_closes);
	if (!strcmp(argv[1], "delegates"))
		delegate();
	else
		hold_and_fork(argv[1]);
	puts("holds");
	return 0;
}
