// SPDX-License-Identifier: GPL-2.0
/*
 * The life cycle of a membership change. It begins when administrators sign it, or when the voters
 * agree that one of them has failed. Each member then submits a READY operation to say that it can
 * run the new configuration. When enough members have done so, the voters sign the next epoch's
 * roster, and then their epoch ends.
 */
#include <inttypes.h>

#include "core/base/epoch.h"
#include "members.h"

/*
 * Once enough members have reported that they are prepared for the next epoch, the others get a
 * grace period. It lasts this many times the cluster's Timeout setting.
 */
#define GRACE	5
/*
 * The minimum time between two votes of a member. Each vote changes the stored membership, which
 * forces clients that are downloading it to start again. Without this limit a Byzantine member
 * could keep them from ever finishing.
 */
#define VOTE_GAP	NSEC_PER_SEC

static u64 low_bits(u32 count)
{
	return count < 64 ? BIT_ULL(count) - 1 : U64_MAX;
}

static bool too_soon(u64 reported, u64 time)
{
	return reported && time < reported + VOTE_GAP;
}

/* Translate the bitmap @set from the ids of @from to those of @to. Both have the same members. */
static u64 renumber(u64 set, const struct pbft_cluster *from, const struct pbft_cluster *to)
{
	u64 mapped = 0;

	for (; set; set &= set - 1)
		mapped |= BIT_ULL(pbft_cluster_serial(to, from->replicas[__ffs64(set)].serial)->id);
	return mapped;
}

static u64 voters_of_both(const struct pbft_members *m)
{
	return low_bits(m->now->n_replicas) |
	       renumber(low_bits(m->next->n_replicas), m->next, m->now);
}

u64 pbft_members_awaited(const struct pbft_members *m)
{
	if (!m->next || pbft_members_final(m))
		return 0;
	return m->is.next.replaces ? low_bits(pbft_cluster_members(m->now)) : voters_of_both(m);
}

u64 pbft_members_reported(const struct pbft_members *m, u64 time)
{
	return pbft_epoch_fresh(m->is.next.ready_at, pbft_cluster_members(m->now), time,
				PBFT_MEMBER_VOTE_TTL);
}

u64 pbft_members_missed(const struct pbft_members *m, u64 time)
{
	return pbft_epoch_missed(
		&m->now->cfg, m->is.misses,
		pbft_epoch_fresh(m->is.missed_at, m->now->cfg.n, time, PBFT_MEMBER_VOTE_TTL));
}

bool pbft_members_serves(const struct pbft_members *m, u32 client)
{
	const struct pbft_node *node = m->now ? pbft_cluster_key_owner(m->now, client) : NULL;

	return !m->now || (node && !node->removed);
}

const struct pbft_role *pbft_members_role(const struct pbft_members *m, u32 client)
{
	const struct pbft_node *node = m->rules ? pbft_cluster_key_owner(m->now, client) : NULL;

	return node ? pbft_rules_role(m->rules, node->id) : NULL;
}

/* Record a pending membership change to the configuration @next, or clear it if @next is NULL. */
static void set_next(struct pbft_members *m, struct pbft_cluster *next, u64 time)
{
	pbft_cluster_close(m->next);
	m->next = next;
	memset(&m->is.next, 0, sizeof(m->is.next));
	m->is.next.since = next ? time : 0;
	m->ledger = (struct pbft_members_ledger){ .roster = m->ledger.roster };
	m->changed = true;
}

/* ---- deciding when a pending change takes effect ------------------------------------- */

/*
 * Return the next epoch's voters whose READY report is required before the membership can change:
 * the new voters, and those with a new endpoint. If the change enables encryption, all voters must
 * report, because a voter that does not support encryption would be cut off.
 */
static u64 untried(const struct pbft_cluster *next, const struct pbft_cluster *now)
{
	u64 set = pbft_voters_not_in(next, now);

	if (next->encrypt && !now->encrypt)
		return low_bits(next->n_replicas);
	for (const struct pbft_node *v = next->replicas; v < next->replicas + next->n_replicas; v++)
		if (!pbft_same_endpoint(v, pbft_cluster_serial(now, v->serial)))
			set |= BIT_ULL(v->id);
	return set;
}

static bool enough_ready(const struct pbft_members *m, u64 ready)
{
	const struct pbft_cluster *a = m->now, *b = m->next;
	const struct pbft_epoch_side old = {
		&a->cfg, ready & low_bits(a->cfg.n), pbft_voters_not_in(a, b),
	};
	const struct pbft_epoch_side next = {
		&b->cfg, renumber(ready, a, b) & low_bits(b->cfg.n), untried(b, a),
	};

	return pbft_epoch_ready(&old, &next);
}

/*
 * Can the pending membership change be made final? Each member reports with a READY operation that
 * it is prepared for the change. Once enough have, the others still get a grace period, because
 * READY also announces a member's new key. A member that sends none keeps its old key.
 */
static bool is_final(struct pbft_members *m, u64 ready, u64 time)
{
	if (!enough_ready(m, ready))
		return false;
	if (!m->is.next.enough_at) {
		m->is.next.enough_at = time;
		m->changed = true;
	}
	return !(voters_of_both(m) & ~ready & ~pbft_members_missed(m, time)) ||
	       time - m->is.next.enough_at >=
		       min_t(u64, GRACE * m->now->cfg.t_base, PBFT_MEMBER_VOTE_TTL);
}

/*
 * A quorum has reported a voter as unreachable. In the next epoch's configuration, swap it with the
 * lowest-numbered standby in @ready, the bitmap of the members that are ready for that epoch.
 * Return true if that lets the membership change become final (is_final()). If not, undo the swap.
 */
static bool is_replaced(struct pbft_members *m, u64 ready, u64 time)
{
	const u64 standbys = ready & ~low_bits(m->now->n_replicas);

	if (!standbys)
		return false;
	pbft_cluster_swap(m->next, m->is.next.replaces - 1, __ffs64(standbys));
	if (is_final(m, ready, time)) {
		m->is.replaced_at = time;
		return true;
	}
	pbft_cluster_swap(m->next, m->is.next.replaces - 1, __ffs64(standbys));
	return false;
}

static int begin_replacing(struct pbft_members *m, u64 time)
{
	const struct pbft_cluster *c = m->now;
	struct pbft_cluster *next;
	u64 missed;
	int rc;

	if (!c->replace_after || !c->n_standbys || time - m->is.replaced_at < c->replace_after)
		return 0;
	missed = pbft_members_missed(m, time);
	/*
	 * Skip unreachable voters that have more voting weight than one membership change may
	 * remove. If such a voter were replaced, the remaining voters might include no correct one
	 * that has this epoch's final state.
	 */
	while (missed && !pbft_epoch_tolerates(&c->cfg, missed & -missed))
		missed &= missed - 1;
	if (!missed || c->cfg.epoch == U32_MAX)
		return 0;
	rc = pbft_cluster_copy(&next, c, NULL, 0);
	if (rc)
		return rc;
	next->cfg.epoch++;
	set_next(m, next, time);
	m->is.next.replaces = 1 + __ffs64(missed);
	return 0;
}

static void end_epoch(struct pbft_members *m, u64 seq)
{
	m->is.next.end = pbft_epoch_end(seq, m->now->cfg.l, m->now->cfg.k, m->next->cfg.k);
}

static int advance(struct pbft_members *m, const struct pbft_log_head *head)
{
	const u64 replaces = m->is.next.replaces, time = head->time;

	if (!m->next)
		return begin_replacing(m, time);
	if (pbft_members_final(m))
		return 0;
	if (time - m->is.next.since > PBFT_CHANGE_TTL ||
	    (replaces && !(pbft_members_missed(m, time) & BIT_ULL(replaces - 1)))) {
		set_next(m, NULL, time);
	} else if ((replaces ? is_replaced : is_final)(m, pbft_members_reported(m, time), time)) {
		m->ledger.signing = pbft_digest_is_set(&m->ledger.roster);
		if (!m->ledger.signing)
			end_epoch(m, head->seq);
		m->changed = true;
	}
	return 0;
}

/*
 * May the client that was revoked at batch @removed be deleted at batch @seq? Its key is kept for
 * two log windows, because after a power cut the voters may have to authenticate the client's
 * requests in a recent batch again.
 */
static bool has_lingered(const struct pbft_cluster *c, u64 removed, u64 seq)
{
	return removed && (seq < removed || seq - removed >= 2 * c->cfg.l);
}

static void drop_removed(struct pbft_cluster *c, u64 seq)
{
	u32 kept = 0;

	for (u32 i = 0; i < c->n_clients; i++)
		if (!has_lingered(c, c->clients[i].removed, seq))
			c->clients[kept++] = c->clients[i];
	c->n_clients = kept;
}

/* Clamp timestamps to @time, which decreases when clocks that were ahead are corrected. */
static void pull_back(struct pbft_members *m, u64 *at, u32 count, u64 time)
{
	for (; count--; at++) {
		m->changed |= *at > time;
		*at = min(*at, time);
	}
}

static int begin_epoch(struct pbft_members *m, u64 time)
{
	struct buf roster = {};
	bool lost = false;

	if (m->ledger.signing) {
		pbft_members_next_roster(m, &roster);
		m->ledger.roster = pbft_roster_hash(span_of(&roster));
		lost = roster.lost;
		buf_free(&roster);
	}
	swap(m->now, m->next);
	set_next(m, NULL, time);
	m->is = (struct pbft_members_state){ .replaced_at = m->is.replaced_at };
	return lost ? -ENOMEM : 0;
}

int pbft_members_batch(struct pbft_members *m, const struct pbft_log_head *head)
{
	if (!m->now)
		return 0;
	if (!pbft_epoch_executes(m->is.next.end, head->seq)) {
		if (begin_epoch(m, head->time))
			return -ENOMEM;
	} else if (has_lingered(m->now, m->first_removed, head->seq)) {
		drop_removed(m->now, head->seq);
		m->changed = true;
	}
	if (!head->time)
		return 0;
	pull_back(m, &m->is.replaced_at, 1, head->time);
	pull_back(m, m->is.missed_at, m->now->n_replicas, head->time);
	if (m->next) {
		pull_back(m, &m->is.next.since, 1, head->time);
		pull_back(m, &m->is.next.enough_at, 1, head->time);
		pull_back(m, m->is.next.ready_at, pbft_cluster_members(m->now), head->time);
	}
	return advance(m, head);
}

static int may_begin(const struct pbft_members *m, const struct pbft_change *ch, char *why)
{
	bool drops = false;

	for (u32 i = 0; i < ch->n_steps; i++)
		drops |= ch->steps[i].kind == pbft_step_kind("drop");
	/* These texts are results, so they stay as the releases of those versions had them. */
	if (!pbft_has_rule(m->version, ROLES) && pbft_change_edits_rules(ch))
		return pbft_refusal(why, "roles need cluster version 3, which begins once every voter is up, runs this release and has state format 2 (pbftd --migrate): see the voters' logs");
	if (!pbft_has_rule(m->version, LEDGER) && pbft_change_version(ch) == PBFT_SINCE_LEDGER)
		return pbft_refusal(why, "owners need cluster version 7, which begins once every voter is up and runs this release: see pbftctl doctor");
	if (!pbft_has_rule(m->version, SHARES) && pbft_change_version(ch) == PBFT_SINCE_SHARES)
		return pbft_refusal(why, "a share needs cluster version 6, which begins once every voter is up, and runs the daemon and module of this release: see pbftctl doctor");
	if (!pbft_has_rule(m->version, NAMES) && pbft_change_version(ch) == PBFT_SINCE_NAMES)
		return pbft_refusal(why, "names and Retain need cluster version 4, which begins once every voter is up, runs this release and has state format 2: see pbftctl doctor");
	if (ch->n_signed < m->now->approvals)
		return pbft_refusal(why, "the change has %u of the %u signatures that it needs", ch->n_signed,
				    m->now->approvals);
	if (m->is.next.end)
		return pbft_refusal(why, "epoch %u is ending with batch %" PRIu64 ", and that is final: wait for the next epoch",
				    m->now->cfg.epoch, m->is.next.end);
	if (m->ledger.signing)
		return pbft_refusal(why, "epoch %u is ending, and that is final: wait for the next epoch",
				    m->now->cfg.epoch);
	if (drops && !m->next)
		return pbft_refusal(why, "no change is pending, so there is none to drop");
	/*
	 * Only one signed change may be pending. But a signed change may cancel the pending
	 * automatic replacement of an unreachable voter; that replacement starts again afterwards.
	 */
	if (!drops && m->next && !m->is.next.replaces)
		return pbft_refusal(why, "change %u is still pending: wait for it, or cancel it with \"pbftctl apply drop\"", m->now->change);
	return 0;
}

int pbft_members_change(struct pbft_members *m, const struct pbft_change *ch,
			const struct pbft_log_head *head, char *why)
{
	struct pbft_cluster *now, *next;
	struct pbft_rules *rules = NULL;
	int rc = pbft_change_verify(ch, m->now, why) ?: may_begin(m, ch, why);

	if (rc)
		return rc;
	rc = pbft_change_apply(ch, m->now, head->seq, m->version, &now, &next, why);
	if (rc)
		return rc;
	rc = pbft_rules_change(&rules, m->rules, ch, why);
	if (!rc && pbft_has_rule(m->version, GRANTED_RIGHTS) && pbft_rules_in_use(rules))
		rc = pbft_rules_check_assigned(ch, why);
	if (rc) {
		pbft_rules_put(rules);
		pbft_cluster_close(now);
		pbft_cluster_close(next);
		return rc;
	}
	pbft_rules_put(m->rules);
	m->rules = rules;
	pbft_cluster_close(m->now);
	m->now = now;
	set_next(m, next, head->time);
	return 0;
}

/*
 * A member announces its new keys when it reports that it is ready for the next epoch. Store them
 * in that epoch's configuration.
 *
 * Duplicate PublicKeys are allowed. A faulty member could otherwise lock out a correct one, by
 * announcing that member's new key first. A SignKey cannot be copied like that, because @r->proof
 * must be signed with it.
 */
static int take_keys(struct pbft_members *m, const struct pbft_members_ready *r)
{
	const struct pbft_digest d = pbft_ready_digest(r);
	struct pbft_cluster draft = *m->next, *next;
	struct pbft_node *node;
	int rc = pbft_signature_verify(r->proof, r->sign_key, &d);

	if (rc < 0)
		return rc;
	if (!rc || !pbft_key_usable(r->public_key))
		return -EINVAL;
	node = &draft.replicas[pbft_cluster_serial(&draft, le32_to_cpu(r->serial))->id];
	memcpy(node->public_key, r->public_key, sizeof(node->public_key));
	memcpy(node->sign_key, r->sign_key, sizeof(node->sign_key));
	rc = pbft_cluster_copy(&next, &draft, NULL, 0);
	if (rc)
		return rc;
	pbft_cluster_close(m->next);
	m->next = next;
	return 0;
}

int pbft_members_ready(struct pbft_members *m, u32 client, const struct pbft_members_ready *r,
		       const struct pbft_log_head *head)
{
	const struct pbft_node *who = pbft_cluster_member_of_client(m->now, client);
	int rc;

	if (!who || who->serial != le32_to_cpu(r->serial) ||
	    !(pbft_members_awaited(m) & BIT_ULL(who->id)) ||
	    le64_to_cpu(r->since) != m->is.next.since ||
	    too_soon(m->is.next.ready_at[who->id], head->time))
		return -EINVAL;
	rc = take_keys(m, r);
	if (rc)
		return rc;
	m->is.next.ready_at[who->id] = head->time;
	m->changed = true;
	return advance(m, head);
}

int pbft_members_endorse(struct pbft_members *m, u32 client, const u8 *signature,
			 const struct pbft_log_head *head)
{
	const struct pbft_node *who = pbft_cluster_member_of_client(m->now, client);
	struct pbft_note_signatures *s = &m->ledger.next;
	struct pbft_roster signers;
	struct buf text = {};
	int ret;

	if (!who || !m->ledger.signing || m->is.next.end || s->signers & BIT_ULL(who->id))
		return -EINVAL;
	pbft_roster_of(&signers, m->now, &m->ledger.roster);
	pbft_members_next_roster(m, &text);
	ret = text.lost ? -ENOMEM : pbft_note_add(s, &signers, who->id, signature, span_of(&text));
	buf_free(&text);
	if (ret <= 0)
		return ret ?: -EINVAL;
	if (pbft_note_has_quorum(&signers, s->signers))
		end_epoch(m, head->seq);
	m->changed = true;
	return 0;
}

int pbft_members_missing(struct pbft_members *m, u32 client, const struct pbft_members_missing *w,
			 const struct pbft_log_head *head)
{
	const struct pbft_node *who = pbft_cluster_member_of_client(m->now, client);

	if (!who || who->id >= m->now->n_replicas || le32_to_cpu(w->epoch) != m->now->cfg.epoch ||
	    too_soon(m->is.missed_at[who->id], head->time))
		return -EINVAL;
	m->is.misses[who->id] = le64_to_cpu(w->voters) & low_bits(m->now->n_replicas);
	m->is.missed_at[who->id] = head->time;
	m->changed = true;
	return advance(m, head);
}
