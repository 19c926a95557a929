/* SPDX-License-Identifier: GPL-2.0 */
/* Allocation failures on demand. */
#ifndef PBFT_TEST_ALLOC_H
#define PBFT_TEST_ALLOC_H

#include <linux/types.h>

/* Make the @nth call of malloc() or calloc() from now fail. With 0, none fails. */
void alloc_fail(u32 nth);
/* Fail every @nth allocation, @times in all. */
void alloc_fail_often(u32 nth, u32 times);
/* Return how many allocations have failed since the last call of either function above. */
u32 alloc_failed(void);

#endif /* PBFT_TEST_ALLOC_H */
