// SPDX-License-Identifier: GPL-2.0
/*
 * How the client handles stale input: replies that a replica sent before it was repaired, and
 * sessions left behind by a clock that once ran ahead.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libpbft/client_priv.h"
#include "../fake-clock.h"
#include "../fake-cluster.h"
#include "libpbft/client.h"
#include "lib/util/clock.h"
#include "../tap.h"

#define MS	1000000ull
#define SEC	(1000 * MS)
/* How long a test waits for a step. No step needs a second, but the machine may be busy. */
#define WAIT_MAX	(20 * SEC)

int __real_clock_gettime(clockid_t clock, struct timespec *ts);
int __wrap_clock_gettime(clockid_t clock, struct timespec *ts);

static struct fake fk;
static struct pbft_client *client;
static u64 passed_ms;		/* simulated time added to the clock */
static int year;		/* years added to the client's clock */

static struct {
	u32 calls;
	int err;
	char result[64];
} op;

int __wrap_clock_gettime(clockid_t clock, struct timespec *ts)
{
	int rc = __real_clock_gettime(clock, ts);

	if (clock == CLOCK_MONOTONIC)
		*ts = steady_time();
	ts->tv_sec += passed_ms / 1000;
	if (clock == CLOCK_REALTIME)
		ts->tv_sec += year * 365 * 86400ll;
	return rc;
}

static void op_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	op.calls++;
	op.err = err;
	memset(op.result, 0, sizeof(op.result));
	if (len)
		memcpy(op.result, result, min_t(u32, len, sizeof(op.result) - 1));
}

static void open_client(void)
{
	if (pbft_client_open(&client, &fk.cluster, FAKE_CLIENT, fk.client_private))
		abort();
}

static void start(void)
{
	fake_init(&fk, false, PBFT_MAC_DEFAULT);
	fk.cluster.cfg.t_max = 10 * SEC;
	open_client();
}

static void finish(void)
{
	pbft_client_close(client);
	fake_exit(&fk);
}

static void turn(void)
{
	static const struct timespec pause = { .tv_nsec = 100000 };

	if (!pbft_client_poll(client, 0))
		nanosleep(&pause, NULL);
	fake_serve(&fk);
}

static void begin(const char *text)
{
	memset(&op, 0, sizeof(op));
	if (pbft_client_submit(client, text, strlen(text), 0, op_done, NULL))
		abort();
}

static bool done(void)
{
	u64 end = now_ns() + WAIT_MAX;

	while (!op.calls && now_ns() < end)
		turn();
	return op.calls == 1;
}

static bool do_op(const char *text)
{
	begin(text);
	return done() && !op.err && !strncmp(op.result, "r:", 2) &&
	       !strcmp(op.result + 2, text);
}

static struct pbft_client_stats stats(void)
{
	struct pbft_client_stats st;

	pbft_client_stats(client, &st);
	return st;
}

static void only(u32 replica, unsigned int way)
{
	u32 i;

	for (i = 0; i < FAKE_N; i++)
		fk.r[i].way = i == replica ? way : FAKE_SILENT;
}

/* Run until the client has processed this many more replies, or has its result. */
static bool await_replies(u32 replies)
{
	u64 want = stats().replies + replies, end = now_ns() + WAIT_MAX;

	while (!op.calls && stats().replies < want && now_ns() < end)
		turn();
	return stats().replies >= want;
}

/* ---- replicas that are Byzantine one after the other -------------------- */

static void test_old_votes(void)
{
	start();
	fake_serve(&fk);
	only(1, FAKE_WRONG);
	begin("truth");
	ok(await_replies(2) && !op.calls,
	   "the client does not accept a false reply from Byzantine r1 alone");
	only(2, FAKE_WRONG);
	passed_ms += 11000;
	ok(await_replies(2) && !op.calls,
	   "r2's false reply does not add to the same one from r1 that is TimeoutMax old");
	only(2, 0);
	fk.r[0].way = 0;
	fk.r[1].way = 0;
	ok(done() && !strcmp(op.result, "r:truth"),
	   "the client accepts the correct result after the false replies");
	finish();

	start();
	fake_serve(&fk);
	only(1, FAKE_STALE);
	begin("truth");
	ok(await_replies(2) && !op.calls,
	   "r1 alone cannot convince the client that its session is stale");
	only(2, FAKE_STALE);
	passed_ms += 11000;
	ok(await_replies(2) && !op.calls,
	   "r2's STALE reply does not add to one from r1 that is TimeoutMax old");
	finish();
}

static void test_old_views(void)
{
	start();
	fk.r[1].view = 6;
	ok(do_op("a") && !stats().view, "r1 alone cannot change the client's view");
	fk.r[1].view = 0;
	fk.r[1].way = FAKE_SILENT;
	passed_ms += 11000;
	fk.r[2].view = 6;
	ok(do_op("b") && do_op("c") && !stats().view,
	   "r2 and an expired reply of r1 cannot change the client's view");
	fk.r[3].view = 5;
	fk.r[0].way = FAKE_SILENT;
	ok(do_op("d") && stats().view == 5,
	   "two replicas at the same time can change the client's view");
	finish();
}

static void test_old_keys(void)
{
	u64 bad;

	start();
	fk.r[1].key_id = 1;
	fk.r[3].way = FAKE_SILENT;
	ok(do_op("a") && do_op("b") && !stats().replies_bad,
	   "the client accepts replies under r1's new keys");
	fk.r[1].key_id = 0;
	ok(do_op("c") && !stats().replies_bad,
	   "the client accepts late replies under r1's previous keys");
	passed_ms += 11000;
	bad = stats().replies_bad;
	fk.r[2].way = FAKE_SILENT;
	begin("d");
	while (!op.calls && stats().replies_bad < bad + 2)
		turn();
	ok(!op.calls, "the client rejects replies under r1's previous keys after TimeoutMax");
	fk.r[1].key_id = 1;
	ok(done() && !strcmp(op.result, "r:d"),
	   "the client accepts r1's resent reply under its new keys");
	finish();
}

/* Replay a HELLO-ACK from when replica 1 was faulty. It falsely reports @session as replaced. */
static void play_back(u64 session)
{
	struct {
		struct pbft_hello_ack ack;
		u8 mac[PBFT_MAC_LEN];
	} m = { .ack.session = cpu_to_le64(session) };

	pbft_wire_header(&m.ack.hdr, &fk.wire, PBFT_HELLO_ACK, sizeof(m.ack), 1, 0,
			 PBFT_HELLO_REPLACED);
	pbft_mac(&fk.r[1].tx, &m.ack, sizeof(m.ack), m.mac);
	sendto(fk.r[1].fd, &m, sizeof(m), 0, (void *)&fk.r[1].client, fk.r[1].client_len);
}

static void test_old_refusals(void)
{
	u64 first;
	u32 hellos;

	start();
	ok(do_op("a"), "a session has begun");
	first = fk.r[1].hello_session;
	fk.r[2].way = FAKE_REPLACED;
	fk.r[0].lose_datagrams = 1;	/* force a retransmission, which repeats the HELLO to all */
	hellos = fk.r[2].hellos;
	ok(do_op("b") && fk.r[2].hellos > hellos,
	   "r2 alone cannot convince the client that it is replaced");
	play_back(first);
	ok(do_op("c") && do_op("d"),
	   "r2 and r1's replayed answer to an earlier HELLO cannot end the session");
	/* Each HELLO clears the earlier refusals, so keep the operation open until two coincide. */
	fk.r[1].way = FAKE_SILENT;
	fk.r[3].way = FAKE_SILENT;
	begin("e");
	for (u64 end = now_ns() + WAIT_MAX; !op.calls && now_ns() < end; turn())
		play_back(fk.r[2].hello_session);
	ok(done() && op.err == -ESTALE, "r1 and r2 can end the session by refusing the same HELLO");
	finish();
}

/* ---- sessions that began while the client's clock was ahead ------------------------ */

static void test_ahead(void)
{
	static const struct {
		int first, then;
	} years[] = { { 1, 0 }, { 10, 0 }, { 100, 0 }, { 400, 0 }, { 0, -56 } };
	u32 i;

	for (i = 0; i < ARRAY_SIZE(years); i++) {
		start();
		year = years[i].first;
		pbft_client_close(client);
		open_client();
		fk.refuse_older = true;
		ok(do_op("a"), "a client works with a clock that is off by %d years", year);
		pbft_client_close(client);
		year = years[i].then;
		open_client();
		ok(do_op("b") && do_op("c"),
		   "a reopened client works after its clock is set back to an offset of %d years",
		   year);
		pbft_client_close(client);
		open_client();
		only(0, FAKE_SILENT);
		begin("f");
		passed_ms += 5000;
		for (u32 hellos = fk.r[0].hellos; fk.r[0].hellos < hellos + 3;)
			turn();
		only(0, 0);
		fk.r[1].way = 0;
		fk.r[2].way = 0;
		fk.r[3].way = 0;
		ok(done() && !op.err && !strcmp(op.result, "r:f"),
		   "a reopened client works if the first answers come late");
		ok(fk.executed == 4, "each operation is executed once");
		finish();
	}
	year = 0;
}

/* Replicas name the session that they know. One of them is Byzantine, and names a huge number. */
static void test_named(void)
{
	const u64 stored = clock_ns(CLOCK_REALTIME) + 3600 * SEC;
	u64 first = 0;

	for (u32 run = 0; run < 2; run++) {
		start();
		fk.session = stored;
		fk.refuse_older = true;
		for (u32 i = 0; i < FAKE_N; i++)
			fk.r[i].names = i ? stored : S64_MAX;
		ok(do_op("a") && fk.session > stored && fk.session < stored + SEC,
		   "a client begins just above the session that correct replicas name");
		ok(fk.session != first, "it does not choose the session of another such client");
		first = fk.session;
		finish();
	}
}

static u32 requests(void)
{
	return fk.r[0].requests + fk.r[1].requests + fk.r[2].requests + fk.r[3].requests;
}

/* Run until replica 3 has received 20 more HELLOs, which takes longer than a brief wait. */
static void await_hellos(void)
{
	for (u32 hellos = fk.r[3].hellos; fk.r[3].hellos < hellos + 20 && !requests();)
		turn();
}

/* Two replicas have missed the newer session of an earlier job, and the other two are slow. */
static void test_slow_refusals(void)
{
	start();
	fk.cluster.cfg.read_only = true;
	fk.r[2].way = FAKE_SILENT;
	fk.r[3].way = FAKE_SILENT;
	begin("a");
	await_hellos();
	ok(!requests(), "with ReadOnly, no request is sent before a quorum has accepted the session");
	fk.session = fk.r[3].hello_session + 3600 * SEC;
	fk.refuse_older = true;
	fk.r[2].way = 0;
	fk.r[3].way = 0;
	ok(done() && !op.err, "the operation succeeds although the session is then refused");
	finish();
}

/* Start a client, and let it send the operation "a", which gets no reply. */
static void send_unanswered(void)
{
	start();
	fake_serve(&fk);
	only(0, FAKE_SILENT);
	begin("a");
	while (!fk.executed)
		turn();
}

/*
 * The session is replaced after an operation was sent. The operation may have executed, so the
 * client must fail it and not send it again in a new session, however it learns of the other.
 */
static void test_begun(void)
{
	send_unanswered();
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].way = FAKE_REPLACED;
	ok(done() && op.err == -ESTALE && fk.executed == 1,
	   "an operation sent before its session was replaced fails with ESTALE");
	finish();

	/*
	 * The replicas have restarted and accept any HELLO. Without a retransmission, the STALE
	 * replies are for a copy of the request that the network has made.
	 */
	for (u32 retransmits = 0; retransmits < 2; retransmits++) {
		send_unanswered();
		fk.session += SEC;
		fk.stale_older = true;
		while (stats().retransmits < retransmits)
			turn();
		for (u32 i = 0; i < FAKE_N; i++)
			fk.r[i].way = 0;
		if (!retransmits)
			fake_duplicate(&fk);
		ok(done() && op.err == -ESTALE && fk.executed == 1,
		   "an operation that is STALE after %u retransmissions is not executed again",
		   retransmits);
		finish();
	}
}

static void test_stray_hello(void)
{
	start();
	fk.cluster.cfg.read_only = true;
	ok(do_op("a"), "a session has begun with all replicas");
	passed_ms += 1000;
	fk.r[1].stray = clock_ns(CLOCK_REALTIME);
	fk.r[2].way = FAKE_SILENT;
	ok(do_op("b") && fk.executed == 2,
	   "a client wins back a replica that alone has seen a newer HELLO");
	finish();
}

/*
 * In the crash model, three replicas accept the client, which sends "a". Before they reply, those in
 * the bitmap @refusing answer a HELLO in this @way.
 */
static void refuse_late(u32 refusing, unsigned int way)
{
	fake_init(&fk, false, PBFT_MAC_DEFAULT);
	fk.cluster.cfg.t_max = 100 * SEC;
	fk.cluster.cfg.crash_only = true;
	fk.cluster.cfg.read_only = true;
	open_client();
	fk.r[3].way = FAKE_SILENT;
	fake_serve(&fk);
	only(0, FAKE_SILENT);
	begin("a");
	while (!fk.executed)
		turn();
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].way = refusing >> i & 1 ? way : FAKE_SILENT;
	while (!op.calls && client->session.replaced != refusing)
		turn();
}

/* Another machine has tried the same id at the same time, and was the first only at replica 3. */
static void test_late_refusal(unsigned int way, const char *name)
{
	refuse_late(8, way);
	for (u32 i = 0; i < 3; i++)
		fk.r[i].way = 0;
	ok(done() && !op.err && fk.executed == 1,
	   "a late %s from outside the client's quorum does not fail its operation", name);
	finish();

	refuse_late(12, way);
	ok(op.err == -ESTALE, "%s from so many that no quorum is left fails it at once", name);
	finish();

	refuse_late(8, way);
	passed_ms += 101000;
	ok(done() && op.err == -ESTALE, "one %s fails it if the others stay silent", name);
	finish();
}

static void test_close(void)
{
	start();
	ok(do_op("a") && !fk.r[0].last_hellos, "a client keeps the lease on its id while it is open");
	pbft_client_close(client);
	fake_serve(&fk);
	ok(fk.r[0].last_hellos == 1 && fk.r[3].last_hellos == 1, "it returns the lease when it closes");
	fake_exit(&fk);
}

/* Another program takes over an idle client's id. The client must not take the id back. */
static void test_idle(void)
{
	start();
	fake_serve(&fk);	/* the client does not read these HELLO-ACKs until its next poll */
	fk.session = fk.r[1].hello_session + SEC;
	fk.refuse_older = true;
	passed_ms += 5000;
	begin("a");
	ok(done() && op.err == -ESTALE && !fk.executed,
	   "an idle client does not take its id back from a newer session");
	finish();
}

static bool moves(void)
{
	const struct activity act = pbft_client_activity(client);

	return pbft_session_move(&client->session, &act, now_ns()) == SESSION_RENEWED;
}

/* In a new epoch the replicas know no leases, and would give the registered id to anybody. */
static void test_move(void)
{
	start();
	ok(moves() && client->session.sub.index, "a client moves to a sub-client id");
	client->session.begun = true;
	ok(moves() && client->session.sub.index,
	   "if it loses that, it does not take the registered id from its holder");
	finish();
}

/* Three replicas answer, and those in the bitmap @dropped no longer have the result. */
static void test_dropped(u32 dropped, int err)
{
	start();
	fk.cluster.cfg.read_only = true;
	for (u32 i = 0; i < 3; i++)
		fk.r[i].way = dropped >> i & 1 ? FAKE_DROPPED : 0;
	fk.r[3].way = FAKE_SILENT;
	begin("a");
	ok(done() && op.err == err && fk.executed == 1,
	   "f + 1 replicas decide whether a result was dropped (bitmap %u)", dropped);
	finish();
}

int main(void)
{
	test_old_votes();
	test_old_views();
	test_old_keys();
	test_old_refusals();
	test_ahead();
	test_named();
	test_slow_refusals();
	test_begun();
	test_stray_hello();
	test_late_refusal(FAKE_BUSY, "BUSY");
	test_late_refusal(FAKE_REPLACED, "REPLACED");
	test_close();
	test_idle();
	test_move();
	test_dropped(1, 0);
	test_dropped(2, 0);
	test_dropped(4, 0);
	test_dropped(3, -ENODATA);
	return done_testing();
}
