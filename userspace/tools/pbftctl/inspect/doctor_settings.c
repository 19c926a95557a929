// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: checks what must be equal on all replicas, and names those in the minority. */
#include "doctor.h"

#define CLOCK_SKEW_MAX	(5 * NSEC_PER_SEC)	/* synchronized clocks never differ by this much */
#define INIT_INLINE	16384			/* as pbftctl init sets it */
#define FLUSHES		"A request of more than %u bytes waits for three flushes instead of one.\n"

/* Format a setting as in the cluster file. */
static struct short_text value_of(const struct doctor *d, u32 id, enum pbft_setting which)
{
	char text[PBFT_TIME_TEXT_LEN];
	struct short_text w;

	strcpy(w.s, pbft_reported_text(text, d->s, id, which));
	return w;
}

static void setting(struct doctor *d, enum pbft_setting which)
{
	const u32 usual = pbft_health_plurality(d->s, REPORTED_AT(setting[which]));

	for_each_replica(i, d->answered)
		if (REPORTED(d->s, i, setting[which]) != REPORTED(d->s, usual, setting[which]))
			finding(d, pbft_setting_may_differ(which) ? WARNING : PROBLEM, "setting", i,
				"Replica %u has %s = %s, replica %u has %s.\n" SAME_FILE, i,
				pbft_setting_name(which), value_of(d, i, which).s, usual,
				value_of(d, usual, which).s);
}

static void members(struct doctor *d, u32 id)
{
	const struct pbft_health_query *s = d->s;
	u32 usual = pbft_health_plurality(s, REPORTED_AT(setting[PBFT_SET_REPLICAS]));

	if (REPORTED(s, id, setting[PBFT_SET_REPLICAS]) !=
	    REPORTED(s, usual, setting[PBFT_SET_REPLICAS])) {
		finding(d, PROBLEM, "members", id,
			"Replica %u has a different membership: %s replicas, where replica %u has %s.\n" SAME_FILE,
			id, value_of(d, id, PBFT_SET_REPLICAS).s, usual,
			value_of(d, usual, PBFT_SET_REPLICAS).s);
		return;
	}
	/*
	 * Skip a replica that was configured with raw pairwise keys, because it reports no public
	 * keys.
	 */
	if (!REPORTED(s, id, own_key))
		return;
	usual = pbft_health_plurality(s, REPORTED_AT(replica_keys));
	if (REPORTED(s, usual, own_key) &&
	    REPORTED(s, id, replica_keys) != REPORTED(s, usual, replica_keys))
		finding(d, PROBLEM, "members", id,
			"Replica %u has a different membership: a replica's %s differs from the one that replica %u lists.\n" SAME_FILE,
			id, pbft_health_sum_fields(s, id, usual), usual);
	usual = pbft_health_plurality(s, REPORTED_AT(client_keys));
	if (REPORTED(s, usual, own_key) &&
	    REPORTED(s, id, client_keys) != REPORTED(s, usual, client_keys))
		finding(d, WARNING, "clients", id,
			"The clients or client keys of replica %u differ from those of replica %u: the first has %s, the second %s.\n%s.",
			id, usual, value_of(d, id, PBFT_SET_CLIENTS).s,
			value_of(d, usual, PBFT_SET_CLIENTS).s, d->admins ?
			"A replica applies a change of the clients when it has executed it. If this lasts, read its log" :
			"Give all replicas the same cluster file, and run pbftctl reload");
}

static u32 median_clock(const struct doctor *d)
{
	for_each_replica(i, d->answered) {
		u32 before = 0, after = 0;

		for_each_replica(j, d->answered) {
			before += d->s->seen[j].is.clock_ahead < d->s->seen[i].is.clock_ahead;
			after += d->s->seen[j].is.clock_ahead > d->s->seen[i].is.clock_ahead;
		}
		if (2 * max(before, after) <= (u32)hweight64(d->answered))
			return i;
	}
	return d->s->self;
}

static void check_clocks(struct doctor *d)
{
	const struct pbft_nl_seen *middle = &d->s->seen[median_clock(d)].is;
	const u64 skew = d->v->cluster->cfg.clock_skew ?: U64_MAX;

	for_each_replica(i, d->answered) {
		const struct pbft_nl_seen *is = &d->s->seen[i].is;
		const bool ahead = is->clock_ahead > middle->clock_ahead;
		const u64 gap = (u64)is->clock_ahead - middle->clock_ahead, apart = ahead ? gap : -gap;

		if (apart > min_t(u64, CLOCK_SKEW_MAX, skew / 2) + is->delay + middle->delay)
			finding(d, apart > skew ? PROBLEM : WARNING, "clock", i,
				"The clock of replica %u is %s %s the others'%s.\nSet the clock, and synchronize it with NTP.",
				i, duration_text(apart).s, ahead ? "ahead of" : "behind",
				apart > skew ? ": beyond ClockSkew, it votes for no operation" : "");
	}
}

static void limit(struct doctor *d)
{
	const u32 usual = pbft_health_plurality(d->s, REPORTED_AT(state_limit));
	const u64 bytes = REPORTED(d->s, usual, state_limit);

	for_each_replica(i, d->answered)
		if (bytes && REPORTED(d->s, i, state_limit) && REPORTED(d->s, i, state_limit) != bytes)
			finding(d, WARNING, "map-size", i,
				"Replica %u limits the database to %s, replica %u to %s.\nStart all with the same pbftd --map-size.",
				i, size_text(REPORTED(d->s, i, state_limit)).s, usual,
				size_text(bytes).s);
}

/*
 * Warn of replicas that lack a synchronous journal. If no replica has one, that may be
 * intended, and is only a note.
 */
static void check_journals(struct doctor *d)
{
	u64 durable = 0;

	for_each_replica(i, d->answered)
		durable |= (u64)pbft_reports_flag(d->s, i, PBFT_RPF_DURABLE) << i;
	if (!durable)
		finding(d, NOTE, "journal", WHOLE_CLUSTER,
			"No replica has a journal in mode sync, so one power cut can lose acknowledged writes, or stall the cluster for good.\nRestart one after the other without --journal-mode, and wait each time until it votes.");
	for_each_replica(i, durable ? d->answered & ~durable : 0)
		finding(d, WARNING, "journal", i,
			"Replica %u has no journal in mode sync, as others have: a crash loses its votes.\nRestart it without --journal-mode.",
			i);
}

static void check_encryption(struct doctor *d)
{
	if (!d->v->cluster->encrypt)
		finding(d, NOTE, "plaintext", WHOLE_CLUSTER,
			"The cluster does not encrypt, so keys and values travel in plaintext.\n%s.",
			d->admins ? "Run \"pbftctl apply set Encrypt=yes\"" :
			"Stop all replicas, which must have journals, and set Encrypt = yes in every cluster file");
}

/* Cluster files of earlier releases have a low InlineMax. A small BatchBytes is intended. */
static void check_inline_max(struct doctor *d)
{
	const struct pbft_config *cfg = &d->v->cluster->cfg;
	const u32 any = d->here ? d->s->self : pbft_next_replica(d->answered, 0);

	if (cfg->inline_max < INIT_INLINE && cfg->batch_bytes >= 2 * INIT_INLINE &&
	    pbft_reports_flag(d->s, any, PBFT_RPF_DURABLE))
		finding(d, NOTE, "inline-max", WHOLE_CLUSTER,
			d->admins ? FLUSHES "Run \"pbftctl apply set InlineMax=%u\"." :
			FLUSHES "Set InlineMax = %u in every cluster file when you next begin an epoch.",
			cfg->inline_max, INIT_INLINE);
}

static void check_flag(struct doctor *d, const struct pbft_flag_setting *f)
{
	const u32 usual = pbft_health_flag_plurality(d->s, f);

	for_each_replica(i, d->answered)
		if (pbft_health_flag_value(d->s, i, f) != pbft_health_flag_value(d->s, usual, f))
			finding(d, PROBLEM, "setting", i,
				"Replica %u has %s = %s, replica %u has %s.\n" SAME_FILE, i,
				f->name, pbft_health_flag_value(d->s, i, f), usual,
				pbft_health_flag_value(d->s, usual, f));
}

static void check_mac(struct doctor *d)
{
	const u32 usual = pbft_health_plurality(d->s, REPORTED_AT(mac));

	for_each_replica(i, d->answered)
		if (strcmp(REPORTED_TEXT(d->s, i, mac), REPORTED_TEXT(d->s, usual, mac)))
			finding(d, PROBLEM, "setting", i,
				"Replica %u has Mac = %s, replica %u has %s.\n" SAME_FILE, i,
				REPORTED_TEXT(d->s, i, mac), usual, REPORTED_TEXT(d->s, usual, mac));
}

void doctor_settings(struct doctor *d)
{
	for (u32 i = 0; i < PBFT_SETTINGS; i++)
		if (pbft_setting_name(i))
			setting(d, i);
	for_each_replica(i, d->answered)
		members(d, i);
	for (const struct pbft_flag_setting *f = pbft_flag_setting; f->name; f++)
		check_flag(d, f);
	check_mac(d);
	check_clocks(d);
	limit(d);
	check_journals(d);
	check_encryption(d);
	check_inline_max(d);
}
