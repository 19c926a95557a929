// SPDX-License-Identifier: GPL-2.0
/*
 * Bounds the memory for responses. A request does not show how large its response will be, so each
 * executes at once. Only a response that turns out large needs a place in its size class, and waits
 * if there is none. It keeps its connection's place until the client has read it. It keeps the
 * gateway's only while it is read from the cluster, or waits for a place in a larger class. So a slow
 * client holds few of those. All lists wait if the unread ones approach the limit of the buffers.
 */
#include <errno.h>

#include "gateway.h"

/* Once responses without a place hold UNADMITTED_MAX, one that holds more than this cannot wait. */
#define ONE_REPLY	PBFT_OP_MAX
#define SMALL_RESPONSE	(MIB / 4)
#define MEDIUM_RESPONSE	(4 * MIB)
#define UNADMITTED_MAX	(256 * MIB)

static const struct {
	u32 conn, gateway;
} places[SIZE_CLASSES] = {
	[SIZE_VALUE] = { 16, 64 },
	[SIZE_PAGE] = { 16, 32 },
	[SIZE_LIST] = { 4, 16 },
};

static void set_unadmitted(struct call *call, size_t bytes)
{
	call->conn->g->unadmitted += bytes - call->unadmitted;
	call->unadmitted = bytes;
}

static bool take_place(struct call *call, enum size_class size)
{
	struct conn *c = call->conn;
	struct gateway *g = c->g;

	if (call->size == size)
		return true;
	if (c->admitted[size] == places[size].conn || g->reading[size] == places[size].gateway ||
	    (size >= SIZE_PAGE && g->unread_lists > BUFFERED_MAX / 2))
		return false;
	if (call->size) {
		g->reading[call->size]--;
		admit_release(call);
	}
	call->size = size;
	c->admitted[size]++;
	g->reading[size]++;
	set_unadmitted(call, 0);
	return true;
}

static bool find_place(struct call *call, size_t bytes, bool complete)
{
	if (bytes > MEDIUM_RESPONSE)
		return take_place(call, SIZE_LIST);
	return call->size || take_place(call, complete ? SIZE_VALUE : SIZE_PAGE) ||
	       take_place(call, SIZE_LIST);
}

int admit_response(struct call *call, size_t bytes, bool complete)
{
	const struct gateway *g = call->conn->g;

	call->held = false;
	if (call->finished)
		return -ECANCELED;
	/* Such a call has a series of responses, each with at most one key. */
	if (call->contender || call->observer)
		return 0;
	if (!call->size && bytes <= (g->unadmitted < UNADMITTED_MAX / 4 ? SMALL_RESPONSE : ONE_REPLY)) {
		set_unadmitted(call, bytes);
		return 0;
	}
	if (find_place(call, bytes, complete))
		return 0;
	/* The size of a complete response includes values that have not been read yet. */
	if (!call->size && !complete)
		set_unadmitted(call, bytes);
	if (g->unadmitted > UNADMITTED_MAX && call->unadmitted > ONE_REPLY)
		return call_overload(call, "the responses that wait have reached their limit of 256 MiB");
	call->held = true;
	return -EAGAIN;
}

void admit_answered(struct call *call)
{
	struct gateway *g = call->conn->g;

	call->held = false;
	set_unadmitted(call, 0);
	if (!call->size)
		return;
	g->reading[call->size]--;
	call->unread_lists = call->size >= SIZE_PAGE ? call_unread(call) : 0;
	g->unread_lists += call->unread_lists;
	pbft_mvcc_readmit(g->mvcc);
}

void admit_release(struct call *call)
{
	if (!call->size)
		return;
	call->conn->admitted[call->size]--;
	call->conn->g->unread_lists -= call->unread_lists;
	pbft_mvcc_readmit(call->conn->g->mvcc);
}
