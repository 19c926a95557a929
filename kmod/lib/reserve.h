/* SPDX-License-Identifier: GPL-2.0 */
/* Memory for long messages; core/mem.h has the rest of it. */
#ifndef PBFT_LIB_RESERVE_H
#define PBFT_LIB_RESERVE_H

/* Nothing of it is in use any more, and pbft_wq is gone. */
void pbft_reserve_exit(void);

#endif /* PBFT_LIB_RESERVE_H */
