// SPDX-License-Identifier: GPL-2.0
/*
 * A journal compaction appends a copy of all live records, and a crash may cut it short after any
 * record. Replaying the old records and then any prefix of the copy must restore the same state as
 * replaying the old records alone.
 */
#include "../core-peers.h"
#include "../tap.h"
#include "../tapes.h"

static struct peers p;

static bool same_record(const struct pbft_record *a, const struct pbft_record *b)
{
	return a->code == b->code && a->view == b->view &&
	       !memcmp(&a->head, &b->head, sizeof(a->head)) &&
	       pbft_digest_eq(&a->digest, &b->digest);
}

/* Restart from @old and @count records of @copy. Return: the replica's resulting durable state. */
static struct tape restart(const struct tape *old, const struct tape *copy, u32 count)
{
	tape_restart(&p);
	if (tape_replay(&p, old, old->count) || tape_replay(&p, copy, count))
		return (struct tape){};
	pbft_restored(p.core, p.now);
	tape_drop_outputs(&p);
	return tape_votes(&p);
}

/*
 * Return the copy that a compaction writes after a restart from the records @old. A restart turns
 * each EARLY record (votes may be sent before they are durable) into a LOST record (votes may have
 * been lost). So a test that needs a live EARLY record passes it as @early, which is appended both
 * to @old and to the copy.
 */
static struct tape compact(struct tape *old, const struct pbft_record *early)
{
	struct tape copy = restart(old, old, 0);

	if (!early)
		return copy;
	old->rec[old->count++] = *early;
	copy.rec[copy.count] = *early;
	copy.rec[copy.count++].again = true;
	return copy;
}

static void test_prefixes(struct tape *old, const struct pbft_record *early, const char *what)
{
	struct tape copy = compact(old, early), want = restart(old, &copy, 0);
	u32 cut, i, wrong = 0;

	for (cut = 1; cut <= copy.count; cut++) {
		struct tape got = restart(old, &copy, cut);

		for (i = 0; i < got.count && same_record(&got.rec[i], &want.rec[i]); i++)
			;
		wrong += i != want.count || got.count != want.count;
		tape_end(&got);
	}
	ok(want.count > 2 && !wrong,
	   "torn compaction with %s: %u of %u prefixes change the state", what, wrong,
	   copy.count);
	tape_end(&want);
	tape_end(&copy);
	tape_stop(&p, old);
}

static void add(struct tape *t, u8 code, u64 view, u64 seq, u64 time, char digest)
{
	t->rec[t->count++] = (struct pbft_record){
		.code = code, .view = view, .head = { .seq = seq, .time = time },
		.digest = peers_digest(digest),
	};
}

int main(void)
{
	const struct pbft_record early = { .code = PBFT_REC_EARLY, .view = 1, .head.seq = 72 };
	struct tape t;

	t = tape_sample_history(&p, false);
	test_prefixes(&t, NULL, "votes in a view");

	t = tape_sample_history(&p, true);
	test_prefixes(&t, NULL, "a view change");

	t = tape_sample_history(&p, false);
	add(&t, PBFT_REC_LOST, 1, 7, 5, 0);
	test_prefixes(&t, &early, "a LOST and a later EARLY in one view");

	t = tape_sample_history(&p, true);
	add(&t, PBFT_REC_LOST, 0, 70, 1, 0);
	add(&t, PBFT_REC_LOST, 1, 80, 5, 0);
	test_prefixes(&t, NULL, "LOSTs of two views");

	t = tape_sample_history(&p, false);
	add(&t, PBFT_REC_CHECKPOINT, 1, 6, 0, 'm');
	add(&t, PBFT_REC_STABLE, 1, 6, 0, 't');
	test_prefixes(&t, NULL, "a repair of the state");
	return done_testing();
}
