// SPDX-License-Identifier: GPL-2.0
/* Reads the events with their authors. */
#include "priv.h"

static int deliver(struct ledger *l, struct mvcc_reader *r, u8 flags, struct buf *large,
		   ledger_event_fn *fn)
{
	const struct mvcc_pos pos = mvcc_get_pos(r);
	struct pbft_ledger_entry e = {
		.kind = mvcc_get(r, 1) ? PBFT_ENTRY_DELETE : PBFT_ENTRY_PUT, .revision = pos.rev,
	};
	struct pbft_slice value;
	u32 vlen;
	int rc = 0;

	e.key = mvcc_get_string(r);
	r->bad |= !mvcc_decode_author(&e.author, mvcc_get_string(r));
	vlen = mvcc_get(r, 4);
	vlen = flags & MVCC_LOG_VALUES ? vlen : 0;
	value = mvcc_get_bytes(r, vlen <= MVCC_LOG_INLINE ? vlen : 0);
	if (r->bad || e.key.len > PBFT_MVCC_LONG_KEY_MAX || vlen > PBFT_MVCC_VALUE_MAX)
		return ledger_malformed(l);
	if (value.len < vlen) {
		rc = ledger_read_value(l, pos, vlen, large);
		value = (struct pbft_slice){ large->data, large->len };
	}
	return rc ?: fn(l, &e, pos, value);
}

int ledger_read_events(struct ledger *l, struct mvcc_pos from, struct mvcc_pos until, u8 flags,
		       ledger_event_fn *fn)
{
	struct buf page = {}, large = {};
	int rc = 0;

	while (!rc && mvcc_before(from, until)) {
		struct pbft_kv_writer op = LEDGER_OP(MVCC_OP_LOG);
		struct mvcc_reader r;

		mvcc_put(&op, flags, 1);
		mvcc_put_pos(&op, from);
		mvcc_put_pos(&op, until);
		rc = ledger_read(l, &op);
		swap(page, l->result);
		r = l->fields;
		from = mvcc_get_pos(&r);
		while (!rc && (r.left || r.bad))
			rc = deliver(l, &r, flags, &large, fn);
	}
	buf_free(&page);
	buf_free(&large);
	return rc;
}

struct listing {
	struct ledger l;
	pbft_logged_fn fn;
	void *arg;
};

static int list_event(struct ledger *l, struct pbft_ledger_entry *e, struct mvcc_pos pos, struct pbft_slice value)
{
	const struct listing *to = container_of(l, struct listing, l);
	const struct pbft_logged change = {
		e->revision, e->kind == PBFT_ENTRY_DELETE, e->key, pbft_author_of(&e->author),
	};

	return to->fn(to->arg, &change);
}

static int list(struct ledger *l, u64 first)
{
	struct pbft_kv_writer op = LEDGER_OP(PBFT_MVCC_STATUS);
	u64 revision, compacted;
	int rc;

	mvcc_put(&op, 0, 8);
	rc = ledger_read(l, &op);
	revision = mvcc_get(&l->fields, 8);
	compacted = mvcc_get(&l->fields, 8);
	if (rc)
		return rc;
	if (first && (first < compacted || first > revision + 1)) {
		rc = first < compacted ? PBFT_MVCC_COMPACTED : PBFT_MVCC_FUTURE_REVISION;
		return pbft_explain(l->why, rc, "%s: the history has the revisions %llu to %llu",
				    pbft_mvcc_strerror(rc), (unsigned long long)compacted ?: 1,
				    (unsigned long long)revision);
	}
	return ledger_read_events(l, (struct mvcc_pos){ first ?: compacted, 0 },
				  (struct mvcc_pos){ revision + 1, 0 }, 0, list_event);
}

int pbft_ledger_log(struct pbft_client *client, int64_t revision, uint64_t timeout, pbft_logged_fn fn,
		    void *arg, char *why)
{
	struct listing to = { LEDGER(client, timeout, why), fn, arg };

	if (!client || !fn || revision < 0)
		return pbft_explain(why, -EINVAL, "an argument is invalid");
	*why = 0;
	return ledger_end(&to.l, list(&to.l, revision));
}
