// SPDX-License-Identifier: GPL-2.0
/*
 * Lets clients read the records that a service publishes, and wait for new ones. A service
 * publishes records by declaring the key prefix that they share. The daemon answers these requests
 * itself, so the service does not see them.
 */
#include "service.h"

#define MAGIC_LEN	8

bool pbft_apply_is_follow(const struct pbft_store *st, const void *op, u32 len)
{
	return pbft_service_of(st)->publishes && len >= MAGIC_LEN &&
	       len <= MAGIC_LEN + PBFT_KV_KEY_MAX && !memcmp(op, PBFT_FOLLOW_MAGIC, MAGIC_LEN);
}

/*
 * Execute a client's request for the records under the key prefix that the service publishes.
 * Return those after the key that the request names. They are encoded like the result of a LIST,
 * with the prefix removed from the keys.
 */
int pbft_apply_follow_execute(struct pbft_op *op)
{
	const char *prefix = op->st->service->publishes;
	const u32 plen = strlen(prefix), flen = plen + op->len - MAGIC_LEN;
	struct pbft_kv_writer *w = &op->result;
	u8 from[2 * PBFT_KV_KEY_MAX], end[PBFT_KV_KEY_MAX + 1];
	struct pbft_pairs pairs;
	MDB_val k, v;
	int ret;

	memcpy(mempcpy(from, prefix, plen), (const u8 *)op->data + MAGIC_LEN, flen - plen);
	ret = pbft_pairs_start(op, &pairs, prefix, plen, from, flen);
	if (ret)
		return ret;
	pbft_kv_write_u8(w, PBFT_KV_OK);
	pbft_kv_write_u8(w, 0);
	while ((ret = pbft_pairs_next(&pairs, &k, &v)) > 0 &&
	       8 + k.mv_size + v.mv_size <= w->cap - w->len) {
		pbft_kv_write_string(w, (u8 *)k.mv_data + plen, k.mv_size - plen);
		pbft_kv_write_string(w, v.mv_data, v.mv_size);
	}
	pbft_pairs_end(&pairs);
	w->out[1] = ret > 0;
	if (w->len == 2) {
		/*
		 * No entry was found, so wait for one. @end is the prefix padded with 0xff. It is
		 * longer than any key, so all keys with the prefix sort before it.
		 */
		memset(end, 0xff, sizeof(end));
		pbft_op_wait(op, from, flen, memcpy(end, prefix, plen), sizeof(end));
	}
	return min(ret, 0);
}
