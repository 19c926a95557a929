// SPDX-License-Identifier: GPL-2.0
/* Blocking operations for the ledger, with messages for their failures. */
#include <poll.h>

#include "lib/membership/members.h"
#include "priv.h"

#define BUSY_PAUSE_MS	10

int ledger_end(struct ledger *l, int rc)
{
	pbft_chain_free(&l->chain);
	buf_free(&l->rosters);
	buf_free(&l->result);
	buf_free(&l->note);
	return rc == -ENOMEM ? pbft_explain(l->why, rc, "out of memory") : rc;
}

u64 ledger_deadline(const struct ledger *l)
{
	return l->timeout ? now_ns() + min_t(u64, l->timeout, S64_MAX) : U64_MAX;
}

int ledger_malformed(struct ledger *l)
{
	return pbft_explain(l->why, -EPROTO, "the cluster's answer is malformed");
}

static int call(struct ledger *l, typeof(pbft_client_call) *fn, const void *op, u32 len)
{
	void *data = NULL;
	u32 size = 0;
	u8 status;
	const int rc = fn(l->client, op, len, l->timeout, &status, &data, &size);

	buf_free(&l->result);
	l->result = (struct buf){ .data = data, .len = size, .cap = size };
	l->fields = (struct mvcc_reader){ data, size, false };
	if (rc)
		return pbft_explain(l->why, rc, "%s", pbft_client_explain(l->client, rc));
	return pbft_is_revoked_text(data, size) ? pbft_explain(l->why, -EKEYREVOKED, PBFT_REVOKED_TEXT) : 0;
}

int ledger_call_members(struct ledger *l, u8 code, const void *body, u32 len)
{
	u8 op[64];
	struct pbft_kv_writer w = { op, sizeof(op), 0 };
	const struct pbft_slice magic = { PBFT_MEMBERS_MAGIC, PBFT_MEMBERS_HEAD - 1 };
	int rc;

	mvcc_put_bytes(&w, magic.data, magic.len);
	mvcc_put(&w, code, 1);
	mvcc_put_bytes(&w, body, len);
	rc = call(l, pbft_client_call, w.out, w.len);
	if (!rc && (mvcc_cmp(mvcc_get_bytes(&l->fields, magic.len), magic) || mvcc_get(&l->fields, 1)))
		return pbft_explain(l->why, -EOPNOTSUPP, "the voters sign nothing, because that needs a cluster with administrators, and cluster version 7: see pbftctl members");
	return rc;
}

static int explain_refusal(struct ledger *l, int code)
{
	switch (code) {
	case PBFT_MVCC_DENIED:
		return pbft_explain(l->why, code, "%.*s", (int)l->fields.left, l->fields.p);
	case PBFT_MVCC_MALFORMED:
		return pbft_explain(l->why, -EOPNOTSUPP, "the ledger needs cluster version 7, which begins when all replicas have been upgraded: see pbftctl members");
	case MVCC_BUSY:
		return pbft_explain(l->why, -ETIMEDOUT, "timeout: the cluster is busy, or is still writing the events of a large deletion");
	case MVCC_NO_RECEIPTS:
		return pbft_explain(l->why, PBFT_MVCC_NO_SPACE, "this client's receipts have filled their part of the store: there is room again when the history has been compacted");
	default:
		return code ? pbft_explain(l->why, code, "%s", pbft_mvcc_strerror(code)) : 0;
	}
}

static int call_mvcc(struct ledger *l, typeof(pbft_client_call) *fn, const struct pbft_kv_writer *op)
{
	const u64 deadline = ledger_deadline(l);
	int ret;

	do {
		ret = call(l, fn, op->out, op->len);
		if (ret)
			return ret;
		ret = mvcc_get(&l->fields, 1) == MVCC_MAGIC ? mvcc_get(&l->fields, 1) : PBFT_MVCC_OTHER_SERVICE;
	} while (ret == MVCC_BUSY && now_ns() < deadline && poll(NULL, 0, BUSY_PAUSE_MS) <= 0);
	return explain_refusal(l, ret);
}

int ledger_order(struct ledger *l, const struct pbft_kv_writer *op)
{
	return call_mvcc(l, pbft_client_call, op);
}

int ledger_read(struct ledger *l, const struct pbft_kv_writer *op)
{
	return call_mvcc(l, pbft_client_call_read, op);
}

int ledger_read_value(struct ledger *l, struct mvcc_pos pos, u32 len, struct buf *value)
{
	int rc = 0;

	for (buf_clear(value); !rc && value->len < len;) {
		struct pbft_kv_writer op = LEDGER_OP(MVCC_OP_VALUE);

		mvcc_put_pos(&op, pos);
		mvcc_put(&op, value->len / MVCC_PIECE, 1);
		rc = ledger_read(l, &op) ?:
		     l->fields.left != min_t(size_t, len - value->len, MVCC_PIECE) ? ledger_malformed(l) :
		     buf_add(value, l->fields.p, l->fields.left);
	}
	return rc;
}
