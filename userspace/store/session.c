// SPDX-License-Identifier: GPL-2.0
/* The records of client sessions and of the replies that are stored for them. */
#include "core/base/subclient.h"
#include "cache.h"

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
