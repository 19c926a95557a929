// SPDX-License-Identifier: GPL-2.0
/* The callbacks through which the daemon runs the service mvcc. */
#include "services/mvcc/retain.h"

const struct pbft_service_ops pbft_service_mvcc = {
	.name = "mvcc",
	.reads = true,
	.confines = true,
	.batch_growth = mvcc_batch_growth,
	.execute = mvcc_execute,
	.needs_ticks = mvcc_needs_ticks,
	.tick = mvcc_tick,
	.history = mvcc_history,
	.retain = mvcc_retain,
};
