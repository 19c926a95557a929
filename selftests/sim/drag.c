// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-sim-drag: measures in simulated time what one faulty replica costs, with and without
 * proposer rotation. Four replicas have the default settings, eight clients have one operation
 * outstanding each, and a message takes 1 to 1.2 ms. A replica that delays messages uses the
 * longest delay, in steps of 50 ms, that causes no view change.
 */
#include <stdio.h>
#include <stdlib.h>
#include "check/checker.h"

#define BATCHES	4096		/* length of a run; a whole number of proposer rotations */
#define STEP	(50 * MS)
#define VICTIM	PBFT_CLIENT_ID_MIN

enum behaviour { NONE, SLOW, UNFAIR, MUTE, DEAD };

static const struct fault {
	const char *name;
	enum behaviour behaviour;
	u32 replica;
} faults[] = {
	{ "no fault", NONE, 0 },
	{ "primary delays its proposals", SLOW, 0 },
	{ "backup delays its proposals", SLOW, 2 },
	{ "primary delays one client", UNFAIR, 0 },
	{ "backup votes, never proposes", MUTE, 2 },
	{ "backup is dead", DEAD, 2 },
}, *fault;

static u64 delay;

static bool filter_packet(struct sim *sim, u32 from, u32 to, struct pbft_buf *buf)
{
	u8 type = ((const struct pbft_hdr *)buf->data)->type;
	bool proposal = from == fault->replica && type == PBFT_PRE_PREPARE;
	bool victim = to == fault->replica && (from == VICTIM || type == PBFT_RELAY);
	struct sim_event *ev;

	if ((fault->behaviour == DEAD && from == fault->replica) || (fault->behaviour == MUTE && proposal)) {
		pbft_buf_put(buf);
		return true;
	}
	if (!(fault->behaviour == SLOW && proposal) && !(fault->behaviour == UNFAIR && victim))
		return false;
	ev = sim_event_add(sim, sim->now + delay, SIM_EV_PACKET, to);
	ev->from = from;
	ev->buf = buf;
	return true;
}

static void print(const struct sim *sim)
{
	u32 i, all = 0, victim = sim->clients[0].completed;

	for (i = 0; i < sim->client_count; i++)
		all += sim->clients[i].completed;
	printf("%-30s %4u %8llu %8.1f %12.3f %5llu\n", fault->name, sim->plan.cfg.turn, llu(delay / MS),
	       (double)all * SEC / sim->now, (double)victim * (i - 1) / (all - victim),
	       llu(sim->checker->nodes[1].view));
}

/* Measure one fault and print its line. Return: false if the delay caused a view change. */
static bool run(u32 turn)
{
	struct sim_plan plan = {
		.cfg = { .cluster = 1, .epoch = 1, .n = 4, .f = 1, .turn = turn },
		.clients = SIM_CLIENTS_MAX, .window = 1, .ops = U32_MAX, .keys = 1,
		.delay_min = MS, .delay_max = MS + MS / 5, .app_delay = 20000,
	};
	struct sim *sim = calloc(1, sizeof(*sim));
	struct sim_event ev;
	struct kv_op get = { .kind = KV_GET };
	bool dared = true;
	u32 i;

	pbft_config_default(&plan.cfg);
	sim->intercept = filter_packet;
	sim_init(sim, 1, &plan);
	for (i = 0; i < plan.clients; i++)
		sim->clients[i].scripted = &get;
	while (dared && checker_committed(sim) < BATCHES && sim_event_next(sim, &ev)) {
		sim_dispatch(sim, &ev);
		if (sim_failed(sim)) {
			fprintf(stderr, "pbft-sim-drag: %s\n", sim->violation);
			exit(1);
		}
		dared = !delay || !sim->stats->view_changes;
	}
	if (dared)
		print(sim);
	sim_free(sim);
	free(sim);
	return dared;
}

int main(void)
{
	u32 turn;

	printf("%-30s Turn delay/ms     op/s victim/other views\n", "");
	for (fault = faults; fault < faults + ARRAY_SIZE(faults); fault++) {
		for (turn = 0; turn <= 4; turn += 4) {
			delay = fault->behaviour == SLOW || fault->behaviour == UNFAIR ?
				2 * SEC : 0;
			while (!run(turn))
				delay -= STEP;
		}
	}
	return 0;
}
