// SPDX-License-Identifier: GPL-2.0
/* Faulty clients. */
#include "../sim.h"

/*
 * Misbehave as a client: send different operations with one number to different replicas, make
 * authenticators that only some can verify, skip numbers, and switch sessions at random.
 */
void client_byz_act(struct sim_client *c)
{
	struct sim *sim = c->sim;
	struct prng *r = &sim->rng_byz;
	u64 all = (1ull << sim->id.n) - 1, t = c->next_t, i;
	bool split = prng_chance(r, 400000);
	u64 bad = prng_chance(r, 500000) ? prng_u64(r) & all : 0;
	struct pbft_buf *buf[2];
	struct byz_request *req = &sim->byz.requests[sim->byz.n_requests++ % BYZ_REQUESTS];
	struct kv_op op[2];

	if (prng_chance(r, 200000))
		t += prng_below(r, 4);
	else if (prng_chance(r, 200000))
		t -= prng_below(r, min_t(u64, t, 4));
	if (prng_chance(r, 20000)) {
		c->session++;
		t = c->next_t = 1;
	}
	if (!t)
		t = 1;
	req->client = c->id;
	req->session = c->session;
	req->t = t;
	for (i = 0; i < 2; i++) {
		u32 len = prng_chance(r, 50000) ? 3 : sizeof(op[i]);

		memset(&op[i], 0, sizeof(op[i]));
		op[i].kind = KV_PUT;
		op[i].key = KV_KEYS - 1 - prng_below(r, KV_WILD);
		op[i].a = cpu_to_le64(prng_u64(r));
		pbft_request_digest(&req->d[i], c->id, c->session, t, &op[i], len);
		buf[i] = client_request(sim, c->id, c->session, t, &op[i], len,
					sim->plan.logged_ppm ? prng_u64(&sim->rng_logged) : 0,
					prng_below(r, sim->id.n), bad);
	}
	for (i = 0; i < sim->id.n; i++)
		if (prng_chance(r, 600000))
			net_send(sim, c->id, i,
				 pbft_buf_get(buf[split && prng_chance(r, 500000)]));
	pbft_buf_put(buf[0]);
	pbft_buf_put(buf[1]);
	if (prng_chance(r, 700000))
		c->next_t = t + 1;
}
