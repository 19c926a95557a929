/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Checks that all voters support the cluster settings that a membership change modifies. A daemon
 * whose release does not know a setting would refuse the change while the others accept it, and
 * their states would diverge. So pbftctl submits the change only after every voter has sent a
 * signed confirmation that it supports the setting.
 */
#ifndef PBFT_TOOLS_PBFTCTL_MEMBERS_SUPPORTED_H
#define PBFT_TOOLS_PBFTCTL_MEMBERS_SUPPORTED_H

#include "lib/membership/change.h"

/*
 * Check that all voters support the settings in @ch. Return 0, or -EINVAL with the reason in @why,
 * which has PBFT_REFUSAL_MAX bytes.
 */
int supported_check(const struct pbft_change *ch, const struct pbft_cluster *now, char *why);

#endif /* PBFT_TOOLS_PBFTCTL_MEMBERS_SUPPORTED_H */
