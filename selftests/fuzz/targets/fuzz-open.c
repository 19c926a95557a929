// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the handling of open (unregistered) clients: their requests as the store executes them,
 * and the queries and answers of the daemon's frontend that they talk to.
 */
#include "../lib/db.h"
#include "pbftd/open/frontend.h"

static struct pbft_frontend frontend = { .lock = PTHREAD_MUTEX_INITIALIZER };
static const u8 voter[32] = { 8 }, client[32] = { 16 };
static struct pbft_voters voters;
static struct pbft_mac_key secret;
static struct pbft_store *st;
static struct fuzz_db db;

static struct exchange {
	struct pbft_open_query q;
	struct pbft_open_request r;
} usual;

int __wrap_pbft_signature_verify(const u8 *signature, const u8 *key,
				 const struct pbft_digest *what);
int __wrap_pbft_signature_verify(const u8 *signature, const u8 *key,
				 const struct pbft_digest *what)
{
	return !signature[0];
}

/* Copy to a heap buffer of the exact size, so that the sanitizer detects any overrun. */
static void *exactly(const void *data, size_t len)
{
	return memcpy(malloc(len), data, len);
}

/* Change some bytes and possibly the length. Return the new length. */
static u32 spoil(struct fuzz_in *in, void *data, u32 len, u32 room)
{
	const u8 how = fuzz_u8(in);

	for (u32 i = 0; i < how % 4; i++) {
		const u32 at = fuzz_u16(in) % len;

		((u8 *)data)[at] = fuzz_u8(in);
	}
	return how & 4 ? fuzz_u16(in) % (room + 1) : len;
}

static void query_frontend(struct fuzz_in *in, struct exchange *t, u32 request_len)
{
	struct pbft_open_answer a = { 0 }, got;
	const struct pbft_digest id = pbft_open_id(&t->r, max_t(u32, request_len, PBFT_OPEN_HEAD));
	struct pbft_open_response response;
	u32 len;
	void *bytes;
	int rc;

	memcpy(t->q.id, &id, sizeof(id));
	t->q.request_len = cpu_to_le16(request_len);
	len = spoil(in, t, sizeof(t->q) + request_len, sizeof(*t));
	bytes = exactly(t, len);
	frontend.state->share.paid_until = 0;
	rc = pbft_frontend_answer(&frontend, bytes, len, 0, &a);
	free(bytes);
	fuzz_check(rc <= (int)len, "%d of %u bytes are answered", rc, len);
	if (rc <= 0 || memcmp(t->q.reply_key, usual.q.reply_key, sizeof(t->q.reply_key)))
		return;
	got = a;
	len = spoil(in, &got, pbft_open_answer_len(&a), sizeof(got));
	bytes = exactly(&got, len);
	rc = pbft_open_receive(bytes, len, &t->q, &secret, &response);
	free(bytes);
	fuzz_check(!rc == (len == pbft_open_answer_len(&a) && !memcmp(&a, &got, len)),
		   "an answer gives %d", rc);
}

/* Return one digest over the registered clients' keys and values. */
static struct pbft_digest others(void)
{
	struct pbft_op op = { .st = st };
	struct pbft_pairs pairs;
	MDB_val k, v;
	struct pbft_digest sum = { 0 };

	fuzz_check(!pbft_pairs_start(&op, &pairs, "", 0, "", 0), "%s", st->err);
	while (pbft_pairs_next(&pairs, &k, &v) > 0)
		if (k.mv_size < 5 || memcmp(k.mv_data, "open/", 5))
			pbft_hash(&sum, (struct pbft_iov[]){ { &sum, sizeof(sum) }, { k.mv_data, k.mv_size },
							     { v.mv_data, v.mv_size } }, 3);
	pbft_pairs_end(&pairs);
	return sum;
}

static struct pbft_open_relay_quotas relay_quotas(void)
{
	struct pbft_open_relay_quotas a;

	fuzz_check(!pbft_apply_relay_quotas(st, &a), "%s", st->err);
	return a;
}

/*
 * Each voter may relay only a quota of requests from unregistered (open) clients. Enable those
 * quotas, and let voter 0 use all but two requests of its quota.
 */
static void begin_relay_quotas(void)
{
	const struct pbft_open_refill_vote c = pbft_open_refill_vote(0);
	struct pbft_store_req req = { PBFT_RELAYS + 1, 1, 1, &c, sizeof(c) };

	for (u32 i = 0; i < PBFT_OPEN_QUOTA - 1; i++) {
		fuzz_check(!db_apply(st, &req, 1), "%s", st->err);
		req = (struct pbft_store_req){ req.client, 1, req.t + 1, &usual.r, PBFT_OPEN_HEAD };
	}
}

/*
 * Build an operation that is either an unregistered client's request, or a vote to refill the
 * voters' quotas for relaying those requests. Usually give it one of the client ids that are
 * reserved for relaying voters.
 */
static struct pbft_store_req relayed(struct fuzz_in *in, struct pbft_open_request *r, u64 session)
{
	const u8 how = fuzz_u8(in);
	const struct pbft_open_refill_vote c = pbft_open_refill_vote(how >> 6);
	u32 len = sizeof(c);

	if (how & 8)
		memcpy(r, &c, sizeof(c));
	else
		len = PBFT_OPEN_HEAD + fuzz_bytes(in, r->op, fuzz_u8(in));
	len = spoil(in, r, len, sizeof(*r));
	return (struct pbft_store_req){ PBFT_RELAYS + (how % 8 + 1) % 6, session, 1, exactly(r, len), len };
}

static void check_relay_quotas(const struct pbft_store_req *reqs, u32 count, u32 looked_at)
{
	const struct pbft_open_relay_quotas a = relay_quotas();
	u32 requests[4] = { 0 };
	u64 rest = 0;

	for (u32 i = 0; i < count; i++) {
		const u32 id = reqs[i].client - PBFT_RELAYS - 1;

		if (id < voters.n && reqs[i].op_len >= PBFT_OPEN_HEAD)
			requests[id]++;
		else if (id < voters.n)
			rest |= BIT_ULL(id);
	}
	fuzz_check(a.refills == 1 || pbft_is_quorum(&voters, rest), "less than a quorum has refilled");
	fuzz_check(a.refills > 1 || looked_at == min(requests[0], 2u) + requests[1] + requests[2] + requests[3],
		   "%u requests are within the quotas", looked_at);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	static struct pbft_cluster cluster;
	struct pbft_store_opts opts;
	char err[PBFT_ERR_MAX];

	db_make(&db, 4);
	opts = db_options(&db, false, false);
	opts.open_clients = true;
	opts.voters = pbft_voters_init(&voters, &(struct pbft_config){ .n = 4, .f = 1 });
	cluster.cfg.cluster = opts.cluster;
	fuzz_check(!pbft_apply_open(&st, &opts, err, sizeof(err)), "%s", err);
	begin_relay_quotas();
	fuzz_check(!pbft_frontend_open(&frontend, &cluster, 0, voter) &&
		   !pbft_frontend_copy(frontend.state, st, 0) && !pbft_pubkey(usual.q.reply_key, client) &&
		   !pbft_open_secret(&secret, voter, usual.q.reply_key), "no frontend");
	memcpy(usual.r.magic, PBFT_OPEN_MAGIC, sizeof(usual.r.magic));
	usual.r.cluster = cpu_to_le64(opts.cluster);
	usual.r.since = cpu_to_le64(frontend.state->table.is.next);
	usual.r.stamp = cpu_to_le64(frontend.state->table.is.stamp[0]);
	usual.q.cluster = usual.r.cluster;
	usual.q.since = usual.r.since;
	return 0;
}

/*
 * Execute one batch tentatively, query the frontend as if that batch were final, and then undo it,
 * so that each input starts from the same state.
 */
int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = st->head.time + 1 };
	struct pbft_store_results res = { 0 };
	struct fuzz_in in = { data, size };
	struct pbft_store_req reqs[6];
	struct pbft_digest before = others(), after;
	const u32 count = 1 + fuzz_below(&in, ARRAY_SIZE(reqs));
	const u32 looked_at = st->apply->open_requests;
	struct exchange exchanges[ARRAY_SIZE(reqs)];

	for (u32 i = 0; i < count; i++) {
		exchanges[i] = usual;
		reqs[i] = relayed(&in, &exchanges[i].r, 2 + i);
	}
	fuzz_check(!pbft_apply_tentative(st, &head, reqs, count, &res), "%s", st->err);
	check_relay_quotas(reqs, count, st->apply->open_requests - looked_at);
	after = others();
	fuzz_check(pbft_digest_eq(&before, &after), "an open client has changed a key of others");
	st->tentative.where = PBFT_TENTATIVE_NONE;
	st->installs++;
	fuzz_check(!pbft_frontend_copy(frontend.state, st, 0), "%s", st->err);
	st->tentative.where = PBFT_TENTATIVE_APPLIED;
	for (u32 i = 0; i < count; i++) {
		query_frontend(&in, &exchanges[i], reqs[i].op_len);
		free((void *)reqs[i].op);
	}
	frontend.state->head = frontend.state->tail;
	for (u32 i = 0; i < PBFT_FRONTEND_QUEUE; i++)
		frontend.state->queue[i].id = (struct pbft_digest){ 0 };
	fuzz_check(!pbft_tentative_rollback(st), "%s", st->err);
	pbft_store_results_free(&res);
	return 0;
}
