/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The origin record tells from which snapshot file the state was last restored, if from any.
 *
 * Only a restore and the creation of an empty state write the record. It is the same on all
 * replicas, so a service's results may depend on it. For example, a service that gives revision
 * numbers to its clients can use the record to reject numbers that the restore has invalidated.
 */
#ifndef PBFT_STORE_ORIGIN_H
#define PBFT_STORE_ORIGIN_H

#include "store.h"

/* Describes the last restore from a snapshot file. Without one, all but @id is zero. */
struct pbft_origin {
	/* The number of restores in this state's history, and perhaps PBFT_ORIGIN_EARLY. */
	u64 restores;
	struct pbft_digest snapshot;	/* id of the snapshot that was restored */
	/*
	 * A unique id of this restore, equal on all replicas of the restored cluster. Restoring the
	 * same snapshot into another cluster or epoch gives another id, and so does every later
	 * restore. Without a restore it follows from the fingerprint of the founding file, if that
	 * states one. It is zero if the log has begun on an empty state before cluster version 7.
	 */
	struct pbft_digest id;
	/* The operator's --after-revision, which all later revisions exceed. It is stored unless 0. */
	u64 revision;
};

/* One of the snapshots was from before cluster version 3. */
#define PBFT_ORIGIN_EARLY	(1ull << 63)
/* The highest revision that may come from outside. It leaves room for the jumps of restores. */
#define PBFT_ORIGIN_REVISION_MAX	(1ull << 62)
/* What an import adds to etcd's revision, and a restore to the revision of its time. */
#define PBFT_IMPORT_GAP		(1ull << 32)
#define PBFT_RESTORE_LEAD	(1ull << 40)

/* Convert ns since 1970 to units of 10 us since 2025. */
static inline u64 pbft_short_revision(u64 time)
{
	const u64 year_2025 = 1735689600000000000ull;

	return time > year_2025 ? (time - year_2025) / 10000 : 0;
}

/*
 * Return the id of a state that begins at cluster version 7. Release 0.5.0 gives the same origin the
 * id @earlier, but another state, on which its log must be executed.
 */
struct pbft_digest pbft_origin_id(const struct pbft_digest *earlier);

/* Read or write the record of the last restore. Return 0, or -errno with a message in st->err. */
int pbft_store_origin(struct pbft_store *st, struct pbft_origin *origin);
int pbft_store_set_origin(struct pbft_store *st, const struct pbft_origin *origin);

/* Return false if @data is not a valid record. */
bool pbft_origin_decode(struct pbft_origin *origin, const void *data, u32 len);

#endif /* PBFT_STORE_ORIGIN_H */
