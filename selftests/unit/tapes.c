// SPDX-License-Identifier: GPL-2.0
/* Recording a core's journal records, and replaying them into another core. */
#include <stdlib.h>
#include "core/journal/record.h"
#include "tapes.h"

/* ---- recording --------------------------------------------------------------------- */

void tape_add(struct peers *p, struct tape *t, const struct pbft_out *out)
{
	u32 size = pbft_record_size(&p->id, out);
	void *data = malloc(size);

	if (!data || t->count == TAPE_MAX)
		abort();
	pbft_record_put(data, &p->id, p->cfg.self, out);
	if (pbft_record_get(&p->id, data, size, &t->rec[t->count++]) != (int)size)
		abort();
	free(data);
}

void tape_run(struct peers *p, struct tape *t)
{
	struct pbft_out out;

	while (pbft_ready(p->core, &out, 1)) {
		if (out.type == PBFT_OUT_PERSIST)
			tape_add(p, t, &out);
		pbft_out_release(&out);
	}
}

void tape_drop_outputs(struct peers *p)
{
	struct pbft_out out;

	while (pbft_ready(p->core, &out, 1))
		pbft_out_release(&out);
}

void tape_end(struct tape *t)
{
	while (t->count)
		pbft_buf_put(t->rec[--t->count].buf);
}

struct tape tape_votes(struct peers *p)
{
	struct tape t = {};

	pbft_persist_all(p->core);
	tape_run(p, &t);
	return t;
}

/* ---- restarting a core and replaying into it --------------------------------------- */

void tape_restart(struct peers *p)
{
	pbft_core_destroy(p->core);
	p->cfg.restore = true;
	p->cfg.genesis = false;
	p->core = pbft_core_create(&p->cfg, p->now);
	if (!p->core)
		abort();
	pbft_client_add(p->core, PEERS_CLIENT);
	peers_forget(p);
}

int tape_replay(struct peers *p, const struct tape *t, u32 count)
{
	int err = 0;
	u32 i;

	for (i = 0; !err && i < count; i++)
		err = pbft_restore(p->core, &t->rec[i]);
	return err;
}

struct tape tape_sample_history(struct peers *p, bool leave)
{
	struct peers_batch b5 = peers_one(5, 2), b6 = peers_one(6, 3);
	struct pbft_digest d = peers_batch_digest(&b5);
	struct tape t = {};
	u32 i;

	peers_start(p, true);
	p->keep = true;
	tape_run(p, &t);
	peers_request(p, PEERS_CLIENT, 1, 8);
	tape_run(p, &t);
	for (i = 1; i < PEERS_N; i++)
		peers_checkpoint(p, i, 4, 'c');
	tape_run(p, &t);
	peers_enter(p, 1, 4, 'c');
	tape_run(p, &t);
	peers_batch(p, PBFT_PRE_PREPARE, 1, 1, &b5, true);
	peers_vote(p, PBFT_PREPARE, 2, 1, 5, &d);
	peers_vote(p, PBFT_PREPARE, 3, 1, 5, &d);
	peers_batch(p, PBFT_PRE_PREPARE, 1, 1, &b6, true);
	tape_run(p, &t);
	if (leave) {
		struct peers_vc vc = { .h = 4, .c = 4, .c_app = 'c' }, all[3] = { vc, vc, vc };

		peers_view_changes(p, 2, all);
		tape_run(p, &t);
	}
	return t;
}

void tape_stop(struct peers *p, struct tape *t)
{
	tape_end(t);
	peers_stop(p);
}
