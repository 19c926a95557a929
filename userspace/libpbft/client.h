/* SPDX-License-Identifier: GPL-2.0 */
/* A client, for programs in this tree: they may look into struct pbft_cluster. */
#ifndef PBFT_LIBPBFT_CLIENT_H
#define PBFT_LIBPBFT_CLIENT_H

#include <linux/types.h>
#include <pbft/client.h>

#include "lib/config/cluster.h"

#endif /* PBFT_LIBPBFT_CLIENT_H */
