/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A cluster file without an Encrypt line means plaintext, on which existing clusters rely. A new
 * cluster must not begin in plaintext by such an omission. But a replica of an existing cluster that
 * has lost its disk looks like a new one, and its command line may still have --genesis. Only its
 * peers can tell the two apart.
 */
#ifndef PBFT_PBFTD_GENESIS_H
#define PBFT_PBFTD_GENESIS_H

#include "daemon.h"

/*
 * If --genesis would begin a cluster from a file without an Encrypt line, ask the other replicas,
 * without writing a database or a journal. If the cluster has run, drop --genesis. If it is new,
 * fail. Return 0, -EINTR if the daemon is told to stop, or -errno with d->err.
 */
int pbft_genesis_check(struct daemon *d);

#endif /* PBFT_PBFTD_GENESIS_H */
