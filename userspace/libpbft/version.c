// SPDX-License-Identifier: GPL-2.0
#include <stdio.h>

#include "libpbft/version.h"

#ifndef PBFT_VERSION		/* built into a program without build.mk */
#define PBFT_VERSION	"0"
#endif

void pbft_print_version(const char *tool)
{
	printf("%s %s\n", tool, PBFT_VERSION);
}
