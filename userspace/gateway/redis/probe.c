// SPDX-License-Identifier: GPL-2.0
/* Sends the monitor's probes, and tells it the outcomes of operations. */
#include <errno.h>
#include <pbft/kv.h>
#include <string.h>

#include "gateway.h"

/* An operation with the one command PING, which every role may send, and the end of its result. */
static const uint8_t ping[] = {
	PBFT_REDIS_OP, 0, 0, 0, 0, 0, 1, 0, 0, 0, 4, 0, 0, 0, 'p', 'i', 'n', 'g',
};

static const char pong[] = "+PONG\r\n";

bool note_result(struct gateway *f, bool ordered, int err, uint8_t status, const void *result,
		 uint32_t len)
{
	if (!err && status == PBFT_REFUSED && pbft_is_revoked_text(result, len))
		err = -EKEYREVOKED;
	if (err)
		monitor_failed(&f->monitor, err);
	else
		monitor_answered(&f->monitor, ordered);
	return !err;
}

static void probed(struct gateway *f, enum probe_kind kind, int err, uint8_t status,
		   const uint8_t *result, uint32_t len)
{
	const bool is_pong = !err && status == PBFT_DONE &&
			     len == PBFT_REDIS_RESULT_HEAD + strlen(pong) &&
			     !memcmp(result + PBFT_REDIS_RESULT_HEAD, pong, strlen(pong));

	if (!note_result(f, false, err, status, result, len) ||
	    (status == PBFT_REFUSED && pbft_is_busy_text(result, len)))
		monitor_probed(&f->monitor, kind, PROBE_FAILED);
	else
		monitor_probed(&f->monitor, kind, is_pong ? PROBE_ANSWERED : PROBE_WRONG_SERVICE);
}

static void was_read(void *f, int err, uint8_t status, const void *result, uint32_t len)
{
	probed(f, PROBE_READ, err, status, result, len);
}

static void was_ordered(void *f, int err, uint8_t status, const void *result, uint32_t len)
{
	probed(f, PROBE_ORDER, err, status, result, len);
}

bool send_probe(struct monitor *m, enum probe_kind kind)
{
	struct gateway *f = container_of(m, struct gateway, monitor);

	if (kind == PROBE_ORDER)
		return !pbft_client_submit(f->client, ping, sizeof(ping), 0, was_ordered, f);
	return !pbft_client_read(f->client, ping, sizeof(ping), 0, was_read, f);
}
