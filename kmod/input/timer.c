// SPDX-License-Identifier: GPL-2.0
/*
 * The instance's timer, which calls pbft_tick() at the core's next deadline.
 *
 * Most messages postpone that deadline. The timer is then left to fire early and is rearmed, which
 * is cheaper than rearming it for every message.
 */
#include <linux/ktime.h>
#include "lib/compat.h"
#include "journal/journal.h"

static enum hrtimer_restart timer_fires(struct hrtimer *timer)
{
	struct pbft_instance *inst = container_of(timer, struct pbft_instance,
						  timer);
	struct pbft_core *core;
	u64 now;

	core = pbft_lock_core(inst, &now);
	inst->armed = 0;
	if (core && pbft_disk_ready(inst) && !READ_ONCE(pbft_asleep)) {
		/* The wall clock may have been set since the last tick. */
		pbft_set_wall_offset(core, ktime_get_real_ns() - now);
		pbft_monitor_tell_flushes(inst->monitor, core, now);
		pbft_tick(core, now);
		pbft_monitor_sample(inst->monitor, core, now);
		spin_lock(&inst->frag_lock);
		pbft_frag_pool_expire(&inst->frags, now, inst->conf.core.t_max);
		spin_unlock(&inst->frag_lock);
	}
	pbft_unlock_and_act(inst);	/* this rearms the timer */
	return HRTIMER_NORESTART;
}

void pbft_timer_init(struct pbft_instance *inst)
{
	pbft_compat_hrtimer_setup(&inst->timer, timer_fires);
}

void pbft_timer_stop(struct pbft_instance *inst)
{
	/*
	 * inst->core is NULL by now, so a callback that is still running does not rearm the timer.
	 */
	hrtimer_cancel(&inst->timer);
	inst->armed = 0;
}
