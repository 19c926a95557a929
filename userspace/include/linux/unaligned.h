/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SHIM_LINUX_UNALIGNED_H
#define PBFT_SHIM_LINUX_UNALIGNED_H

#include <asm/byteorder.h>

struct __attribute__((packed, may_alias)) unaligned_le32 { __le32 v; };
struct __attribute__((packed, may_alias)) unaligned_le64 { __le64 v; };

#define get_unaligned_le32(p)		le32_to_cpu(((const struct unaligned_le32 *)(p))->v)
#define get_unaligned_le64(p)		le64_to_cpu(((const struct unaligned_le64 *)(p))->v)
#define put_unaligned_le32(x, p)	(((struct unaligned_le32 *)(p))->v = cpu_to_le32(x))

#endif
