/* SPDX-License-Identifier: GPL-2.0 */
/* Stores the epochs that a client has followed, so that its next start finds the cluster. */
#ifndef PBFT_LIB_CERTIFICATE_SAVE_H
#define PBFT_LIB_CERTIFICATE_SAVE_H

#include "lib/config/cluster.h"

/* Are @a and @b configurations of one cluster, and is @a the older one? */
bool pbft_cluster_precedes(const struct pbft_cluster *a, const struct pbft_cluster *b);

#endif /* PBFT_LIB_CERTIFICATE_SAVE_H */
