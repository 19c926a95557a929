// SPDX-License-Identifier: GPL-2.0
/*
 * Scenario commands for membership changes. They submit the machines' votes on a change, and take
 * the machines through the switch to the next epoch step by step.
 */
#include "../sim/members/members.h"
#include "scenario.h"

/*
 * Parse a list of machines such as "m0,m4" into @set. A machine's number is its replica id in the
 * old epoch; joining machines get the next numbers. Return: the membership change in progress, or
 * NULL on an error.
 */
static struct change *parse_machines(char **args, u32 count, u64 *set)
{
	struct change *ch = scene.sim->first->ends;

	return ch && count && parse_set(args[0], 'm', ch->count, set) ? ch : NULL;
}

/*
 * Assign the next epoch's replica ids. Joining machines take over the ids of leaving machines, and
 * any remaining gaps are closed by renumbering.
 */
static void assign_ids(struct members_draft *d, u32 n, u64 leave, u32 come)
{
	u32 i, place = 0, fresh = n;

	for (i = 0; i < n + come; i++) {
		if (i < n && !(leave >> i & 1))
			d->party[place++] = i;
		else if (fresh < n + come)
			d->party[place++] = fresh++;
	}
	d->plan.cfg.n = place;
}

/*
 * change [leave=MACHINES|dead=MACHINE] [come=COUNT] [k=]: set up a membership change, with k= as
 * the next epoch's checkpoint interval.
 */
const char *cmd_change(char **args, u32 count)
{
	const char *dead = arg_value(args, count, "dead"), *who = dead ?: arg_value(args, count, "leave");
	struct members_draft d = { .plan = scene.sim->plan };
	u64 come = arg_number(args, count, "come", !!dead), leave = 0;
	struct pbft_config *cfg = &d.plan.cfg;

	if (scene.sim->first->ends || !d.plan.journal || d.plan.byz)
		return "change needs a cluster with journals, no Byzantine replica and no other change";
	if ((who && !parse_set(who, 'm', cfg->n, &leave)) || come >= PBFT_N_MAX - cfg->n)
		return "change takes machines that leave and a number that come, as in leave=m3 come=1";
	assign_ids(&d, cfg->n, leave, come);
	d.dead = dead ? leave : 0;
	cfg->epoch++;
	cfg->f = pbft_default_faults(cfg);
	cfg->k = arg_number(args, count, "k", cfg->k);
	cfg->l = cfg->l / scene.sim->plan.cfg.k * cfg->k;
	if (pbft_config_check(cfg))
		return pbft_config_check(cfg);
	scene.sim->no_wipe = ~d.dead;
	members_add(scene.sim, &d, 1)->vote_ttl = 60 * SEC;
	return NULL;
}

/*
 * vote MACHINES ready|missing|accuse: submit these machines' votes on the membership change, all in
 * one operation of client c0.
 */
const char *cmd_vote(char **args, u32 count)
{
	const enum members_vote vote = arg_flag(args, count, "ready") ? VOTE_READY :
				       arg_flag(args, count, "missing") ? VOTE_MISSING :
				       arg_flag(args, count, "accuse") ? VOTE_ACCUSE : VOTE_KINDS;
	struct kv_op op;
	u64 set;

	if (!parse_machines(args, count, &set) || vote == VOTE_KINDS)
		return "vote takes machines of a change and one of: ready, missing, accuse";
	op = members_op(scene.sim->first, vote, set);
	scene.sim->first->plan.logged_ppm = 0;
	scene_issue(&scene.sim->clients[0], &op, 1);
	return NULL;
}

static const char * const steps[] = { "collect", "record", "down", "journal", "key", "up", "done" };

static void print_party(const struct change *ch, const struct party *p)
{
	scene_print("m%td: %s%s\n", p - ch->parties, p->off ? "off" : steps[p->step],
		    p->step == STEP_COLLECT && p->signature.head.seq ? ", has signed" : "");
}

/*
 * move MACHINES [before=STEP] [cut=SYNC]: advance the machines through the switch to the next epoch
 * as far as possible, stopping before STEP. With cut, the power fails when the new epoch's journal
 * is synced for the SYNC-th time.
 */
const char *cmd_move(char **args, u32 count)
{
	const char *before = arg_value(args, count, "before") ?: "done";
	u32 last = 0, round, i;
	struct change *ch;
	u64 set;

	while (last <= STEP_DONE && strcmp(before, steps[last]))
		last++;
	ch = parse_machines(args, count, &set);
	if (!ch || last > STEP_DONE)
		return "move takes machines of a change and a step, as in m0,m4 before=key";
	ch->cut_in = arg_number(args, count, "cut", 0);
	for (round = 0; round < 2 * STEP_DONE; round++) {
		for (i = 0; i < ch->count; i++)
			if (set >> i & 1 && ch->parties[i].step < last)
				party_act(ch, &ch->parties[i]);
		members_switch_off(ch);
	}
	scene_flush();
	for (; set; set &= set - 1)
		print_party(ch, &ch->parties[__ffs64(set)]);
	return NULL;
}

/* cut MACHINES: cut their power, and run for two base timeouts so that they can restart. */
const char *cmd_cut(char **args, u32 count)
{
	struct change *ch;
	u64 set;

	ch = parse_machines(args, count, &set);
	if (!ch)
		return "cut takes machines of a change, as in m0,m4";
	for (; set; set &= set - 1) {
		struct party *p = &ch->parties[__ffs64(set)];

		if (p->next && p->next->up)
			chaos_cut(p->next);
		else
			party_cut(ch, p);
	}
	scene_run(2 * ch->old->plan.cfg.t_base);
	return NULL;
}

/*
 * follow cN: move the client to the next epoch. From then on, replica names in commands refer to
 * that epoch.
 */
const char *cmd_follow(char **args, u32 count)
{
	const struct change *ch = scene.sim->first->ends;
	u32 i;

	if (!ch || !ch->epoch_cert.head.seq || !count || !parse_client(args[0], &i) ||
	    scene.sim->clients[i].sim != ch->old)
		return "follow takes a client of an epoch that is closed, as in c0";
	client_follow(&scene.sim->clients[i]);
	scene.sim = ch->next;
	return NULL;
}

/*
 * steal cN: an attacker forges replies to client cN with the old epoch's keys. It has a machine's
 * key only if that machine is faulty or has failed to erase the key.
 */
const char *cmd_steal(char **args, u32 count)
{
	struct change *ch = scene.sim->first->ends;
	u32 i;

	if (!ch || !count || !parse_client(args[0], &i) || scene.sim->clients[i].sim != ch->old)
		return "steal takes a client that has not followed a change, as in c1";
	members_steal(ch, &scene.sim->clients[i]);
	return NULL;
}
