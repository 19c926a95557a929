// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the epoch of a snapshot in its records. The header has an epoch too, but the id that the
 * replicas confirm does not cover it, so the machine that saved the file can choose it freely.
 */
#include "format.h"

/* A cluster without administrators gets a new epoch only by a restore, so few are possible. */
#define RESTORED_EPOCH_MAX	65535

struct pbft_digest pbft_restore_id(const struct pbft_origin *origin, u64 cluster, u32 epoch,
				   const struct pbft_members *m, u64 time)
{
	const __le64 target[] = { cpu_to_le64(cluster), cpu_to_le64(epoch) };
	const __le64 start = cpu_to_le64(time), revision = cpu_to_le64(origin->revision);
	const struct pbft_iov iov[] = {
		{ origin->snapshot.b, PBFT_DIGEST_LEN }, { target, sizeof(target) },
		{ m->bytes, m->len }, { &start, start || revision ? sizeof(start) : 0 },
		{ &revision, revision ? sizeof(revision) : 0 },
	};
	struct pbft_digest id;

	pbft_hash(&id, iov, ARRAY_SIZE(iov));
	return id;
}

u32 pbft_snap_state_epoch(const struct pbft_snap_info *info)
{
	if (info->members.now)
		return info->members.now->cfg.epoch;
	/*
	 * The id of the restore that began this cluster is a hash of its epoch. A cluster without
	 * administrators was not restored with a bundle, so the hash includes no start time.
	 */
	for (u32 epoch = 1; info->origin.restores && epoch <= RESTORED_EPOCH_MAX; epoch++) {
		const struct pbft_digest id =
			pbft_restore_id(&info->origin, info->cluster, epoch, &info->members, 0);
		const struct pbft_digest later = pbft_origin_id(&id);

		if (pbft_digest_eq(&id, &info->origin.id) || pbft_digest_eq(&later, &info->origin.id))
			return epoch;
	}
	return 0;
}
