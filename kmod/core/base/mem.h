/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Allocator for objects that may be large, such as messages. Large atomic allocations often fail in
 * the kernel, so the module keeps a reserve: see kmod/lib/reserve.c.
 */
#ifndef PBFT_CORE_BASE_MEM_H
#define PBFT_CORE_BASE_MEM_H

#include "types.h"

#ifdef __KERNEL__
void *pbft_alloc(size_t size);
void pbft_free(const void *p);
#else
static inline void *pbft_alloc(size_t size)
{
	return kmalloc(size, GFP_ATOMIC);
}

static inline void pbft_free(const void *p)
{
	kfree(p);
}
#endif

#endif /* PBFT_CORE_BASE_MEM_H */
