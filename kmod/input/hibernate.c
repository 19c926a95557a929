// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps replicas from forgetting votes when the machine hibernates.
 *
 * Resuming restores the memory from the hibernation image, so a replica would forget any vote that
 * it cast after the image was made. Its core therefore gets no messages and no timer calls from
 * before the image is made until after resume. Its journal is flushed before the journal's work
 * item freezes.
 *
 * The machine may also resume from an old image, although the replica has voted since that image
 * was made. So the replica asks its peers whether they have seen votes of which it has no record,
 * as after a restart (rollback_check.c). That check already starts before the image is made,
 * because on resume the daemons run again before the module is notified.
 */
#include <linux/ktime.h>
#include <linux/suspend.h>
#include <net/net_namespace.h>
#include "journal/journal.h"
#include "hibernate.h"

static void suspect_rollback(struct pbft_instance *inst)
{
	struct pbft_core *core;
	u64 now;

	core = pbft_lock_core(inst, &now);
	if (core) {
		pbft_set_wall_offset(core, ktime_get_real_ns() - now);
		pbft_suspect_rollback(core, now);
	}
	pbft_unlock_and_act(inst);
}

static void flush_journal(struct pbft_instance *inst)
{
	suspect_rollback(inst);
	pbft_disk_flush(inst);
}

/* Rearm the instance's timer, which pbft_unlock_and_act() does as a side effect. */
static void restart_timers(struct pbft_instance *inst)
{
	u64 now;

	pbft_lock_core(inst, &now);
	pbft_unlock_and_act(inst);
}

static void each_up(void (*fn)(struct pbft_instance *inst))
{
	struct pbft_instance *inst;
	unsigned long id;
	struct net *net;

	down_read(&net_rwsem);
	for_each_net(net) {
		struct pbft_net *pn = pbft_pernet(net);

		mutex_lock(&pn->mutex);
		xa_for_each(&pn->instances, id, inst) {
			if (inst->up)
				fn(inst);
		}
		mutex_unlock(&pn->mutex);
	}
	up_read(&net_rwsem);
}

static int pm_event(struct notifier_block *nb, unsigned long event, void *ptr)
{
	switch (event) {
	case PM_HIBERNATION_PREPARE:
		WRITE_ONCE(pbft_asleep, true);
		synchronize_net();
		each_up(flush_journal);
		break;
	case PM_POST_HIBERNATION:
		/*
		 * Repeat the rollback check (rollback_check.c) with a new nonce: ask the peers
		 * whether they have seen votes of ours that we have lost. Their earlier answers may
		 * predate the hibernation image.
		 */
		each_up(suspect_rollback);
		WRITE_ONCE(pbft_asleep, false);
		each_up(restart_timers);
		break;
	}
	return NOTIFY_DONE;
}

static struct notifier_block notifier = {
	.notifier_call = pm_event,
};

int __init pbft_sleep_init(void)
{
	return register_pm_notifier(&notifier);
}

void pbft_sleep_exit(void)
{
	unregister_pm_notifier(&notifier);
}
