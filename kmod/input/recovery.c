// SPDX-License-Identifier: GPL-2.0
/*
 * The kernel's part of proactive recovery: it asks the daemon to start a recovery, records its
 * progress, and allows only one at a time. The daemon does the rest: it stores the next key
 * generation durably, switches the module to it with SET_KEY, and verifies its state. The core is
 * not involved.
 */
#include <linux/ktime.h>
#include "daemon/deliver.h"
#include "event/events.h"

static void ended(struct pbft_instance *inst, struct pbft_core *core)
{
	inst->daemon.recovery.ended = ktime_get_real_ns();
	pbft_event_add(inst, core, PBFT_NL_EV_RECOVERY_ENDED, 0);
}

void pbft_recovery_lost(struct pbft_instance *inst, struct pbft_core *core)
{
	struct pbft_daemon *d = &inst->daemon;

	d->revalidate = false;
	if (d->recovery.state != PBFT_RECOVERY_RUNNING)
		return;
	d->recovery.state = PBFT_RECOVERY_GIVEN_UP;
	ended(inst, core);
}

void pbft_recovery_report(struct pbft_instance *inst, struct pbft_core *core,
			  const struct pbft_recovery_report *r)
{
	struct pbft_recovery_report *was = &inst->daemon.recovery;
	bool ran = was->state == PBFT_RECOVERY_RUNNING;

	*was = *r;
	if (r->state != PBFT_RECOVERY_RUNNING)
		ended(inst, core);
	else if (!ran)
		pbft_event_add(inst, core, PBFT_NL_EV_RECOVERY_BEGUN, 0);
}

int pbft_recovery_request(struct pbft_instance *inst)
{
	static const struct pbft_recovery_report begun = { .state = PBFT_RECOVERY_RUNNING };
	struct pbft_daemon *d = &inst->daemon;
	struct pbft_core *core;
	int err = 0;
	u64 now;

	core = pbft_lock_core(inst, &now);
	if (!core)
		err = -ENETDOWN;
	else if (inst->stopped)
		err = -ESHUTDOWN;
	else if (!d->portid)
		err = -ENOTCONN;
	else if (d->recovery.state == PBFT_RECOVERY_RUNNING)
		err = -EALREADY;
	if (!err) {
		/*
		 * mark the proactive recovery as running before the daemon reports it, because the
		 * caller may poll the status at once
		 */
		pbft_recovery_report(inst, core, &begun);
		d->revalidate = true;
		queue_delayed_work(pbft_wq, &d->work, 0);
	}
	pbft_unlock_and_act(inst);
	return err;
}
