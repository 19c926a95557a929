// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>

#include "diagnose.h"

#define MUST_MATCH	": all replicas must have the same"
#define GENESIS		"start them with --genesis"

#define OURS(s, field)	REPORTED(s, (s)->self, field)
#define put_text(text, ...)	snprintf(text, PBFT_DIAG_LEN, __VA_ARGS__)

static u64 silent(const struct pbft_health_query *s)
{
	const u64 timeout = OURS(s, setting[PBFT_SET_TIMEOUT]);
	u64 set = 0;

	for (u32 i = 0; i < s->n; i++)
		if (!pbft_health_receives(s, s->self, i) &&
		    pbft_health_rx_age(s, s->self, i) > 2 * timeout)
			set |= BIT_ULL(i);
	return set;
}

static bool recent(const struct pbft_health_query *s, u32 id)
{
	return s->seen[id].is.age < 3 * PBFT_HEALTH_IDLE_FACTOR * pbft_health_interval(s->n);
}

/* Return the bitmap of the other replicas whose messages arrive and whose REPORTs are recent. */
static u64 reporting(const struct pbft_health_query *s)
{
	u64 set = 0;

	for (u32 i = 0; i < s->n; i++)
		set |= (u64)(i != s->self && s->seen[i].is.authentic && recent(s, i)) << i;
	return set & ~silent(s);
}

/*
 * Explain in @text why the messages of replica @id fail authentication. Its REPORT cannot be
 * authenticated either, but the unverified contents may hint at the cause.
 */
static void not_authentic(const struct pbft_health_query *s, u32 id, char *text)
{
	const bool hint = recent(s, id) && !s->seen[id].is.authentic;

	if (hint && strcmp(REPORTED_TEXT(s, id, mac), REPORTED_TEXT(s, s->self, mac)))
		put_text(text, "replica %u is rejected: it has Mac = %s, this one %s" MUST_MATCH,
			 id, REPORTED_TEXT(s, id, mac), REPORTED_TEXT(s, s->self, mac));
	else if (hint && REPORTED(s, id, replica_keys) != OURS(s, replica_keys))
		put_text(text, "replica %u is rejected: its cluster file lists a different PublicKey for itself or for this replica" MUST_MATCH,
			 id);
	else
		put_text(text, "replica %u is rejected: its messages are not authentic; it uses a different Mac, its key or ours does not match the cluster file, or it has this Endpoint for another replica",
			 id);
}

static void refused(const struct pbft_health_query *s, u32 id, char *text)
{
	switch (s->seen[id].is.refused) {
	case 0:
		break;
	case PBFT_DROP_EPOCH:
		put_text(text, "replica %u is rejected: it has Epoch = %u, this one %u" MUST_MATCH, id,
			 s->seen[id].is.epoch, le32_to_cpu(s->seen[s->self].report.hdr.epoch));
		break;
	case PBFT_DROP_CLUSTER:
		put_text(text, "replica %u is rejected: it has a different cluster Id" MUST_MATCH, id);
		break;
	case PBFT_DROP_VERSION:
		put_text(text, "replica %u is rejected: it uses another version of the protocol; install the same release there",
			 id);
		break;
	case PBFT_DROP_PLAINTEXT:
		put_text(text, "replica %u is rejected: it has Encrypt = no, this one yes" MUST_MATCH, id);
		break;
	case PBFT_DROP_ENCRYPTED:
		put_text(text, "replica %u is rejected: it has Encrypt = yes, this one no" MUST_MATCH, id);
		break;
	case PBFT_DROP_KEY:
		put_text(text, "replica %u is rejected: it uses an old generation of its keys; run pbftctl rotate-key there, with the generation that pbftctl show prints for it here",
			 id);
		break;
	default:
		not_authentic(s, id, text);
	}
}

/*
 * Do replicas @a and @b both report public keys, so that these can be compared? A replica that was
 * configured with raw pairwise keys has none.
 */
static bool keys_known(const struct pbft_health_query *s, u32 a, u32 b)
{
	return REPORTED(s, a, own_key) && REPORTED(s, b, own_key);
}

/*
 * Describe the first setting that must be equal but differs between replicas @id and @than. The
 * text refers to replica @than as @name. Return false if there is no such setting.
 */
static bool compare(const struct pbft_health_query *s, u32 id, u32 than, const char *name,
		    char *text)
{
	/* Encryption authenticates a REPORT, so it arrives from a replica with another Mac too. */
	if (strcmp(REPORTED_TEXT(s, id, mac), REPORTED_TEXT(s, than, mac))) {
		put_text(text, "replica %u has Mac = %s, %s %s" MUST_MATCH, id,
			 REPORTED_TEXT(s, id, mac), name, REPORTED_TEXT(s, than, mac));
		return true;
	}
	for (const struct pbft_flag_setting *f = pbft_flag_setting; f->name; f++) {
		const char *theirs = pbft_health_flag_value(s, id, f),
			   *ours = pbft_health_flag_value(s, than, f);

		if (theirs == ours)
			continue;
		put_text(text, "replica %u has %s = %s, %s %s" MUST_MATCH, id, f->name, theirs, name, ours);
		return true;
	}
	for (u32 i = 0; i < PBFT_SETTINGS; i++) {
		const u64 theirs = REPORTED(s, id, setting[i]), ours = REPORTED(s, than, setting[i]);

		if (theirs == ours || pbft_setting_may_differ(i))
			continue;
		if (i == PBFT_SET_REPLICAS)
			put_text(text, "replica %u has a different membership: %" PRIu64 " replicas, %s %" PRIu64 MUST_MATCH,
				 id, theirs, name, ours);
		else
			put_text(text, "replica %u has %s = %" PRIu64 ", %s %" PRIu64 MUST_MATCH,
				 id, pbft_setting_name(i), theirs, name, ours);
		return true;
	}
	if (!keys_known(s, id, than) ||
	    REPORTED(s, id, replica_keys) == REPORTED(s, than, replica_keys))
		return false;
	put_text(text, "replica %u has a different membership: a replica's %s differs from what %s has" MUST_MATCH, id,
		 pbft_health_sum_fields(s, id, than), name);
	return true;
}

bool pbft_diagnose_mismatch(const struct pbft_health_query *s, u32 id, char text[PBFT_DIAG_LEN])
{
	text[0] = 0;
	if (silent(s) & BIT_ULL(id))
		refused(s, id, text);
	if (!(reporting(s) & BIT_ULL(id)))
		return text[0];
	return compare(s, id, s->self, "this one", text);
}

/*
 * Do the clocks of replicas @a and @b differ by more than the ClockSkew of @a? If so, describe the
 * difference in @text.
 */
static bool clocks_differ(const struct pbft_health_query *s, u32 a, u32 b, char *text)
{
	const struct pbft_nl_seen *x = &s->seen[a].is, *y = &s->seen[b].is;
	const bool ahead = x->clock_ahead > y->clock_ahead;
	const u64 gap = (u64)x->clock_ahead - y->clock_ahead, offset = ahead ? gap : -gap;
	const u64 skew = REPORTED(s, a, setting[PBFT_SET_CLOCK_SKEW]);

	if (!skew || offset <= skew || offset - skew <= x->delay + y->delay)
		return false;
	put_text(text, "refuses to vote for batches, because its clock is %llu s %s that of replica %u: set the one that is wrong",
		 (offset + NSEC_PER_SEC / 2) / NSEC_PER_SEC, ahead ? "ahead of" : "behind", b);
	return true;
}

/*
 * The clock of @id is wrong if it disagrees with the clocks of more than f of the replicas in
 * @others.
 */
static bool clock_wrong(const struct pbft_health_query *s, u32 id, u64 others, char *text)
{
	u64 weight = 0;

	for_each_replica(i, others)
		if (clocks_differ(s, id, i, text))
			weight += s->weight[i] ?: 1;
	return weight > REPORTED(s, id, setting[PBFT_SET_FAULTS]);
}

static bool is_new(const struct pbft_health_query *s, u32 id)
{
	return !REPORTED(s, id, h) && !REPORTED(s, id, executed);
}

static bool are_new(const struct pbft_health_query *s, u64 set)
{
	for_each_replica(i, set)
		if (!is_new(s, i))
			return false;
	return true;
}

static u64 everyone(const struct pbft_health_query *s)
{
	return U64_MAX >> (64 - s->n);
}

static void voters_of(const struct pbft_health_query *s, struct pbft_voters *v)
{
	struct pbft_config cfg = {
		.n = s->n, .f = OURS(s, setting[PBFT_SET_FAULTS]),
		.crash_only = pbft_reports_flag(s, s->self, PBFT_RPF_CRASH_ONLY),
	};

	memcpy(cfg.weight, s->weight, sizeof(cfg.weight));
	pbft_voters_init(v, &cfg);
}

/* Return the replicas in @known that have lost their votes, if the others are no quorum. */
static u64 too_many_lost(const struct pbft_health_query *s, u64 known)
{
	struct pbft_voters v;
	u64 lost = 0;

	voters_of(s, &v);
	for_each_replica(i, known)
		if (!pbft_reports_flag(s, i, PBFT_RPF_VOTES | PBFT_RPF_ASKING | PBFT_RPF_STOPPED))
			lost |= BIT_ULL(i);
	return pbft_is_quorum(&v, everyone(s) & ~lost) ? 0 : lost;
}

/* Advise to remove journals only if every replica has reported that it has executed nothing. */
static enum pbft_diagnosis_kind no_vote(const struct pbft_health_query *s,
					const struct pbft_start *start, char *text, size_t size)
{
	const u64 known = reporting(s) | BIT_ULL(s->self);
	char here[PBFT_DIAG_LEN] = "";

	if (pbft_reports_flag(s, s->self, PBFT_RPF_ASKING)) {
		put_text(text, "does not vote yet: it asks the others whether its journal is complete");
		return PBFT_DIAG_ROLLBACK_CHECK;
	}
	if (!are_new(s, known) && too_many_lost(s, known)) {
		snprintf(text, size, "does not vote: too many replicas have lost the record of their votes. Keep all files. Start %s with their former journals, or see \"Disaster recovery\" in the manual",
			 REPLICAS(too_many_lost(s, known)));
		return PBFT_DIAG_TOO_MANY_LOST;
	}
	if (!are_new(s, known)) {
		put_text(text, "does not vote yet: it has lost the record of its votes, and resumes automatically as long as the others make progress");
		return PBFT_DIAG_NON_VOTING;
	}
	if (known != everyone(s)) {
		snprintf(text, size, "does not vote yet: it has no record of earlier votes, and cannot tell whether the cluster has ever run without a report from %s",
			 REPLICAS(everyone(s) & ~known));
		return PBFT_DIAG_MAYBE_NEW;
	}
	if (start->journal)
		put_text(here, " (here %s)", start->journal);
	if (start->genesis)
		snprintf(text, size, "does not vote: --genesis has no effect, because the journal has records. If this cluster has never worked, stop all replicas, remove their journals%s, and " GENESIS,
			 here);
	else
		snprintf(text, size, "does not vote yet: it has no record of earlier votes. If this cluster has never run, stop all replicas, remove their journals%s, and " GENESIS "; if it has, the replica recovers automatically while the others work",
			 here);
	return PBFT_DIAG_NEW;
}

static enum pbft_diagnosis_kind diagnose_stall(const struct pbft_health_query *s,
					       const struct pbft_start *start, char *text,
					       size_t size)
{
	const u64 known = reporting(s);
	struct pbft_voters v;
	u64 refusing = 0;

	voters_of(s, &v);
	if (!pbft_is_quorum(&v, pbft_all_voters(&v) & ~silent(s))) {
		snprintf(text, size, "too few replicas are reachable for a quorum: no messages from %s; are they down, or unreachable%s? %s",
			 REPLICAS(silent(s)), hweight64(silent(s)) + 1u < s->n ? "" :
			 ", or do they have another Endpoint for this replica", NEEDED(&v));
		return PBFT_DIAG_UNREACHABLE;
	}
	for_each_replica(i, known)
		refusing |= (REPORTED(s, i, refused) >> s->self & 1) << i;
	if (pbft_has_honest(&v, refusing)) {
		snprintf(text, size, "is rejected by %s: it uses an old generation of its keys, probably because it has lost its database. Run pbftctl rotate-key here, with the generation that pbftctl show prints for it there",
			 REPLICAS(refusing));
		return PBFT_DIAG_REJECTED;
	}
	if (!pbft_reports_flag(s, s->self, PBFT_RPF_VOTES))
		return no_vote(s, start, text, size);
	if (clock_wrong(s, s->self, known, text))
		return PBFT_DIAG_CLOCK;
	if (!pbft_replica_has_stalled(s, s->self))
		return PBFT_DIAG_NONE;
	put_text(text, "does not take part: %s", pbft_journal_has_stalled(s, s->self) ?
		 "the disk of its journal has stalled" :
		 "the disk of its database, its service or its daemon has stalled");
	return PBFT_DIAG_STALLED;
}

/* Return the peers that hear replica @id, and have done so in the later half of its silence here. */
static u64 hear_instead(const struct pbft_health_query *s, u32 id)
{
	const u64 silence = pbft_health_rx_age(s, s->self, id);
	const bool never = silence + NSEC_PER_MSEC >= OURS(s, since);	/* it may predate our start */
	u64 set = 0;

	for_each_replica(i, reporting(s))
		if (never || s->seen[i].is.age + pbft_health_rx_age(s, i, id) < silence / 2)
			set |= (u64)pbft_health_receives(s, i, id) << i;
	return set;
}

/* A peer that answers our queries gets our messages. */
static bool reaches_quorum(const struct pbft_health_query *s)
{
	u64 set = BIT_ULL(s->self);
	struct pbft_voters v;

	voters_of(s, &v);
	for_each_replica(i, pbft_all_voters(&v) & ~set & ~reporting(s))
		if (pbft_has_honest(&v, hear_instead(s, i)))
			return false;	/* a broken link, which no replica's absence would show */
	for_each_replica(i, reporting(s) & ~OURS(s, unanswered))
		if (REPORTED(s, i, h) <= OURS(s, executed))	/* or we do not yet know that we lag */
			set |= (~REPORTED(s, i, small_only) >> s->self & 1) << i;
	return pbft_is_quorum(&v, set);
}

void pbft_diagnosis(const struct pbft_health_query *s, const struct pbft_start *start,
		    struct pbft_diagnosis *why)
{
	memset(why, 0, sizeof(*why));
	if (pbft_reports_flag(s, s->self, PBFT_RPF_STOPPED))
		return;		/* a stopped replica gives the reason in its status */
	why->kind = diagnose_stall(s, start, why->text, sizeof(why->text));
	if (!why->kind)
		why->text[0] = 0;
	why->counts = !why->kind && reaches_quorum(s);
	for (u32 i = 0; i < s->n && !why->differs[0]; i++)
		pbft_diagnose_mismatch(s, i, why->differs);
}

/* ---- diagnoses for a client's error message ------------------------------------------ */

static void print_cause(FILE *f, const char *what, u64 set, const char *advice)
{
	if (set)
		fprintf(f, "; %s %s: %s", what, REPLICAS(set), advice);
}

void pbft_diagnose_cluster(const struct pbft_health_query *s, FILE *f)
{
	const u64 answered = pbft_health_answered(s);
	u64 stopped = 0, mute = 0, unbound = 0, rejected = 0, stalled = 0;
	char text[PBFT_DIAG_LEN], name[32];
	const u32 first = pbft_next_replica(answered, 0);

	for_each_replica(i, answered) {
		if (pbft_reports_flag(s, i, PBFT_RPF_STOPPED))
			stopped |= BIT_ULL(i);
		else if (!pbft_reports_flag(s, i, PBFT_RPF_BOUND))
			unbound |= BIT_ULL(i);
		else if (!pbft_reports_flag(s, i, PBFT_RPF_VOTES))
			mute |= BIT_ULL(i);
		else if (pbft_replica_has_stalled(s, i))
			stalled |= BIT_ULL(i);
		rejected |= REPORTED(s, i, refused) & everyone(s);
	}
	print_cause(f, "a fault has stopped", stopped, "read the log there");
	print_cause(f, "no daemon serves", unbound, "start pbftd there");
	print_cause(f, "a disk or the daemon has stalled at", stalled, "run pbftctl doctor there");
	print_cause(f, "no vote comes from", mute,
		    answered != everyone(s) || !are_new(s, answered) ?
		    "a replica that has lost its votes needs the others to recover" :
		    "if this cluster has never run, stop all replicas, remove their journals, and " GENESIS);
	print_cause(f, "other replicas reject the messages of", rejected, "compare Mac, Epoch and keys in the cluster files");
	snprintf(name, sizeof(name), "replica %u", first);
	for_each_replica(i, answered) {
		if (compare(s, i, first, name, text))
			fprintf(f, "; %s", text);
		else if (clock_wrong(s, i, answered, text))
			fprintf(f, "; replica %u %s", i, text);
		else
			continue;
		break;
	}
}

static bool client_differs(const struct pbft_health_query *s, u32 id, enum pbft_setting which,
			   u64 ours, FILE *f)
{
	const u64 theirs = REPORTED(s, id, setting[which]);

	if (theirs == ours)
		return false;
	if (which == PBFT_SET_REPLICAS)
		fprintf(f, "; this client has %" PRIu64 " replicas", ours);
	else
		fprintf(f, "; this client has %s = %" PRIu64, pbft_setting_name(which), ours);
	fprintf(f, ", replica %u has %" PRIu64, id, theirs);
	return true;
}

static bool client_members_differ(const struct pbft_health_query *s, u32 id,
				  const struct pbft_cluster *c, FILE *f)
{
	u64 marks = 0;

	for (u32 i = 0; i < c->n_replicas; i++)
		marks += pbft_key_checksum(i, c->replicas[i].public_key) +
			 pbft_weight_checksum(i, c->cfg.weight[i] ?: 1);
	if (pbft_reports_flag(s, id, PBFT_RPF_CRASH_ONLY) != c->cfg.crash_only)
		fprintf(f, "; this client has another FaultModel than replica %u", id);
	else if (REPORTED(s, id, own_key) && REPORTED(s, id, replica_keys) != marks)
		fprintf(f, "; this client has another PublicKey or Weight for a replica than replica %u",
			id);
	else
		return false;
	return true;
}

void pbft_diagnose_client(const struct pbft_health_query *s, const struct pbft_cluster *c, FILE *f)
{
	const u64 answered = pbft_health_answered(s);

	for_each_replica(i, answered) {
		if (client_differs(s, i, PBFT_SET_REPLICAS, c->n_replicas, f) ||
		    client_members_differ(s, i, c, f) ||
		    client_differs(s, i, PBFT_SET_FAULTS, c->cfg.f, f) ||
		    client_differs(s, i, PBFT_SET_MTU, c->mtu, f) ||
		    client_differs(s, i, PBFT_SET_READ_ONLY, c->cfg.read_only, f)) {
			fputs(": all nodes must have the same", f);
			return;
		}
	}
}
