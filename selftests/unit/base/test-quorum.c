// SPDX-License-Identifier: GPL-2.0
/* Checks each quorum property over all sets of replicas, with weights and in the crash model. */
#include <string.h>
#include "core/base/quorum.h"
#include "../tap.h"

#define N	5
#define ALL	(BIT(N) - 1)

static struct pbft_config config(u32 n, bool crash_only, const u32 *weight)
{
	struct pbft_config cfg = { .cluster = 1, .n = n, .crash_only = crash_only };

	pbft_config_default(&cfg);
	if (weight)
		memcpy(cfg.weight, weight, n * sizeof(*weight));
	cfg.f = pbft_default_faults(&cfg);
	return cfg;
}

static bool as_without(u32 n, u32 each)
{
	const u32 f = (n - 1) / 3, q = (n + f) / 2 + 1;
	u32 weight[PBFT_N_MAX];
	struct pbft_config cfg;
	struct pbft_voters v;

	for (u32 i = 0; i < n; i++)
		weight[i] = each;
	cfg = config(n, false, weight);
	pbft_voters_init(&v, &cfg);
	for (u32 count = 1; count <= n; count++) {
		const u64 set = U64_MAX >> (64 - count);

		if (pbft_is_quorum(&v, set) != (count >= q) || pbft_has_honest(&v, set) != (count > f) ||
		    pbft_intersects_quorums(&v, set) != (count > n - q + f))
			return false;
	}
	return cfg.f == f * each && !pbft_config_check(&cfg);
}

static void test_equal(void)
{
	bool same = true;

	for (u32 n = PBFT_N_MIN_BYZANTINE; n <= PBFT_N_MAX; n++)
		same &= as_without(n, 1) && as_without(n, 2) && as_without(n, 5) &&
			as_without(n, PBFT_WEIGHT_MAX);
	ok(same, "equal weights give the same thresholds as no weights");
}

static bool sound(const struct pbft_config *cfg)
{
	const struct pbft_voters *v = PBFT_VOTERS(cfg);

	for (u64 a = 0; a <= ALL; a++) {
		const bool may_fail = (cfg->crash_only ? 2 : 3) * pbft_weight(v, a) < v->total;

		if (may_fail == pbft_has_survivor(v, a) || (may_fail && !pbft_is_quorum(v, ALL & ~a)) ||
		    pbft_has_honest(v, a) != (cfg->crash_only ? !!a : !may_fail))
			return false;
		for (u64 b = 0; pbft_is_quorum(v, a) && b <= ALL; b++)
			if ((pbft_is_quorum(v, b) || pbft_intersects_quorums(v, b)) && !pbft_has_honest(v, a & b))
				return false;
	}
	return true;
}

static void test_sound(bool crash_only)
{
	bool all = true;

	for (u32 bits = 0; bits < BIT(2 * N); bits++) {
		struct pbft_config cfg;
		u32 weight[N];

		for (u32 i = 0; i < N; i++)
			weight[i] = 1 + (bits >> 2 * i & 3);
		cfg = config(N, crash_only, weight);
		all &= sound(&cfg);
	}
	ok(all, "less than %s of the total weight may fail, and quorums share an honest replica",
	   crash_only ? "half" : "a third");
}

static void test_counting(void)
{
	const struct pbft_config cfg = config(6, false, (u32 []){ 1, 3, 1, 2, 2, 1 });
	const struct pbft_voters *v = PBFT_VOTERS(&cfg);
	const u64 value[] = { 90, 5, 80, 7, 6, 70 };

	ok(pbft_most_within(v, 0x3f, 3) == 3 && pbft_any_within(v, 0x3f, 3) == 1 &&
	   pbft_any_within(v, 0x5, 3) == 2,
	   "the fault weight covers three light replicas, or any single replica");
	ok(pbft_honest_bound(v, 0x3f, value) == 7 && !pbft_honest_bound(v, 0x25, value),
	   "light replicas within the fault weight cannot raise an agreed value");
}

static void refused(struct pbft_config cfg, u32 f, const char *why)
{
	cfg.f = f;
	ok(strstr(pbft_config_check(&cfg) ?: "", why),
	   "an invalid configuration is rejected with: %s", why);
}

static void test_limits(void)
{
	struct pbft_config three = config(3, true, NULL);

	ok(three.f == 1 && !pbft_config_check(&three), "three replicas survive one crash");
	refused(three, 2, "at least 2 * faults + 1");
	refused(three, 0, "at least 1, and replicas at least 2 *");
	refused(config(2, true, NULL), 1, "from 3 to 64");
	refused(config(3, false, NULL), 1, "from 4 to 64");
	refused(config(4, false, NULL), 0x55555556, "at least 3 * faults + 1");
	refused(config(3, true, (u32 []){ 2, 2, 2 }), 3, "less than half");
	refused(config(4, false, (u32 []){ 2, 2, 1, 1 }), 2, "less than a third");
	refused(config(3, true, (u32 []){ 3, 1, 1 }), 2, "the weight of a quorum");
	refused(config(3, true, (u32 []){ U32_MAX, 1, 1 }), 1, "a weight must be at most");
	three.crash_only = 2;
	refused(three, 1, "the fault model must be");
}

int main(void)
{
	test_equal();
	test_sound(false);
	test_sound(true);
	test_counting();
	test_limits();
	return done_testing();
}
