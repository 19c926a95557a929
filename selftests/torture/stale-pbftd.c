// SPDX-License-Identifier: GPL-2.0
/*
 * A pbftd whose service reads the stale values that inject.c produces. It wraps pbft_op_get(),
 * because recently written keys come from the store's cache and so bypass the hook in mdb_get().
 */
#include "apply/service.h"

void torture_make_stale(const struct MDB_val *key, struct MDB_val *value) __attribute__((weak));
__typeof__(pbft_op_get) __real_pbft_op_get, __wrap_pbft_op_get;

int __wrap_pbft_op_get(struct pbft_op *op, const void *key, u32 klen, MDB_val *value)
{
	const int err = __real_pbft_op_get(op, key, klen, value);

	if (!err && torture_make_stale)
		torture_make_stale(&(MDB_val){ klen, (void *)key }, value);
	return err;
}
