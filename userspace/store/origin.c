// SPDX-License-Identifier: GPL-2.0
/* The record of a restored state's origin: see origin.h. */
#include <errno.h>

#include "origin.h"
#include "state_record.h"

struct origin_rec {
	__le64 restores;
	u8 snapshot[PBFT_DIGEST_LEN];
	u8 id[PBFT_DIGEST_LEN];
} __packed;

_Static_assert(sizeof(struct origin_rec) == PBFT_ORIGIN_BYTES, "the state has this layout");

void pbft_origin_decode(struct pbft_origin *origin, const u8 bytes[PBFT_ORIGIN_BYTES])
{
	const struct origin_rec *rec = (const void *)bytes;

	origin->restores = le64_to_cpu(rec->restores);
	memcpy(origin->snapshot.b, rec->snapshot, sizeof(rec->snapshot));
	memcpy(origin->id.b, rec->id, sizeof(rec->id));
}

int pbft_store_origin(struct pbft_store *st, struct pbft_origin *origin)
{
	struct pbft_result res;
	const int err = pbft_store_begin(st) ?:
			pbft_state_get(st, PBFT_SESSION_ORIGIN, 0, PBFT_ORIGIN_BYTES,
				       PBFT_ORIGIN_BYTES, &res);

	memset(origin, 0, sizeof(*origin));
	if (!err)
		pbft_origin_decode(origin, res.data);
	return err == -ENOENT ? 0 : err;
}

int pbft_store_set_origin(struct pbft_store *st, const struct pbft_origin *origin)
{
	struct origin_rec rec = { .restores = cpu_to_le64(origin->restores) };

	memcpy(rec.snapshot, origin->snapshot.b, sizeof(rec.snapshot));
	memcpy(rec.id, origin->id.b, sizeof(rec.id));
	return pbft_store_begin(st) ?:
	       pbft_state_put(st, PBFT_SESSION_ORIGIN, 0, PBFT_ST_OK, &rec, sizeof(rec));
}
