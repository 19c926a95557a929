// SPDX-License-Identifier: GPL-2.0
/*
 * Tests open (unregistered) clients against a real store and the daemon's frontend, which answers
 * them. The test controls the timestamps of batches.
 */
#include "../unit/kvstore.h"
#include "../unit/tap.h"
#include "pbftd/open/frontend.h"

#define RELAY	(PBFT_RELAYS + 1)
/* Requests that are this far apart need no proof of work. */
#define IDLE_GAP	(50 * NSEC_PER_MSEC)

struct made {
	struct pbft_open_request r;
	struct pbft_digest id;
	u32 len;
};

static const u8 alice[32] = { 8 }, bob[32] = { 16 }, voter[32] = { 24 };
static struct pbft_frontend frontend = { .lock = PTHREAD_MUTEX_INITIALIZER };
static u64 agreed = 1700000000 * NSEC_PER_SEC, clock_at;
static struct pbft_open_answer answer;
static struct pbft_store *st;
static u8 op[PBFT_OP_MAX];
static bool tentative;

static void must(int err)
{
	if (!err)
		return;
	printf("Bail out! %d: %s\n", err, st->err);
	exit(1);
}

static struct pbft_open_table table(void)
{
	struct pbft_relayed_table b;

	must(pbft_relayed_table(st, &b));
	return b.table;
}

static struct pbft_open_challenge challenge(void)
{
	const struct pbft_open_table b = table();

	return pbft_open_challenge(&b, agreed);
}

/*
 * Apply a batch with @count copies of an operation, from consecutive client ids. Return how many
 * entries it has added to the request table.
 */
static u64 apply(u32 client, const void *bytes, u32 len, u32 count)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = ++agreed };
	const struct pbft_store_req reqs[] = { { client, head.seq, 1, bytes, len }, { client + 1, head.seq, 1, bytes, len } };
	struct pbft_store_results res = { 0 };
	const u64 before = table().is.next;

	must((tentative ? pbft_apply_tentative : pbft_apply_batch)(st, &head, reqs, count,
								   &res));
	pbft_store_results_free(&res);
	return table().is.next - before;
}

static u64 relay(const struct made *m)
{
	return apply(RELAY, &m->r, m->len, 1);
}

static struct made *work(struct made *m)
{
	const struct pbft_open_challenge t = challenge();

	m->id = pbft_open_id(&m->r, m->len);
	pbft_open_solve(&m->r, &m->id, &t, U32_MAX);
	return m;
}

/* Make a request for op[], valid until the next call. With a NULL @key it is unsigned. */
static struct made *make(const u8 *key, int len)
{
	static struct made m;
	static u64 salt;
	struct pbft_digest what;

	m = (struct made){ .r = { .cluster = cpu_to_le64(TEST_CLUSTER), .since = challenge().since } };
	m.len = PBFT_OPEN_HEAD + len;
	salt++;
	memcpy(m.r.magic, PBFT_OPEN_MAGIC, sizeof(m.r.magic));
	memcpy(m.r.salt, &salt, sizeof(salt));
	memcpy(m.r.op, op, len);
	memset(m.r.signature, 0xff, sizeof(m.r.signature));
	if (key) {
		must(pbft_sign_key(m.r.key, key));
		what = pbft_open_to_sign(&m.r, m.len);
		must(pbft_sign(m.r.signature, key, &what));
	}
	return work(&m);
}

static struct made *put(const u8 *key, const char *name)
{
	return make(key, pbft_kv_put(op, sizeof(op), name, strlen(name), "v", 1));
}

static void fill(u32 count, u64 gap)
{
	while (count--) {
		agreed += gap;
		must(relay(make(NULL, 0)) != 1);
	}
}

/* Submit @m to the frontend, addressed to voter @to. Return its status, or -errno. */
static int ask_frontend(const struct made *m, u32 to)
{
	struct {
		struct pbft_open_query q;
		struct pbft_open_request r;
	} in = {
		{ .cluster = cpu_to_le64(TEST_CLUSTER), .voter = cpu_to_le16(to), .reply_key = { 9 },
		  .request_len = cpu_to_le16(m->len), .since = m->r.since }, m->r
	};
	int rc;

	memcpy(in.q.id, &m->id, sizeof(m->id));
	rc = pbft_frontend_answer(&frontend, &in, sizeof(in), clock_at, &answer);
	return rc < 0 ? rc : answer.request_status;
}

static int request_status(const struct made *m)
{
	frontend.state->share.paid_until = 0;
	must(pbft_frontend_copy(frontend.state, st, clock_at) < 0);
	return ask_frontend(m, 0);
}

static bool gives(const struct made *m, u8 status, const void *result, u32 len)
{
	relay(m);
	return request_status(m) == PBFT_OPEN_DONE && answer.status == status &&
	       le16_to_cpu(answer.result_len) == len && !memcmp(answer.result, result, len);
}

static void reopen(const char *name)
{
	static const struct pbft_cluster cluster = { .cfg.cluster = TEST_CLUSTER };

	if (st)
		must(pbft_store_commit(st));
	pbft_store_close(st);
	pbft_frontend_close(&frontend);
	st = test_store(name, 0);
	st->opts.open_clients = true;
	must(pbft_frontend_open(&frontend, &cluster, 0, voter));
	apply(RELAY, PBFT_OPEN_MAGIC, PBFT_OPEN_EMPTY, 1);
}

static void test_once(void)
{
	struct made done = *put(alice, "a"), late = *put(alice, "b");

	ok(request_status(&done) == PBFT_OPEN_PENDING,
	   "the frontend reports a new request as pending");
	ok(apply(RELAY, &done.r, done.len, 2) == 1 && !relay(&done),
	   "an open request executes once, whoever relays it");
	reopen("first");
	ok(!relay(&done) && request_status(&done) == PBFT_OPEN_DONE,
	   "an open request does not execute again after a restart");
	fill(PBFT_OPEN_KEPT / 2 - 2, IDLE_GAP);
	ok(!relay(&late) && request_status(&late) == PBFT_OPEN_PENDING,
	   "a proof of work for an old challenge is not accepted");
	fill(1, IDLE_GAP);
	ok(!relay(work(&late)) && request_status(&late) == PBFT_OPEN_EXPIRED,
	   "an open request expires after 2048 other requests");
	fill(PBFT_OPEN_KEPT / 2, IDLE_GAP);
	ok(request_status(&done) == PBFT_OPEN_DONE, "a result is kept for 4096 requests");
	fill(1, IDLE_GAP);
	ok(!relay(work(&done)) && request_status(&done) == PBFT_OPEN_FORGOTTEN,
	   "a request that has left the table does not execute again");
	ok(!pbft_store_commit_tree(st) && !pbft_store_verify(st), "the database is sound");
	late = *put(alice, "c");
	agreed += NSEC_PER_SEC;
	reopen("second");
	ok(!relay(work(&late)), "a recreated cluster accepts no old request");
}

static void test_byzantine(void)
{
	const struct made good = *put(alice, "a");
	struct made m;
	u32 i;

	for (i = 0; i < good.len; i++) {
		m = good;
		((u8 *)&m.r)[i] ^= 1;
		agreed += IDLE_GAP / 2;
		if (i / 8 != offsetof(struct pbft_open_request, nonce) / 8)
			relay(&m);
		apply(RELAY, &good.r, i, 1);
	}
	ok(!st->used, "an altered or truncated request writes nothing");
	apply(RELAY, op, good.len - PBFT_OPEN_HEAD, 1);
	ok(!st->used, "a relay cannot execute operations of its own");
	ok(!apply(100, &good.r, good.len, 1), "a registered client cannot relay open requests");
	ok(gives(&good, PBFT_ST_OK, "", 1),
	   "altered copies do not prevent the genuine request from executing");
	ok(gives(put(NULL, "a"), PBFT_ST_APP_ERROR, "the signature is false", 22),
	   "a request with a false signature is refused with that reason");
	i = st->used;
	st->opts.open_clients = false;
	apply(RELAY, op, good.len - PBFT_OPEN_HEAD, 1);
	ok(st->used > i, "without OpenClients, a client with a relay's id can write");
}

static void test_work(void)
{
	struct made m;

	agreed += 100 * NSEC_PER_SEC;
	fill(99, 0);
	ok(!challenge().bits, "99 requests in a second need no proof of work");
	fill(1, 0);
	ok(challenge().bits == 12,
	   "after 100 requests in a second, the proof of work needs 12 bits");
	fill(200, 0);
	ok(challenge().bits == 14, "each further 100 requests double the required work");
	m = *put(alice, "w");
	while (!pbft_open_has_work(&m.r, &m.id, 13) || pbft_open_has_work(&m.r, &m.id, 14))
		m.r.nonce = cpu_to_le64(le64_to_cpu(m.r.nonce) + 1);
	ok(!relay(&m) && !request_status(&m) && !pbft_frontend_next(frontend.state, clock_at),
	   "a request with half the required work is neither executed nor relayed");
	ok(relay(work(&m)), "a request with the required work executes");
	for (u32 i = 0; i < 200; i++)
		relay(&m);
	ok(challenge().bits == 14, "replayed requests do not raise the required work");
	fill(24, 0);
	agreed += NSEC_PER_SEC;
	ok(challenge().bits == 14, "25 requests in a second keep the required work unchanged");
	agreed += 2 * NSEC_PER_SEC;
	ok(challenge().bits == 12, "each quiet second halves the required work");
	agreed += NSEC_PER_SEC;
	ok(!challenge().bits, "the required work falls to zero after enough quiet seconds");
	request_status(&m);
	clock_at += 4 * NSEC_PER_SEC;
	ok(answer.challenge.bits == 14 && request_status(&m) && !answer.challenge.bits,
	   "the frontend lowers the required work while the cluster is idle");
}

static void test_confined(void)
{
	const u64 limit = st->limit, used = st->used;
	static const char zeros[3000];

	ok(gives(make(bob, pbft_kv_get(op, sizeof(op), "a", 1)), PBFT_ST_OK, "\1", 1),
	   "an open client cannot read another's keys");
	ok(gives(make(bob, pbft_kv_delete(op, sizeof(op), "a", 1)), PBFT_ST_OK, "\1", 1),
	   "an open client cannot delete another's keys");
	ok(gives(make(alice, pbft_kv_list(op, sizeof(op), "", 0, "a", 1, 9)), PBFT_ST_OK, "\0\0\1\0\0\0w\1\0\0\0v", 12),
	   "LIST returns an open client's keys without their namespace prefix");
	ok(gives(make(bob, pbft_kv_get(op, sizeof(op), zeros, 207)), PBFT_ST_APP_ERROR, "\3\3", 2),
	   "an open client's key of more than 206 bytes is refused");
	ok(gives(make(bob, pbft_kv_echo(op, sizeof(op), 0, 8192)), PBFT_ST_APP_ERROR, "\3\4", 2),
	   "an open client's result of more than 8192 bytes is refused");
	st->limit = 2 * used;
	ok(gives(put(bob, "x"), PBFT_ST_APP_ERROR, "\3\1", 2),
	   "open clients cannot write once the store is half full");
	apply(100, op, pbft_kv_put(op, sizeof(op), "x", 1, "v", 1), 1);
	ok(st->used > used, "registered clients can still write when the store is half full");
	st->limit = limit;
}

static void test_frontend(void)
{
	const struct made m = *put(alice, "t");
	u32 count = 0;

	tentative = true;
	ok(relay(&m) && request_status(&m) == PBFT_OPEN_PENDING,
	   "a frontend reveals nothing of a tentative batch");
	must(pbft_tentative_rollback(st));
	ok(relay(&m), "an open request that was undone can execute again");
	ok(relay(put(bob, "t")) && request_status(&m) == PBFT_OPEN_DONE,
	   "the frontend reports a tentative request as done after the next batch");
	tentative = false;
	ok(ask_frontend(&m, 1) == -ENOENT, "a frontend does not answer for another voter");
	ok(!pbft_frontend_next(frontend.state, clock_at),
	   "the frontend does not relay a request that is done");
	for (u32 i = 0; i < 2 * PBFT_FRONTEND_QUEUE; i++)
		request_status(make(NULL, 0));
	while (pbft_frontend_next(frontend.state, clock_at))
		count++;
	ok(count == PBFT_FRONTEND_QUEUE, "the frontend's queue of requests is bounded");
	for (count = 0; count < 10000000 && ask_frontend(&m, 0) != -EBUSY;)
		count++;
	ok(ask_frontend(&m, 0) == -EBUSY,
	   "the frontend returns EBUSY when its time budget is used up");
	clock_at = frontend.state->share.paid_until;
	ok(ask_frontend(&m, 0) == PBFT_OPEN_DONE,
	   "the frontend answers again when its time budget has recovered");
}

static void test_acceptance(void)
{
	struct pbft_config cfg = { .n = 4, .f = 1, .t_max = 10 };
	struct pbft_open_responses h = { .voters = 3 };

	for (u32 i = 0; i < 4; i++)
		h.from[i] = (struct pbft_open_response){ .challenge = challenge(), .request_status = PBFT_OPEN_DONE, .outcome = { { !i } } };
	ok(pbft_open_accept_status(&cfg, &h, 0) < 0, "two results that differ are not accepted");
	ok(pbft_open_accept_challenge(&cfg, &h, 0) < 0,
	   "a challenge from less than a quorum is not accepted");
	h.voters = 7;
	ok(pbft_open_accept_status(&cfg, &h, 0) == 1 && !pbft_open_accept_challenge(&cfg, &h, 0),
	   "a third answer decides both the result and the challenge");
	ok(pbft_open_accept_status(&cfg, &h, 10) < 0, "answers expire after TimeoutMax");
	cfg.read_only = 1;
	ok(pbft_open_accept_status(&cfg, &h, 0) < 0, "with ReadOnly a result needs a quorum");
}

static struct pbft_open_relay_quotas relay_quotas(void)
{
	struct pbft_open_relay_quotas a;

	must(pbft_apply_relay_quotas(st, &a));
	return a;
}

/*
 * Submit @client's vote for refill number @refill of the voters' relay quotas. Return true if the
 * vote caused a refill.
 */
static bool refill_votes(u32 client, u64 refill)
{
	const struct pbft_open_refill_vote c = pbft_open_refill_vote(refill);
	const u64 before = relay_quotas().refills;

	apply(client, &c, sizeof(c), 1);
	return relay_quotas().refills != before;
}

/* Relay @count new requests as @client. Return how many of them entered the request table. */
static u32 relay_many(u32 client, u32 count)
{
	u32 slots = 0;

	while (count--) {
		const struct made *m = make(NULL, 0);

		agreed += IDLE_GAP;
		slots += apply(client, &m->r, m->len, 1);
	}
	return slots;
}

/*
 * Check how the store applies and keeps the quotas that limit each voter's relaying of requests.
 * The quota rule itself is tested in test-relay-quota.c.
 */
static void test_relay_quotas(void)
{
	static struct pbft_cluster file = {
		.cfg = { .n = 4, .f = 1 }, .n_replicas = 4, .n_standbys = 1,
		.replicas = { { 0, .serial = 9 }, { 1, .serial = 1 }, { 2, .serial = 7 }, { 3, .serial = 8 }, { 4, .serial = 2 } },
	};
	static struct pbft_voters voters;
	struct pbft_session s;
	bool known;
	u32 looked;

	pbft_voters_init(&voters, &file.cfg);
	reopen("quotas");
	st->opts.voters = &voters;
	ok(relay_many(RELAY, 20) == 20 && !refill_votes(RELAY + 4, 0),
	   "relaying is unlimited before a voter's first refill vote");
	must(pbft_store_load_session(st, PBFT_CLIENT_ID_MAX + 4u, &s, &known));
	ok(s.next == 2, "the store keeps no quota record before the first refill vote");
	st->opts.open_clients = false;
	ok(refill_votes(RELAY, 0) && relay_many(RELAY, 20) == 16,
	   "after the first refill vote a relay may add 16 requests, even without OpenClients");
	looked = st->apply->open_requests;
	relay_many(RELAY, 1);
	refill_votes(RELAY, 1);
	apply(RELAY, PBFT_OPEN_MAGIC, PBFT_OPEN_EMPTY, 1);
	ok(st->apply->open_requests == looked,
	   "requests over quota, refill votes and empty operations are not counted as load");
	ok(relay_many(RELAY + 1, 1) && st->apply->open_requests == looked + 1,
	   "a request within its relay's quota is counted as load");
	reopen("quotas");
	st->opts.voters = &voters;
	ok(!relay_many(RELAY, 1) && !refill_votes(RELAY + 1, 1),
	   "a restart does not refill the quotas");
	tentative = true;
	ok(refill_votes(RELAY + 2, 1), "refill votes survive a restart");
	must(pbft_tentative_rollback(st));
	tentative = false;
	ok(!relay_many(RELAY, 1), "a refill can be undone");
	ok(!relay_many(PBFT_RELAYS, 1) && !relay_many(RELAY + 4, 1),
	   "a client that is not a voter's relay has no quota");
	st->opts.epoch++;
	ok(relay_many(RELAY, 20) == 16, "a new epoch refills the quotas");
	st->opts.epoch--;
	st->opts.file = &file;
	ok(relay_many(PBFT_RELAYS + 9, 1) && relay_quotas().relay[0].taken == 1,
	   "with administrators a Serial names the voter");
	ok(!relay_many(PBFT_RELAYS + 2, 1) && !relay_many(PBFT_RELAYS + 3, 1),
	   "a standby or an unknown Serial has no quota");
	ok(!pbft_store_commit_tree(st) && !pbft_store_verify(st),
	   "the database verifies with quota records");
}

/*
 * Damaged records of open clients must not stop the daemon, so that it reaches the next checkpoint,
 * which detects the damage.
 */
static void test_damage(void)
{
	struct pbft_relayed_table b;
	struct pbft_result res;

	reopen("damaged");
	ok(!pbft_relayed_result(st, 100, &res) && res.status == PBFT_ST_APP_ERROR,
	   "a missing result is read as an error, without stopping the daemon");
	must(pbft_store_save_reply(st, PBFT_CLIENT_ID_MAX + 4u, 1, PBFT_ST_OK, "short", 5));
	ok(!pbft_relayed_table(st, &b) && !b.table.is.next,
	   "a damaged request table is read as an empty one");
}

int main(void)
{
	test_begin();
	reopen("first");
	test_once();
	test_byzantine();
	test_work();
	test_confined();
	test_frontend();
	test_acceptance();
	test_relay_quotas();
	test_damage();
	pbft_frontend_close(&frontend);
	pbft_store_close(st);
	return done_testing();
}
