// SPDX-License-Identifier: GPL-2.0
/* Follows the cluster's health, by the clients' operations and by probes. */
#include <errno.h>
#include <pbft/kv.h>
#include <string.h>

#include "gateway.h"
#include "gateway/common/startup.h"

/* An operation with the one command PING, which every role may send, and the end of its result. */
static const uint8_t ping[] = {
	PBFT_REDIS_OP, 0, 0, 0, 0, 0, 1, 0, 0, 0, 4, 0, 0, 0, 'p', 'i', 'n', 'g',
};

static const char pong[] = "+PONG\r\n";

void monitor_result(struct gateway *f, int err, uint8_t status, const void *result, uint32_t len)
{
	if (!err && status == PBFT_REFUSED && pbft_is_revoked_text(result, len))
		err = -EKEYREVOKED;
	if (err)
		outage_revoked(&f->outage, err);
	else
		outage_answered(&f->outage, f->outage.wrong_service);
}

static void probed(void *arg, int err, uint8_t status, const void *result, uint32_t len)
{
	struct gateway *f = arg;

	f->outage.probing = false;
	f->probe_sent = false;
	if (err || (status == PBFT_REFUSED &&
		    (pbft_is_revoked_text(result, len) || pbft_is_busy_text(result, len)))) {
		monitor_result(f, err, status, result, len);
		return;
	}
	f->outage.revoked = false;
	outage_answered(&f->outage,
			status != PBFT_DONE || len != PBFT_REDIS_RESULT_HEAD + strlen(pong) ||
			memcmp((const uint8_t *)result + PBFT_REDIS_RESULT_HEAD, pong, strlen(pong)));
}

void monitor_tick(struct gateway *f, uint64_t now)
{
	const uint64_t interval = f->conns ? PROBE_INTERVAL : IDLE_PROBE_INTERVAL;
	struct outage *o = &f->outage;
	/* While the clients' operations are answered, there is no need for a probe. */
	const uint64_t last = cluster_is_up(o) ? max(o->answered_at, o->probed_at) : o->probed_at;

	outage_begins(o, now);
	if (!o->probing && (!last || now >= last + interval)) {
		o->probing = true;
		o->probed_at = now;
	}
	if (o->probing && !f->probe_sent)
		f->probe_sent = !pbft_client_read(f->client, ping, sizeof(ping), 0, probed, f);
}

static void ordered(void *arg, int err, uint8_t status, const void *result, uint32_t len)
{
	struct gateway *f = arg;

	/* After an error, the next call of monitor_health() tries again. */
	f->order_sent = false;
	monitor_result(f, err, status, result, len);
	if (err)
		return;
	f->ordering_since = 0;
	f->ordered_at = now_ns();
}

/*
 * Reads work while nothing can be ordered, so order an operation without an effect. One a second is
 * enough, however many probes there are.
 */
int monitor_health(struct gateway *f)
{
	const uint64_t now = now_ns();

	if (outage_is_known(&f->outage))
		return 0;
	if (f->ordered_at && now - f->ordered_at < PROBE_INTERVAL)
		return 1;
	if (!f->order_sent) {
		f->ordering_since = f->ordering_since ?: now;
		f->order_sent = !pbft_client_submit(f->client, ping, sizeof(ping), 0, ordered, f);
	}
	return now - f->ordering_since < OUTAGE_TIME ? -EAGAIN : 0;
}
