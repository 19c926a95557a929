// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps (pins) the snapshot of an old checkpoint open while a peer is still fetching it. Unlike
 * other snapshots, a pinned one does not survive a restart.
 *
 * LMDB cannot reuse pages that were freed after an open snapshot was taken, so the database file
 * grows with each commit. A Byzantine peer could exploit that by pretending to fetch. A snapshot is
 * therefore unpinned after a time limit, or when the file has grown too much.
 */
#include "lib/util/clock.h"
#include "store.h"

#define PIN_IDLE	(3 * NSEC_PER_SEC)
#define PIN_TIME	(60 * NSEC_PER_SEC)
#define INSTALL_TIME	(10 * NSEC_PER_SEC)	/* a peer sends no request while it installs a state */
#define HASH_RATE	(64u << 20)
#define FETCH_RATE	(1u << 20)
/*
 * A pinned snapshot is released if the database file grows beyond three times the size of the
 * stored keys and values, plus this many bytes. exceeds_budget() has the exact limit.
 */
#define PIN_BYTES	(64ull << 20)

static u64 file_bytes(const struct pbft_store *st)
{
	MDB_envinfo info;
	MDB_stat stat;

	mdb_env_info(st->env, &info);
	mdb_env_stat(st->env, &stat);
	return (u64)info.me_last_pgno * stat.ms_psize;
}

/*
 * A peer cannot resume a page from another snapshot, and sends no request while it verifies one. So
 * the time limits grow with the largest page of @s, by the time that it takes at @rate bytes/s.
 */
static u64 page_time(const struct pbft_snapshot *s, u64 rate)
{
	u64 largest = 0;

	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		largest = max(largest, s->tree.page[i].size);
	return largest / rate * NSEC_PER_SEC;
}

static bool wanted(const struct pbft_snapshot *s, u64 now)
{
	return s->asked_at && now < s->asked_at + PIN_IDLE + page_time(s, HASH_RATE);
}

static bool exceeds_budget(const struct pbft_store *st, const struct pbft_pin *pin, u64 now)
{
	const u64 most = min_t(u64, PIN_BYTES + 3 * st->used, st->opts.space / 2);

	return now > pin->since + PIN_TIME + page_time(pin->snap, FETCH_RATE) ||
	       file_bytes(st) > max(pin->file_bytes, most);
}

bool pbft_store_pin(struct pbft_store *st, struct pbft_snapshot *s, u64 now)
{
	for (u32 i = 0; i < PBFT_PINS && wanted(s, now); i++) {
		if (st->pins[i].snap)
			continue;
		st->pins[i] = (struct pbft_pin){ s, now, file_bytes(st) };
		return true;
	}
	return false;
}

void pbft_store_unpin(struct pbft_store *st, u64 now)
{
	for (struct pbft_pin *pin = st->pins; pin < st->pins + PBFT_PINS; pin++) {
		if (!pin->snap || (wanted(pin->snap, now) && !exceeds_budget(st, pin, now)))
			continue;
		pbft_snapshot_close(pin->snap);
		pin->snap = NULL;
	}
}

struct pbft_snapshot *pbft_store_peer_snapshot(struct pbft_store *st, u64 now, u64 seq,
					       const struct pbft_digest *root)
{
	for (u32 i = 0; i < st->n_snapshots + PBFT_PINS; i++) {
		struct pbft_snapshot *s = i < st->n_snapshots ? st->snapshots[st->n_snapshots - 1 - i] :
								st->pins[i - st->n_snapshots].snap;

		if (s && (s->seq == seq || seq == U64_MAX) &&
		    pbft_digest_eq(&s->tree.root.digest, root)) {
			s->asked_at = now;
			st->serving_until = now + INSTALL_TIME;
			return s;
		}
	}
	return NULL;
}
