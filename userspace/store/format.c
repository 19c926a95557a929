// SPDX-License-Identifier: GPL-2.0
/* Updates the database's format when the cluster version rises: see format.h. */
#include <errno.h>
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "cache.h"
#include "format.h"
#include "state_record.h"
#include "sums.h"

/*
 * Cluster version 1 (apply/cluster_version.h) allows requests that carry several operations.
 * Earlier releases would execute those requests wrongly, so add a marker that keeps earlier
 * releases from opening the database.
 */
static int mark_versioned(struct pbft_store *st)
{
	const int ret = pbft_store_mark_versioned(st);

	if (ret > 0)
		pbft_log(LOG_NOTICE,
			 "the cluster version is now 1: clients may now pack several operations into one request; earlier releases can no longer use this database");
	return min(ret, 0);
}

/* A voter marks its database before it votes, but a fetched or restored state arrives unmarked. */
static int mark_if_enabled(struct pbft_store *st)
{
	u32 version;
	const int err = pbft_store_enabled_version(st, NULL, &version);

	return err || !version ? err : pbft_store_mark_unanimous(st, version);
}

static int update_state_format(struct pbft_store *st)
{
	u64 record[PBFT_STATE_NUMBERS_MAX];	/* record[0] is the cluster version */
	const int err = pbft_state_get_numbers(st, PBFT_SESSION_CLUSTER_VERSION, 0, sizeof(u64),
					       record, ARRAY_SIZE(record));

	if (err || !record[0])
		return err;
	if (record[0] < PBFT_SINCE_SUMMED)
		return mark_versioned(st);
	pbft_log(LOG_NOTICE, "the cluster has switched to state format 2; earlier releases can no longer use this database");
	st->summed = true;
	for (u32 page = 0; page < PBFT_TREE_SPACE_PAGES; page++)
		__set_bit(page, st->dirty);
	return pbft_store_write_identity(st);
}

int pbft_format_update(struct pbft_store *st)
{
	return (st->summed ? 0 : update_state_format(st)) ?: st->summed ? mark_if_enabled(st) : 0;
}

int pbft_format_prepare(struct pbft_store *st, u64 ns)
{
	const u64 until = now_ns() + ns;
	struct pbft_tree_node node;
	int err;

	if (pbft_store_busy(st))
		return 0;
	for (u32 page = 0; page < PBFT_TREE_SPACE_PAGES; page++) {
		if (pbft_sums_has(st, page))
			continue;
		if (now_ns() > until)
			return 0;
		err = pbft_wcache_drain(st) ?: pbft_page_summed(st, page, &node);
		/*
		 * The page is damaged. Mark it dirty, so that the next checkpoint detects the
		 * damage and a state transfer replaces the page.
		 */
		if (err == -EIO) {
			__set_bit(page, st->dirty);
			return 0;
		}
		if (err)
			return err;
	}
	return 1;
}
