// SPDX-License-Identifier: GPL-2.0
#include <sys/prctl.h>

#include "no_coredump.h"

void pbft_disable_coredump(void)
{
	/*
	 * RLIMIT_CORE is not enough, because it is ignored when core dumps are piped to a program.
	 */
	prctl(PR_SET_DUMPABLE, 0);
}
