// SPDX-License-Identifier: GPL-2.0
/*
 * Receives requests that are too large for one operation. The client uploads such a request in
 * pieces, and then sends MVCC_OP_COMMIT to execute it. The request has no effect before that, so it
 * is atomic like any other. Each client has MVCC_UPLOADS slots for concurrent uploads.
 */
#include <stdio.h>
#include <stdlib.h>

#include "mvcc.h"

#define UPLOAD_TTL	60000	/* an upload expires this many ms after its last piece */
#define EXPIRE_MAX	2	/* max. uploads to expire in one call */

struct upload {
	u32 client, slot;
	struct {
		u64 deadline, len;
	} stored;
};

static struct mvcc_key *key_of(struct mvcc_key *k, enum mvcc_record type, const struct upload *u)
{
	return mvcc_key_number(mvcc_key_number(mvcc_key(k, type), u->client, 4), u->slot, 1);
}

static struct mvcc_key *piece_key(struct mvcc_key *k, const struct upload *u, u32 offset)
{
	return mvcc_key_number(key_of(k, MVCC_UPLOAD_PIECE, u), offset / MVCC_PIECE, 1);
}

/* Read the deadline and length of the upload @u. Both are 0 if it does not exist. */
static int load(struct mvcc *m, struct upload *u)
{
	struct mvcc_key k;
	const int err = mvcc_load_numbers(m, key_of(&k, MVCC_UPLOAD, u), (u64 *)&u->stored, 2);

	if (u->stored.len > PBFT_MVCC_REQUEST_MAX)
		return mvcc_damaged(m);
	return err == -ENOENT ? 0 : err;
}

static int erase(struct mvcc *m, struct upload *u)
{
	struct mvcc_key k;
	int err = mvcc_erase(m, key_of(&k, MVCC_UPLOAD, u));

	for (u32 at = 0; !err && at < u->stored.len; at += MVCC_PIECE)
		err = mvcc_erase(m, piece_key(&k, u, at));
	u->stored.len = 0;
	return err;
}

/*
 * A first piece is never refused for its work. The client sends the next ones without waiting, and
 * they would then extend what an abandoned upload has left in the slot.
 */
static int begin_upload(struct mvcc *m, struct upload *u)
{
	if (pbft_batch_has(m->op->st, BUDGETS))
		mvcc_count_work(m, u->stored.len / 64);
	return erase(m, u);
}

int mvcc_op_upload(struct mvcc *m, struct mvcc_reader *r)
{
	struct upload u = { .client = m->op->client, .slot = mvcc_get(r, 1) };
	const u32 offset = mvcc_get(r, 4);
	const struct pbft_slice piece = mvcc_get_string(r);
	struct mvcc_key k;
	int ret;

	if (!mvcc_get_done(r) || u.slot >= MVCC_UPLOADS || offset % MVCC_PIECE || !piece.len ||
	    piece.len > MVCC_PIECE)
		return PBFT_MVCC_MALFORMED;
	if (offset + piece.len > PBFT_MVCC_REQUEST_MAX)
		return PBFT_MVCC_TOO_LARGE;
	ret = load(m, &u) ?: offset ? 0 : begin_upload(m, &u);
	if (ret || offset != u.stored.len)
		return ret ?: MVCC_NO_UPLOAD;
	ret = mvcc_check_space(m, piece.len);
	if (ret)
		return erase(m, &u) ?: ret;
	u.stored.deadline = m->meta.clock + UPLOAD_TTL + (mvcc_clock_sleeps(m) ? PBFT_SLEEP_MAX : 0);
	u.stored.len += piece.len;
	return mvcc_store(m, piece_key(&k, &u, offset), piece.data, piece.len) ?:
	       mvcc_store_numbers(m, key_of(&k, MVCC_UPLOAD, &u), (u64 *)&u.stored, 2);
}

static int assemble(struct mvcc *m, const struct upload *u, u8 *out)
{
	struct mvcc_key k;
	MDB_val v;

	for (u32 at = 0; at < u->stored.len; at += MVCC_PIECE) {
		const int err = mvcc_load(m, piece_key(&k, u, at), &v);

		if (err && err != -ENOENT)
			return err;
		if (err || v.mv_size != min_t(u32, u->stored.len - at, MVCC_PIECE))
			return mvcc_damaged(m);
		memcpy(out + at, v.mv_data, v.mv_size);
	}
	return 0;
}

int mvcc_op_commit(struct mvcc *m, struct mvcc_reader *r)
{
	struct upload u = { .client = m->op->client, .slot = mvcc_get(r, 1) };
	const u32 len = mvcc_get(r, 4);
	u8 *request;
	int ret;

	if (!mvcc_get_done(r) || u.slot >= MVCC_UPLOADS || !len)
		return PBFT_MVCC_MALFORMED;
	ret = load(m, &u);
	if (ret || len != u.stored.len)
		return ret ?: MVCC_NO_UPLOAD;
	/*
	 * If the budget of work is spent, refuse before erasing the uploaded pieces. The
	 * client then only has to commit the upload again, and need not resend the pieces.
	 */
	if (mvcc_budget_is_spent(m))
		return MVCC_BUSY;
	request = malloc(len);
	if (!request)
		return pbft_store_no_memory(m->op->st, "a large request");
	ret = assemble(m, &u, request) ?: erase(m, &u) ?:
	      mvcc_op_requests(m, &(struct mvcc_reader){ request, len, false });
	mvcc_count_work(m, len / 64);
	free(request);
	return ret;
}

int mvcc_expire_uploads(struct mvcc *m)
{
	struct upload due[EXPIRE_MAX];
	struct pbft_pairs pairs;
	struct mvcc_key k;
	MDB_val key, value;
	u32 count = 0;
	int ret = mvcc_scan(m, &pairs, mvcc_key(&k, MVCC_UPLOAD), 1);

	if (ret)
		return ret;
	while (count < EXPIRE_MAX && (ret = pbft_pairs_next(&pairs, &key, &value)) > 0) {
		struct mvcc_reader r = { value.mv_data, value.mv_size, false };

		if (mvcc_get(&r, 8) <= m->meta.clock)
			due[count++] = (struct upload){
				.client = mvcc_number_at(&key, 1, 4), .slot = mvcc_number_at(&key, 5, 1),
			};
	}
	pbft_pairs_end(&pairs);
	for (u32 i = 0; ret >= 0 && i < count; i++)
		ret = load(m, &due[i]) ?: erase(m, &due[i]);
	return min(ret, 0);
}
