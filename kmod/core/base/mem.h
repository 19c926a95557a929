/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Memory for what may be long, as messages are. The kernel has it in long pieces only by
 * chance where nothing may sleep: see ../reserve.c.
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
