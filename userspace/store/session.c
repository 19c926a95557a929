// SPDX-License-Identifier: GPL-2.0
/* The records of client sessions and of the replies that are stored for them. */
#include "core/base/subclient.h"
#include "cache.h"
#include "state_record.h"

void pbft_store_results_free(struct pbft_store_results *res)
{
	free(res->bytes.data);
	free(res->r);
	memset(res, 0, sizeof(*res));
}

/*
 * The stored session of @client is damaged. Mark its page dirty, so that the next checkpoint
 * detects the damage and the page is fetched from peers. Until then our replies to this client may
 * be wrong, like those of a faulty replica.
 */
void pbft_store_session_damaged(struct pbft_store *st, u32 client)
{
	u8 key[4];

	pbft_be32(key, client);
	__set_bit(pbft_tree_page_of(st->paging, PBFT_SPACE_SESSION, key, sizeof(key)), st->dirty);
}

u32 pbft_store_key_owner(const struct pbft_store *st, u32 client)
{
	if (!pbft_is_subclient(client))
		return client;
	if (st->members.now ? !!pbft_cluster_client(st->members.now, client) :
			      st->opts.uses_subclient_ids)
		return client;
	return pbft_subclient_owner(client);
}

int pbft_store_load_session(struct pbft_store *st, u32 client, struct pbft_session *s, bool *known)
{
	const struct pbft_session_rec *rec;
	u8 key[4];
	MDB_val v;
	int err;

	pbft_be32(key, client);
	memset(s, 0, sizeof(*s));
	err = pbft_store_get(st, st->txn, st->session, key, sizeof(key), &v);
	*known = !err;
	if (err)
		return err == -ENOENT ? 0 : err;
	rec = v.mv_data;
	if (v.mv_size != sizeof(*rec)) {
		pbft_store_session_damaged(st, client);
		return 0;
	}
	s->session = le64_to_cpu(rec->session);
	s->next = le64_to_cpu(rec->next);
	return 0;
}

int pbft_store_save_session(struct pbft_store *st, u32 client, const struct pbft_session *s,
			    bool known)
{
	struct pbft_session_rec rec = {
		.session = cpu_to_le64(s->session),
		.next = cpu_to_le64(s->next),
	};
	u8 key[4];

	pbft_be32(key, client);
	return pbft_wcache_put(st, PBFT_TABLE_SESSION, key, sizeof(key), &rec, sizeof(rec));
}

static int add_id(struct pbft_store *st, struct buf *ids, const MDB_val *key)
{
	u32 id;

	if (key->mv_size != sizeof(id))
		return pbft_store_damaged(st, "the key of a session is malformed");
	id = pbft_be32_get(key->mv_data);
	return buf_add(ids, &id, sizeof(id)) ? pbft_store_no_memory(st, "the sessions") : 0;
}

static int list_stored(struct pbft_store *st, struct buf *ids)
{
	MDB_txn *txn = st->txn;
	int rc, err = txn ? 0 : pbft_store_read_txn(st, &txn);
	MDB_cursor *cur;
	MDB_val k, v;

	if (err)
		return err;
	rc = mdb_cursor_open(txn, st->session, &cur);
	if (rc)
		return pbft_store_fail(st, "read the sessions", rc);
	while (!err && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT)))
		err = add_id(st, ids, &k);
	mdb_cursor_close(cur);
	return err ?: rc == MDB_NOTFOUND ? 0 : pbft_store_fail(st, "read the sessions", rc);
}

static int compare_ids(const void *a, const void *b)
{
	return (*(const u32 *)a > *(const u32 *)b) - (*(const u32 *)a < *(const u32 *)b);
}

int pbft_store_list_sessions(struct pbft_store *st, struct buf *ids)
{
	int err = list_stored(st, ids);
	size_t kept = 0;
	u32 *id;

	/* A new session is only in the cache. */
	for (u32 i = 0; i < st->cache.buckets; i++) {
		for (struct pbft_cached *e = st->cache.bucket[i]; !err && e; e = e->next) {
			const MDB_val key = pbft_cached_key(e);

			err = e->table == PBFT_TABLE_SESSION ? add_id(st, ids, &key) : 0;
		}
	}
	if (err || !ids->len)
		return err;
	id = (u32 *)ids->data;
	qsort(id, ids->len / sizeof(*id), sizeof(*id), compare_ids);
	for (size_t i = 0; i < ids->len / sizeof(*id); i++)
		if (!kept || id[i] != id[kept - 1])
			id[kept++] = id[i];
	ids->len = kept * sizeof(*id);
	return 0;
}

/* Delete all stored replies of @client, because it has started a new session. */
int pbft_store_drop_replies(struct pbft_store *st, u32 client)
{
	u8 key[5];
	u64 t;
	int err = 0;

	for (t = 0; !err && t < PBFT_CLIENT_WINDOW; t++) {
		pbft_reply_key(key, client, t);
		err = pbft_wcache_del(st, PBFT_TABLE_REPLY, key, sizeof(key));
	}
	return err;
}

int pbft_store_save_reply(struct pbft_store *st, u32 client, u64 t, u8 status, const void *data,
			  u32 len)
{
	MDB_val v = { sizeof(struct pbft_reply_rec) + len, NULL };
	struct pbft_reply_rec *rec;
	struct pbft_digest digest;
	u8 key[5];
	int err;

	pbft_reply_key(key, client, t);
	err = pbft_wcache_reserve(st, PBFT_TABLE_REPLY, key, sizeof(key), &v);
	if (err)
		return err;
	rec = v.mv_data;
	rec->t = cpu_to_le64(t);
	rec->status = cpu_to_le32(status);
	pbft_value_digest(&digest, data, len);
	memcpy(rec->digest, digest.b, sizeof(rec->digest));
	memcpy(rec->data, data, len);
	return 0;
}
