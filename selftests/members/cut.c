// SPDX-License-Identifier: GPL-2.0
/*
 * Wrappers that make pbftd kill itself at the Nth step of its switch to a new epoch, where N is the
 * number in the file "cut". Each fsync() and the rotation of its key count as steps.
 */
#include <signal.h>
#include <unistd.h>

#include "pbftd/config/node_config.h"

typeof(fsync) __real_fsync, __wrap_fsync;
typeof(pbft_node_rotate_key) __real_pbft_node_rotate_key, __wrap_pbft_node_rotate_key;

static void step(void)
{
	FILE *f = fopen("cut", "re");
	static int steps;
	int at;

	if (!f)
		return;
	if (fscanf(f, "%d", &at) == 1 && ++steps == at)
		raise(SIGKILL);
	fclose(f);
}

int __wrap_fsync(int fd)
{
	step();
	return __real_fsync(fd);
}

/* pbftd rotates its key just after creating the new epoch's journal, so allow a kill there too. */
int __wrap_pbft_node_rotate_key(struct pbft_node_config *p)
{
	step();
	return __real_pbft_node_rotate_key(p);
}
