/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_PBFTD_CONFIG_OWN_CLIENT_H
#define PBFT_PBFTD_CONFIG_OWN_CLIENT_H

#include "node_config.h"
#include "pbftd/loop/self_client.h"

/*
 * Open @c unless it is open, as client @id of the member @p, or under the id that is reserved for
 * the votes of its replica @b. Return 0 or -errno.
 */
int pbft_self_client_open(struct pbft_self_client *c, struct pbft_node_config *p, u32 id);
int pbft_self_client_open_voter(struct pbft_self_client *c, struct pbft_node_config *p,
				struct pbft_backend *b);

#endif /* PBFT_PBFTD_CONFIG_OWN_CLIENT_H */
