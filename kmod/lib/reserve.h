/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Spare memory blocks for large messages that cannot be allocated in atomic context. They are used
 * through pbft_alloc() and pbft_free(), which core/base/mem.h declares.
 */
#ifndef PBFT_LIB_RESERVE_H
#define PBFT_LIB_RESERVE_H

/* Free the reserve. No block may be in use, and pbft_wq must have been destroyed. */
void pbft_reserve_exit(void);

#endif /* PBFT_LIB_RESERVE_H */
