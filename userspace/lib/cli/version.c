// SPDX-License-Identifier: GPL-2.0
#include <stdio.h>

#include "version.h"
#include "shared/release.h"

void pbft_print_version(const char *tool)
{
	printf("%s %s\n", tool, PBFT_RELEASE);
}
