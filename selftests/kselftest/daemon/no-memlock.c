// SPDX-License-Identifier: GPL-2.0
/* no-memlock COMMAND...: run it so that it can lock no memory, even as root. */
#include <linux/capability.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	static const struct rlimit none;

	if (argc < 2)
		return 2;
	if (!setrlimit(RLIMIT_MEMLOCK, &none) && !prctl(PR_CAPBSET_DROP, CAP_IPC_LOCK))
		execvp(argv[1], argv + 1);
	perror("no-memlock");
	return 1;
}
