/* SPDX-License-Identifier: GPL-2.0 */
/* What a load measured, on standard output, as pbft-bench has it in its JSON. */
#ifndef PBFT_BENCH_RESULT_H
#define PBFT_BENCH_RESULT_H

#include "tools/bench/hist.h"

/* @hist: latencies; ns. @took: of all that is in it; ns. @resent: requests. */
void result_print(const struct hist *hist, u32 clients, u64 took, u64 resent);

#endif /* PBFT_BENCH_RESULT_H */
