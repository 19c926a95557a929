// SPDX-License-Identifier: GPL-2.0
/* Replicated records of pbftd itself: see state_record.h. */
#include <errno.h>

#include "format.h"
#include "origin.h"
#include "state_record.h"

int pbft_state_get(struct pbft_store *st, u32 session, u32 index, u32 least, u32 most,
		   struct pbft_result *res)
{
	const struct pbft_reply_rec *rec;
	u8 key[5];
	MDB_val v;
	int err;

	pbft_reply_key(key, session, index + 1);
	err = pbft_store_get(st, st->txn, st->reply, key, sizeof(key), &v);
	if (err)
		return err;
	if (v.mv_size < sizeof(*rec) + least || v.mv_size > sizeof(*rec) + most) {
		pbft_store_session_damaged(st, session);
		return -ENOENT;
	}
	rec = v.mv_data;
	*res = (struct pbft_result){
		.status = pbft_reply_status(rec),
		.data = rec->data,
		.len = v.mv_size - sizeof(*rec),
	};
	return 0;
}

int pbft_state_put(struct pbft_store *st, u32 session, u32 index, u8 status, const void *data,
		   u32 len)
{
	struct pbft_session s;
	bool known;
	int err = pbft_store_load_session(st, session, &s, &known);

	s = (struct pbft_session){ .session = 1, .next = max_t(u64, s.next, index + 2) };
	return err ?: pbft_store_save_reply(st, session, index + 1, status, data, len) ?:
	       pbft_store_save_session(st, session, &s, known);
}

int pbft_state_get_numbers(struct pbft_store *st, u32 session, u32 index, u32 least, u64 *number,
			   u32 count)
{
	struct pbft_result res;
	const int err = pbft_state_get(st, session, index, least, count * sizeof(*number), &res);

	memset(number, 0, count * sizeof(*number));
	if (err)
		return err == -ENOENT ? 0 : err;
	memcpy(number, res.data, res.len);
	for (u32 i = 0; i < count; i++)
		number[i] = le64_to_cpu(number[i]);
	return 0;
}

int pbft_state_put_numbers(struct pbft_store *st, u32 session, u32 index, const u64 *number,
			   u32 count)
{
	__le64 stored[PBFT_STATE_NUMBERS_MAX];

	for (u32 i = 0; i < count; i++)
		stored[i] = cpu_to_le64(number[i]);
	return pbft_state_put(st, session, index, PBFT_ST_OK, stored, count * sizeof(*stored));
}

/* ---- the record of the last restore from a snapshot file (origin.h) ---------------- */

struct origin_rec {
	__le64 restores;
	u8 snapshot[PBFT_DIGEST_LEN];
	u8 id[PBFT_DIGEST_LEN];
	__le64 revision;	/* optional */
} __packed;

#define ORIGIN_MIN	offsetof(struct origin_rec, revision)

bool pbft_origin_decode(struct pbft_origin *origin, const void *data, u32 len)
{
	const struct origin_rec *rec = data;

	if (len != ORIGIN_MIN && len != sizeof(*rec))
		return false;
	origin->restores = le64_to_cpu(rec->restores);
	memcpy(origin->snapshot.b, rec->snapshot, sizeof(rec->snapshot));
	memcpy(origin->id.b, rec->id, sizeof(rec->id));
	origin->revision = len > ORIGIN_MIN ? le64_to_cpu(rec->revision) : 0;
	return origin->revision <= PBFT_ORIGIN_REVISION_MAX;
}

struct pbft_digest pbft_origin_id(const struct pbft_digest *earlier)
{
	static const char label[] = "pbft origin v7";
	const struct pbft_iov iov[] = { { label, sizeof(label) - 1 }, { earlier->b, PBFT_DIGEST_LEN } };
	struct pbft_digest id;

	_Static_assert(PBFT_CLUSTER_VERSION_MAX == 7, "another first state needs another id");
	pbft_hash(&id, iov, ARRAY_SIZE(iov));
	return id;
}

int pbft_store_origin(struct pbft_store *st, struct pbft_origin *origin)
{
	struct pbft_result res;
	const int err = pbft_state_get(st, PBFT_SESSION_ORIGIN, 0, ORIGIN_MIN,
				       sizeof(struct origin_rec), &res);

	memset(origin, 0, sizeof(*origin));
	if (!err && !pbft_origin_decode(origin, res.data, res.len))
		pbft_store_session_damaged(st, PBFT_SESSION_ORIGIN);
	return err == -ENOENT ? 0 : err;
}

int pbft_store_set_origin(struct pbft_store *st, const struct pbft_origin *origin)
{
	struct origin_rec rec = { .restores = cpu_to_le64(origin->restores) };

	memcpy(rec.snapshot, origin->snapshot.b, sizeof(rec.snapshot));
	memcpy(rec.id, origin->id.b, sizeof(rec.id));
	rec.revision = cpu_to_le64(origin->revision);
	return pbft_state_put(st, PBFT_SESSION_ORIGIN, 0, PBFT_ST_OK, &rec,
			      origin->revision ? sizeof(rec) : ORIGIN_MIN);
}
