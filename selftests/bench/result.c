// SPDX-License-Identifier: GPL-2.0
#include <stdio.h>
#include "result.h"

void result_print(const struct hist *hist, u32 clients, u64 took, u64 resent)
{
	double seconds = took / 1e9;
	const char *comma = "";
	u32 i;

	printf("{\"clients\": %u, \"operations\": %llu, \"seconds\": %.6f, \"throughput\": %.3f, \"errors\": 0, \"retransmits\": %llu, \"latency_ns\": {\"p50\": %llu, \"p99\": %llu, \"p99.9\": %llu, \"max\": %llu}, \"histogram_ns\": [",
	       clients, (unsigned long long)hist->count, seconds, hist->count / seconds,
	       (unsigned long long)resent, (unsigned long long)hist_quantile(hist, 0.5),
	       (unsigned long long)hist_quantile(hist, 0.99),
	       (unsigned long long)hist_quantile(hist, 0.999), (unsigned long long)hist->max);
	for (i = 0; i < HIST_BUCKETS; i++) {
		if (!hist->bucket[i])
			continue;
		printf("%s[%llu, %llu]", comma, (unsigned long long)hist_upper(i),
		       (unsigned long long)hist->bucket[i]);
		comma = ", ";
	}
	puts("]}");
}
