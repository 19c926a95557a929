// SPDX-License-Identifier: GPL-2.0
/*
 * Counters as netlink attributes. The names are part of the interface: they
 * are never changed, only added to.
 */
#include <net/netlink.h>
#include <linux/pbft.h>
#include "core/health/monitor.h"
#include "lib/stats.h"

static const char * const stat_names[PBFT_STAT_MAX] = {
#define STAT(id, name, help) \
	[PBFT_STAT_##id] = #name,
#define USER(name, help)
#include "shared/host_counters.h"
};

int pbft_counter_put(struct sk_buff *skb, int attr, const char *prefix,
		     const char *name, u64 value)
{
	struct nlattr *nest;
	char full[32];

	nest = nla_nest_start(skb, attr);
	if (!nest)
		return -EMSGSIZE;
	snprintf(full, sizeof(full), "%s%s", prefix, name);
	if (nla_put_string(skb, PBFT_COUNTER_A_NAME, full) ||
	    nla_put_u64_64bit(skb, PBFT_COUNTER_A_VALUE, value,
			      PBFT_COUNTER_A_PAD)) {
		nla_nest_cancel(skb, nest);
		return -EMSGSIZE;
	}
	nla_nest_end(skb, nest);
	return 0;
}

static u64 percpu_sum(const struct pbft_stats __percpu *stats, size_t offset)
{
	u64 sum = 0;
	int cpu;

	for_each_possible_cpu(cpu) {
		const char *base = (const char *)per_cpu_ptr(stats, cpu);

		sum += READ_ONCE(*(const unsigned long *)(base + offset));
	}
	return sum;
}

int pbft_stats_put(struct sk_buff *skb, int attr,
		   const struct pbft_stats __percpu *stats)
{
	size_t offset;
	int err, i;

	for (i = 0; i < PBFT_STAT_MAX; i++) {
		offset = offsetof(struct pbft_stats, stat) +
			 i * sizeof(unsigned long);
		err = pbft_counter_put(skb, attr, "", stat_names[i],
				       percpu_sum(stats, offset));
		if (err)
			return err;
	}
	for (i = PBFT_OK + 1; i < PBFT_DROP_MAX; i++) {
		offset = offsetof(struct pbft_stats, drop) +
			 i * sizeof(unsigned long);
		err = pbft_counter_put(skb, attr, "drop_", pbft_drop_name(i),
				       percpu_sum(stats, offset));
		if (err)
			return err;
	}
	return 0;
}

int pbft_core_counters_put(struct sk_buff *skb, int attr,
			   const struct pbft_counters *c)
{
	const char *name;
	int err = 0;
	u64 value;
	u32 i;

	for (i = 0; !err && (name = pbft_counter(c, i, &value)); i++)
		err = pbft_counter_put(skb, attr, "", name, value);
	return err;
}

static int nonzero_put(struct sk_buff *skb, int attr, const char *prefix,
		       const char *name, const atomic_long_t *value)
{
	unsigned long v = atomic_long_read(value);

	return v ? pbft_counter_put(skb, attr, prefix, name, v) : 0;
}

int pbft_peer_stats_put(struct sk_buff *skb, int attr,
			const struct pbft_peer_stats *stats)
{
	int err, i;

	err = nonzero_put(skb, attr, "", "rx", &stats->rx) ?:
	      nonzero_put(skb, attr, "", "tx", &stats->tx);
	for (i = PBFT_OK + 1; !err && i < PBFT_DROP_MAX; i++)
		err = nonzero_put(skb, attr, "drop_", pbft_drop_name(i),
				  &stats->drop[i]);
	return err;
}

int pbft_evidence_put(struct sk_buff *skb, int attr, const struct pbft_evidence_count *e)
{
	int err = 0;

	if (e->contradictions)
		err = pbft_counter_put(skb, attr, "", "contradictions", e->contradictions);
	if (!err && e->wrong_checkpoints)
		err = pbft_counter_put(skb, attr, "", "wrong_checkpoints", e->wrong_checkpoints);
	return err;
}
