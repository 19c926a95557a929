// SPDX-License-Identifier: GPL-2.0
/*
 * Fragmented requests and replies, and how soon the client recovers from lost datagrams. The clock
 * is simulated, so the machine's load has no effect.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "../fake-clock.h"
#include "../fake-cluster.h"
#include "libpbft/client.h"
#include "lib/util/clock.h"
#include "../tap.h"

#define SEC	NSEC_PER_SEC
#define T_BASE	SEC

static struct fake fk;
static struct pbft_client *client;
static u8 operation[PBFT_OP_MAX + 1];
static u32 operation_len, outstanding, wrong, given_up;

static void op_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	static u8 want[PBFT_OP_MAX + 64];

	outstanding--;
	given_up += err == -ENODATA;
	wrong += err || status || len != fake_result(&fk, operation, operation_len, want) ||
		 memcmp(result, want, len);
}

static void submit(u32 count, u32 len)
{
	operation_len = len;
	for (outstanding = 0; outstanding < count; outstanding++)
		if (pbft_client_submit(client, operation, len, 0, op_done, NULL))
			abort();
}

/* Exchange messages for a millisecond. Datagrams on loopback arrive as soon as they are sent. */
static void exchange(void)
{
	for (u32 i = 0; i < 10; i++) {
		pbft_client_poll(client, 0);
		fake_now += NSEC_PER_MSEC / 10;
		fake_serve(&fk);
	}
}

static void advance_to_deadline(void)
{
	fake_now = max(fake_now, pbft_client_deadline(client));
}

/* Run for at most @limit. Return whether all operations have completed with the right result. */
static bool completes_within(u64 limit)
{
	const u64 end = fake_now + limit;

	for (exchange(); outstanding && pbft_client_deadline(client) < end; exchange())
		advance_to_deadline();
	return !outstanding && !wrong;
}

static bool succeeds(u32 count, u32 len)
{
	submit(count, len);
	return completes_within(600 * SEC);
}

static u64 retransmits(void)
{
	struct pbft_client_stats st;

	pbft_client_stats(client, &st);
	return st.retransmits;
}

/* Open a client, and let it measure the round-trip time. */
static void start(void)
{
	wrong = 0;
	given_up = 0;
	fake_init(&fk, false, PBFT_MAC_DEFAULT);
	fk.cluster.cfg.t_base = T_BASE;
	fk.cluster.cfg.t_max = 60 * T_BASE;
	if (pbft_client_open(&client, &fk.cluster, FAKE_CLIENT, fk.client_private) ||
	    !succeeds(1, 1))
		abort();
}

static void finish(void)
{
	pbft_client_close(client);
	fake_exit(&fk);
}

static void set_silent(u32 replicas)
{
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].way = replicas >> i & 1 ? FAKE_SILENT : 0;
}

/* Run until the client has retransmitted once more. */
static void await_retransmission(void)
{
	for (u64 before = retransmits(); retransmits() == before; exchange())
		advance_to_deadline();
}

/* Submit an operation that no replica answers until the client's timeout has reached its maximum. */
static void submit_and_back_off(void)
{
	set_silent(0xf);
	submit(1, 10);
	completes_within(60 * SEC);
	await_retransmission();
}

static void test_largest(void)
{
	u32 malformed = 0;

	start();
	fk.result_len = PBFT_OP_MAX;
	ok(succeeds(1, PBFT_OP_MAX), "the largest operation succeeds with the largest result");
	for (u32 i = 0; i < FAKE_N; i++)
		malformed += fk.r[i].malformed;
	ok(fk.r[0].fragments && fk.r[3].fragments && !malformed,
	   "the client sends a large operation in fragments to every replica");
	ok(pbft_client_submit(client, operation, PBFT_OP_MAX + 1, 0, op_done, NULL) == -EMSGSIZE,
	   "an operation above the limit is refused");
	ok(succeeds(40, 20000), "forty concurrent large operations succeed");
	finish();
}

static void test_lost_fragments(void)
{
	start();
	fk.result_len = 5000;
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].lose_datagrams = 3;
	ok(succeeds(1, 20000), "a large operation succeeds although some fragments are lost");
	fk.lose_fragment = true;
	fk.result_len = 4000;
	ok(succeeds(24, 10), "many large replies arrive, although every copy lacks a fragment");
	fk.result_len = 10;
	ok(succeeds(16, 4000), "many large requests arrive, although every copy lacks a fragment");
	finish();

	start();
	fk.lose_fragment = true;
	fk.result_len = 10;
	ok(succeeds(1, 20000) && retransmits() == 1,
	   "the first retransmission of a large request completes the first copy");
	finish();

	start();
	set_silent(0xf);
	submit(1, 20000);
	completes_within(T_BASE);
	ok(fk.r[1].to_all, "an unanswered large request is soon marked as a retransmission");
	finish();

	for (u32 silent = 0; silent < FAKE_N; silent++) {
		start();
		set_silent(BIT(silent));
		fk.lose_fragment = true;
		ok(succeeds(1, 20000),
		   "a large request gets its large result although replica %u is silent", silent);
		finish();
	}
}

/* The copy that asks for digests is a message of its own, and must not evict the others. */
static void test_reassembly_slots(void)
{
	const u64 longest_timeout = 8 * T_BASE;
	const u32 rounds = 40;
	u32 before;

	start();
	set_silent(0xf);
	submit(PBFT_CLIENT_WINDOW, 4000);
	completes_within(60 * T_BASE);
	await_retransmission();
	before = fk.r[1].requests;
	completes_within(rounds * longest_timeout);
	ok(fk.r[1].requests > before && fk.r[1].requests - before <= rounds * PBFT_REASM_SLOTS,
	   "a client with a full window repeats no more messages than a replica reassembles");
	finish();
}

static void test_partial_answers(void)
{
	u64 before;

	start();
	fk.result_len = 20000;
	submit_and_back_off();
	set_silent(0);
	fk.lose_fragment = true;
	await_retransmission();
	ok(outstanding && completes_within(T_BASE),
	   "fragments of a reply make a client that has backed off retransmit early");
	finish();

	start();
	submit_and_back_off();
	set_silent(0xe);
	await_retransmission();
	set_silent(0);
	ok(outstanding && completes_within(T_BASE),
	   "one replica's reply makes a client that has backed off retransmit early");
	finish();

	start();
	submit_and_back_off();
	set_silent(0xe);
	completes_within(60 * SEC);
	before = retransmits();
	completes_within(80 * SEC);
	ok(retransmits() - before <= 10,
	   "one replica that always answers cannot keep the client from backing off");
	finish();

	start();
	set_silent(0x7);
	fk.r[3].way = FAKE_REPEATS;
	submit(1, 10);
	for (const u64 end = fake_now + T_BASE; fake_now < end;)
		exchange();
	ok(retransmits() >= 4, "a replica that repeats its reply cannot delay retransmissions");
	finish();
}

/* Let all replicas answer the first retransmission of a request with only the result's digest. */
static void submit_and_get_digests(void)
{
	fk.result_len = 1000;
	set_silent(0xf);
	submit(1, 10);
	exchange();
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].way = FAKE_DIGEST_ONLY;
	await_retransmission();
}

/*
 * A retransmitted request asks all replicas for the full result. But a replica that has not
 * executed the request yet later replies as the original request specified, possibly with only the
 * digest. The client must then retransmit again at once.
 */
static void test_late_digests(void)
{
	start();
	submit_and_get_digests();
	set_silent(0);
	ok(outstanding && completes_within(T_BASE / 100),
	   "a client asks for a missing result at once, even if it has retransmitted before");
	finish();

	start();
	submit_and_get_digests();
	completes_within(T_BASE / 50);
	ok(retransmits() == 2, "a client asks for a missing result at once only one time");
	finish();
}

static void set_way(unsigned int way)
{
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].way = way;
}

/* Submit operations with large results during a long outage, after which the replicas have @way. */
static void submit_in_outage(u32 count, unsigned int way)
{
	fk.result_len = 200;
	set_way(FAKE_SILENT);
	submit(count, 1);
	completes_within(60 * T_BASE);
	set_way(way);
}

static void fetch_again(void *ticket, int err, u8 status, const void *result, u32 len)
{
	set_way(0);
	if (err == -ENODATA && !pbft_client_result(client, *(u64 *)ticket, 0, op_done, NULL))
		outstanding++;
}

/* Each reply to a retransmission has the whole result, so a path with a small MTU loses all. */
static void test_lost_results(void)
{
	u64 ticket;

	start();
	submit_in_outage(PBFT_CLIENT_WINDOW, FAKE_SMALL_MTU);
	completes_within(60 * T_BASE);
	ok(given_up && fk.executed == 1 + PBFT_CLIENT_WINDOW &&
	   !pbft_client_submit(client, operation, 1, 0, op_done, NULL),
	   "a client goes on although the results of its whole window are lost");
	finish();

	start();
	submit_in_outage(PBFT_CLIENT_WINDOW - 1, FAKE_SMALL_MTU);
	completes_within(60 * T_BASE);
	set_way(0);
	ok(completes_within(60 * T_BASE), "it gives up no result while the window has room");
	finish();

	start();
	submit_in_outage(PBFT_CLIENT_WINDOW, FAKE_DIGEST_ONLY);
	completes_within(7 * T_BASE);
	set_way(0);
	ok(completes_within(60 * T_BASE), "an outage does not count as time in which results were lost");
	finish();

	start();
	if (pbft_client_append(client, operation, 1, 0, fetch_again, &ticket, &ticket))
		abort();
	submit_in_outage(PBFT_CLIENT_WINDOW - 1, FAKE_DIGEST_ONLY);
	completes_within(120 * T_BASE);
	ok(!fk.r[0].way && !outstanding && wrong == given_up,
	   "a callback can ask again for a result that was given up");
	finish();
}

static void read_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	outstanding--;
	wrong += err || status || len != 1 || *(const char *)result != 'a';
}

/* In a rolling restart, one replica has just lost the client's address when the primary leaves. */
static void test_read_in_rolling_restart(void)
{
	start();
	fk.cluster.cfg.read_only = true;
	fk.only_primary = true;
	for (u32 i = 1; i < FAKE_N; i++) {
		fk.r[i].found = 'a';
		fk.r[i].view = 1;
	}
	fk.r[0].way = FAKE_SILENT;
	fk.r[3].client_len = 0;
	/* Only replica 2 reports the new view in time, which does not convince the client. */
	fk.r[1].lose_datagrams = 1;
	if (pbft_client_read(client, operation, operation_len, 0, read_done, NULL))
		abort();
	outstanding = 1;
	ok(completes_within(T_BASE / 16),
	   "a read in a rolling restart waits for only one retransmission timeout");
	finish();
}

int main(void)
{
	fake_now = 1000 * SEC;
	for (u32 i = 0; i < sizeof(operation); i++)
		operation[i] = i * 7 + i / 251;
	test_largest();
	test_lost_fragments();
	test_reassembly_slots();
	test_partial_answers();
	test_late_digests();
	test_lost_results();
	test_read_in_rolling_restart();
	return done_testing();
}
