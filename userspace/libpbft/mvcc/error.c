// SPDX-License-Identifier: GPL-2.0
/* Error messages of the client of the service mvcc. */
#include "priv.h"

static const char *const messages[] = {
	[PBFT_MVCC_MALFORMED] =
		"the request is malformed, or the cluster's version is below 6: upgrade the replicas before their clients",
	[PBFT_MVCC_EMPTY_KEY] = "the key is empty",
	[PBFT_MVCC_LONG_KEY] =
		"the key is too long: the limit is 4096 bytes, and 17 fewer for the name of a lock",
	[PBFT_MVCC_TOO_LARGE] =
		"the request is too large: the limit is 1.5 MiB (1572864 bytes) of values, plus 16 KiB for the rest of the request",
	[PBFT_MVCC_TOO_MANY_OPS] =
		"the transaction has too many operations: the limits are 1024 in a list or in one execution, 4096 in all, and a depth of 32",
	[PBFT_MVCC_TOO_MANY_KEYS] =
		"the request covers too many keys: it may compare a million, and delete 16384 in all, apart from one large range",
	[PBFT_MVCC_DUPLICATE_KEY] = "the transaction puts a key that it also puts or deletes elsewhere",
	[PBFT_MVCC_KEY_NOT_FOUND] = "the key does not exist",
	[PBFT_MVCC_COMPACTED] = "the revision has been compacted",
	[PBFT_MVCC_FUTURE_REVISION] = "the revision is in the future",
	[PBFT_MVCC_NO_SPACE] = "the store is full: raise --map-size of pbftd, or keep less history by \"pbftctl apply set Retain=TIME\" or \"pbft-kv compact\", after deleting any keys that you do not need",
	[PBFT_MVCC_LEASE_NOT_FOUND] = "the lease does not exist, or has expired",
	[PBFT_MVCC_LEASE_EXISTS] = "a lease with this id exists already",
	[PBFT_MVCC_LEASE_TTL] = "the TTL is too large: the limit is 9000000000 seconds",
	[PBFT_MVCC_LEASE_FULL] =
		"the lease has too many keys: the limit is 16777216",
	[PBFT_MVCC_OTHER_SERVICE] = "the cluster does not run the service mvcc (pbftd --service mvcc)",
	[PBFT_MVCC_DENIED] = PBFT_DENIED_TEXT "the client's role does not allow the request",
};

const char *pbft_mvcc_strerror(int err)
{
	if (err > 0)
		return (size_t)err < ARRAY_SIZE(messages) ? messages[err] : "an unknown error";
	switch (err) {
	case -EBUSY:
		return "the lock has not become free in time";
	case -EFBIG:
		return "the result exceeds this client's memory limit";
	case -ENODATA:
		return "the request has executed, but the history was compacted before its result had been read, or the replicas have dropped that result";
	case -EKEYREVOKED:
		return PBFT_REVOKED_TEXT;
	default:
		return pbft_client_strerror(err);
	}
}

int mvcc_note_denial(struct pbft_mvcc *m, int err, const struct mvcc_reader *r)
{
	if (err == PBFT_MVCC_DENIED)
		snprintf(m->denial, sizeof(m->denial), "%.*s", (int)r->left, r->p);
	return err;
}

const char *pbft_mvcc_explain(const struct pbft_mvcc *m, int err)
{
	return m && err == PBFT_MVCC_DENIED && *m->denial ? m->denial : pbft_mvcc_strerror(err);
}
