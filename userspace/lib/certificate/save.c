// SPDX-License-Identifier: GPL-2.0
/* Stores the epochs that a client has followed. */
#include "save.h"

bool pbft_cluster_precedes(const struct pbft_cluster *a, const struct pbft_cluster *b)
{
	return a->cfg.cluster == b->cfg.cluster &&
	       (a->cfg.epoch == b->cfg.epoch ? a->change < b->change : a->cfg.epoch < b->cfg.epoch);
}
