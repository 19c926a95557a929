// SPDX-License-Identifier: GPL-2.0
/*
 * Moves one machine to the next epoch, as its daemon would. The power may fail before each step,
 * and while the journal is written. Byzantine replicas run in both epochs.
 */
#include "internal.h"
#include "members.h"

/* ---- signatures and epoch certificates ------------------------------------------ */

bool party_runs(const struct change *ch, const struct party *p)
{
	const struct sim_node *old = p->old;

	if (p->off || ch->old->now < p->away_until)
		return false;
	if (!old || (old->absent && old->incarnation))
		return true;
	return old->app.bound && ch->old->now >= old->paused_until;
}

/*
 * Return the id of the old-epoch replica whose network link machine @p uses. A joining machine has
 * no link of its own in the old epoch, so it shares the link of an existing replica.
 */
static u32 address(const struct change *ch, const struct party *p)
{
	return (p - ch->parties) % ch->old->id.n;
}

static bool answers(struct change *ch, const struct party *p, u32 asker)
{
	u64 delay;

	return party_runs(ch, p) && net_pass(ch->old, asker, address(ch, p), 100, &delay) &&
	       net_pass(ch->old, address(ch, p), asker, 100, &delay);
}

enum variant { VARIANT_TRUE, VARIANT_FALSE, VARIANT_NONE, VARIANTS };

/*
 * Decide whether @p gives @asker a true answer, a false one or none. All Byzantine machines make
 * the same choice for a given @asker.
 */
static enum variant variant(const struct change *ch, const struct party *p, u32 asker)
{
	return p->byz && !ch->skip_next_epoch ? prng_mix(ch->next->seed + asker) % VARIANTS :
						VARIANT_TRUE;
}

bool party_shows_cert(struct change *ch, const struct party *p, u32 asker)
{
	return p->epoch_cert.head.seq && variant(ch, p, asker) == VARIANT_TRUE &&
	       answers(ch, p, asker);
}

static void sign(struct party *p)
{
	struct kv_state *s = p->byz ? &p->old->app.state : &p->old->app.durable;

	if (!p->old_key || !s->head.seq || s->head.seq != members_end(p->old))
		return;
	p->signature.head = s->head;
	app_digest(s, &p->signature.app);
}

static void ask(struct change *ch, struct party *p, u32 i)
{
	const struct party *peer = &ch->parties[i];
	u32 self = address(ch, p), j;
	u64 signers = 0;

	if (party_shows_cert(ch, peer, self)) {
		p->epoch_cert = peer->epoch_cert;
		return;
	}
	if (!peer->signature.head.seq || variant(ch, peer, self) == VARIANT_NONE ||
	    !answers(ch, peer, self))
		return;
	p->heard[i] = peer->signature;
	p->heard[i].app.b[0] ^= variant(ch, peer, self) == VARIANT_FALSE;
	for (j = 0; j < ch->old->id.n; j++)
		signers |= (u64)epoch_cert_eq(&p->heard[j], &p->heard[i]) << j;
	if (!pbft_epoch_closed(&ch->old->plan.cfg, signers))
		return;
	p->epoch_cert = p->heard[i];
	members_closed(ch, &p->epoch_cert, signers);
}

/*
 * Sign the epoch's last state if possible, and ask peers for their signatures. Return: true once
 * the machine has the epoch certificate.
 */
static bool collect(struct change *ch, struct party *p)
{
	u32 i;

	/*
	 * At a random time, let the machine make its key for the new epoch (p->ready). A joining
	 * machine does so even if it is Byzantine, because the change would otherwise never
	 * complete.
	 */
	if (!p->old || variant(ch, p, PBFT_N_MAX) == VARIANT_TRUE)
		p->ready |= prng_chance(&ch->rng, 200000);
	if (p->old)
		sign(p);
	for (i = 0; i < ch->count && !p->epoch_cert.head.seq; i++)
		if (ch->old->plan.scripted || prng_chance(&ch->rng, 500000))
			ask(ch, p, i);
	return p->epoch_cert.head.seq;
}

/* ---- power cuts during a change ---- */

static void lose_memory(struct party *p)
{
	memset(p->heard, 0, sizeof(p->heard));
	memset(&p->signature, 0, sizeof(p->signature));
	p->epoch_cert = p->recorded;
	p->step = STEP_COLLECT;
}

static bool power_fails(struct change *ch, const struct party *p)
{
	return !p->byz && chaos_may_cut(ch->old) && prng_chance(&ch->rng, ch->cut_ppm);
}

void party_cut(struct change *ch, struct party *p)
{
	trace(ch->old, "members: the power of machine %td fails at step %u", p - ch->parties,
	      p->step);
	ch->old->stats->change_cuts++;
	if (p->old && p->old->up)
		chaos_cut(p->old);
	else
		p->away_until = ch->old->now + prng_below(&ch->rng, 2 * ch->old->plan.cfg.t_base);
	lose_memory(p);
}

/* ---- into the next epoch ----------------------------------------------------------- */

static void go_down(struct party *p)
{
	struct sim_node *old = p->old, *next = p->next;

	if (!old || old->absent || p->byz)
		return;
	replica_stop(old);
	old->absent = true;
	if (!next)
		return;
	disk_move(next, old);
	next->app = old->app;
	memset(&old->app, 0, sizeof(old->app));
	app_unbind(next, true);
}

static struct pbft_epoch_start start_of(struct sim_node *node, struct pbft_epoch_start epoch_cert)
{
	struct pbft_epoch_start own = { .head = node->app.durable.head };

	app_digest(&node->app.durable, &own.app);
	epoch_cert.has_state = epoch_cert_eq(&own, &epoch_cert);
	return epoch_cert;
}

/* Start the machine's journal for the next epoch. Return: false if the power has failed. */
static bool begin_journal(struct change *ch, struct party *p)
{
	struct pbft_epoch_start start = start_of(p->next, p->epoch_cert);
	/*
	 * A machine that keeps its old key and may have lost its disk cannot rule out that it has
	 * already voted in the new epoch, so it must start as a replica that has lost its votes.
	 */
	bool forgot = p->wipeable && !(ch->ready >> (p - ch->parties) & 1);

	ch->next->votes_lost |= (u64)forgot << p->next->id;
	if (!p->next->disk.on)
		return true;
	return disk_begin(p->next, forgot ? NULL : &start,
			  power_fails(ch, p) ? prng_range(&ch->rng, 1, 3) : ch->cut_in);
}

/*
 * Call disk_begin() at every start of the replica, like pbftd, which does not record whether it has
 * already begun this epoch's journal.
 */
void members_restart(struct sim_node *node)
{
	struct pbft_epoch_start start = start_of(node, node->sim->began->epoch_cert);

	disk_begin(node, node->disk.top ? &start : NULL, 0);
}

/*
 * Create the core from only the journal records that begin an epoch. This models an async journal
 * that has lost all later records in a crash.
 */
bool members_make(struct sim_node *node, struct pbft_config *cfg)
{
	const struct pbft_epoch_start start = start_of(node, node->sim->began->epoch_cert);
	struct pbft_out first[PBFT_EPOCH_RECORDS];
	u32 i, count = pbft_epoch_records(&node->sim->id, &start, first);

	cfg->restore = true;
	replica_make(node, cfg);
	for (i = 0; i < count; i++) {
		struct pbft_record rec = {
			.code = first[i].code, .head = first[i].head, .digest = first[i].digest,
		};

		pbft_restore(node->core, &rec);
	}
	pbft_restored(node->core, replica_now(node));
	if (!node->byz)
		return true;
	/* A Byzantine replica skips the rollback check. */
	node->core->rollback.waits = false;
	sim_event_add(node->sim, node->sim->now + 1, SIM_EV_BYZ, node->id);
	return false;
}

static void come_up(struct party *p)
{
	struct sim_node *node = p->next;

	node->sim->stats->stateless += !p->byz && !start_of(node, p->epoch_cert).has_state;
	node->absent = false;
	replica_start(node, false);
}

static void step(struct change *ch, struct party *p)
{
	switch (p->step) {
	case STEP_COLLECT:
		if (!collect(ch, p))
			return;
		break;
	case STEP_RECORD:
		p->recorded = p->epoch_cert;
		break;
	case STEP_DOWN:
		go_down(p);
		break;
	case STEP_JOURNAL:
		if (p->next && !p->byz && !begin_journal(ch, p)) {
			party_cut(ch, p);
			return;
		}
		break;
	case STEP_KEY:
		p->old_key = p->byz;
		break;
	default:
		if (p->next && !(p->byz && ch->skip_next_epoch))
			come_up(p);
		break;
	}
	trace(ch->old, "members: machine %td has done step %u", p - ch->parties, p->step);
	p->step++;
}

/*
 * Sometimes cut the power of a machine that has just entered the new epoch. This is a critical
 * moment: until the next checkpoint is stable, the machine may hold the only copy of the state.
 */
static void maybe_crash(struct change *ch, struct party *p)
{
	if (!p->byz && p->next->core->h == ch->end && chaos_may_cut(ch->next) &&
	    prng_chance(&ch->rng, ch->cut_ppm / 8)) {
		ch->old->stats->change_cuts++;
		chaos_cut(p->next);
	}
}

void party_act(struct change *ch, struct party *p)
{
	if (p->step == STEP_DONE && p->next && p->next->up)
		maybe_crash(ch, p);
	if (p->step == STEP_DONE || !party_runs(ch, p))
		return;
	if (p->old && p->incarnation != p->old->incarnation) {
		p->incarnation = p->old->incarnation;
		lose_memory(p);
	}
	if (p->dies) {
		go_down(p);
		p->off = true;
		p->step = STEP_DONE;
	} else if ((p->signature.head.seq || p->epoch_cert.head.seq) && power_fails(ch, p)) {
		party_cut(ch, p);
	} else {
		step(ch, p);
	}
}
