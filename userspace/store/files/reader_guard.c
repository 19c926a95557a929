// SPDX-License-Identifier: GPL-2.0
/* The guard is a process in its own session, so that it also ends a tool that was stopped. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "reader_guard.h"
#include "store/offline.h"

/* The file may grow by this much, and by so many times the bytes that the tool has written. */
#define GROWTH_FREE	(64ULL << 20)
#define GROWTH_PER_BYTE	8
#define LOOK_EVERY_MS	100

static pid_t guard;

static u64 written_by(pid_t pid)
{
	unsigned long long bytes = 0;
	char path[32];
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/io", (int)pid);
	f = fopen(path, "re");
	if (f && fscanf(f, "rchar: %*u wchar: %llu", &bytes) != 1)
		bytes = 0;
	if (f)
		fclose(f);
	return bytes;
}

static void watch(const char *dir, pid_t tool)
{
	char path[PATH_MAX];
	struct stat was, is;

	snprintf(path, sizeof(path), "%s/data.mdb", dir);
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != tool || stat(path, &was))
		return;
	setsid();
	close_range(STDERR_FILENO + 1, ~0U, 0);
	close(STDOUT_FILENO);
	while (!poll(NULL, 0, LOOK_EVERY_MS) && !stat(path, &is) && is.st_ino == was.st_ino) {
		const u64 grown = max_t(s64, is.st_size - was.st_size, 0);

		if (grown <= GROWTH_FREE + GROWTH_PER_BYTE * written_by(tool))
			continue;
		dprintf(STDERR_FILENO, "%s: the output is taken too slowly, and meanwhile %s has grown by %llu MB; write to a local file, and copy that\n",
			program_invocation_short_name, path, (unsigned long long)grown >> 20);
		kill(tool, SIGKILL);
		return;
	}
}

int pbft_reader_guard_begin(const char *dir)
{
	const pid_t tool = getpid();

	if (!pbft_store_in_use(dir))
		return 0;
	guard = fork();
	if (guard)
		return guard < 0 ? -errno : 0;
	watch(dir, tool);
	_exit(0);
}

void pbft_reader_guard_end(void)
{
	if (guard > 0 && !kill(guard, SIGKILL))
		waitpid(guard, NULL, 0);
	guard = 0;
}
