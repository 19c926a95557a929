/* SPDX-License-Identifier: GPL-2.0 */
/* Print a load's measurements on standard output, in pbft-bench's JSON format. */
#ifndef PBFT_BENCH_RESULT_H
#define PBFT_BENCH_RESULT_H

#include "tools/bench/hist.h"

/* @hist has the latencies and @took the total time, in ns. @resent counts retransmissions. */
void result_print(const struct hist *hist, u32 clients, u64 took, u64 resent);

#endif /* PBFT_BENCH_RESULT_H */
