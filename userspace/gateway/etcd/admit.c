// SPDX-License-Identifier: GPL-2.0
/*
 * Bounds the memory for responses. A request does not show how large its response will be, so each
 * executes at once. Only a response that turns out large needs a place in its size class, and waits
 * if there is none. It keeps its connection's place until the client has read it. It keeps the
 * gateway's only while it is read from the cluster, so a slow client delays no other.
 */
#include <errno.h>

#include "gateway.h"

#define SMALL_RESPONSE	(MIB / 4)
#define VALUE_RESPONSE	(4 * MIB)
#define UNADMITTED_MAX	(256 * MIB)

static const struct {
	u32 conn, gateway;
} places[SIZE_CLASSES] = {
	[SIZE_VALUE] = { 16, 64 },
	[SIZE_LIST] = { 4, 16 },
};

static void set_unadmitted(struct call *call, size_t bytes)
{
	call->conn->g->unadmitted += bytes - call->unadmitted;
	call->unadmitted = bytes;
}

int admit_response(struct call *call, size_t bytes, bool complete)
{
	const enum size_class size = bytes <= SMALL_RESPONSE ? SIZE_SMALL :
				     complete && bytes <= VALUE_RESPONSE ? SIZE_VALUE : SIZE_LIST;
	struct conn *c = call->conn;
	struct gateway *g = c->g;

	call->held = false;
	if (call->finished)
		return -ECANCELED;
	if (call->size)
		return 0;
	if (size && c->admitted[size] < places[size].conn && g->reading[size] < places[size].gateway) {
		call->size = size;
		c->admitted[size]++;
		g->reading[size]++;
		set_unadmitted(call, 0);
		return 0;
	}
	/* The size of a complete response includes values that have not been read yet. */
	if (!complete)
		set_unadmitted(call, bytes);
	if (g->unadmitted > UNADMITTED_MAX && call->unadmitted > SMALL_INPUT)
		return ERR_TOO_MANY_REQUESTS;
	call->held = size;
	return call->held ? -EAGAIN : 0;
}

void admit_answered(struct call *call)
{
	call->held = false;
	set_unadmitted(call, 0);
	if (!call->size)
		return;
	call->conn->g->reading[call->size]--;
	pbft_mvcc_readmit(call->conn->g->mvcc);
}

void admit_release(struct call *call)
{
	if (!call->size)
		return;
	call->conn->admitted[call->size]--;
	pbft_mvcc_readmit(call->conn->g->mvcc);
}
