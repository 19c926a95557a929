/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A daemon that does not know a setting refuses the change that the others accept, so their states
 * diverge. Such a change is therefore submitted only if every voter has signed that it knows it.
 */
#ifndef PBFT_TOOLS_PBFTCTL_CONFIG_SUPPORTED_H
#define PBFT_TOOLS_PBFTCTL_CONFIG_SUPPORTED_H

#include "lib/membership/change.h"

/* Return 0, or -EINVAL with the reason in @why, which has PBFT_REFUSAL_MAX bytes. */
int supported_check(const struct pbft_change *ch, const struct pbft_cluster *now, char *why);

#endif /* PBFT_TOOLS_PBFTCTL_CONFIG_SUPPORTED_H */
