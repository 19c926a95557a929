// SPDX-License-Identifier: GPL-2.0
/* Commands that inject faults into replicas, daemons, clocks and clients. */
#include <stdio.h>
#include <stdlib.h>
#include "internal.h"
#include "scenario.h"

/* ---- replicas and clients ---------------------------------------------------- */

static void crash_client(struct sim_client *c)
{
	trace(scene.sim, "%s crashes", trace_end(c->id));
	c->byz = true;	/* a crashed client counts as faulty */
}

/*
 * Stop a replica in an orderly way: first make all its journal records durable, including the one
 * that marks a clean shutdown.
 */
static void go_down(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;
	u64 synced = d->durable.journal.synced;

	if (pbft_durable_down(&d->durable, pbft_knows_own_votes(node->core)))
		sim_violation(node->sim, "journal: replica %u cannot end it", node->id);
	replica_stop(node);
	/*
	 * Restore the earlier synced position, so that journal replay reports the records written
	 * at shutdown to the simulator's checker, which has not seen them yet.
	 */
	d->synced = synced;
}

/* Write only the first @count queued journal records, as if the power failed after them. */
static void tear(struct sim_node *node, u32 count)
{
	struct pbft_durable *d = &node->disk.durable;
	u32 i, n = pbft_output_queue_take(&d->outq, d->outs, min_t(u32, count, PBFT_TAKE_MAX), &d->upto);
	int err = 0;

	for (i = 0; i < n; i++) {
		if (!err)
			err = pbft_journal_append(&d->journal, &d->outs[i]);
		pbft_out_release(&d->outs[i]);
	}
	if (err || pbft_journal_flush(&d->journal))
		sim_violation(node->sim, "journal: replica %u cannot write it", node->id);
	node->disk.dirty_count = 0;	/* so that the written records survive the power cut */
}

const char *cmd_crash(char **args, u32 count)
{
	u32 i, records = arg_number(args, count, "records", 0);
	u64 set;

	if (count && parse_client(args[0], &i)) {
		crash_client(&scene.sim->clients[i]);
		return NULL;
	}
	if (!count || !parse_replicas(args[0], &set))
		return "crash takes replicas, as in r0,r2, or a client";
	for (i = 0; i < scene.sim->id.n; i++) {
		struct sim_node *node = &scene.sim->nodes[i];

		if (!(set >> i & 1))
			continue;
		scene.sim->votes_lost |= 1ull << i;
		if (records && node->up && node->disk.on)
			tear(node, records);
		if (arg_flag(args, count, "orderly") && node->up && node->disk.on)
			go_down(node);
		else
			replica_stop(node);
	}
	return NULL;
}

const char *cmd_restart(char **args, u32 count)
{
	u64 set;
	u32 i;

	if (!count || !parse_replicas(args[0], &set))
		return "restart takes replicas, as in r0,r2";
	for (i = 0; i < scene.sim->id.n; i++) {
		struct sim_node *node = &scene.sim->nodes[i];

		if (!(set >> i & 1) || node->up)
			continue;
		app_reset(node, arg_flag(args, count, "wiped"));
		replica_start(node, false);
	}
	return NULL;
}

const char *cmd_step_down(char **args, u32 count)
{
	struct sim_node *node;
	u64 set;
	int err;

	if (!count || !parse_replicas(args[0], &set) || hweight64(set) != 1)
		return "step-down takes one replica, as in r0";
	node = &scene.sim->nodes[__ffs64(set)];
	if (!node->up)
		return "that replica is down";
	err = pbft_step_down(node->core, replica_enter(node), arg_flag(args, count, "leaving"));
	if (err)
		trace(scene.sim, "%s stays in its view: %s", trace_end(node->id),
		      err == -EALREADY ? "not the proposer" :
		      err == -EBUSY ? "busy" : "no successor");
	replica_leave(node);
	return NULL;
}

const char *cmd_force_checkpoint(char **args, u32 count)
{
	struct sim_node *node;
	u64 set;

	if (!count || !parse_replicas(args[0], &set) || hweight64(set) != 1)
		return "force-checkpoint takes one replica, as in r0";
	node = &scene.sim->nodes[__ffs64(set)];
	if (!node->up)
		return "that replica is down";
	pbft_force_checkpoint(node->core, replica_enter(node));
	replica_leave(node);
	return NULL;
}

const char *cmd_reboot(char **args, u32 count)
{
	u32 i;

	if (!count || !parse_client(args[0], &i))
		return "reboot takes a client, as in c0";
	client_reboot(&scene.sim->clients[i]);
	return NULL;
}

/*
 * stand daemons|disks [rN,rM]: stall the daemons or disks of these replicas, and resume all others.
 */
const char *cmd_stand(char **args, u32 count)
{
	bool disks = count && !strcmp(args[0], "disks");
	u64 set = 0;
	u32 i;

	if (!count || (!disks && strcmp(args[0], "daemons")) ||
	    (count > 1 && !parse_replicas(args[1], &set)))
		return "stand takes daemons or disks, and replicas, as in daemons r0,r2";
	for (i = 0; i < scene.sim->id.n; i++) {
		struct sim_node *node = &scene.sim->nodes[i];

		if (disks)
			node->disk.is_stalled = set >> i & 1;
		else
			node->app.is_stalled = set >> i & 1;
		if (node->up && node->disk.on)
			disk_kick(node);
		if (!node->app.working)
			app_work(node);
	}
	scene_run(MS);
	return NULL;
}

/* pause rN,rM TIME: for that long, these machines receive nothing and run no timers. */
const char *cmd_pause(char **args, u32 count)
{
	u64 set, ns;
	u32 i;

	if (count < 2 || !parse_replicas(args[0], &set) || !parse_time(args[1], &ns))
		return "pause takes replicas and a time, as in r2,r3 1800s";
	for (i = 0; i < scene.sim->id.n; i++)
		if (set >> i & 1)
			scene.sim->nodes[i].paused_until = scene.sim->now + ns;
	return NULL;
}

/* clock rN,rM [TIME]: set their wall clocks ahead by TIME, or reset them if it is omitted. */
const char *cmd_clock(char **args, u32 count)
{
	u64 set, ns = 0;
	u32 i;

	if (!count || !parse_replicas(args[0], &set) || (count > 1 && !parse_time(args[1], &ns)))
		return "clock takes replicas and perhaps a time, as in r0 86400s";
	for (i = 0; i < scene.sim->id.n; i++)
		if (set >> i & 1)
			replica_set_clock(&scene.sim->nodes[i], ns);
	return NULL;
}

/* spoil cN [rM,rK]: make the client's MACs invalid at these replicas, and valid at all others. */
const char *cmd_spoil(char **args, u32 count)
{
	u64 set = 0;
	u32 i;

	if (!count || !parse_client(args[0], &i) ||
	    (count > 1 && !parse_replicas(args[1], &set)))
		return "spoil takes a client and replicas, as in c1 r1,r2";
	scene.spoiled[i] = set;
	return NULL;
}

/* ---- daemons -------------------------------------------------------------------- */

/* Find any replica's snapshot of the state after @seq, or NULL. */
static const struct kv_state *copy_of(u64 seq)
{
	u32 i, k;

	for (i = 0; i < scene.sim->id.n; i++) {
		const struct sim_app *app = &scene.sim->nodes[i].app;

		for (k = 0; k < app->snapshot_count; k++)
			if (app->snapshots[k]->head.seq == seq)
				return app->snapshots[k];
	}
	return NULL;
}

/*
 * daemon rN ACTION, where ACTION is one of these. "dies [at=SEQ|wiped]": the daemon exits, and its
 * database may go back to a checkpoint or be erased. "forgets": it drops its snapshots. "binds": it
 * attaches to its replica again. "reads": it answers queued READs before queued batches. "slow
 * TIME": it works slowly for that long.
 */
const char *cmd_daemon(char **args, u32 count)
{
	u64 set, ns = 0, at = arg_number(args, count, "at", 0);
	static struct kv_state was;
	u32 i;

	if (count < 2 || !parse_replicas(args[0], &set) ||
	    (strcmp(args[1], "dies") && strcmp(args[1], "binds") && strcmp(args[1], "forgets") &&
	     strcmp(args[1], "reads") &&
	     (strcmp(args[1], "slow") || count < 3 || !parse_time(args[2], &ns))))
		return "daemon takes replicas and one of: dies, forgets, binds, reads, slow TIME";
	if (at && strcmp(args[1], "dies"))
		return "at= goes with dies";
	if (at) {
		const struct kv_state *copy = copy_of(at);

		if (!copy)
			return "at= names no checkpoint that a daemon has a snapshot of";
		was = *copy;
	}
	for (i = 0; i < scene.sim->id.n; i++) {
		struct sim_node *node = &scene.sim->nodes[i];

		if (!(set >> i & 1))
			continue;
		if (ns)
			node->app.slow_until = scene.sim->now + ns;
		else if (!strcmp(args[1], "dies"))
			app_unbind(node, false);
		else if (!strcmp(args[1], "forgets"))
			app_forget_copies(node);
		else if (!strcmp(args[1], "reads"))
			app_reads_first(node);
		else
			app_bind(node);
		if (at)
			node->app.durable = node->app.state = was;
		if (arg_flag(args, count, "wiped"))
			app_reset(node, true);
	}
	return NULL;
}

/* full [rN,rM]: these daemons report that their store is full, and all others that it is not. */
const char *cmd_full(char **args, u32 count)
{
	u64 set = 0;
	u32 i;

	if (count && !parse_replicas(args[0], &set))
		return "full takes replicas, as in r0,r2";
	for (i = 0; i < scene.sim->id.n; i++)
		scene.sim->nodes[i].app.full = set >> i & 1;
	return NULL;
}

/* stall [FROM->TO]: block state transfers on this path. Without arguments, unblock all. */
const char *cmd_stall(char **args, u32 count)
{
	char *arrow = count ? strstr(args[0], "->") : NULL;
	u64 from, to;
	u32 i;

	if (!count) {
		memset(scene.stalled, 0, sizeof(scene.stalled));
		scene_cut_daemons();
		return NULL;
	}
	if (!arrow)
		return "stall takes FROM->TO, or nothing to end it";
	*arrow = 0;
	if (!parse_replicas(args[0], &from) || !parse_replicas(arrow + 2, &to))
		return "stall takes replicas, as in r0,r1->r3";
	for (i = 0; i < scene.sim->id.n; i++)
		if (from >> i & 1)
			scene.stalled[i] |= to;
	scene_cut_daemons();
	return NULL;
}

/* Corrupt every value of the state. */
static void damage(struct kv_state *state)
{
	u32 i;

	for (i = 0; i < KV_KEYS; i++)
		state->values[i] ^= 1;
}

/* corrupt rN [snapshots]: damage the daemon's state, or the snapshots that it serves to peers. */
const char *cmd_corrupt(char **args, u32 count)
{
	u64 set;
	u32 i, k;

	if (!count || !parse_replicas(args[0], &set) || set & ~scene.sim->plan.byz)
		return "corrupt takes replicas named in cluster byz=";
	for (i = 0; i < scene.sim->id.n; i++) {
		struct sim_node *node = &scene.sim->nodes[i];

		if (!(set >> i & 1))
			continue;
		if (!arg_flag(args, count, "snapshots")) {
			node->byz = true;	/* so that the checker ignores this replica */
			damage(&node->app.state);
			continue;
		}
		for (k = 0; k < node->app.snapshot_count; k++)
			damage(node->app.snapshots[k]);
	}
	return NULL;
}
