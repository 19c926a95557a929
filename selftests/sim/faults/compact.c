// SPDX-License-Identifier: GPL-2.0
/*
 * Power cuts during the compaction of a journal. A compaction appends a copy of the live state as
 * new records. A power cut may end that copy after any record, so a restart may read the old
 * records and then any prefix of the copy.
 *
 * Invariant 31: no such prefix changes the state that the old records have restored. It is checked
 * at each record that is read, so one cut tests all earlier cuts as well.
 */
#include "../check/checker.h"
#include "internal.h"

/*
 * Would a journal compaction now write a record that depends on a later record? That is rare, so
 * compact_cut() cuts the power more often when it is the case.
 */
static bool has_dependent_records(const struct pbft_core *c)
{
	return c->repairing || c->early.lost_count + !!c->early.to > 1;
}

/* Write the queued journal records, but stop after @count records of a compaction's copy. */
static int write_prefix(struct pbft_durable *d, u64 count)
{
	struct pbft_out out;
	int err = 0;

	while (!err && count && pbft_output_queue_take(&d->outq, &out, 1, &d->upto)) {
		if (out.again && !d->journal.mark)
			err = pbft_journal_mark(&d->journal);
		count -= out.again;
		err = err ?: pbft_journal_append(&d->journal, &out);
		pbft_out_release(&out);
	}
	return err ?: pbft_journal_flush(&d->journal);
}

bool compact_cut(struct sim_node *node)
{
	struct sim *sim = node->sim;
	struct sim_disk *d = &node->disk;
	u64 records = node->core->persists;
	int err;

	if (!sim->plan.compaction_cuts || node->byz || !chaos_may_cut(sim) ||
	    !prng_chance(&sim->rng_compact, has_dependent_records(node->core) ? 50000 : 1000))
		return false;
	d->busy = true;		/* keep disk_kick() from writing all of the compaction's records */
	pbft_durable_compact(&d->durable);
	records = node->core->persists - records;
	/*
	 * Half of the time, cut the power after a random number of the compaction's records.
	 * Otherwise write all of them first, so that journal replay checks every prefix.
	 */
	if (prng_chance(&sim->rng_compact, 500000))
		records = prng_range(&sim->rng_compact, 1, records);
	trace(sim, "chaos: the power of %s fails after %llu records of a compaction",
	      trace_end(node->id), llu(records));
	err = write_prefix(&d->durable, records);
	if (err)
		sim_violation(sim, "journal: compaction of replica %u fails with %d", node->id, err);
	d->dirty_count = 0;	/* all of these frames have reached the disk */
	sim->stats->flush_cuts++;
	chaos_cut(node);
	return true;
}

static void mix(u64 *sum, u64 a, u64 b)
{
	*sum = prng_mix(prng_mix(*sum ^ a) ^ b);
}

static void summarize(struct pbft_core *c, u64 sum[COMPACT_PARTS])
{
	u64 seq;
	u32 i;

	memset(sum, 0, COMPACT_PARTS * sizeof(*sum));
	mix(&sum[COMPACT_CHECKPOINTS], c->h, c->repairing);
	for (i = 0; i < c->own_count; i++)
		if (c->own[i].held)
			mix(&sum[COMPACT_CHECKPOINTS], c->own[i].seq, short_digest(&c->own[i].d));
	for (seq = c->h + 1; seq <= pbft_high(c); seq++) {
		const struct pbft_slot *s = pbft_slot(c, seq);

		if (s && s->p_set)
			mix(&sum[COMPACT_VOTES], s->p_view, short_digest(&s->p_d));
		for (i = 0; s && i < PBFT_Q_RING; i++)
			if (s->q[i].used)
				mix(&sum[COMPACT_VOTES], s->q[i].view, short_digest(&s->q[i].d));
	}
	mix(&sum[COMPACT_EARLY], c->early.to, c->early.lost_up_to > c->h ? c->early.lost_up_to : 0);
	for (i = 0; i < c->early.lost_count; i++)
		if (c->early.lost[i].to > c->h)
			mix(&sum[COMPACT_EARLY], c->early.lost[i].from, c->early.lost[i].view);
}

void compact_check(struct sim_node *node, const struct pbft_record *rec)
{
	static const char * const names[] = { "checkpoints", "P or Q", "EARLY or LOST" };
	struct compact_reading *r = &node->disk.reading;
	u64 sum[COMPACT_PARTS];
	u32 i;

	if (r->in_copy) {
		summarize(node->core, sum);
		for (i = 0; i < COMPACT_PARTS; i++)
			if (sum[i] != r->before[i])
				sim_violation(node->sim,
					      "31 compaction: a prefix of a copy changes %s of replica %u",
					      names[i], node->id);
	}
	if (rec->again && !r->in_copy && r->old)
		summarize(node->core, r->before);
	r->in_copy = rec->again && r->old;
	r->old |= !rec->again && rec->code != PBFT_REC_FORGOT;
}
