// SPDX-License-Identifier: GPL-2.0
#include <openssl/crypto.h>
#include <sys/wait.h>

#include "lib/crypto/crypto.h"
#include "notary.h"
#include "snapshot/attest.h"

struct reader {
	u8 public_key[32];
	u64 since;	/* of its last request; a replay has no later one */
};

static void adopt(struct pbft_notary *n, struct pbft_notary_identity *is, struct buf *readers)
{
	pthread_mutex_lock(&n->lock);
	n->is = *is;
	swap(n->readers, *readers);
	pthread_mutex_unlock(&n->lock);
	explicit_bzero(is, sizeof(*is));
	buf_free(readers);
}

static int update(struct pbft_notary *n, const struct pbft_node_config *p, const struct pbft_members *m)
{
	const struct pbft_cluster *c = m->now;
	struct pbft_notary_identity is = { p->o->db, c->cfg.cluster, .fingerprint = c->fingerprint };
	struct buf readers = {};

	for (const struct pbft_node *node = c->clients; node < c->clients + c->n_clients; node++) {
		struct reader r = {};

		if (node->removed || pbft_cluster_member_of_client(c, node->id) || node->relay ||
		    !pbft_role_allows_key(pbft_members_role(m, node->id), PBFT_ACCESS_READ, "", 0))
			continue;
		memcpy(r.public_key, node->public_key, sizeof(r.public_key));
		if (buf_add(&readers, &r, sizeof(r))) {
			buf_free(&readers);
			return -ENOMEM;
		}
	}
	memcpy(is.key, p->key, sizeof(is.key));
	memcpy(&n->members, m->bytes, sizeof(n->members));
	adopt(n, &is, &readers);
	return 0;
}

static void reap(struct pbft_notary *n)
{
	for (u32 i = 0; i < PBFT_SENDERS; i++)
		if (n->sender[i].pid && waitpid(n->sender[i].pid, NULL, WNOHANG))
			n->sender[i].pid = 0;
}

/* The listeners have a low priority, so the main thread does not wait for them without need. */
int pbft_notary_tick(struct pbft_notary *n, const struct pbft_node_config *p, const struct pbft_members *m)
{
	if (!pthread_mutex_trylock(&n->lock)) {
		reap(n);
		pthread_mutex_unlock(&n->lock);
	}
	if (!pbft_is_voter(p) || !pbft_digest_is_set(&m->ledger.roster) || pbft_members_match(m, &n->members))
		return 0;
	return update(n, p, m);
}

void pbft_notary_end(struct pbft_notary *n)
{
	n->members = (struct pbft_digest){};
	adopt(n, &(struct pbft_notary_identity){}, &(struct buf){});
}

static struct pbft_notary_identity identity(struct pbft_notary *n)
{
	struct pbft_notary_identity is;

	pthread_mutex_lock(&n->lock);
	is = n->is;
	pthread_mutex_unlock(&n->lock);
	return is;
}

void pbft_notary_sign(struct pbft_notary *n, const struct pbft_sign_request *rq,
		      u8 signature[PBFT_SIGNATURE_LEN])
{
	const struct pbft_statement s = {
		rq->kind ? PBFT_STATES_SNAPSHOT : PBFT_STATES_TREE, le64_to_cpu(rq->number), rq->digest,
	};
	struct pbft_notary_identity is = identity(n);
	struct buf text = {};

	if (is.db && pbft_attest_knows(is.db, is.cluster, &s))
		pbft_statement_print(&text, &s, &is.fingerprint);
	if (!text.len || text.lost || pbft_sign_bytes(signature, is.key, text.data, text.len))
		memset(signature, 0, PBFT_SIGNATURE_LEN);
	explicit_bzero(&is, sizeof(is));
	buf_free(&text);
}

static struct reader *find_reader(struct pbft_notary *n, const u8 public_key[32])
{
	struct reader *r = (struct reader *)n->readers.data;

	for (size_t i = 0; i < n->readers.len / sizeof(*r); i++)
		if (!memcmp(r[i].public_key, public_key, sizeof(r->public_key)))
			return &r[i];
	return NULL;
}

/* A client has one sender at a time, so that it cannot keep the others from their backups. */
static int free_sender(struct pbft_notary *n, const u8 client[32])
{
	int found = -1;

	reap(n);
	for (int i = 0; i < PBFT_SENDERS; i++) {
		if (!n->sender[i].pid)
			found = i;
		else if (!memcmp(n->sender[i].client, client, sizeof(n->sender[i].client)))
			return -1;
	}
	return found;
}

static void start(struct pbft_notary *n, const struct pbft_save_request *rq, const u8 secret[32], int fd)
{
	struct reader *r = find_reader(n, rq->public_key);
	const int i = free_sender(n, rq->public_key);

	if (!r || i < 0 || le64_to_cpu(rq->since) <= r->since)
		return;
	r->since = le64_to_cpu(rq->since);
	n->sender[i].pid = pbft_sender_start(n->is.db, r->since, secret, fd);
	memcpy(n->sender[i].client, rq->public_key, sizeof(rq->public_key));
}

void pbft_notary_send(struct pbft_notary *n, const struct pbft_save_request *rq, int fd)
{
	struct pbft_notary_identity is = identity(n);
	struct pbft_digest mac;
	u8 secret[32];

	if (is.db && !pbft_shared_secret(secret, is.key, rq->public_key)) {
		mac = pbft_save_request_mac(rq, secret);
		pthread_mutex_lock(&n->lock);
		if (!CRYPTO_memcmp(&mac, &rq->mac, sizeof(mac)))
			start(n, rq, secret, fd);
		pthread_mutex_unlock(&n->lock);
	}
	explicit_bzero(secret, sizeof(secret));
	explicit_bzero(&is, sizeof(is));
}
