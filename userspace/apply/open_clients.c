// SPDX-License-Identifier: GPL-2.0
/*
 * Executes the requests of open (unregistered) clients, and keeps the ids and results of the recent
 * ones in the request table.
 *
 * The table is stored as if it were the saved replies of client sessions, under reserved session
 * ids. It is thus digested, undone and transferred with the rest of the replicated state. Its slots
 * are grouped in rows, each with as many slots as a session has saved replies.
 */
#include "open_clients.h"
#include "store/state_record.h"

/* The number of slots in one row of the open clients' request table. */
#define ROW	PBFT_CLIENT_WINDOW
/*
 * The id of the reserved session that stores the metadata of the open clients' request table.
 * Record 0 of that session is a union table_meta. Record 1 is a union relay_quotas, and exists only
 * after the quotas have been refilled for the first time.
 */
#define TABLE_META	PBFT_SESSION_OPEN
/*
 * The id of the reserved session that stores the ids of open (unregistered) clients' requests, as
 * if they were saved replies. Each record of that session holds the ids in one row of the request
 * table.
 */
#define IDS	(TABLE_META + 1)
/*
 * The first of the reserved sessions that store the results of open clients' requests. Each row of
 * the request table has a session of its own: the result in table slot s is saved as record s % ROW
 * of the session with the id RESULTS + s / ROW.
 */
#define RESULTS	(TABLE_META + 2)

_Static_assert(ROW * ROW == PBFT_OPEN_KEPT, "the ids must fit into one session");
_Static_assert(2 * PBFT_BATCH_MAX <= PBFT_OPEN_KEPT, "a batch must not use a slot twice");

/* The request table's header. It is stored in this layout, little endian. */
union table_meta {
	struct {
		struct pbft_open_state is;
		u64 seq, time, before;
	};
	u64 number[10];
};

_Static_assert(sizeof(union table_meta) == 10 * sizeof(u64),
	       "this layout is part of the stored state");

/*
 * The stored record that counts how many requests each voter has submitted on behalf of open
 * (unregistered) clients. The counts determine each voter's remaining quota. The record is little
 * endian, and trailing zeros are not stored.
 */
union relay_quotas {
	struct pbft_open_relay_quotas are;
	u64 number[PBFT_STATE_NUMBERS_MAX];
};

_Static_assert(sizeof(union relay_quotas) == (3 + 2 * PBFT_N_MAX) * sizeof(u64), "this layout is part of the stored state");

/* ---- reading and writing the request table -------------------------------- */

/* Return the request id in @slot. The ids of a row that was never written are all zero. */
const void *pbft_relayed_id(struct pbft_open_table *table, u32 slot)
{
	struct pbft_relayed_table *b = container_of(table, struct pbft_relayed_table, table);
	static const u8 none[ROW * PBFT_DIGEST_LEN];

	if (!b->ids || b->row != slot / ROW) {
		struct pbft_result res = { .data = none };
		const int err = pbft_state_get(b->st, IDS, slot / ROW, sizeof(none),
						sizeof(none), &res);

		if (err && err != -ENOENT)
			b->err = err;
		b->ids = res.data;
		b->row = slot / ROW;
	}
	return b->ids + slot % ROW * PBFT_DIGEST_LEN;
}

static int put_id(struct pbft_relayed_table *b, u32 slot, const struct pbft_digest *id)
{
	struct pbft_digest row[ROW];

	memcpy(row, pbft_relayed_id(&b->table, slot - slot % ROW), sizeof(row));
	row[slot % ROW] = *id;
	return b->err ?: pbft_state_put(b->st, IDS, slot / ROW, PBFT_ST_OK, row, sizeof(row));
}

int pbft_relayed_table(struct pbft_store *st, struct pbft_relayed_table *b)
{
	union table_meta f;
	const int err = pbft_state_get_numbers(st, TABLE_META, 0, sizeof(f), f.number,
						ARRAY_SIZE(f.number));

	*b = (struct pbft_relayed_table){
		.table = { &pbft_open_rule, st->opts.cluster, f.is, pbft_relayed_id },
		.seq = f.seq, .time = f.time, .before = f.before, .st = st,
	};
	return err;
}

static int put_table_meta(struct pbft_relayed_table *b, const struct pbft_log_head *head,
			  u64 before)
{
	const union table_meta f = {
		{ b->table.is, head->seq, b->st->apply->time, b->seq == head->seq ? b->before : before }
	};

	return pbft_state_put_numbers(b->st, TABLE_META, 0, f.number, ARRAY_SIZE(f.number));
}

int pbft_apply_relay_quotas(struct pbft_store *st, struct pbft_open_relay_quotas *a)
{
	union relay_quotas u;
	const int err = pbft_state_get_numbers(st, TABLE_META, 1, sizeof(u64), u.number,
						ARRAY_SIZE(u.number));

	*a = u.are;
	return err;
}

static int put_relay_quotas(struct pbft_store *st, const struct pbft_open_relay_quotas *a)
{
	const union relay_quotas u = { *a };
	u32 count = ARRAY_SIZE(u.number);

	while (count && !u.number[count - 1])
		count--;
	return a->refills ? pbft_state_put_numbers(st, TABLE_META, 1, u.number, count) : 0;
}

int pbft_relayed_result(struct pbft_store *st, u32 slot, struct pbft_result *res)
{
	const int err = pbft_state_get(st, RESULTS + slot / ROW, slot % ROW, 0,
					PBFT_OPEN_RESULT_MAX, res);

	if (err != -ENOENT)
		return err;
	pbft_store_session_damaged(st, RESULTS + slot / ROW);
	*res = (struct pbft_result){ .status = PBFT_ST_APP_ERROR, .data = "" };
	return 0;
}

bool pbft_holds_relayed_results(u32 session)
{
	return session - RESULTS < ROW;
}

int pbft_relayed_save_result(struct pbft_store *st, u32 slot, const struct pbft_op *op)
{
	return pbft_state_put(st, RESULTS + slot / ROW, slot % ROW, op->status, op->result.out,
			       op->result.len);
}

/* ---- executing the requests of open clients ------------------------------- */

/*
 * Has a voter submitted (relayed) @req on behalf of an open (unregistered) client? Voters use a
 * special range of client ids for relaying. If the setting OpenClients is on, checking the id
 * suffices. If it is off, a registered client may have an id in that range, so also check the
 * operation's format. A correct voter's request is recognized in both cases, so the setting can be
 * turned on at one replica after another.
 */
bool pbft_apply_is_relayed(const struct pbft_store *st, const struct pbft_store_req *req)
{
	return pbft_is_relay(req->client) &&
	       (pbft_is_open_op(req->op, req->op_len) ||
		(st->members.now ? st->members.now->open_clients : st->opts.open_clients));
}

/*
 * Is the voter that submitted @req within its quota of requests on behalf of open (unregistered)
 * clients? The quota applies even if the setting OpenClients is off.
 *
 * The client id of @req encodes the voter's serial number. Look the serial number up in the
 * replicated membership, or in the cluster file if there is no membership yet. If no member has
 * that number, pass the invalid voter id PBFT_N_MAX.
 */
static bool check_relay_quota(const struct pbft_store *st, struct pbft_open_relay_quotas *a,
			      const struct pbft_store_req *req)
{
	static const struct pbft_voters none;
	const struct pbft_cluster *c = st->members.now ?: st->opts.file;
	const u32 serial = req->client - PBFT_RELAYS;
	const struct pbft_node *member;

	pbft_open_relay_quotas_in(a, st->members.now ? c->cfg.epoch : st->opts.epoch);
	if (!c)
		return pbft_open_allows(a, st->opts.voters ?: &none, serial - 1, req->op, req->op_len);
	member = pbft_cluster_serial(c, serial);
	return pbft_open_allows(a, PBFT_VOTERS(&c->cfg), member ? member->id : PBFT_N_MAX, req->op,
				req->op_len);
}

int pbft_relayed_enter(struct pbft_store *st, const struct pbft_log_head *head,
		       const struct pbft_store_req *req, struct pbft_relayed *r)
{
	const struct pbft_open_request *inner = req->op;
	struct pbft_open_relay_quotas a;
	struct pbft_relayed_table b;
	struct pbft_digest id;
	int err = pbft_relayed_table(st, &b) ?: pbft_apply_relay_quotas(st, &a);
	const u64 before = b.table.is.next;

	if (err)
		return err;
	r->entry = PBFT_OPEN_IGNORED;
	if (check_relay_quota(st, &a, req)) {
		st->apply->open_requests += req->op_len >= PBFT_OPEN_HEAD;
		err = pbft_open_admit(&b.table, inner, req->op_len, st->apply->time, &id, &r->slot);
		if (err < 0)
			return pbft_store_fail(st, "verify a signature", -err);
		r->entry = err;
	}
	if (r->entry == PBFT_OPEN_ADMITTED) {
		r->req = (struct pbft_store_req){ .op = inner->op,
						  .op_len = req->op_len - PBFT_OPEN_HEAD };
		r->key = inner->key;
	}
	err = r->entry == PBFT_OPEN_IGNORED ? b.err : put_id(&b, r->slot, &id);
	return err ?: put_table_meta(&b, head, before) ?: put_relay_quotas(st, &a);
}

/*
 * Execute an operation of an open (unregistered) client. Such clients may fill only half of the
 * store, so that the rest stays free for registered ones.
 */
int pbft_relayed_execute(struct pbft_op *op)
{
	struct pbft_store *st = op->st;
	const struct pbft_service_ops *s = pbft_service_of(st);
	const bool refused = st->refused;
	const u64 limit = st->limit;
	int err;

	st->limit /= 2;
	err = s->confines ? pbft_confined_execute(s, op) : s->execute(s, op);
	st->limit = limit;
	st->refused = refused;
	if (!err && op->result.len > PBFT_OPEN_RESULT_MAX)
		pbft_op_refuse(op, "a result for an open client has at most 8192 bytes");
	return err;
}
