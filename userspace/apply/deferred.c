// SPDX-License-Identifier: GPL-2.0
#include "deferred.h"
#include "core/base/packed.h"
#include "store/state_record.h"

static u32 session_of(u32 client)
{
	return client ^ PBFT_SESSION_DEFERRED_XOR;
}

bool pbft_can_defer(u32 client)
{
	return session_of(client) >= PBFT_SESSION_DEFERRED_FIRST &&
	       session_of(client) <= PBFT_SESSION_DEFERRED_LAST;
}

int pbft_deferred_put(const struct pbft_op *op, u32 index)
{
	const u32 session = session_of(op->client);
	struct pbft_session s;
	bool known;
	int err = pbft_store_load_session(op->st, session, &s, &known);

	/*
	 * The result is stored as reply @index of a reserved session that holds this client's
	 * deferred results. A session's replies must have no gaps, so fill any missing lower
	 * indexes with empty errors first.
	 */
	for (u64 i = s.next ? s.next - 1 : 0; !err && i < index; i++)
		err = pbft_state_put(op->st, session, i, PBFT_ST_APP_ERROR, "", 0);
	s = (struct pbft_session){ .session = 1, .next = max_t(u64, s.next, index + 2) };
	return err ?: pbft_store_save_session(op->st, session, &s, known) ?:
	       pbft_results_save(op->st, session, index + 1, op->status, op->result.out,
				 op->result.len);
}

int pbft_deferred_get(struct pbft_op *op)
{
	const struct pbft_deferred_op *m = op->data;
	struct pbft_result res;
	int err = -ENOENT;

	if (op->len == sizeof(*m) && m->index < PBFT_CLIENT_WINDOW)
		err = pbft_state_get(op->st, session_of(op->client), m->index, 0, PBFT_OP_MAX, &res);
	if (err == -ENOENT) {
		pbft_op_refuse(op, "");
		return 0;
	}
	if (err)
		return err;
	op->status = res.status;
	op->result.len = res.len;
	memcpy(op->result.out, res.data, res.len);
	if (!pbft_batch_has(op->st, BUDGETS))
		return 0;
	/* The result is now stored as the reply to this request, so one copy can go. */
	return pbft_results_save(op->st, session_of(op->client), m->index + 1, PBFT_ST_APP_ERROR,
				 "", 0);
}

int pbft_deferred_erase(struct pbft_store *st, u32 client)
{
	return pbft_can_defer(client) ? pbft_results_erase(st, session_of(client)) : 0;
}
