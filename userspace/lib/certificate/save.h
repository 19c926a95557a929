/* SPDX-License-Identifier: GPL-2.0 */
/* Stores the epochs that a client has followed, so that its next start finds the cluster. */
#ifndef PBFT_LIB_CERTIFICATE_SAVE_H
#define PBFT_LIB_CERTIFICATE_SAVE_H

#include "lib/config/cluster.h"

/*
 * Let @next take the place of @c, and write it to the file of @c if that is older. The outcome goes
 * to the function of pbft_cluster_on_save(), or else a failure to the standard error.
 */
void pbft_cluster_save(struct pbft_cluster *next, const struct pbft_cluster *c);

#endif /* PBFT_LIB_CERTIFICATE_SAVE_H */
