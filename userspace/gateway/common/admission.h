/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Decides which local users a gateway serves without TLS. Whoever it serves has the rights of its
 * private key, so these are only root, the gateway's own user, and those whom the operator names.
 */
#ifndef PBFT_GATEWAY_COMMON_ADMISSION_H
#define PBFT_GATEWAY_COMMON_ADMISSION_H

#include "lib/cli/options.h"
#include "peer.h"

#define REFUSAL_SIZE	256

/* The values of --allow-user and --allow-group, which are names or numbers. */
extern struct values allowed_users, allowed_groups;

/* Warn of the names that mean nobody. They stay valid, because a unit's user may be transient. */
void admission_check_names(void);
/* May the other end of the new connection @fd use the gateway? This sets @peer->user. */
bool admission_grants(int fd, struct peer *peer);
/* Say why @peer is refused, and what admits it. Return @text. */
const char *admission_refusal(char text[REFUSAL_SIZE], const struct peer *peer);

#endif /* PBFT_GATEWAY_COMMON_ADMISSION_H */
