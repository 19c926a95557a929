// SPDX-License-Identifier: GPL-2.0
/* Refuses the states that only pbft-convert can execute, and says how to convert them. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>
#include "store/format.h"
#include "store/offline.h"
#include "store/origin.h"
#include "store/state_record.h"
#include "store/verify/scrub.h"

int pbft_store_too_old(struct pbft_store *st)
{
	const struct pbft_store_opts *o = &st->opts;
	char service[PBFT_SERVICE_NAME_MAX + 1], stored[PATH_MAX];
	const char *quote = o->advice.command ? "'" : "";
	/* Only a daemon that starts its replica knows the journal. */
	const bool rescue = o->advice.cluster_file && access(o->advice.journal ?: "", F_OK);
	u32 version;
	const int err = pbft_store_enabled_version(st, NULL, &version) ?:
			pbft_store_stored_name(st, service);

	if (err)
		return err;
	/* The converter needs the cluster file of the latest epoch. */
	snprintf(stored, sizeof(stored), "%s/" PBFT_MEMBERS_DIR "/cluster.conf", o->dir);
	return pbft_store_error(st, -EMEDIUMTYPE, "the database has cluster version %s%u, and this release needs %u. If the other replicas have that version, move data.mdb away. Otherwise stop all, and %s: pbft-convert -c %s --service %s%s%s %s%s%s %s [DB JOURNAL]...",
				version ? "" : "0 to ", version ?: PBFT_SINCE_SUMMED,
				PBFT_CLUSTER_VERSION_MIN,
				rescue ? "as there is no journal, save the data for a new cluster" :
					 "convert the files of a quorum",
				access(stored, F_OK) ? o->advice.cluster_file ?: "FILE" : stored,
				quote, o->advice.command ?: service, quote, o->advice.options ?: "",
				rescue ? "--rescue SNAPSHOT " : "", o->dir,
				rescue ? "-" : o->advice.journal ?: "JOURNAL");
}

/*
 * A voter raises its database's format before it votes, so the format does not prove the version.
 * But damage can make the version seem too low, and a state transfer repairs that.
 */
int pbft_store_check_version(struct pbft_store *st)
{
	int ret = st->opts.converts ? 1 : pbft_store_has_version(st, PBFT_CLUSTER_VERSION_MIN);
	u8 key[4];

	if (ret)
		return min(ret, 0);
	pbft_be32(key, PBFT_SESSION_SERVICE);
	ret = pbft_scrub_current(st, pbft_tree_page_of(st->paging, PBFT_SPACE_SESSION, key, 4));
	if (ret <= 0)
		return ret ?: pbft_store_too_old(st);
	st->awaits_repair = true;
	return 0;
}

/*
 * Release 0.5.0 gives an empty state version 0. A standby keeps such a state however far the cluster
 * has come. But a voter's journal may have acknowledged writes that only the old rules repeat.
 */
bool pbft_store_is_unused(struct pbft_store *st)
{
	struct pbft_log_head head;
	struct pbft_origin origin;
	MDB_stat keys;
	MDB_val v;

	return !st->opts.converts && (st->opts.log_is_empty || pbft_store_is_standby(st)) &&
	       !pbft_store_has_version(st, 1) && !mdb_stat(st->txn, st->kv, &keys) &&
	       !keys.ms_entries && !pbft_store_get(st, st->txn, st->meta, "head", 4, &v) &&
	       !pbft_store_load_head(st, NULL, &head, NULL) && !head.seq &&
	       !pbft_store_origin(st, &origin) && !origin.restores;
}

int pbft_store_refuse_converting(struct pbft_store *st)
{
	return pbft_store_refuse(st, -EMEDIUMTYPE, "the conversion of this database has not finished; run pbft-convert again, with the same arguments");
}
