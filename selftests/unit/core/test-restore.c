// SPDX-License-Identifier: GPL-2.0
/*
 * Tests replaying journal records. A core that replays them must have the same votes as the one
 * that wrote them, also if they are repeated or compacted. Impossible records must be rejected, and
 * an allocation failure must be an error rather than a silent gap.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/journal/record.h"
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"
#include "../tapes.h"

static struct peers p;

static bool same(const struct pbft_record *a, const struct pbft_record *b)
{
	return a->code == b->code && a->view == b->view && a->head.seq == b->head.seq &&
	       a->head.time == b->head.time &&
	       pbft_digest_eq(&a->head.chain, &b->head.chain) &&
	       pbft_digest_eq(&a->digest, &b->digest) && !a->buf == !b->buf &&
	       (!a->buf || (a->buf->len == b->buf->len &&
			    !memcmp(a->buf->data, b->buf->data, a->buf->len)));
}

static bool tapes_equal(const struct tape *a, const struct tape *b)
{
	u32 i;

	for (i = 0; i < min(a->count, b->count); i++)
		if (!same(&a->rec[i], &b->rec[i]))
			break;
	if (i < a->count || i < b->count)
		diag("%u and %u records, unlike from %u on", a->count, b->count, i);
	return a->count == b->count && i == a->count;
}

/* ---- restoring votes --------------------------------------------------------------- */

static u32 count_of(const struct tape *t, u8 code)
{
	u32 i, n = 0;

	for (i = 0; i < t->count; i++)
		n += t->rec[i].code == code;
	return n;
}

/*
 * Restart the core, and replay the journal records in @t, followed by @again unless it is NULL.
 * Return true if the core's durable state then equals @want, and its view and stable checkpoint
 * match @st.
 */
static bool resumes(const struct tape *t, const struct tape *again, const struct tape *want,
		    const struct pbft_status *st)
{
	struct pbft_status now;
	struct tape got;
	bool good;

	tape_restart(&p);
	good = !tape_replay(&p, t, t->count) && (!again || !tape_replay(&p, again, again->count));
	now = peers_status(&p);
	good &= now.view == st->view && now.pending == st->pending && now.h == st->h;
	pbft_restored(p.core, p.now);
	good &= pbft_knows_own_votes(p.core);
	tape_drop_outputs(&p);
	got = tape_votes(&p);
	good &= tapes_equal(&got, want);
	tape_end(&got);
	return good;
}

static void test_restored_votes(bool leave)
{
	const char *where = leave ? "between views" : "in a view";
	struct tape t = tape_sample_history(&p, leave), want = tape_votes(&p);
	struct pbft_status st = peers_status(&p);

	ok(st.view == 1u + leave && st.pending == leave && st.h == 4 &&
	   count_of(&t, PBFT_REC_PRE_PREPARED) == 3 && count_of(&t, PBFT_REC_PREPARED) == 1 &&
	   count_of(&t, PBFT_REC_STABLE) == 1 && count_of(&t, PBFT_REC_BASE) == 0 &&
	   count_of(&t, PBFT_REC_NEW_VIEW) == 1 &&
	   count_of(&t, PBFT_REC_VIEW_CHANGE) == 1u + leave,
	   "a run writes the expected %u records, ending %s", t.count,
	   where);
	ok(resumes(&t, NULL, &want, &st), "a core that replays the records has the same votes");
	ok(resumes(&want, NULL, &want, &st),
	   "a core that replays the compacted records has the same votes");
	ok(resumes(&t, &want, &want, &st),
	   "a core that replays both the old and the compacted records has the same votes");
	tape_end(&want);
	tape_stop(&p, &t);
}

/*
 * Views 1 to 3 propose the batches a, b and a at one sequence number. A compaction must write b
 * before a, because a was proposed last.
 */
static void test_order(void)
{
	struct peers_batch a = peers_one(1, 1), b = peers_one(1, 2);
	struct pbft_digest da = peers_batch_digest(&a), db = peers_batch_digest(&b);
	struct tape t, again;
	u32 i, at = 0;

	peers_start(&p, true);
	for (i = 1; i <= 3; i++) {
		peers_enter(&p, i, 0, 0);
		peers_batch(&p, PBFT_PRE_PREPARE, i, i, i == 2 ? &b : &a, true);
	}
	t = tape_votes(&p);
	while (at < t.count && t.rec[at].code != PBFT_REC_PRE_PREPARED)
		at++;
	ok(count_of(&t, PBFT_REC_PRE_PREPARED) == 2 && t.rec[at].view == 2 &&
	   pbft_digest_eq(&t.rec[at].digest, &db) && t.rec[at + 1].view == 3 &&
	   pbft_digest_eq(&t.rec[at + 1].digest, &da),
	   "of two batches at one number the later one is replayed last");
	tape_restart(&p);
	ok(!tape_replay(&p, &t, t.count), "a core accepts the compacted records");
	pbft_restored(p.core, p.now);
	tape_drop_outputs(&p);
	again = tape_votes(&p);
	ok(tapes_equal(&t, &again), "a restored core compacts to the same records");
	tape_end(&again);
	tape_stop(&p, &t);
}

/*
 * After a restart, the core must not vote for another batch where it has already voted in this
 * view, but must vote at the next sequence number.
 */
static void test_votes(void)
{
	struct peers_batch other = peers_one(6, 9), next = peers_one(7, 4);
	struct tape t = tape_sample_history(&p, false);

	tape_restart(&p);
	tape_replay(&p, &t, t.count);
	pbft_restored(p.core, p.now);
	p.keep = false;
	peers_drain(&p);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &next, true);
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 1, 0, 0);
	ok(!p.sent[PBFT_PREPARE] && peers_status(&p).asking,
	   "a restarted replica does not vote when only one peer has answered its query");
	peers_heard(&p, 2, 1, 1);
	ok(!peers_status(&p).asking,
	   "the rollback check ends when a quorum has seen no missing record");
	peers_forget(&p);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &other, true);
	ok(!p.sent[PBFT_PREPARE] && !p.out[PBFT_OUT_PERSIST],
	   "a restarted replica does not vote for a batch that conflicts with its old vote");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &next, true);
	ok(p.sent[PBFT_PREPARE] == 1, "a restarted replica votes at the next sequence number");
	tape_stop(&p, &t);
}

static void test_forgot(void)
{
	struct pbft_record forgot = { .code = PBFT_REC_FORGOT };
	struct pbft_record knows_votes = { .code = PBFT_REC_REMEMBERS };
	struct tape t = tape_sample_history(&p, false);

	tape_restart(&p);
	ok(!tape_replay(&p, &t, t.count) && !pbft_restore(p.core, &forgot),
	   "a core accepts a journal that ends with a FORGOT record");
	pbft_restored(p.core, p.now);
	ok(!pbft_knows_own_votes(p.core) && peers_status(&p).mute,
	   "a core that has lost its votes does not vote");
	ok(pbft_restore(p.core, &knows_votes) == -EBADMSG,
	   "a core rejects further records after the replay has ended");
	tape_restart(&p);
	pbft_restore(p.core, &forgot);
	pbft_restore(p.core, &knows_votes);
	pbft_restored(p.core, p.now);
	ok(pbft_knows_own_votes(p.core),
	   "a REMEMBERS record after a FORGOT record restores the right to vote");
	tape_stop(&p, &t);
}

/* ---- wrong states, pending view changes and obsolete records ----------------------- */

static struct pbft_record claim(u8 code, u64 seq, char app)
{
	struct pbft_record r = {
		.code = code, .again = true, .head.seq = seq, .digest = peers_digest(app),
	};

	return r;
}

/*
 * The core's checkpoint 4 differed from the stable one. After a restart it must fetch the state,
 * unless the journal shows that the repair was @done before the crash.
 */
static void test_repair(bool done)
{
	struct pbft_record r[] = { claim(PBFT_REC_CHECKPOINT, 4, 'm'),
				   claim(PBFT_REC_STABLE, 4, 't'),
				   claim(PBFT_REC_CHECKPOINT, 4, 't') };
	struct pbft_log_head head = { .seq = 6 };
	u32 i;

	peers_start(&p, true);
	tape_restart(&p);
	for (i = 0; i < 2u + done; i++)
		pbft_restore(p.core, &r[i]);
	pbft_restored(p.core, p.now);
	ok(!pbft_bind(p.core, p.now, &head) && peers_status(&p).fetching == !done,
	   done ? "a state that was repaired is not fetched again" :
		  "a wrong state is still to be replaced after a restart");
	peers_stop(&p);
}

/* Replaying a checkpoint below the low water mark must not end the repair of a diverged state. */
static void test_repair_old_checkpoint(void)
{
	struct pbft_record r[] = { claim(PBFT_REC_CHECKPOINT, 4, 'm'),
				   claim(PBFT_REC_STABLE, 4, 't'),
				   claim(PBFT_REC_CHECKPOINT, 2, 't') };
	struct pbft_log_head head = { .seq = 6 };
	int err = 0;

	peers_start(&p, true);
	tape_restart(&p);
	for (u32 i = 0; i < ARRAY_SIZE(r) && !err; i++)
		err = pbft_restore(p.core, &r[i]);
	pbft_restored(p.core, p.now);
	ok(!err && !pbft_bind(p.core, p.now, &head) && peers_status(&p).fetching,
	   "a replayed checkpoint below h does not end the repair of a wrong state");
	peers_stop(&p);
}

/*
 * The core's checkpoint 4 differed from the stable one, and the journal is compacted before a
 * crash. The restarted core must still fetch the state. With @raised, a NEW-VIEW has advanced h to
 * a later checkpoint for which the core has no proof.
 */
static void test_repair_compacted(bool raised)
{
	struct pbft_record r[] = { claim(PBFT_REC_CHECKPOINT, 4, 'm'),
				   claim(PBFT_REC_STABLE, 4, 't'),
				   claim(PBFT_REC_RAISED, 6, 0) };
	struct pbft_log_head head = { .seq = 6 };
	struct tape compacted;
	u32 i, times;

	for (times = 1; times <= 2; times++) {
		peers_start(&p, true);
		p.keep = true;
		tape_restart(&p);
		for (i = 0; i < 2u + raised; i++)
			pbft_restore(p.core, &r[i]);
		pbft_restored(p.core, p.now);
		tape_drop_outputs(&p);
		compacted = tape_votes(&p);
		tape_restart(&p);
		/*
		 * In the second pass, first replay the records from before the compaction, as
		 * happens after a crash during a compaction.
		 */
		for (i = 0; i < 2u + raised && times == 2; i++)
			pbft_restore(p.core, &r[i]);
		tape_replay(&p, &compacted, compacted.count);
		pbft_restored(p.core, p.now);
		tape_drop_outputs(&p);
		ok(!pbft_bind(p.core, p.now, &head) && peers_status(&p).fetching,
		   "a compacted journal records that the state is wrong%s, replayed %u times",
		   raised ? ", below h" : "", times);
		tape_stop(&p, &compacted);
	}
}

static void view_change(u32 from, u64 view)
{
	static const u8 body[sizeof(struct pbft_view_change) - sizeof(struct pbft_hdr)];

	peers_send(&p, PBFT_VIEW_CHANGE, from, view, 0, body, sizeof(body));
}

/*
 * The core restarts while it waits for view 2. Replica 3's VIEW-CHANGE for view 3 then arrives
 * before its VIEW-CHANGE for view 2. The core must still acknowledge the message for view 2,
 * because the NEW-VIEW may refer to it.
 */
static void test_endorses(void)
{
	struct tape t = {};

	peers_start(&p, true);
	p.keep = true;
	view_change(1, 2);
	view_change(3, 2);
	tape_run(&p, &t);
	tape_restart(&p);
	tape_replay(&p, &t, t.count);
	pbft_restored(p.core, p.now);
	p.keep = false;
	peers_drain(&p);
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	peers_forget(&p);
	view_change(3, 3);
	view_change(3, 2);
	ok(peers_status(&p).view == 2 && peers_status(&p).pending &&
	   p.sent[PBFT_VIEW_CHANGE_ACK] == 1,
	   "after a restart a VIEW-CHANGE is acknowledged that comes behind a later one");
	tape_stop(&p, &t);
}

/* Records at or below the stable checkpoint are obsolete, so replaying them must change nothing. */
static void test_behind(void)
{
	static const u8 codes[] = { PBFT_REC_PRE_PREPARED, PBFT_REC_PREPARED,
				    PBFT_REC_CHECKPOINT, PBFT_REC_BASE, PBFT_REC_STABLE,
				    PBFT_REC_RAISED };
	struct tape t = tape_sample_history(&p, false), want = tape_votes(&p), got;
	u32 i, taken = 0;

	tape_restart(&p);
	tape_replay(&p, &t, t.count);
	for (i = 0; i < ARRAY_SIZE(codes); i++) {
		struct pbft_record r = claim(codes[i], 2, 'x');

		taken += !pbft_restore(p.core, &r);
	}
	pbft_restored(p.core, p.now);
	tape_drop_outputs(&p);
	got = tape_votes(&p);
	ok(taken == i && tapes_equal(&got, &want),
	   "records below the stable checkpoint are accepted and change nothing");
	tape_end(&got);
	tape_end(&want);
	tape_stop(&p, &t);
}

/* ---- invalid records that replay must reject --------------------------------------- */

static struct pbft_hdr *hdr_of(struct pbft_record *r)
{
	return (void *)r->buf->data;
}

static void no_message(struct pbft_record *r)
{
	pbft_buf_put(r->buf);
	r->buf = NULL;
}

static void half_header(struct pbft_record *r)
{
	r->buf->len = sizeof(struct pbft_hdr) / 2;
}

static void long_message(struct pbft_record *r)
{
	hdr_of(r)->length = cpu_to_le32(r->buf->len + 8);
}

static void huge_message(struct pbft_record *r)
{
	hdr_of(r)->length = cpu_to_le32(U32_MAX);
}

static void short_message(struct pbft_record *r)
{
	hdr_of(r)->length = cpu_to_le32(sizeof(struct pbft_hdr));
}

static void no_room(struct pbft_record *r)
{
	r->buf->cap = le32_to_cpu(hdr_of(r)->length) + PBFT_MAC_LEN - 1;
}

static void other_type(struct pbft_record *r)
{
	hdr_of(r)->type = PBFT_COMMIT;
}

static void other_cluster(struct pbft_record *r)
{
	hdr_of(r)->cluster++;
}

static void other_sender(struct pbft_record *r)
{
	hdr_of(r)->sender = cpu_to_le32(2);
}

static void other_view(struct pbft_record *r)
{
	r->view++;
}

static void other_seq(struct pbft_record *r)
{
	r->head.seq++;
}

static void other_digest(struct pbft_record *r)
{
	r->digest.b[0] ^= 1;
}

static void far_seq(struct pbft_record *r)
{
	r->head.seq = 100;
}

static void huge_seq(struct pbft_record *r)
{
	r->head.seq = ~1ull;
}

static void huge_view(struct pbft_record *r)
{
	r->view = 1ull << 63;
}

static void unknown(struct pbft_record *r)
{
	r->code = PBFT_REC_MAX;
}

/* Move the record to view 0, which the core has already left. */
static void past_view(struct pbft_record *r)
{
	r->view = 0;
	hdr_of(r)->view = 0;
	hdr_of(r)->sender = 0;
}

/* Remove one VIEW-CHANGE from the NEW-VIEW, so that it lists less than a quorum. */
static void few_members(struct pbft_record *r)
{
	struct pbft_new_view *m = (void *)r->buf->data;

	m->v_count = cpu_to_le32(le32_to_cpu(m->v_count) - 1);
	m->hdr.length = cpu_to_le32(le32_to_cpu(m->hdr.length) - sizeof(struct pbft_nv_v));
	r->buf->len -= sizeof(struct pbft_nv_v);
}

struct bad {
	u8 code;	/* the last record of this type is the one to corrupt */
	void (*change)(struct pbft_record *r);
	const char *what;
};

#define BAD(code, change) { PBFT_REC_##code, change, #code ": " #change }

static const struct bad bad[] = {
	BAD(PRE_PREPARED, no_message), BAD(PRE_PREPARED, half_header),
	BAD(PRE_PREPARED, long_message), BAD(PRE_PREPARED, huge_message),
	BAD(PRE_PREPARED, short_message), BAD(PRE_PREPARED, no_room),
	BAD(PRE_PREPARED, other_type), BAD(PRE_PREPARED, other_cluster),
	BAD(PRE_PREPARED, other_seq), BAD(PRE_PREPARED, other_digest),
	BAD(PRE_PREPARED, far_seq), BAD(PRE_PREPARED, unknown),
	BAD(PREPARED, other_seq), BAD(PREPARED, other_digest), BAD(PREPARED, far_seq),
	BAD(VIEW_CHANGE, half_header), BAD(VIEW_CHANGE, long_message),
	BAD(VIEW_CHANGE, huge_message), BAD(VIEW_CHANGE, short_message),
	BAD(VIEW_CHANGE, no_room), BAD(VIEW_CHANGE, other_type),
	BAD(VIEW_CHANGE, other_cluster), BAD(VIEW_CHANGE, other_sender),
	BAD(VIEW_CHANGE, other_view), BAD(VIEW_CHANGE, huge_view),
	BAD(VIEW_CHANGE, past_view),
	BAD(NEW_VIEW, no_message), BAD(NEW_VIEW, half_header), BAD(NEW_VIEW, long_message),
	BAD(NEW_VIEW, huge_message), BAD(NEW_VIEW, short_message), BAD(NEW_VIEW, no_room),
	BAD(NEW_VIEW, other_type), BAD(NEW_VIEW, other_cluster), BAD(NEW_VIEW, other_sender),
	BAD(NEW_VIEW, other_view), BAD(NEW_VIEW, past_view), BAD(NEW_VIEW, few_members),
	BAD(STABLE, other_seq), BAD(STABLE, huge_seq),
	BAD(CHECKPOINT, other_seq), BAD(CHECKPOINT, huge_seq),
};

/* Return a deep copy of a record, with the same capacity. */
static struct pbft_record copy(const struct pbft_record *r)
{
	struct pbft_record new = *r;

	if (!r->buf)
		return new;
	new.buf = pbft_buf_alloc(r->buf->cap);
	if (!new.buf)
		abort();
	new.buf->len = r->buf->len;
	memcpy(new.buf->data, r->buf->data, r->buf->cap);
	return new;
}

static int last_of(const struct tape *t, u8 code)
{
	int i = t->count;

	while (i-- && t->rec[i].code != code)
		;
	return i;
}

static bool refused(const struct tape *t, const struct bad *b)
{
	int at = last_of(t, b->code), err;
	struct pbft_record r = copy(&t->rec[at]);
	u32 cap = r.buf ? r.buf->cap : 0;

	b->change(&r);
	tape_restart(&p);
	err = tape_replay(&p, t, at);
	if (err) {
		diag("%s: %d of what comes before it", b->what, err);
	} else {
		err = pbft_restore(p.core, &r);
		if (err != -EBADMSG)
			diag("%s: %d", b->what, err);
	}
	if (r.buf)
		r.buf->cap = cap;
	pbft_buf_put(r.buf);
	return err == -EBADMSG;
}

static void test_refusals(void)
{
	struct tape t = tape_sample_history(&p, true);
	u32 i, count = 0;

	for (i = 0; i < ARRAY_SIZE(bad); i++)
		count += refused(&t, &bad[i]);
	ok(count == ARRAY_SIZE(bad), "%u of %zu impossible records are refused",
	   count, ARRAY_SIZE(bad));
	tape_stop(&p, &t);
}

/*
 * Replaying a NEW-VIEW record must enter its view exactly once, even if the record is repeated or
 * no VIEW-CHANGE record precedes it.
 */
static void test_twice(void)
{
	struct tape t = tape_sample_history(&p, false);
	int at = last_of(&t, PBFT_REC_NEW_VIEW);

	tape_restart(&p);
	ok(!tape_replay(&p, &t, at) && peers_status(&p).view == 1 && peers_status(&p).pending,
	   "replaying a VIEW-CHANGE record leaves the view pending");
	ok(!pbft_restore(p.core, &t.rec[at]) && !peers_status(&p).pending,
	   "replaying a NEW-VIEW record enters the view");
	ok(!pbft_restore(p.core, &t.rec[at]) && peers_status(&p).view == 1 &&
	   !peers_status(&p).pending && pbft_counters_get(p.core)->new_views == 1,
	   "replaying a NEW-VIEW record twice enters the view only once");
	tape_restart(&p);
	ok(!pbft_restore(p.core, &t.rec[at]) && peers_status(&p).view == 1 &&
	   !peers_status(&p).pending,
	   "a NEW-VIEW record enters its view without a preceding VIEW-CHANGE record");
	tape_stop(&p, &t);
}

/* ---- allocation failures and invalid input ---------------------------------------------- */

static void test_memory(void)
{
	struct tape t = tape_sample_history(&p, true);
	u32 nth, failed = 0, other = 0;
	int err;

	for (nth = 1; nth < 100; nth++) {
		tape_restart(&p);
		alloc_fail(nth);
		err = tape_replay(&p, &t, t.count);
		if (!alloc_failed())
			break;
		failed += err == -ENOMEM;
		other += err != -ENOMEM;
	}
	alloc_fail(0);
	ok(failed && !other && !err,
	   "replay returns ENOMEM for a failure at each of %u allocations",
	   failed);
	tape_stop(&p, &t);
}

static u64 random_from(u64 *seed)
{
	*seed = *seed * 6364136223846793005ull + 1442695040888963407ull;
	return *seed >> 33;
}

/* Change one byte of an encoded record. Return: true if it can still be decoded. */
static bool garble(struct pbft_record *r, u64 *seed)
{
	struct pbft_out out = { .code = r->code, .view = r->view, .head = r->head,
				.digest = r->digest, .buf = r->buf };
	u32 size = pbft_record_size(&p.id, &out);
	u8 *data = malloc(size);
	int err;

	pbft_record_put(data, &p.id, p.cfg.self, &out);
	data[random_from(seed) % size] ^= 1 + random_from(seed) % 255;
	err = pbft_record_get(&p.id, data, size, r);
	free(data);
	return err >= 0;
}

static void test_garbled(u64 seed)
{
	struct tape t = tape_sample_history(&p, true);
	u32 i, taken = 0, refusals = 0, unexpected = 0;

	for (i = 0; i < 3000; i++) {
		u32 at = random_from(&seed) % t.count;
		struct pbft_record r = t.rec[at];
		int err;

		if (!garble(&r, &seed))
			continue;
		tape_restart(&p);
		tape_replay(&p, &t, at);
		err = pbft_restore(p.core, &r);
		pbft_buf_put(r.buf);
		taken += !err;
		/* pbft_restore() also returns -ENOMEM for a batch whose digest is wrong. */
		refusals += err == -EBADMSG || err == -ENOMEM;
		unexpected += err && err != -EBADMSG && err != -ENOMEM;
		if (!err)
			tape_replay(&p, &t, t.count);	/* must not crash; errors are acceptable */
		pbft_restored(p.core, p.now);
		pbft_tick(p.core, p.now + PEERS_MS);
		tape_drop_outputs(&p);
	}
	ok(taken && refusals && !unexpected,
	   "replay survives garbled records: %u accepted, %u rejected", taken, refusals);
	tape_stop(&p, &t);
}

int main(int argc, char **argv)
{
	u64 seed = argc > 1 ? strtoull(argv[1], NULL, 0) : 1;

	diag("seed %llu: unit-restore SEED", (unsigned long long)seed);
	test_restored_votes(false);
	test_restored_votes(true);
	test_order();
	test_votes();
	test_forgot();
	test_repair(false);
	test_repair(true);
	test_repair_old_checkpoint();
	test_repair_compacted(false);
	test_repair_compacted(true);
	test_endorses();
	test_behind();
	test_refusals();
	test_twice();
	test_memory();
	test_garbled(seed);
	return done_testing();
}
