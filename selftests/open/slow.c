// SPDX-License-Identifier: GPL-2.0
/* A service that takes 20 ms for each operation of an open client, and no time for others. */
#include <pbft/service.h>
#include <unistd.h>

static int execute(struct pbft_op *op, struct pbft_bytes request)
{
	if (!pbft_client(op))
		usleep(20000);
	return 0;
}

const struct pbft_service pbft_service = { .size = sizeof(pbft_service), .name = "slow", .execute = execute };
