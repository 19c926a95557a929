/* SPDX-License-Identifier: GPL-2.0 */
/* The reserve for large messages. core/base/mem.h declares pbft_alloc() and pbft_free(). */
#ifndef PBFT_LIB_RESERVE_H
#define PBFT_LIB_RESERVE_H

/* Free the reserve. No block may be in use, and pbft_wq must have been destroyed. */
void pbft_reserve_exit(void);

#endif /* PBFT_LIB_RESERVE_H */
