/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A reference model with which tests compare the service mvcc. It stores the whole history as a
 * plain list of events, and never discards any.
 */
#ifndef PBFT_SELFTESTS_MVCC_MODEL_H
#define PBFT_SELFTESTS_MVCC_MODEL_H

#include "direct.h"

#define MODEL_KEYS	16
#define MODEL_LEASES	4	/* the leases have the ids 1 to 4 */
#define MODEL_EVENTS	40000

struct model {
	/*
	 * All puts and deletions so far, oldest first. Their keys point into model_keys[], and
	 * their values into memory that lives as long as the model.
	 */
	struct pbft_mvcc_kv event[MODEL_EVENTS];
	u32 count;
	s64 revision, compacted;
	bool lease[MODEL_LEASES + 1];
	const char *wrong;	/* describes the first mismatch with the service, or NULL */
};

/* All keys that tests may use, in ascending order. */
extern struct pbft_slice model_keys[MODEL_KEYS];

/* With @long_keys, most of model_keys[] are long, and end where the service splits keys. */
void model_init(struct model *m, bool long_keys);
/*
 * Execute @rq in the model, and compare the outcome with the error @err and the response @res that
 * the service gave. Record a mismatch in m->wrong.
 */
void model_check(struct model *m, const struct pbft_mvcc_request *rq, int err,
		 const struct pbft_mvcc_response *res);
/*
 * Return @key as it was after the first @count events. The field version is 0 if it did not exist.
 */
struct pbft_mvcc_kv model_version(const struct model *m, struct pbft_slice key, u32 count);
bool model_same(const struct pbft_mvcc_kv *a, const struct pbft_mvcc_kv *b);
bool model_writes(const struct pbft_mvcc_request *rq);

#endif /* PBFT_SELFTESTS_MVCC_MODEL_H */
