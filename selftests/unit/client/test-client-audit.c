// SPDX-License-Identifier: GPL-2.0
/*
 * Which replies the client holds against a replica. The test hands each reply to the client itself,
 * in virtual time, so that it decides which come before the agreement and which after it.
 */
#include <errno.h>
#include <stdlib.h>

#include "../fake-clock.h"
#include "../fake-cluster.h"
#include "core/base/packed.h"
#include "lib/ops/mvcc.h"
#include "libpbft/client_priv.h"
#include "../tap.h"

#define SUSPECT	3
#define LONG	"a result that is too long for every replica to send it in full, and that has events"
#define OTHER	"A result that is too long for every replica to send it in full, and that has events"

struct answer {
	const char *result;
	u32 len;		/* 0: that of the string */
	u8 status, flags;
	u64 view, seq;
	u16 same;
	bool bad_mac, bad_digest;
};

#define ANSWER(...)	((struct answer){ .result = __VA_ARGS__ })

struct operation {
	u8 type;		/* of its replies */
	u64 t;
};

static struct fake fk;
static struct pbft_client *client;
static u32 completed, told;
static char message[512];

static void done(void *arg, int err, u8 status, const void *result, u32 len)
{
	completed += !err;
}

static void suspect(void *arg, u32 replica, const char *text)
{
	told++;
	snprintf(message, sizeof(message), "%s", text);
}

static void start(bool read_only)
{
	fake_init(&fk, false, PBFT_MAC_DEFAULT);
	fk.cluster.cfg.read_only = read_only;
	fk.cluster.cfg.l = 128;
	fk.cluster.cfg.t_base = NSEC_PER_SEC;
	fk.cluster.cfg.t_max = 60 * NSEC_PER_SEC;
	if (pbft_client_open(&client, &fk.cluster, FAKE_CLIENT, fk.client_private))
		abort();
	pbft_client_on_suspicion(client, suspect, NULL);
	/* The scripted replicas answer only HELLOs. */
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].lose_datagrams = U32_MAX;
	told = 0;
}

static void finish(void)
{
	pbft_client_close(client);
	fake_exit(&fk);
}

static void transmit(void)
{
	pbft_client_poll(client, 0);
	while (client->session.held) {
		fake_serve(&fk);
		pbft_client_poll(client, 0);
	}
}

static struct operation write_op(void)
{
	if (pbft_client_submit(client, "w", 1, 0, done, NULL))
		abort();
	transmit();
	return (struct operation){ PBFT_REPLY, client->flow.next_t - 1 - client->flow.t_offset };
}

static struct operation read_op(const void *op, u32 len)
{
	/* Ask all replicas, as the client does now and then. */
	client->flow.read_quorum = 0;
	if (pbft_client_read(client, op, len, 0, done, NULL))
		abort();
	transmit();
	return (struct operation){ PBFT_READ_REPLY, client->flow.last_read };
}

static struct operation mvcc_op(u8 opcode)
{
	return read_op((u8 []){ MVCC_MAGIC, opcode }, 2);
}

static u32 build(u8 *msg, u32 replica, struct operation op, struct answer a)
{
	const u32 full = a.len ?: strlen(a.result), len = a.flags & PBFT_REPLY_DIGEST_ONLY ? 0 : full;
	struct pbft_reply *m = (void *)msg;

	*m = (struct pbft_reply){
		.client = cpu_to_le32(FAKE_CLIENT), .status = a.status, .flags = a.flags,
		.same = cpu_to_le16(a.same), .session = cpu_to_le64(client->session.number),
		.t = cpu_to_le64(op.t), .result_len = cpu_to_le32(len), .full_len = cpu_to_le32(full),
	};
	pbft_result_digest(&m->result_digest, a.status, a.result, full);
	memcpy(m->result, a.result, len);
	m->result[0] ^= a.bad_digest;
	pbft_wire_header(&m->hdr, &fk.wire, op.type, sizeof(*m) + len, replica, a.view, a.seq);
	return sizeof(*m) + len;
}

static void deliver(u32 replica, u8 *msg, u32 len, bool bad_mac)
{
	struct pbft_head head;

	pbft_mac(&fk.r[replica].tx, msg, len, msg + len);
	msg[len] ^= bad_mac;
	if (pbft_wire_check(&fk.wire, msg, len + PBFT_MAC_LEN, &head) != PBFT_OK)
		abort();
	pbft_client_handle(client, msg, &head, fake_now);
}

static void reply(u32 replica, struct operation op, struct answer a)
{
	u8 msg[sizeof(struct pbft_reply) + 256] __aligned(8);

	deliver(replica, msg, build(msg, replica, op, a), a.bad_mac);
}

static void agree(struct operation op, struct answer a)
{
	const u32 before = completed;

	for (u32 i = 0; i < SUSPECT; i++)
		reply(i, op, a);
	if (completed != before + 1)
		abort();
}

static struct pbft_standing standing(u32 replica)
{
	struct pbft_standing s;

	if (pbft_client_standing(client, replica, &s, sizeof(s)))
		abort();
	return s;
}

static u64 others_wrong(void)
{
	return standing(0).wrong + standing(1).wrong + standing(2).wrong;
}

/* ---- the rule ------------------------------------------------------------------------- */

/* The verdict must be the same whether the reply comes before the others' or after them. */
static void check(const char *what, bool wrong, const void *op, u32 len, struct answer agreed,
		  struct answer other)
{
	for (u32 late = 0; late < 2; late++) {
		struct operation o;

		start(true);
		o = op ? read_op(op, len) : write_op();
		if (!late)
			reply(SUSPECT, o, other);
		agree(o, agreed);
		if (late)
			reply(SUSPECT, o, other);
		ok(standing(SUSPECT).wrong == wrong && told == wrong && !others_wrong() &&
		   standing(0).compared == 1, "%s is %s, %s the agreement", what,
		   wrong ? "counted" : "no lie", late ? "after" : "before");
		finish();
	}
}

static void test_writes(void)
{
	const struct answer tentative = { "yes", .flags = PBFT_REPLY_TENTATIVE, .view = 2, .seq = 9 };
	const struct answer final = { "yes", .view = 2, .seq = 9 };

	check("an equal result of a write", false, NULL, 0, final, ANSWER("yes", .seq = 12));
	check("another result of a write", true, NULL, 0, final, ANSWER("no", .seq = 5));
	check("a committed result against tentative ones", true, NULL, 0, tentative, ANSWER("no", .seq = 9));
	check("a tentative result of the same view and batch", true, NULL, 0, tentative,
	      ANSWER("no", .flags = PBFT_REPLY_TENTATIVE, .view = 2, .seq = 9));
	check("a tentative result of an earlier view", false, NULL, 0, final,
	      ANSWER("no", .flags = PBFT_REPLY_TENTATIVE, .view = 1, .seq = 9));
	check("a tentative result of another batch", false, NULL, 0, final,
	      ANSWER("no", .flags = PBFT_REPLY_TENTATIVE, .view = 2, .seq = 8));
	check("another digest", true, NULL, 0, ANSWER(LONG), ANSWER(OTHER, .flags = PBFT_REPLY_DIGEST_ONLY));
	check("a forged result beside the true digest", true, NULL, 0, final,
	      ANSWER("yes", .bad_digest = true));
	check("a long forged result beside the true digest", true, NULL, 0, ANSWER(LONG),
	      ANSWER(LONG, .bad_digest = true));
	check("a reply with a bad MAC", false, NULL, 0, final, ANSWER("no", .bad_mac = true));
	check("an erased result", false, NULL, 0, final, ANSWER("", .status = PBFT_ST_APP_ERROR));
	check("a refusal of an old request", false, NULL, 0, final, ANSWER("", .status = PBFT_ST_STALE));
	check("a missing predecessor", false, NULL, 0, final,
	      ANSWER("", .status = PBFT_ST_OUT_OF_ORDER, .seq = 3));
}

/* A dropped result completes a quorum, so this needs fewer replies than check() sends. */
static void test_dropped(void)
{
	const struct answer dropped = { PBFT_DROPPED_TEXT, .status = PBFT_ST_APP_ERROR };
	struct operation o;

	start(true);
	o = write_op();
	agree(o, ANSWER("yes"));
	reply(SUSPECT, o, dropped);
	o = write_op();
	for (u32 i = 0; i < SUSPECT; i++)
		reply(i, o, dropped);
	reply(SUSPECT, o, ANSWER("yes"));
	ok(!standing(SUSPECT).wrong && !others_wrong(), "neither a dropped result nor a kept one is a lie");
	finish();
}

static void test_reads(void)
{
	const struct answer agreed = { "a", .seq = 10, .same = 3 };

	check("another value in the same state", true, "k", 1, agreed, ANSWER("b", .seq = 10));
	check("another value from a range that overlaps", true, "k", 1, agreed,
	      ANSWER("b", .seq = 15, .same = 5));
	check("an older value", false, "k", 1, agreed, ANSWER("b", .seq = 6, .same = 6));
	check("a newer value", false, "k", 1, agreed, ANSWER("b", .seq = 15, .same = 4));
	check("a refusal to read", false, "k", 1, agreed, ANSWER("", .status = PBFT_ST_ORDER, .seq = 10));
}

static void test_history(void)
{
	static const u8 opcodes[] = { MVCC_OP_PAGE | MVCC_SPARSE, MVCC_OP_VALUE, MVCC_OP_VALUES };
	const struct answer agreed = { LONG, .seq = 10, .same = 10 };

	for (u32 i = 0; i < ARRAY_SIZE(opcodes); i++) {
		const u8 op[] = { MVCC_MAGIC, opcodes[i] };

		check("a forged part of a list", true, op, 2, agreed, ANSWER(OTHER, .seq = 10, .same = 10));
		check("a later compaction", false, op, 2, agreed, ANSWER("\10\1", .seq = 11, .same = 11));
	}
}

static void test_polls(void)
{
	const u8 op[] = { MVCC_MAGIC, MVCC_OP_EVENTS };
	const struct answer events = { LONG, .seq = 10, .same = 10 }, quiet = { "none at 7", .seq = 10 };

	check("a forged event", true, op, 2, events, ANSWER(OTHER, .seq = 10, .same = 10));
	check("a withheld event", true, op, 2, events, quiet);
	check("an invented event", true, op, 2, quiet, events);
	check("a poll that has timed out before the event", false, op, 2, events, ANSWER("none", .seq = 9));
	check("a further event", false, op, 2, events, ANSWER(OTHER, .seq = 11, .same = 11));
	check("a poll that has arrived later", false, op, 2, quiet, ANSWER("none at 8", .seq = 10));
	check("a withheld entry of a service", true, PBFT_FOLLOW_MAGIC, 8, events, quiet);
}

static void test_status(void)
{
	const u8 op[] = { MVCC_MAGIC, MVCC_OP_WATCH }, many[] = { MVCC_MAGIC, MVCC_OP_MANY, 1, 0, 0, 0,
								  PBFT_MVCC_STATUS };
	const struct answer agreed = { "..revisioncompacts..size..resuming0start at", .seq = 10 };
	const struct answer larger = { "..revisioncompacts..SIZE..resuming1start at", .seq = 10 };

	check("the size that a tentative batch has left", false, op, 2, agreed, larger);
	check("such a size among several results", false, many, sizeof(many), agreed, larger);
	check("a watch that is told to start later", true, op, 2, agreed,
	      ANSWER("..revisioncompacts..size..resuming0start AT", .seq = 10));
}

static void test_packed(void)
{
	const char op[] = PBFT_PACKED_MAGIC "\0\2\1\0k\1\0l";
	const char with_value[] = PBFT_PACKED_MAGIC "\0\2\1\0k\2\0\10\24";	/* MVCC_OP_VALUE */
	const struct answer both = { "\0\1\1\0a\0\1\1\0b", .len = 10, .seq = 10 };
	const struct answer first = { "\0\1\1\0a\x80\1\0\0", .len = 9, .seq = 10 };

	check("one forged result of several", true, op, sizeof(op) - 1, both,
	      ANSWER("\0\1\1\0a\0\1\1\0c", .len = 10, .seq = 10));
	check("one of another length", true, op, sizeof(op) - 1, both,
	      ANSWER("\0\1\1\0a\0\1\2\0cc", .len = 11, .seq = 10));
	check("a result that includes a value of a list", false, with_value, sizeof(with_value) - 1, both,
	      ANSWER("\0\1\1\0a\0\1\1\0c", .len = 10, .seq = 10));
	check("a result that leaves an operation out", false, op, sizeof(op) - 1, both, first);
	check("one that leaves out fewer than the others", false, op, sizeof(op) - 1, first, both);
}

/* ---- what a liar might try ---------------------------------------------------------------- */

static void test_second_thoughts(void)
{
	struct operation o;

	start(true);
	o = write_op();
	reply(SUSPECT, o, ANSWER("no"));
	reply(SUSPECT, o, ANSWER("yes"));
	reply(0, o, ANSWER("yes"));
	reply(1, o, ANSWER("yes"));
	ok(standing(SUSPECT).wrong == 1, "a lie counts although the truth has followed it");
	o = write_op();
	agree(o, ANSWER("yes"));
	reply(SUSPECT, o, ANSWER("yes"));
	reply(SUSPECT, o, ANSWER("no"));
	reply(SUSPECT, o, ANSWER("no"));
	ok(standing(SUSPECT).wrong == 2 && standing(SUSPECT).compared == 2,
	   "a lie after the truth counts too, and once for each operation");
	finish();
}

static void test_late_fragment(void)
{
	u8 msg[sizeof(struct pbft_reply) + 4096] __aligned(8), fragment[PBFT_MTU_DEFAULT] __aligned(8);
	static const char forged[3000] = "forged";
	struct operation o;
	u32 len;

	start(true);
	o = read_op("k", 1);
	agree(o, ANSWER("a", .seq = 10));
	len = build(msg, SUSPECT, o, ANSWER(forged, .len = sizeof(forged), .seq = 10)) + PBFT_MAC_LEN;
	len = pbft_frag_build(fragment, fk.cluster.mtu, &fk.wire, SUSPECT, msg, len, pbft_frag_id(msg, len), 0);
	deliver(SUSPECT, fragment, len, false);
	ok(standing(SUSPECT).wrong == 1, "the first fragment of a late lie suffices");
	finish();
}

static void test_far_behind(void)
{
	struct operation o[3000];

	start(true);
	for (u32 i = 0; i < ARRAY_SIZE(o); i++) {
		o[i] = i % 2 ? write_op() : read_op("k", 1);
		agree(o[i], ANSWER("a", .seq = 10));
	}
	for (u32 i = 0; i < ARRAY_SIZE(o); i++)
		reply(SUSPECT, o[i], ANSWER(i % 3 ? "a" : "b", .seq = 10));
	ok(standing(SUSPECT).compared == 3000 && standing(SUSPECT).wrong == 1000,
	   "every lie counts, also if thousands of operations have completed since");
	ok(told == 1 && strstr(message, "replica 3 (127.0.0.1) contradicted"), "the program is told once: %s",
	   message);
	fake_now += 60 * NSEC_PER_SEC;
	o[0] = write_op();
	agree(o[0], ANSWER("a"));
	reply(SUSPECT, o[0], ANSWER("b"));
	ok(told == 2 && strstr(message, "1001 of 3001"), "and again after a minute, with the count");
	finish();
}

enum hiding { OLD_BATCH, TENTATIVE, TOO_LATE, NO_EVENTS, DEAD };

/* One round, in which the liar is truthful in another kind of operation, unless it is dead. */
static void hide(enum hiding how)
{
	const struct answer truth = { LONG, .seq = 10 };
	struct operation o = how == OLD_BATCH ? write_op() : read_op("k", 1);

	agree(o, truth);
	if (how != DEAD)
		reply(SUSPECT, o, truth);
	o = how == OLD_BATCH ? read_op("k", 1) : how >= NO_EVENTS ? mvcc_op(MVCC_OP_EVENTS) : write_op();
	agree(o, truth);
	if (how == OLD_BATCH || how == TENTATIVE)
		reply(SUSPECT, o, ANSWER("b", .flags = PBFT_REPLY_TENTATIVE, .seq = 1));
	if (how == TOO_LATE && o.t > 20)
		reply(SUSPECT, (struct operation){ o.type, o.t - 20 }, ANSWER("b"));
	fake_now += NSEC_PER_SEC;
}

static void test_hiding(enum hiding how, const char *what)
{
	struct operation o;
	bool early;

	start(true);
	for (u32 i = 0; i < 55; i++)
		hide(how);
	early = standing(SUSPECT).incomparable || told;
	for (u32 i = 0; i < 40; i++)
		hide(how);
	ok(!early && !standing(SUSPECT).wrong && !standing(0).incomparable &&
	   standing(SUSPECT).incomparable == (how != DEAD) && told == (how != DEAD), "a replica that %s", what);
	if (how == OLD_BATCH) {
		ok(strstr(message, "replica 3 (127.0.0.1) cannot be checked"), "%s", message);
		o = read_op("k", 1);
		agree(o, ANSWER("a"));
		reply(SUSPECT, o, ANSWER("a"));
		ok(!standing(SUSPECT).incomparable, "one comparable reply ends that");
	}
	finish();
}

/* While a replica fetches a state, it refuses every READ, and it is so busy that it loses some. */
static void test_fetching(void)
{
	start(true);
	for (u32 i = 0; i < 200; i++) {
		const struct operation o = mvcc_op(MVCC_OP_EVENTS);

		agree(o, ANSWER(LONG, .seq = 10));
		if (i % 3)
			reply(SUSPECT, o, ANSWER("", .status = PBFT_ST_ORDER));
		fake_now += NSEC_PER_SEC;
	}
	ok(!standing(SUSPECT).incomparable && !told, "a replica that refuses some polls and loses the others is not reported");
	finish();
}

enum selective {
	QUIET_KEY, BUSY_KEY, FUTURE_KEY, SOME_WRITES, REFUSES_READS, IGNORES_READS,
	LAGS_AT_TIMES, ONE_BEHIND, ONE_AHEAD, RESTARTED, VIEW_CHANGES,
};

/* The batch that replica 3 names for its differing value, when the others name @seq. */
static u64 excuse(enum selective how, u64 seq)
{
	if (how == QUIET_KEY || how == ONE_AHEAD)
		return seq + 1;
	return how == FUTURE_KEY ? seq + 1000 : how == ONE_BEHIND ? seq - 1 : 1;
}

/* One round, in which replica 3 is truthful in a write, and mostly in the read of another key too. */
static void selective_round(enum selective how, u32 round)
{
	const bool writes = how == SOME_WRITES || how == VIEW_CHANGES;
	const bool refuses = how == REFUSES_READS || how == RESTARTED;
	const char value[] = { 'a' + (how == QUIET_KEY ? 0 : round % 26), 0 };
	const struct answer truth = {
		value, .view = how == VIEW_CHANGES ? round / 10 : 0,
		.seq = 10 + round * (how == RESTARTED ? 1 : 20),
	};
	struct operation o = write_op();

	agree(o, truth);
	reply(SUSPECT, o, truth);
	if (!refuses && how != IGNORES_READS) {
		o = read_op("the other key", 13);
		agree(o, truth);
		reply(SUSPECT, o, truth);
	}
	fake_now += NSEC_PER_SEC;
	o = writes ? write_op() : read_op("the first key", 13);
	agree(o, truth);
	if (refuses)
		reply(SUSPECT, o, ANSWER("", .status = PBFT_ST_ORDER));
	else if (how == LAGS_AT_TIMES && round % 30 == 29)
		reply(SUSPECT, o, truth);
	else if (how != IGNORES_READS)
		reply(SUSPECT, o, ANSWER("B", .flags = PBFT_REPLY_TENTATIVE, .seq = excuse(how, truth.seq)));
}

static void test_selective(enum selective how, bool reported, const char *what)
{
	start(true);
	for (u32 round = 0; round < 100; round++)
		selective_round(how, round);
	ok(!standing(SUSPECT).wrong && standing(SUSPECT).incomparable == reported && told == reported,
	   "a replica that %s", what);
	finish();
}

static void test_episodes(void)
{
	start(true);
	for (u32 episode = 0; episode < 3; episode++) {
		for (u32 i = 0; i < 40; i++) {
			const struct operation o = read_op("k", 1);

			agree(o, ANSWER("a", .seq = 10));
			reply(SUSPECT, o, ANSWER("b", .seq = 1));
		}
		fake_now += 50 * NSEC_PER_SEC;
	}
	ok(!standing(SUSPECT).incomparable && !told, "a replica that lags in three brief episodes is not reported");
	finish();
}

static void test_majority(void)
{
	struct operation o;

	start(false);
	o = write_op();
	reply(0, o, ANSWER("yes"));
	reply(1, o, ANSWER("yes"));
	reply(SUSPECT, o, ANSWER("no"));
	reply(2, o, ANSWER("yes", .bad_mac = true));
	ok(!standing(SUSPECT).wrong, "two replies of four are held against nobody");
	reply(2, o, ANSWER("yes"));
	ok(standing(SUSPECT).wrong == 1, "three are");
	finish();
}

static void test_interface(void)
{
	struct pbft_standing s;
	struct operation o;
	u8 key[32];

	start(true);
	o = write_op();
	ok(pbft_client_await_replies(client, 0) == -EBUSY, "late replies are not awaited during an operation");
	agree(o, ANSWER("yes"));
	reply(SUSPECT, o, ANSWER("no"));
	ok(!pbft_client_await_replies(client, U64_MAX), "nothing is awaited once all have answered");
	ok(pbft_client_standing(client, FAKE_N, &s, sizeof(s)) == -ENOENT, "there are four replicas");

	/* In the next epoch the liar has the id 1, and a new replica has its old one. */
	memcpy(fk.cluster.replicas[1].public_key, fk.r[SUSPECT].public_key, sizeof(key));
	pbft_genkey(key);
	pbft_pubkey(fk.cluster.replicas[SUSPECT].public_key, key);
	pbft_client_follow(client, fk.client_private);
	ok(standing(1).wrong == 1 && !standing(SUSPECT).compared && standing(0).compared == 1,
	   "the counts follow a replica to its new id");
	finish();
}

int main(void)
{
	fake_now = NSEC_PER_SEC;
	test_writes();
	test_dropped();
	test_reads();
	test_history();
	test_polls();
	test_status();
	test_packed();
	test_second_thoughts();
	test_late_fragment();
	test_far_behind();
	test_hiding(OLD_BATCH, "always names an old batch is reported after TimeoutMax");
	test_hiding(TENTATIVE, "always names a batch that was undone is reported");
	test_hiding(TOO_LATE, "always lies too late is reported");
	test_hiding(NO_EVENTS, "never answers a watch is reported");
	test_hiding(DEAD, "is dead is not");
	test_fetching();
	test_selective(QUIET_KEY, true, "differs only about one key, which does not change, is reported");
	test_selective(BUSY_KEY, true, "names an old batch only for one key is reported");
	test_selective(FUTURE_KEY, true, "names a future batch only for one key is reported");
	test_selective(SOME_WRITES, true, "keeps naming undone batches within one view is reported");
	test_selective(REFUSES_READS, true, "answers writes and refuses all reads is reported");
	test_selective(IGNORES_READS, true, "answers writes and no read is reported");
	test_selective(LAGS_AT_TIMES, false, "has the key's value now and then is not");
	test_selective(ONE_BEHIND, false, "is always one batch behind for a changing key is not");
	test_selective(ONE_AHEAD, false, "is always one batch ahead for a changing key is not");
	test_selective(RESTARTED, false, "refuses reads for a window of batches is not");
	test_selective(VIEW_CHANGES, false, "has results undone at each change of the view is not");
	test_episodes();
	test_majority();
	test_interface();
	return done_testing();
}
