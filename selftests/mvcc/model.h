/* SPDX-License-Identifier: GPL-2.0 */
/* A reference for the data model of the service mvcc: a plain list of events that is never purged. */
#ifndef PBFT_SELFTESTS_MVCC_MODEL_H
#define PBFT_SELFTESTS_MVCC_MODEL_H

#include "direct.h"

#define MODEL_KEYS	16
#define MODEL_LEASES	4	/* with the ids 1 to 4 */
#define MODEL_EVENTS	40000

struct model {
	/* Keys point into model_keys[], and values into memory that lives as long as the model. */
	struct pbft_mvcc_kv event[MODEL_EVENTS];
	u32 count;
	s64 revision, compacted;
	bool lease[MODEL_LEASES + 1];
	const char *wrong;	/* the first difference from the service */
};

extern struct pbft_slice model_keys[MODEL_KEYS];	/* in ascending order */

void model_init(struct model *m);
/* Execute @rq, and compare the outcome with the service's. A difference is left in m->wrong. */
void model_check(struct model *m, const struct pbft_mvcc_request *rq, int err,
		 const struct pbft_mvcc_response *res);
/* The version of a key after the first @count events; its version is 0 if there is none. */
struct pbft_mvcc_kv model_version(const struct model *m, struct pbft_slice key, u32 count);
bool model_same(const struct pbft_mvcc_kv *a, const struct pbft_mvcc_kv *b);
bool model_writes(const struct pbft_mvcc_request *rq);

#endif /* PBFT_SELFTESTS_MVCC_MODEL_H */
