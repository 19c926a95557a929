/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Decides whether a replica that pbftctl join has installed may start as one that has never voted.
 * An empty disk does not prove that, because the operator may repeat the join after losing a disk.
 *
 * The voters therefore exchange signed lists by TCP (membership/join_lists.h). They detect a
 * repeated join as long as one correct voter has kept its list. The replica then starts as one that
 * has lost the record of its votes. It does so too if the others run and have lost their lists.
 *
 * If all have lost their disks, nothing tells them that their cluster has run. So a replica that was
 * installed unattended, by join --run, signs no list before pbftctl begin.
 */
#ifndef PBFT_PBFTD_FIRST_START_H
#define PBFT_PBFTD_FIRST_START_H

#include "daemon.h"

/* Has pbftctl join installed this replica, which has not run since? */
bool pbft_first_start_is_due(const struct pbft_node_config *p);
/*
 * If pbftctl join has just installed this replica, ask the other voters whether it has joined
 * before. If it has not, set *@genesis, which lets it start as a replica that has never voted. Our
 * TCP listener must be running. Return 0, -EINTR if the daemon is told to stop, or -errno with a
 * message in d->config->err.
 */
int pbft_first_start(struct daemon *d, bool *genesis);
/*
 * Remove the marker file of pbftctl join. Call this once the replica runs, because its journal then
 * records whether it has voted. Return 0, or -errno with p->err.
 */
int pbft_first_start_done(struct pbft_node_config *p);

#endif /* PBFT_PBFTD_FIRST_START_H */
