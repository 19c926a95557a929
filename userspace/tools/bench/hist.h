/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A histogram of latencies. Each power of two is divided into 128 equal buckets, so that any
 * quantile is accurate to within 1 percent.
 */
#ifndef PBFT_TOOLS_BENCH_HIST_H
#define PBFT_TOOLS_BENCH_HIST_H

#include <linux/kernel.h>

#define HIST_BITS	7
#define HIST_STEPS	(1 << HIST_BITS)
#define HIST_BUCKETS	((64 - HIST_BITS + 1) * HIST_STEPS)

struct hist {
	u64 count, min, max;
	double sum;
	u64 bucket[HIST_BUCKETS];
};

void hist_add(struct hist *h, u64 value);
/* Return the value that a fraction @q (0..1) of all values do not exceed. */
u64 hist_quantile(const struct hist *h, double q);
/* Return the highest value that falls into @bucket. */
u64 hist_upper(u32 bucket);

static inline double hist_mean(const struct hist *h)
{
	return h->count ? h->sum / h->count : 0;
}

#endif /* PBFT_TOOLS_BENCH_HIST_H */
