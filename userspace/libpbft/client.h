/* SPDX-License-Identifier: GPL-2.0 */
/* The client's header for programs in this tree, which may access struct pbft_cluster's fields. */
#ifndef PBFT_LIBPBFT_CLIENT_H
#define PBFT_LIBPBFT_CLIENT_H

#include <linux/types.h>
#include <pbft/client.h>

#include "lib/config/cluster.h"

#endif /* PBFT_LIBPBFT_CLIENT_H */
