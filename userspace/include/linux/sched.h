/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SHIM_LINUX_SCHED_H
#define PBFT_SHIM_LINUX_SCHED_H

static inline void cond_resched(void)
{
}

#endif
