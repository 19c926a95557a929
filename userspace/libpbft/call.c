// SPDX-License-Identifier: GPL-2.0
/* The synchronous calls, which submit one operation and wait for its result. */
#include <errno.h>
#include <stdlib.h>

#include "client.h"

struct call {
	bool done;
	int err;
	u8 status;
	void *result;
	u32 len;
};

static void call_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct call *call = arg;

	call->done = true;
	call->err = err;
	call->status = status;
	if (err || !len)
		return;
	call->result = malloc(len);
	if (!call->result) {
		call->err = -ENOMEM;
		return;
	}
	memcpy(call->result, result, len);
	call->len = len;
}

typedef int (*submit_fn)(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			 pbft_done_fn done, void *arg);

static int wait_for(struct pbft_client *c, submit_fn submit, const void *op, u32 len, u64 timeout,
		    u8 *status, void **result, u32 *result_len)
{
	struct call call = { 0 };
	int ret;

	if (!c || !status || !result || !result_len)
		return -EINVAL;
	if (pbft_client_in_callback(c))
		return -EBUSY;
	ret = submit(c, op, len, timeout, call_done, &call);
	if (ret)
		return ret;
	while (!call.done)
		pbft_client_poll(c, U64_MAX);
	*status = call.status;
	*result = call.result;
	*result_len = call.len;
	return call.err;
}

int pbft_client_call(struct pbft_client *c, const void *op, u32 len, u64 timeout, u8 *status,
		     void **result, u32 *result_len)
{
	return wait_for(c, pbft_client_submit, op, len, timeout, status, result,
			result_len);
}

int pbft_client_call_read(struct pbft_client *c, const void *op, u32 len, u64 timeout, u8 *status,
			  void **result, u32 *result_len)
{
	return wait_for(c, pbft_client_read, op, len, timeout, status, result,
			result_len);
}

static int append(struct pbft_client *c, const void *op, u32 len, u64 timeout, pbft_done_fn done,
		  void *arg)
{
	return pbft_client_append(c, op, len, timeout, done, arg, NULL);
}

int pbft_client_call_append(struct pbft_client *c, const void *op, u32 len, u64 timeout, u8 *status,
			    void **result, u32 *result_len)
{
	return wait_for(c, append, op, len, timeout, status, result, result_len);
}
