// SPDX-License-Identifier: GPL-2.0
/* The entry point of the service mvcc, which dispatches operations by their opcode. */
#include "mvcc.h"

static const struct {
	mvcc_handler *run;
	bool reads;		/* the operation may be answered without being ordered */
} operations[] = {
	[PBFT_MVCC_COMPACT] = { mvcc_op_compact, false },
	[PBFT_MVCC_GRANT] = { mvcc_op_grant, false },
	[PBFT_MVCC_RENEW] = { mvcc_op_renew, false },
	[PBFT_MVCC_REVOKE] = { mvcc_op_revoke, false },
	[PBFT_MVCC_LEASE] = { mvcc_op_lease, true },
	[PBFT_MVCC_LEASES] = { mvcc_op_leases, true },
	[PBFT_MVCC_STATUS] = { mvcc_op_status, true },
	[MVCC_OP_REQUESTS] = { mvcc_op_requests, true },
	[MVCC_OP_UPLOAD] = { mvcc_op_upload, false },
	[MVCC_OP_COMMIT] = { mvcc_op_commit, false },
	[MVCC_OP_PAGE] = { mvcc_op_page, true },
	[MVCC_OP_VALUE] = { mvcc_op_value, true },
	[MVCC_OP_EVENTS] = { mvcc_op_events, true },
};

static int dispatch(struct mvcc *m, struct mvcc_reader *r)
{
	const u8 opcode = mvcc_get(r, 1);

	if (opcode >= ARRAY_SIZE(operations) || !operations[opcode].run)
		return PBFT_MVCC_MALFORMED;
	if (m->op->read && !operations[opcode].reads)
		return MVCC_ORDER;
	return (operations[opcode].reads ? 0 : mvcc_check_writer(m)) ?: operations[opcode].run(m, r);
}

/* Begin the first revision after a restore. */
static int jump(struct mvcc *m)
{
	return m->op->read ? MVCC_ORDER : mvcc_add_empty_revision(m);
}

/* Execute @op. Its result is MVCC_MAGIC, a result code, and the fields that its handler appends. */
int mvcc_execute(const struct pbft_service_ops *s, struct pbft_op *op)
{
	struct mvcc_reader r = { op->data, op->len, false };
	const u8 magic = mvcc_get(&r, 1);
	struct mvcc m;
	u64 revision;
	int ret;

	if (magic != MVCC_MAGIC && magic != MVCC_MAGIC_LONG)
		return mvcc_kv_execute(op);
	ret = mvcc_begin(&m, op);
	if (ret)
		return ret;
	if (magic == MVCC_MAGIC_LONG && !mvcc_has(&m, LONG_KEYS))
		return mvcc_kv_execute(op);
	if (magic == MVCC_MAGIC_LONG)
		m.key_max = PBFT_MVCC_LONG_KEY_MAX;
	ret = mvcc_must_jump(&m) ? jump(&m) : 0;
	revision = m.revision;
	mvcc_put(m.out, MVCC_MAGIC, 1);
	mvcc_put(m.out, 0, 1);
	ret = ret ?: dispatch(&m, &r);
	if (ret < 0)
		return ret;
	op->order = ret == MVCC_ORDER;
	mvcc_patch(m.out, 1, ret, 1);
	return op->read ? 0 : mvcc_purge_after(&m, revision) ?: mvcc_end(&m);
}
