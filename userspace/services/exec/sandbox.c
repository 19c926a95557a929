// SPDX-License-Identifier: GPL-2.0
/*
 * Confines a service's process to a sandbox. Landlock forbids all writes to files, and limits reads
 * to the system's files and the service's own directory. Seccomp blocks access to other processes
 * and machines. Both restrictions are irreversible, and child processes inherit them.
 *
 * The service keeps the daemon's uid, because the code that it loads may be readable only by that
 * user. If that user is root, the service loses all capabilities except CAP_DAC_READ_SEARCH.
 */
#include <errno.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "core/base/types.h"
#include "lib/log/log.h"
#include "landlock.h"
#include "sandbox.h"
#include "seccomp.h"

bool pbft_probe_in_child(void (*try)(void))
{
	const pid_t pid = fork();
	int status = 0;

	if (!pid) {
		try();
		_exit(0);
	}
	while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	return pid > 0 && !status;
}

static struct __user_cap_header_struct cap_head = { .version = _LINUX_CAPABILITY_VERSION_3 };
static struct __user_cap_data_struct caps[_LINUX_CAPABILITY_U32S_3];

static void set_caps(void)
{
	syscall(SYS_capset, &cap_head, caps);
}

/*
 * Keep the service from gaining capabilities. When root executes a program, it gets all
 * capabilities in the bounding and inheritable sets, so clear those sets. If that fails, drop our
 * own capabilities, because under no_new_privs the program cannot get more than we have.
 */
static void drop_privileges(void)
{
	bool dropped = true;
	int cap, had;

	prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
	if (geteuid())
		return;
	for (cap = 0; (had = prctl(PR_CAPBSET_READ, cap, 0, 0, 0)) >= 0; cap++)
		if (had && cap != CAP_DAC_READ_SEARCH && prctl(PR_CAPBSET_DROP, cap, 0, 0, 0))
			dropped = false;
	if (syscall(SYS_capget, &cap_head, caps) ||
	    (dropped && !caps[0].inheritable && !caps[1].inheritable))
		return;
	caps[0].permitted &= 1u << CAP_DAC_READ_SEARCH;
	caps[0].effective = caps[0].permitted;
	caps[0].inheritable = 0;
	memset(&caps[1], 0, sizeof(caps[1]));
	if (pbft_probe_in_child(set_caps))
		set_caps();
}

void pbft_sandbox(char *const *argv, const char *readable, const char *modules)
{
	bool signals;
	int err;

	prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	err = pbft_limit_files(argv, readable, modules, &signals);
	if (err)
		pbft_log(LOG_WARNING,
			 "the service's sandbox is incomplete, because there is no Landlock (%s): the service can read and write the files of its user",
			 strerror(-err));
	drop_privileges();
	err = pbft_limit_syscalls(!signals);
	if (err)
		pbft_log(LOG_WARNING,
			 "the service's sandbox is incomplete, because there are no seccomp filters (%s): the service can reach the network and other processes",
			 strerror(-err));
}
