/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The cluster version that a state has enabled (apply/cluster_version.h), and the database's format
 * number, which keeps releases that lack a version from opening the database.
 *
 * On failure, the functions return -errno with a message in st->err.
 */
#ifndef PBFT_STORE_FORMAT_H
#define PBFT_STORE_FORMAT_H

#include "lib/ops/cluster_versions.h"
#include "store.h"

/*
 * Get the cluster version whose rules the state in @view follows, or 0 if it is below
 * PBFT_SINCE_UNANIMOUS. With @view NULL, this is the state that execution sees.
 */
int pbft_store_enabled_version(struct pbft_store *st, const struct pbft_store_view *view,
			       u32 *version);
/* Return 1 if the state that execution sees has at least @version, or else 0. */
int pbft_store_has_version(struct pbft_store *st, u32 version);
int pbft_store_enable_version(struct pbft_store *st, u32 version);
/* Remove the version from the front of a state's service @name. Return it, or 0 if there is none. */
u32 pbft_strip_version(MDB_val *name);
/* Refuse, with -EMEDIUMTYPE, a fetched state that needs pbft-convert. */
int pbft_store_refuse_old_peers(struct pbft_store *st);
/* Durably keep releases that lack cluster version @version from opening the database. */
int pbft_store_exclude_older(struct pbft_store *st, u32 version);
/*
 * Raise the database's format, in the open transaction, to that of the state's version. The state
 * must not include a tentatively executed batch.
 */
int pbft_format_update(struct pbft_store *st);
/* Is the format below that of PBFT_CLUSTER_VERSION_MIN? */
bool pbft_format_is_old(struct pbft_store *st);
/* Give the database the format of @version in the open transaction, even if that is a lower one. */
int pbft_format_set(struct pbft_store *st, u32 version);

/*
 * lifecycle/too_old.c: these refuse what needs pbft-convert, with -EMEDIUMTYPE. The first returns 0
 * for a loaded state that this release can run. The others always refuse: the open database, or one
 * whose conversion was interrupted.
 */
int pbft_store_check_version(struct pbft_store *st);
int pbft_store_too_old(struct pbft_store *st);
int pbft_store_refuse_converting(struct pbft_store *st);
/* Has an earlier release left an empty state, on which nothing is to be executed? */
bool pbft_store_is_unused(struct pbft_store *st);

#endif /* PBFT_STORE_FORMAT_H */
