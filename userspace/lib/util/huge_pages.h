/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_LIB_UTIL_HUGE_PAGES_H
#define PBFT_LIB_UTIL_HUGE_PAGES_H

#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/* Ask for huge pages in new memory that is about to be filled, which saves most of its page faults. */
static inline void pbft_prefer_huge_pages(void *data, size_t len)
{
	const size_t skip = (uintptr_t)data % getpagesize();

	if (data && len >= 4 << 20)
		madvise((char *)data - skip, len + skip, MADV_HUGEPAGE);
}

#endif /* PBFT_LIB_UTIL_HUGE_PAGES_H */
