// SPDX-License-Identifier: GPL-2.0
/* The entry point of the service mvcc, which dispatches operations by their opcode. */
#include "apply/recent.h"
#include "services/mvcc/mvcc.h"

static mvcc_handler op_many;

const struct mvcc_operation mvcc_operations[MVCC_OPCODES] = {
	[PBFT_MVCC_COMPACT] = { mvcc_op_compact, MVCC_FOR_WRITERS, MVCC_COST_FIXED, 0 },
	[PBFT_MVCC_GRANT] = { mvcc_op_grant, MVCC_FOR_WRITERS, MVCC_COST_FIXED, 0 },
	[PBFT_MVCC_RENEW] = { mvcc_op_renew, MVCC_FOR_WRITERS, MVCC_COST_FIXED, 0 },
	[PBFT_MVCC_REVOKE] = { mvcc_op_revoke, MVCC_FOR_WRITERS, MVCC_COST_CHARGED, 0 },
	[PBFT_MVCC_LEASE] = { mvcc_op_lease, MVCC_FOR_READERS, MVCC_COST_CHARGED, 0 },
	[PBFT_MVCC_LEASES] = { mvcc_op_leases, MVCC_FOR_READERS, MVCC_COST_CHARGED, 0 },
	[PBFT_MVCC_STATUS] = { mvcc_op_status, MVCC_FOR_READERS, MVCC_COST_FIXED, 0 },
	[MVCC_OP_REQUESTS] = { mvcc_op_requests, MVCC_FOR_READERS, MVCC_COST_CHARGED, 0 },
	[MVCC_OP_UPLOAD] = { mvcc_op_upload, MVCC_FOR_WRITERS, MVCC_COST_FIXED, 0 },
	[MVCC_OP_COMMIT] = { mvcc_op_commit, MVCC_FOR_WRITERS, MVCC_COST_CHARGED, 0 },
	[MVCC_OP_PAGE] = { mvcc_op_page, MVCC_FOR_READERS, MVCC_COST_PAGE, 0 },
	[MVCC_OP_VALUE] = { mvcc_op_value, MVCC_FOR_READERS, MVCC_COST_FIXED, 0 },
	[MVCC_OP_EVENTS] = { mvcc_op_events, MVCC_FOR_READERS, MVCC_COST_PAGE, 0 },
	[MVCC_OP_VALUES] = { mvcc_op_values, MVCC_FOR_READERS, MVCC_COST_FIXED, PBFT_SINCE_BULK },
	[MVCC_OP_WATCH] = { mvcc_op_watch, MVCC_FOR_READERS, MVCC_COST_FIXED, PBFT_SINCE_BULK },
	[MVCC_OP_MANY] = { op_many, MVCC_FOR_READERS, MVCC_COST_CHARGED, PBFT_SINCE_BULK },
	[MVCC_OP_LOG] = { mvcc_op_log, MVCC_FOR_READERS, MVCC_COST_PAGE, PBFT_SINCE_LEDGER },
	[MVCC_OP_SEAL] = { mvcc_op_seal, MVCC_FOR_READERS, MVCC_COST_CHARGED, PBFT_SINCE_LEDGER },
	[MVCC_OP_ENTRIES] = { mvcc_op_entries, MVCC_FOR_READERS, MVCC_COST_PAGE, PBFT_SINCE_LEDGER },
	[MVCC_OP_RECEIPT] = { mvcc_op_receipt, MVCC_FOR_READERS, MVCC_COST_CHARGED, PBFT_SINCE_LEDGER },
};

static int dispatch(struct mvcc *m, struct mvcc_reader *r)
{
	const u8 byte = mvcc_get(r, 1), opcode = byte & ~(mvcc_has(m, BULK) ? MVCC_SPARSE : 0);
	const struct mvcc_operation *o = &mvcc_operations[opcode < MVCC_OPCODES ? opcode : 0];

	if (!o->run || !pbft_has_rules_of(m->version, o->since))
		return PBFT_MVCC_MALFORMED;
	m->sparse = byte & MVCC_SPARSE;
	if (m->op->read && o->access != MVCC_FOR_READERS)
		return MVCC_ORDER;
	if (m->op->role && o->access == MVCC_FOR_NO_ROLE)
		return mvcc_deny(m, PBFT_ACCESS_WRITE, "with this operation", NULL);
	/* A handler gets only the allowance that its row asks for. */
	m->budget = o->cost == MVCC_COST_FIXED ? 0 : m->budget;
	m->work_max = o->cost == MVCC_COST_CHARGED ? m->work_max : 0;
	return (o->access == MVCC_FOR_WRITERS ? mvcc_check_writer(m) : 0) ?: o->run(m, r);
}

/* Check all parts before any runs, because MALFORMED promises that nothing has changed. */
static bool has_brief_parts(struct mvcc_reader r)
{
	for (u32 count = 0; r.left; count++) {
		const struct pbft_slice part = mvcc_get_string(&r);

		if (count == MVCC_PACK_MAX || !part.len || !mvcc_is_brief(*(const u8 *)part.data))
			return false;
	}
	return true;
}

/* Each part has its own row's rules, and an equal share of the result, which is as for REQUESTS. */
static int op_many(struct mvcc *m, struct mvcc_reader *r)
{
	const size_t cap = m->out->cap, share = (cap - m->out->len) / MVCC_PACK_MAX;
	int ret = has_brief_parts(*r) ? 0 : PBFT_MVCC_MALFORMED;

	while (!ret && r->left) {
		const struct pbft_slice part = mvcc_get_string(r);
		const size_t start = m->out->len;

		m->out->cap = start + share;
		m->out->len += 5;
		mvcc_begin_request(m);
		mvcc_count_work(m, MVCC_SEEK);
		ret = dispatch(m, &(struct mvcc_reader){ part.data, part.len, false });
		m->out->cap = cap;
		if (ret < 0 || ret == MVCC_ORDER)
			break;
		mvcc_patch(m->out, start, m->out->len - start - 4, 4);
		mvcc_patch(m->out, start + 4, ret, 1);
		ret = 0;
	}
	/* A part may be one whose result must not be cached. */
	if (m->op->read)
		pbft_recent_uncached(m->op->st);
	return ret;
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
