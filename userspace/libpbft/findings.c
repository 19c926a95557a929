// SPDX-License-Identifier: GPL-2.0
/* Tells the program, and pbftctl doctor, what the audit has found. */
#include <errno.h>

#include "client_priv.h"

#define DOCTOR_WAIT	(200 * NSEC_PER_MSEC)

void pbft_client_on_suspicion(struct pbft_client *c, pbft_suspicion_fn fn, void *arg)
{
	if (!c)
		return;
	c->audit.tell = fn;
	c->audit.arg = arg;
}

int pbft_client_standing(const struct pbft_client *c, u32 replica, struct pbft_standing *standing,
			 size_t size)
{
	struct pbft_standing all;

	if (!c || !standing)
		return -EINVAL;
	if (replica >= c->audit.known)
		return -ENOENT;
	all = pbft_audit_standing(&c->audit, replica, now_ns());
	memset(standing, 0, size);
	memcpy(standing, &all, min(size, sizeof(all)));
	return 0;
}

int pbft_client_await_replies(struct pbft_client *c, u64 wait)
{
	const u64 end = expires_at(now_ns(), wait ?: 1) ?: U64_MAX;

	if (!c)
		return -EINVAL;
	if (c->transport->calls.calling || c->queue.owed)
		return -EBUSY;
	while (pbft_audit_awaits(&c->audit)) {
		const u64 now = now_ns();
		int ret;

		if (now >= end)
			return -ETIMEDOUT;
		pbft_transport_wait(c->transport, end, now);
		ret = pbft_client_poll(c, 0);
		if (ret < 0)
			return ret;
	}
	return 0;
}

int pbft_audit_begin(struct pbft_client *c, bool ordered)
{
	pbft_audit_restart(&c->audit);
	c->audit.thorough = true;
	c->flow.order_until = ordered ? U64_MAX : 0;
	return 0;
}

void pbft_audit_end(struct pbft_client *c, struct pbft_audit_result *result)
{
	pbft_client_await_replies(c, DOCTOR_WAIT);
	for (u32 i = 0; i < c->audit.known; i++) {
		const struct pbft_standing s = pbft_audit_standing(&c->audit, i, now_ns());

		result->compared[i] += s.compared;
		result->wrong[i] += s.wrong;
		result->proven |= (u64)!!s.wrong << i;
	}
	c->audit.thorough = false;
}
