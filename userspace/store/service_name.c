// SPDX-License-Identifier: GPL-2.0
/*
 * Records which service a state belongs to, and its cluster version. A database that records no
 * name is one of the key-value store.
 */
#include <errno.h>
#include <stdio.h>
#include "format.h"
#include "offline.h"
#include "state_record.h"

#define REMEDY	"; start pbftd with the cluster's --service. If another service has written data.mdb, move that away only when pbftctl doctor shows that the cluster works without this replica"

#define NAME	"service"	/* key in the meta table */

/*
 * The reserved session that stores the service's name in the replicated state. With the name
 * included, states of different services have different digests, so a replica notices if it fetches
 * the state of another service.
 *
 * The name there begins with the enabled cluster version, as in "v7:mvcc". A release that lacks the
 * version thus refuses the state, instead of executing by its older rules.
 */
#define MARK	PBFT_SESSION_SERVICE

int pbft_store_write_name(struct pbft_store *st)
{
	const struct pbft_session s = { .session = 1, .next = 2 };
	const char *name = pbft_store_service_name(st);
	const size_t len = strlen(name);

	if (pbft_store_is_kv(st))
		return 0;
	return pbft_store_put(st, st->meta, NAME, sizeof(NAME) - 1, name, len) ?:
	       pbft_store_save_session(st, MARK, &s, false) ?:
	       pbft_store_save_reply(st, MARK, 1, PBFT_ST_OK, name, len);
}

static bool is_our_service(const struct pbft_store *st, const MDB_val *name)
{
	return name->mv_size == strlen(pbft_store_service_name(st)) &&
	       !memcmp(name->mv_data, pbft_store_service_name(st), name->mv_size);
}

int pbft_store_check_name(struct pbft_store *st)
{
	MDB_val name;
	const int err = pbft_store_get(st, st->txn, st->meta, NAME, sizeof(NAME) - 1, &name);

	if (err == -ENOENT)
		name = (MDB_val){ 2, "kv" };
	else if (err)
		return err;
	if (name.mv_size > PBFT_SERVICE_NAME_MAX) {
		pbft_store_damaged(st, "the name of its service is missing");
		return -EINVAL;
	}
	if (is_our_service(st, &name))
		return 0;
	return pbft_store_error(st, -EINVAL, "%s: the database belongs to the service %.*s, not to %s" REMEDY,
				st->opts.dir, (int)name.mv_size, (const char *)name.mv_data,
				pbft_store_service_name(st));
}

int pbft_store_stored_name(struct pbft_store *st, char name[PBFT_SERVICE_NAME_MAX + 1])
{
	MDB_val v;
	const int err = pbft_store_get(st, st->txn, st->meta, NAME, sizeof(NAME) - 1, &v);

	if (err == -ENOENT)
		v = (MDB_val){ 2, "kv" };
	else if (err)
		return err;
	if (v.mv_size > PBFT_SERVICE_NAME_MAX)
		return pbft_store_damaged(st, "the name of its service is too long");
	memcpy(name, v.mv_data, v.mv_size);
	name[v.mv_size] = 0;
	return 0;
}

u32 pbft_strip_version(MDB_val *name)
{
	const char *s = name->mv_data;
	u32 version = 0, at = 1;

	while (at < min_t(size_t, name->mv_size, 4) && s[at] >= '0' && s[at] <= '9')
		version = 10 * version + s[at++] - '0';
	if (!version || at == name->mv_size || s[0] != 'v' || s[at] != ':')
		return 0;
	*name = (MDB_val){ name->mv_size - at - 1, (char *)s + at + 1 };
	return version;
}

static int load_mark(struct pbft_store *st, const struct pbft_store_view *view, MDB_val *name,
		     u32 *version)
{
	const size_t head = sizeof(struct pbft_reply_rec);
	MDB_val v;
	u8 key[5];
	int err;

	pbft_reply_key(key, MARK, 1);
	err = pbft_store_view_get(st, view, st->reply, key, sizeof(key), &v);
	*name = err || v.mv_size < head ? (MDB_val){ 2, "kv" } :
					  (MDB_val){ v.mv_size - head, (char *)v.mv_data + head };
	*version = pbft_strip_version(name);
	return err == -ENOENT ? 0 : err;
}

int pbft_store_enabled_version(struct pbft_store *st, const struct pbft_store_view *view,
			       u32 *version)
{
	MDB_val name;

	return load_mark(st, view, &name, version);
}

int pbft_store_has_version(struct pbft_store *st, u32 version)
{
	u32 enabled;

	return pbft_store_enabled_version(st, NULL, &enabled) ?: enabled >= version;
}

int pbft_store_enable_version(struct pbft_store *st, u32 version)
{
	char name[16 + PBFT_SERVICE_NAME_MAX];
	const int at = version ? sprintf(name, "v%u:", version) : 0;

	snprintf(name + at, sizeof(name) - at, "%s", pbft_store_service_name(st));
	return pbft_state_put(st, MARK, 0, PBFT_ST_OK, name, strlen(name));
}

int pbft_store_refuse_old_peers(struct pbft_store *st)
{
	return pbft_store_error(st, -EMEDIUMTYPE, "%s: the other replicas' checkpoint has a cluster version below %u, which this release needs; stop all replicas, and convert their files with pbft-convert. If the cluster has reached that version since, run pbftctl checkpoint on a voter, and start again",
				st->opts.dir, PBFT_CLUSTER_VERSION_MIN);
}

int pbft_store_check_state(struct pbft_store *st)
{
	MDB_val name;
	u32 version;
	const int err = load_mark(st, NULL, &name, &version);

	if (err)
		return err;
	if (version > PBFT_CLUSTER_VERSION_MAX)
		return pbft_store_error(st, -EINVAL, "%s: the other replicas have cluster version %u, and this release knows up to %u; upgrade this machine",
					st->opts.dir, version, PBFT_CLUSTER_VERSION_MAX);
	if (version < PBFT_CLUSTER_VERSION_MIN && !st->opts.converts)
		return pbft_store_refuse_old_peers(st);
	if (is_our_service(st, &name))
		return 0;
	return pbft_store_error(st, -EINVAL, "%s: the other replicas have the service %.*s, and this one %s" REMEDY,
				st->opts.dir, (int)min_t(size_t, name.mv_size, PBFT_SERVICE_NAME_MAX),
				(const char *)name.mv_data, pbft_store_service_name(st));
}
