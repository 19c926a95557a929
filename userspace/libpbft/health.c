// SPDX-License-Identifier: GPL-2.0
/*
 * Implements pbft_cluster_health(), which asks all replicas for a health report. It uses its own
 * socket and sends no HELLO, so it does not replace the session of a client with the same id.
 */
#include <errno.h>
#include <poll.h>
#include <sys/random.h>
#include <unistd.h>

#include "core/base/frag.h"
#include "lib/crypto/algorithms.h"
#include "lib/certificate/fetch.h"
#include "lib/config/resolve.h"
#include "lib/crypto/link.h"
#include "lib/health/query.h"

#define ASK_EVERY	(200 * NSEC_PER_MSEC)
#define POLL_MS		5

struct querier {
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	struct pbft_pair_id pair;
	u8 public_key[32], shared[PBFT_N_MAX][32];
	struct pbft_link link[PBFT_N_MAX];	/* used only if the cluster encrypts */
	int fd;
	/* A query's sequence number is the time at which it was sent plus the random @salt. */
	u64 began, salt;
	struct pbft_health_query health_query;
	struct pbft_cert_fetch epoch_cert;
	/* The next epoch's configuration, if the current epoch has ended. */
	struct pbft_cluster *next;
};

static void key_of(struct querier *a, u32 id, u8 generation, bool tx, struct pbft_mac_key *key)
{
	a->pair.peer = id;
	pbft_pair_key_shared(&a->pair, a->shared[id], a->public_key,
			     a->cluster->replicas[id].public_key, generation, tx, key);
}

static void send_query(struct querier *a, u32 id)
{
	const struct pbft_node *to = &a->cluster->replicas[id];
	struct sockaddr_storage addr;
	struct pbft_mac_key key;
	struct {
		struct pbft_report m;
		u8 auth[PBFT_CRYPT_OVERHEAD];
	} out = { .m.kind = PBFT_REPORT_ASK };
	u32 len = sizeof(out);

	pbft_wire_header(&out.m.hdr, &a->wire, PBFT_REPORT, sizeof(out.m), a->pair.self, 0,
			 now_ns() + a->salt);
	if (!a->cluster->encrypt) {
		key_of(a, id, 0, true, &key);
		pbft_mac(&key, &out.m, sizeof(out.m), out.auth);
		explicit_bzero(&key, sizeof(key));
		len = sizeof(out.m) + PBFT_MAC_LEN;
	} else if (!pbft_link_encrypt(&a->link[id], pbft_period_now(), &out, sizeof(out.m))) {
		return;
	}
	if (pbft_node_address(to, PBFT_RESOLVE_SILENT, &addr))
		sendto(a->fd, &out, len, 0, (const void *)&addr, to->endpoint_len);
}

/* Is this an authentic message of a replica? An encrypted one is decrypted in place. */
static bool verify(struct querier *a, u8 *data, u32 len, struct pbft_head *head)
{
	struct pbft_crypt_head h;
	struct pbft_mac_key key;
	bool ok;

	if (a->cluster->encrypt)
		return pbft_crypt_check(&a->wire, data, len, &h) == PBFT_OK &&
		       h.head.sender < a->wire.n &&
		       pbft_link_decrypt(&a->link[h.head.sender], data, &h) &&
		       pbft_wire_check(&a->wire, data, h.msg_len, head) == PBFT_OK;
	if (pbft_wire_check(&a->wire, data, len, head) != PBFT_OK || head->sender >= a->wire.n)
		return false;
	key_of(a, head->sender, head->key_id, false, &key);
	ok = pbft_mac_ok(&key, data, head->len, data + head->len);
	explicit_bzero(&key, sizeof(key));
	return ok;
}

static void receive(struct querier *a)
{
	union {
		struct pbft_report m;
		u8 bytes[PBFT_MTU_MIN];
	} in;
	const ssize_t len = recv(a->fd, &in, sizeof(in), 0);
	const u64 now = now_ns();
	struct pbft_head head;
	u64 asked;

	if (len < 0 || !verify(a, in.bytes, len, &head) || head.type != PBFT_REPORT ||
	    in.m.kind != PBFT_REPORT_ANSWER)
		return;
	asked = head.seq - a->salt;
	if (asked >= a->began && asked <= now)
		a->health_query.seen[head.sender] = (struct pbft_seen){
			.is = { .authentic = true, .delay = now - asked }, .report = in.m,
		};
}

/*
 * Collect the replicas' reports until all have answered or @timeout has passed. While any replica
 * is silent, repeat the query to all replicas. Each report includes the time since the last message
 * from the silent replica, and repeating the query keeps those times current.
 */
static void health_query(struct querier *a, u64 timeout)
{
	struct pollfd p = { .fd = a->fd, .events = POLLIN };
	u64 next = 0, passed = 0;

	a->began = now_ns();
	do {
		if (passed >= next) {
			for (u32 i = 0; i < a->wire.n; i++)
				send_query(a, i);
			if (next && a->cluster->n_admins)
				pbft_cert_fetch_all(&a->epoch_cert, a->cluster,
						    pbft_cert_id(a->cluster, PBFT_CERT_EPOCH),
						    now_ns());
			next = passed + ASK_EVERY;
		}
		if (poll(&p, 1,
			 a->epoch_cert.open ?
				 POLL_MS :
				 (min(next, timeout) - passed) / NSEC_PER_MSEC + 1) > 0)
			receive(a);
		passed = now_ns() - a->began;
		a->next = pbft_cert_fetch_epoch(&a->epoch_cert, a->cluster, now_ns());
	} while (!a->next && passed < timeout &&
		 (u32)hweight64(pbft_health_answered(&a->health_query)) < a->wire.n);
}

static int prepare(struct querier *a, const struct pbft_cluster *c, u32 id, const u8 key[32])
{
	const struct pbft_node *self = pbft_cluster_client(c, id);
	int rc = pbft_pubkey(a->public_key, key);

	a->cluster = c;
	a->wire = (struct pbft_wire_id){ c->cfg.cluster, c->cfg.epoch, c->n_replicas };
	a->pair = (struct pbft_pair_id){ .cluster = c->cfg.cluster, .epoch = c->cfg.epoch, .self = id };
	a->health_query.n = c->n_replicas;
	memcpy(a->health_query.weight, c->cfg.weight, sizeof(a->health_query.weight));
	a->health_query.self = id;
	if (!self)
		return -ENOENT;
	if (rc || memcmp(a->public_key, self->public_key, sizeof(a->public_key)))
		return -EKEYREJECTED;
	if (!pbft_mac_by_name(&a->pair.mac, c->mac))
		return -EOPNOTSUPP;
	rc = pbft_crypto_require(c->encrypt ? PBFT_NEED_AES_GCM : 0);
	for (u32 i = 0; !rc && i < c->n_replicas; i++)
		rc = pbft_shared_secret(a->shared[i], key, c->replicas[i].public_key);
	if (rc)
		return rc;
	for (u32 i = 0; c->encrypt && i < c->n_replicas; i++) {
		a->pair.peer = i;
		pbft_link_init(&a->link[i], &a->pair, a->shared[i], a->public_key,
			       c->replicas[i].public_key);
	}
	if (getrandom(&a->salt, sizeof(a->salt), 0) < 0)
		return -errno;
	a->salt >>= 2;
	pbft_cluster_resolve(c);
	a->fd = socket(c->replicas[0].endpoint.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	return a->fd < 0 ? -errno : 0;
}

int pbft_cluster_health(const struct pbft_cluster *cluster, u32 id, const u8 private_key[32],
			u64 timeout, struct pbft_health *health)
{
	struct pbft_cluster *later = NULL;
	struct querier *a;
	int rc;

	if (!cluster || !private_key || !health)
		return -EINVAL;
	a = calloc(1, sizeof(*a));
	if (!a)
		return -ENOMEM;
	do {
		rc = prepare(a, later ?: cluster, id, private_key);
		if (!rc) {
			health_query(a, timeout);
			close(a->fd);
			pbft_cert_fetch_end(&a->epoch_cert);
			pbft_health_summarize(&a->health_query, a->cluster, health);
		}
		for (u32 i = 0; i < PBFT_N_MAX; i++)
			pbft_link_free(&a->link[i]);
		pbft_cluster_close(later);
		later = a->next;
		explicit_bzero(a, sizeof(*a));
	} while (later);
	free(a);
	return rc;
}
