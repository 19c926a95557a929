// SPDX-License-Identifier: GPL-2.0
/* Implements the querier of querier.h, and with it pbft_cluster_health(). */
#include <errno.h>
#include <poll.h>
#include <sys/random.h>
#include <unistd.h>

#include "core/base/frag.h"
#include "lib/crypto/algorithms.h"
#include "lib/certificate/fetch.h"
#include "lib/config/resolve.h"
#include "lib/crypto/link.h"
#include "querier.h"

#define ASK_EVERY	(200 * NSEC_PER_MSEC)
#define POLL_MS		5

/* The part of a querier that belongs to one epoch. */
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
	u64 arrived[PBFT_N_MAX];	/* when each report came */
	u64 silent;		/* the replicas that have sent no report since the last query */
	struct pbft_cert_fetch epoch_cert;
};

struct pbft_querier {
	struct querier epoch;
	struct pbft_cluster *later;	/* the configuration, once the caller's epoch has ended */
	u32 id;
	u8 private_key[32];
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
	u64 asked, halfway;

	if (len < 0 || !verify(a, in.bytes, len, &head) || head.type != PBFT_REPORT ||
	    in.m.kind != PBFT_REPORT_ANSWER)
		return;
	asked = head.seq - a->salt;
	if (asked < a->began || asked > now)
		return;
	halfway = clock_ns(CLOCK_REALTIME) - (now - asked) / 2;
	a->health_query.seen[head.sender] = (struct pbft_seen){
		.is = { .authentic = true, .delay = now - asked,
			.clock_ahead = le64_to_cpu(in.m.clock) - halfway },
		.report = in.m,
	};
	a->arrived[head.sender] = now;
	a->silent &= ~BIT_ULL(head.sender);
}

static bool all_answered(const struct querier *a)
{
	return (u32)hweight64(pbft_health_answered(&a->health_query)) == a->wire.n;
}

/*
 * Ask all replicas, even if only one is silent: each report includes the time since the last
 * message from the silent replica, and that must be current. Silence may also mean that the epoch
 * has ended. Return the next epoch's configuration in that case, and otherwise NULL.
 */
static struct pbft_cluster *ask(struct querier *a, u64 ns, bool until_all)
{
	struct pollfd p = { .fd = a->fd, .events = POLLIN };
	const u64 began = now_ns();
	struct pbft_cluster *next;
	u64 now = began;

	if (a->silent && a->cluster->n_admins)
		pbft_cert_fetch_all(&a->epoch_cert, a->cluster,
				    pbft_cert_id(a->cluster, PBFT_CERT_EPOCH), now);
	a->silent = U64_MAX >> (64 - a->wire.n);
	for (u32 i = 0; i < a->wire.n; i++)
		send_query(a, i);
	do {
		if (poll(&p, 1, a->epoch_cert.open ? POLL_MS : (began + ns - now) / NSEC_PER_MSEC + 1) > 0)
			receive(a);
		now = now_ns();
		for (u32 i = 0; i < a->wire.n; i++)
			a->health_query.seen[i].is.age = a->arrived[i] ? now - a->arrived[i] : U64_MAX;
		next = pbft_cert_fetch_epoch(&a->epoch_cert, a->cluster, now);
	} while (!next && now - began < ns && !(until_all && all_answered(a)));
	return next;
}

static int prepare(struct querier *a, const struct pbft_cluster *c, u32 id, const u8 key[32])
{
	const struct pbft_node *self = pbft_cluster_client(c, id);
	int rc = pbft_pubkey(a->public_key, key);

	a->cluster = c;
	a->fd = -1;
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
	a->began = now_ns();
	a->fd = socket(c->replicas[0].endpoint.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	return a->fd < 0 ? -errno : 0;
}

static void release(struct querier *a)
{
	if (a->fd >= 0)
		close(a->fd);
	pbft_cert_fetch_end(&a->epoch_cert);
	for (u32 i = 0; i < PBFT_N_MAX; i++)
		pbft_link_free(&a->link[i]);
	explicit_bzero(a, sizeof(*a));
}

int pbft_querier_open(struct pbft_querier **querier, const struct pbft_cluster *cluster, u32 id,
		      const u8 private_key[32])
{
	struct pbft_querier *q = calloc(1, sizeof(*q));
	int rc;

	if (!q)
		return -ENOMEM;
	q->id = id;
	memcpy(q->private_key, private_key, sizeof(q->private_key));
	rc = prepare(&q->epoch, cluster, id, private_key);
	if (rc)
		pbft_querier_close(q);
	else
		*querier = q;
	return rc;
}

int pbft_querier_round(struct pbft_querier *q, u64 ns, bool until_all)
{
	struct pbft_cluster *next = ask(&q->epoch, ns, until_all);

	if (!next)
		return 0;
	release(&q->epoch);
	pbft_cluster_close(q->later);
	q->later = next;
	return prepare(&q->epoch, next, q->id, q->private_key) ?: 1;
}

const struct pbft_cluster *pbft_querier_cluster(const struct pbft_querier *q)
{
	return q->epoch.cluster;
}

const struct pbft_health_query *pbft_querier_reports(const struct pbft_querier *q)
{
	return &q->epoch.health_query;
}

u64 pbft_querier_daemons(const struct pbft_querier *q)
{
	return q->epoch.epoch_cert.reached;
}

void pbft_querier_close(struct pbft_querier *q)
{
	if (!q)
		return;
	release(&q->epoch);
	pbft_cluster_close(q->later);
	explicit_bzero(q->private_key, sizeof(q->private_key));
	free(q);
}

int pbft_cluster_health(const struct pbft_cluster *cluster, u32 id, const u8 private_key[32],
			u64 timeout, struct pbft_health *health)
{
	struct pbft_querier *q;
	u64 passed = 0;
	int rc;

	if (!cluster || !private_key || !health)
		return -EINVAL;
	rc = pbft_querier_open(&q, cluster, id, private_key);
	if (rc)
		return rc;
	/* Each epoch has the whole timeout. */
	do {
		rc = pbft_querier_round(q, min_t(u64, ASK_EVERY, timeout - passed), true);
		passed = rc ? 0 : now_ns() - q->epoch.began;
	} while (rc > 0 || (!rc && passed < timeout && !all_answered(&q->epoch)));
	if (!rc)
		pbft_health_summarize(&q->epoch.health_query, q->epoch.cluster, health);
	pbft_querier_close(q);
	return rc;
}
