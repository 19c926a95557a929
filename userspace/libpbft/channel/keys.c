// SPDX-License-Identifier: GPL-2.0
/* Derives a client's keys for each replica, and authenticates the replicas' datagrams. */
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "channel.h"

/* How long a replica's previous key generation stays valid. Replicas use the same grace period. */
#define KEY_GRACE	(5 * NSEC_PER_SEC)
/*
 * The number of tables in which a client reassembles one replica's fragmented replies. The fragment
 * id selects the table. One table would hold too few replies: under packet loss, each retransmitted
 * reply would evict another incomplete one, and none would be completed.
 */
#define REASM_TABLES	16

/* ---- keys ------------------------------------------------------------------------------ */

static int open_peer(struct channel *ch, u32 i, const u8 private_key[32])
{
	const struct pbft_node *node = &ch->cluster->replicas[i];
	struct pbft_pair_id pair = {
		ch->port->wire.cluster, ch->port->wire.epoch, ch->id, i, ch->mac
	};
	struct peer *p = &ch->peers[i];
	int ret;

	memcpy(p->public_key, node->public_key, sizeof(p->public_key));
	ret = pbft_shared_secret(p->shared, private_key, p->public_key);
	if (ret)
		return ret;
	pbft_pair_key_shared(&pair, p->shared, ch->public_key, p->public_key, 0,
			     true, &p->tx);
	pbft_pair_key_shared(&pair, p->shared, ch->public_key, p->public_key, 0,
			     false, &p->rx[0].key);
	if (ch->cluster->encrypt)
		pbft_link_init(&p->link, &pair, p->shared, ch->public_key, p->public_key);
	return 0;
}

static void clear_peers(struct channel *ch)
{
	for (u32 i = 0; i < ch->capacity; i++) {
		for (u32 j = 0; ch->peers[i].reasm && j < REASM_TABLES; j++)
			pbft_reasm_free(&ch->peers[i].reasm[j]);
		free(ch->peers[i].reasm);
		pbft_link_free(&ch->peers[i].link);
		explicit_bzero(&ch->peers[i], sizeof(ch->peers[i]));
	}
}

/* Check that @cluster has this client, and that this library supports the cluster's MAC. */
static int check_member(struct channel *ch, const struct pbft_cluster *cluster)
{
	const struct pbft_node *self = pbft_cluster_client(cluster, ch->id);

	if (!self || self->removed)
		return -ENOENT;
	if (!pbft_mac_by_name(&ch->mac, cluster->mac))
		return -EPROTONOSUPPORT;
	return memcmp(ch->public_key, self->public_key, sizeof(ch->public_key)) ? -EKEYREJECTED : 0;
}

int pbft_channel_open(struct channel *ch, struct port *port, u32 id, const u8 private_key[32])
{
	*ch = (struct channel){ .port = port, .id = id };
	if (port->cluster->n_admins)
		memcpy(ch->private_key, private_key, sizeof(ch->private_key));
	if (getrandom(&ch->rng, sizeof(ch->rng), 0) != sizeof(ch->rng))
		return -EIO;
	return pbft_pubkey(ch->public_key, private_key) ?: check_member(ch, port->cluster);
}

void pbft_channel_close(struct channel *ch)
{
	clear_peers(ch);
	free(ch->peers);
	explicit_bzero(ch->private_key, sizeof(ch->private_key));
}

int pbft_channel_reserve(struct channel *ch, u32 n)
{
	struct peer *peers;

	if (n <= ch->capacity)
		return 0;
	peers = calloc(n, sizeof(*peers));
	if (!peers)
		return -ENOMEM;
	for (u32 i = 0; i < ch->capacity; i++) {
		peers[i] = ch->peers[i];
		explicit_bzero(&ch->peers[i], sizeof(ch->peers[i]));
	}
	free(ch->peers);
	ch->peers = peers;
	ch->capacity = n;
	return 0;
}

int pbft_channel_follow(struct channel *ch, const u8 private_key[32])
{
	int ret = check_member(ch, ch->port->cluster);

	clear_peers(ch);
	ch->cluster = ch->port->cluster;
	ch->n = ch->cluster->n_replicas;
	for (u32 i = 0; !ret && i < ch->n; i++)
		ret = open_peer(ch, i, private_key);
	return ret;
}

void pbft_channel_reseed(struct channel *ch)
{
	for (u32 i = 0; ch->cluster->encrypt && i < ch->n; i++)
		pbft_link_reseed(&ch->peers[i].link);
}

/* ---- datagrams from replicas ----------------------------------------------------------- */

/*
 * May replica @p authenticate a message with key generation @key_id? A replica may switch to a
 * later generation at any time. We then derive the new key, and keep it if the MAC verifies. The
 * previous key stays valid briefly, for packets in flight. Older keys are rejected, because they
 * may have been stolen before the replica's proactive recovery.
 */
static bool follows(struct peer *p, u8 key_id, u64 now)
{
	return key_id >= p->rx[0].id ||
	       (p->rx[1].key.valid && key_id == p->rx[1].id && now < p->rx_old_until);
}

static void derive_rx(struct channel *ch, const struct pbft_head *head, struct rx_key *key)
{
	const struct pbft_pair_id pair = {
		ch->port->wire.cluster, ch->port->wire.epoch, ch->id, head->sender, ch->mac
	};
	const struct peer *p = &ch->peers[head->sender];

	key->id = head->key_id;
	pbft_pair_key_shared(&pair, p->shared, ch->public_key, p->public_key, head->key_id, false,
			     &key->key);
}

static void adopt(struct peer *p, const struct rx_key *key, u64 now)
{
	p->rx[1] = p->rx[0];
	p->rx[0] = *key;
	p->rx_old_until = now + KEY_GRACE;
}

static bool verify_mac(struct channel *ch, const void *data, const struct pbft_head *head, u64 now)
{
	struct peer *p = &ch->peers[head->sender];
	const u8 *mac = (const u8 *)data + head->len;
	struct rx_key fresh;

	if (!follows(p, head->key_id, now))
		return false;
	if (head->key_id <= p->rx[0].id)
		return pbft_mac_ok(&p->rx[head->key_id != p->rx[0].id].key, data, head->len, mac);
	derive_rx(ch, head, &fresh);
	if (!pbft_mac_ok(&fresh.key, data, head->len, mac))
		return false;
	adopt(p, &fresh, now);
	return true;
}

bool pbft_channel_decrypt(struct channel *ch, void *data, const struct pbft_crypt_head *h, u64 now)
{
	struct rx_key fresh;
	struct peer *p;

	if (h->head.sender >= ch->n)
		return false;
	p = &ch->peers[h->head.sender];
	if (!follows(p, h->head.key_id, now) || !pbft_link_decrypt(&p->link, data, h))
		return false;
	if (h->head.key_id > p->rx[0].id) {
		derive_rx(ch, &h->head, &fresh);
		adopt(p, &fresh, now);
	}
	return true;
}

/* With encryption there is no MAC, because pbft_channel_decrypt() has authenticated the datagram. */
bool pbft_channel_authentic(struct channel *ch, const void *data, const struct pbft_head *head,
			    u64 now)
{
	if (!ch->cluster->encrypt && !verify_mac(ch, data, head, now))
		return false;
	ch->peers[head->sender].heard = true;
	ch->peers[head->sender].asked = 0;
	return true;
}

struct pbft_buf *pbft_channel_reassemble(struct channel *ch, const struct pbft_fragment *m,
					 u32 sender, enum pbft_drop *drop)
{
	struct peer *p = &ch->peers[sender];

	p->reasm = p->reasm ?: calloc(REASM_TABLES, sizeof(*p->reasm));
	*drop = PBFT_DROP_NOMEM;
	if (!p->reasm)
		return NULL;
	return pbft_reasm_add(&p->reasm[le64_to_cpu(m->id) % REASM_TABLES], m, REPLY_MAX, drop);
}

u64 pbft_channel_silent(const struct channel *ch, u64 now)
{
	u64 silent = 0;

	for (u32 i = 0; i < ch->n; i++)
		silent |= (u64)channel_is_silent(ch, i, now) << i;
	return silent;
}
