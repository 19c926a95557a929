// SPDX-License-Identifier: GPL-2.0
/* The public functions that submit an operation. */
#include <errno.h>

#include "client_priv.h"

_Static_assert((int)PBFT_DONE == PBFT_ST_OK && (int)PBFT_REFUSED == PBFT_ST_APP_ERROR,
	       "a replica's status is passed to the callback unchanged");
_Static_assert((int)PBFT_LOGGED == PBFT_ST_LOGGED, "LOGGED is passed to the callback unchanged");
_Static_assert(PBFT_CLIENT_BULK_READS == PBFT_BULK_READS, "callers keep as many outstanding as fit");

static inline int check(struct pbft_client *c, const void *op, u32 len, pbft_done_fn done)
{
	if (!c || !done || (len && !op))
		return -EINVAL;
	if (len > PBFT_OP_MAX)
		return -EMSGSIZE;
	if (!pbft_transport_claim(c->transport) || c->queue.stale)
		return c->left_behind ?: -ESTALE;
	return 0;
}

static struct callback new_callback(u64 timeout, pbft_done_fn done, void *arg)
{
	return (struct callback){ true, timeout ? expires_at(now_ns(), timeout) : 0, done, arg };
}

/* Let the event loop send the new operation unless @err is set, and return that. */
static int submitted(struct pbft_client *c, int err)
{
	if (!err)
		client_activate(c);
	return err;
}

int pbft_client_submit(struct pbft_client *c, const void *op, u32 len, u64 timeout,
		       pbft_done_fn done, void *arg)
{
	const struct callback callback = new_callback(timeout, done, arg);

	return check(c, op, len, done) ?: submitted(c, pbft_queue_submit(&c->queue, op, len, &callback));
}

int pbft_client_append(struct pbft_client *c, const void *op, u32 len, u64 timeout,
		       pbft_done_fn done, void *arg, u64 *ticket)
{
	const struct callback callback = new_callback(timeout, done, arg);

	return check(c, op, len, done) ?:
	       submitted(c, pbft_queue_append(&c->queue, op, len, &callback, ticket));
}

int pbft_client_result(struct pbft_client *c, u64 ticket, u64 timeout, pbft_done_fn done, void *arg)
{
	const struct callback callback = new_callback(timeout, done, arg);

	return check(c, NULL, 0, done) ?: submitted(c, pbft_queue_result(&c->queue, ticket, &callback));
}

/* Return -ENOSPC if the read cannot be sent as one of this @kind now. */
static inline int try_read(struct pbft_client *c, enum read_kind kind, const void *op, u32 len,
			   u64 timeout, pbft_done_fn done, void *arg)
{
	const u64 now = now_ns();
	const struct callback callback = { true, expires_at(now, timeout), done, arg };

	return check(c, op, len, done) ?:
	       submitted(c, pbft_queue_read(&c->queue, kind, op, len, &callback, now));
}

int pbft_client_read(struct pbft_client *c, const void *op, u32 len, u64 timeout, pbft_done_fn done,
		     void *arg)
{
	const int err = try_read(c, READ_PLAIN, op, len, timeout, done, arg);

	return err == -ENOSPC ? pbft_client_submit(c, op, len, timeout, done, arg) : err;
}

int pbft_client_long_poll(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			  pbft_done_fn done, void *arg)
{
	const int err = try_read(c, READ_LONG_POLL, op, len, timeout, done, arg);

	return err == -ENOSPC ? pbft_client_submit(c, op, len, timeout, done, arg) : err;
}

int pbft_client_read_bulk(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			  pbft_done_fn done, void *arg)
{
	const int err = try_read(c, READ_BULK, op, len, timeout, done, arg);

	return err == -ENOSPC ? pbft_client_read(c, op, len, timeout, done, arg) : err;
}

int pbft_client_read_packed(struct pbft_client *c, const void *op, u32 len, pbft_done_fn done,
			    void *arg)
{
	return try_read(c, READ_PACKED, op, len, 0, done, arg) ? -EAGAIN : 0;
}
