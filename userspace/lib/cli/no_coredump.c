// SPDX-License-Identifier: GPL-2.0
#include <sys/prctl.h>

#include "no_coredump.h"

void pbft_keep_secrets(void)
{
	/* A limit on core files would not bind a program that the kernel pipes them to. */
	prctl(PR_SET_DUMPABLE, 0);
}
