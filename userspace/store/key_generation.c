// SPDX-License-Identifier: GPL-2.0
/*
 * The generation of our keys is made durable before it is used, because peers would drop all
 * messages of a replica that restarted with an older one.
 */
#include <errno.h>
#include "store.h"

#define NAME "generation"

int pbft_store_generation(struct pbft_store *st, u8 *generation)
{
	MDB_val v;
	int err = pbft_store_begin(st) ?:
		  pbft_store_get(st, st->txn, st->meta, NAME, sizeof(NAME) - 1, &v);

	if (!err && v.mv_size == 1)
		*generation = *(const u8 *)v.mv_data;
	return !err && v.mv_size != 1 ? -ENOENT : err;
}

int pbft_store_set_generation(struct pbft_store *st, u8 generation)
{
	return pbft_store_begin(st) ?:
	       pbft_store_put(st, st->meta, NAME, sizeof(NAME) - 1, &generation, 1) ?:
	       pbft_store_commit(st);
}
