// SPDX-License-Identifier: GPL-2.0
/* The process that sends a snapshot. Its standard input has its job, and its output is the socket. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/log/log.h"
#include "lib/util/file.h"
#include "notary.h"
#include "store/files/reader_guard.h"

#define STALL_SECONDS	30	/* for the checkpoint, and for a client that takes no data */
#define POLL_MS		20

struct job {
	u64 since;
	u8 secret[32];
	char db[PATH_MAX];
};

static pid_t spawn(int input, int output)
{
	char *const argv[] = { (char *)"pbftd", (char *)PBFT_SENDER_OPTION, NULL };
	posix_spawn_file_actions_t files;
	pid_t pid;

	posix_spawn_file_actions_init(&files);
	if (posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO) ||
	    posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) ||
	    posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) ||
	    posix_spawn(&pid, "/proc/self/exe", &files, NULL, argv, environ))
		pid = 0;
	posix_spawn_file_actions_destroy(&files);
	return pid;
}

pid_t pbft_sender_start(const char *db, u64 since, const u8 secret[32], int fd)
{
	struct job job = { .since = since };
	pid_t pid = 0;
	int ends[2];

	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK))
		return 0;
	memcpy(job.secret, secret, sizeof(job.secret));
	snprintf(job.db, sizeof(job.db), "%s", db);
	if (write(ends[1], &job, sizeof(job)) == sizeof(job))
		pid = spawn(ends[0], fd);
	explicit_bzero(job.secret, sizeof(job.secret));
	close(ends[0]);
	close(ends[1]);
	return pid;
}

/* The client sends nothing more, so input means that it has given up. */
static int await_checkpoint(const struct job *job, struct pbft_store **st, char *err)
{
	const struct pbft_store_opts opts = { .dir = job->db, .read_only = true };
	const u64 deadline = now_ns() + STALL_SECONDS * NSEC_PER_SEC;

	do {
		const int rc = pbft_store_open(st, &opts, err, PBFT_ERR_MAX);

		if (rc || ((*st)->n_snapshots && (*st)->snapshots[(*st)->n_snapshots - 1]->seq >= job->since))
			return rc;
		pbft_store_close(*st);
	} while (now_ns() < deadline && !poll(&(struct pollfd){ STDOUT_FILENO, POLLIN, 0 }, 1, POLL_MS));
	strcpy(err, "this replica has not reached the checkpoint in time");
	return -ETIMEDOUT;
}

static int send_snapshot(const struct job *job, char *err)
{
	const struct timeval stall = { .tv_sec = STALL_SECONDS };
	struct pbft_snap_stream s = { .file = { .fd = STDOUT_FILENO, .name = "the connection" } };
	struct pbft_snap_info info;
	struct pbft_store *st;
	int rc = await_checkpoint(job, &st, err);

	if (rc)
		return rc;
	fcntl(s.file.fd, F_SETFL, 0);
	setsockopt(s.file.fd, SOL_SOCKET, SO_SNDTIMEO, &stall, sizeof(stall));
	rc = pbft_reader_guard_begin(job->db) ?: pbft_stream_begin_sending(&s, job->secret);
	if (rc)
		strcpy(err, strerror(-rc));
	rc = rc ?: pbft_snap_save(st, st->snapshots[st->n_snapshots - 1], &s.file, &info, err);
	pbft_reader_guard_end();
	pbft_aead_free(&s.aead);
	pbft_store_close(st);
	return rc;
}

int pbft_sender_main(void)
{
	char err[PBFT_ERR_MAX] = "only the daemon itself uses " PBFT_SENDER_OPTION;
	struct job job;

	prctl(PR_SET_NAME, "pbftd-snapshot");
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	signal(SIGPIPE, SIG_IGN);
	if (!isatty(STDIN_FILENO) && read(STDIN_FILENO, &job, sizeof(job)) == sizeof(job) &&
	    memchr(job.db, 0, sizeof(job.db)) && !send_snapshot(&job, err))
		return EXIT_SUCCESS;
	pbft_log(LOG_WARNING, "cannot send a snapshot to a client: %s", err);
	return EXIT_FAILURE;
}
