// SPDX-License-Identifier: GPL-2.0
/*
 * An open client, one whose key is not registered in the cluster file. It polls all voters by TCP
 * at growing intervals: first for a proof-of-work challenge, and then for the status of its
 * request. A voter keeps no state for the client, and may close the connection at any time.
 */
#include <errno.h>
#include <poll.h>
#include <sys/random.h>
#include <unistd.h>

#include "lib/certificate/fetch.h"
#include "lib/config/resolve.h"
#include "lib/open/encrypted.h"

#define PAUSE_MIN	NSEC_PER_MSEC		/* least delay from an answer to the next query */
#define PAUSE_MAX	(250 * NSEC_PER_MSEC)
#define REDIAL		(10 * NSEC_PER_MSEC)	/* extra delay before reconnecting */
#define ANSWER_TIME	(5 * NSEC_PER_SEC)
/* Proof-of-work attempts between two socket polls. */
#define TRIES		16384

/* The connection to one voter. */
struct conn {
	int fd;
	enum { IDLE, SENDING, RECEIVING } state;
	/* In state IDLE, when to send the next query. In other states, when the query times out. */
	u64 at;
	struct pbft_mac_key secret;
	struct pbft_open_query query;
	struct pbft_open_answer answer;
	struct pbft_open_encrypted_answer encrypted;
	u32 got;
};

struct pbft_open_client {
	const struct pbft_cluster *cluster;
	/*
	 * The cluster of a later epoch, which we own and must free; @cluster then points to it too.
	 * NULL while we still use the caller's cluster.
	 */
	struct pbft_cluster *later;
	struct pbft_cert_fetch epoch_cert;
	u64 cert_at;
	u8 private_key[32], reply_key[32];
	struct conn *conns;
	pid_t pid;			/* the process that opened the connections */

	struct pbft_open_request request;
	u32 len;
	/*
	 * The request's id. It is random until the request is signed, so that no answer about an
	 * earlier request matches.
	 */
	struct pbft_digest id;
	enum { UNSIGNED, SOLVING, READY } state;
	u64 began, ready_at;
	struct pbft_open_challenge challenge;
	struct pbft_open_responses responses;
	char explained[320];
};

static void close_conn(struct conn *l)
{
	if (l->fd >= 0)
		close(l->fd);
	l->fd = -1;
	l->state = IDLE;
}

static void free_conns(struct conn *conns, u32 n)
{
	for (u32 i = 0; conns && i < n; i++) {
		close_conn(&conns[i]);
		explicit_bzero(&conns[i].secret, sizeof(conns[i].secret));
	}
	free(conns);
}

/*
 * Close connections inherited through fork(), so that two processes do not read parts of each
 * other's answers.
 */
static void close_inherited(struct pbft_open_client *c)
{
	if (c->pid == getpid())
		return;
	c->pid = getpid();
	for (u32 i = 0; i < c->cluster->n_replicas; i++)
		close_conn(&c->conns[i]);
}

/* Set up the connections for @cluster. On failure nothing changes. */
static int set_cluster(struct pbft_open_client *c, const struct pbft_cluster *cluster)
{
	struct conn *conns;
	int rc;

	if (!cluster->open_clients)
		return -EACCES;
	rc = pbft_crypto_require(cluster->encrypt ? PBFT_NEED_AES_GCM : 0);
	if (rc)
		return rc;
	if (!c->cluster)
		pbft_cluster_resolve(cluster);
	conns = calloc(cluster->n_replicas, sizeof(*conns));
	if (!conns)
		return -ENOMEM;
	for (u32 i = 0; i < cluster->n_replicas; i++) {
		conns[i].fd = -1;
		rc = rc ?: pbft_open_secret(&conns[i].secret, c->private_key,
					    cluster->replicas[i].public_key);
	}
	if (!rc) {
		swap(c->conns, conns);
		swap(c->cluster, cluster);
		c->responses.voters = 0;
	}
	free_conns(conns, cluster->n_replicas);
	return rc;
}

/*
 * Should the next query to @voter carry the request itself? At first the request is sent to only
 * one voter. It is sent to all voters if the chosen voter is unreachable, or if no result arrives
 * soon.
 */
static bool should_submit(const struct pbft_open_client *c, u32 voter, u64 now)
{
	const u32 chosen = c->id.b[0] % c->cluster->n_replicas;

	return c->state == READY && (voter == chosen || c->conns[chosen].fd < 0 ||
				     now - c->ready_at > c->cluster->cfg.t_base / 8);
}

/*
 * send_query() and receive_answer() return 0, -EAGAIN, or another -errno if the connection is lost.
 */
static int send_query(struct pbft_open_client *c, u32 voter, u64 now)
{
	const u32 len = should_submit(c, voter, now) ? c->len : 0;
	struct conn *l = &c->conns[voter];
	struct pbft_open_query *q = &l->query;
	const bool encrypt = c->cluster->encrypt;
	struct pbft_open_encrypted_query out;
	u32 size;
	ssize_t n;

	*q = (struct pbft_open_query){
		.cluster = c->request.cluster, .epoch = cpu_to_le32(c->cluster->cfg.epoch),
		.voter = cpu_to_le16(voter), .request_len = cpu_to_le16(len), .since = c->request.since,
	};
	memcpy(q->magic, encrypt ? PBFT_OPEN_ENCRYPTED_MAGIC : PBFT_OPEN_ASK_MAGIC,
	       sizeof(q->magic));
	memcpy(q->reply_key, c->reply_key, sizeof(q->reply_key));
	memcpy(q->id, &c->id, sizeof(q->id));
	out.q = *q;
	memcpy(out.rest, &c->request, len);
	size = encrypt ? pbft_open_encrypted_query_len(q) : sizeof(*q) + len;
	if (encrypt && pbft_open_encrypt_query(&out, &l->secret))
		return -ENOMEM;
	n = send(l->fd, &out, size, MSG_NOSIGNAL);
	if (n != (ssize_t)size)
		return n < 0 ? -errno : -EPIPE;
	l->state = RECEIVING;
	l->got = 0;
	return -EAGAIN;
}

static int receive_answer(struct conn *l, bool encrypt, struct pbft_open_response *response)
{
	u8 *in = encrypt ? (u8 *)&l->encrypted : (u8 *)&l->answer;
	const u32 room = encrypt ? sizeof(l->encrypted) : sizeof(l->answer);
	const ssize_t n = recv(l->fd, in + l->got, room - l->got, 0);
	int len, rc;

	if (n <= 0)
		return n ? -errno : -EPIPE;
	l->got += n;
	if (!encrypt)
		return pbft_open_receive(&l->answer, l->got, &l->query, &l->secret, response);
	len = pbft_open_decrypt_answer(&l->encrypted, l->got, &l->secret, &l->answer);
	if (len < 0)
		return len;
	rc = pbft_open_receive(&l->answer, len, &l->query, &l->secret, response);
	return rc == -EAGAIN ? -EBADMSG : rc;
}

/*
 * Do the next step of I/O with @voter. Return true if it has just answered about our current
 * request; the answer is then in c->conns[@voter].answer.
 */
static bool advance_conn(struct pbft_open_client *c, u32 voter, u64 now)
{
	const u64 longest = min_t(u64, PAUSE_MAX, c->cluster->cfg.t_max / 2);
	struct conn *l = &c->conns[voter];
	struct pbft_open_response response;
	int rc;

	if (l->state == IDLE) {
		if (now < l->at)
			return false;
		if (l->fd < 0)
			l->fd = pbft_dial(&c->cluster->replicas[voter]);
		l->state = SENDING;
		l->at = now + ANSWER_TIME;
	}
	rc = l->fd < 0 ? -ENOTCONN : l->state == SENDING ? send_query(c, voter, now) :
	     receive_answer(l, c->cluster->encrypt, &response);
	if (rc == -EAGAIN && now < l->at)
		return false;
	l->state = IDLE;
	l->at = now + min(PAUSE_MIN + (now - (c->ready_at ?: c->began)) / 2, longest);
	if (rc) {
		close_conn(l);
		l->at += REDIAL;
		return false;
	}
	if (memcmp(l->query.id, &c->id, sizeof(c->id))) {
		l->at = now;
		return false;
	}
	c->responses.voters |= BIT_ULL(voter);
	response.at = now;
	c->responses.from[voter] = response;
	return true;
}

static void query_now(struct pbft_open_client *c)
{
	for (struct conn *l = c->conns; l < c->conns + c->cluster->n_replicas; l++)
		if (l->state == IDLE)
			l->at = 0;
}

static void wait_until(const struct pbft_open_client *c, u64 until)
{
	struct pollfd p[PBFT_N_MAX];
	const u64 now = now_ns();
	u32 i;

	for (i = 0; i < c->cluster->n_replicas; i++) {
		const struct conn *l = &c->conns[i];

		p[i] = (struct pollfd){ l->state == IDLE ? -1 : l->fd,
					l->state == SENDING ? POLLOUT : POLLIN, 0 };
		until = min(until, l->at);
	}
	until = min(until, pbft_cert_fetch_deadline(&c->epoch_cert, now));
	if (until > now)
		ppoll(p, i, &(struct timespec){ 0, min_t(u64, until - now, PAUSE_MAX) }, NULL);
}

/* If the epoch has ended, switch to the next one. A request that is already signed stays valid. */
static int track_epoch(struct pbft_open_client *c, u64 now)
{
	struct pbft_cluster *next = pbft_cert_fetch_epoch(&c->epoch_cert, c->cluster, now);
	const int rc = next ? set_cluster(c, next) : 0;

	if (next && !rc) {
		swap(c->later, next);
		/* Ask again at once, because the new epoch may have ended too. */
		c->cert_at = now;
	}
	pbft_cluster_close(next);
	if (c->cluster->n_admins && now >= c->cert_at) {
		pbft_cert_fetch_all(&c->epoch_cert, c->cluster,
				    pbft_cert_id(c->cluster, PBFT_CERT_EPOCH), now);
		c->cert_at = now + c->cluster->cfg.t_base;
	}
	return rc;
}

/* ---- executing an operation ----------------------------------------------------------- */

static int begin(struct pbft_open_client *c, u64 now)
{
	c->state = UNSIGNED;
	c->began = now;
	c->ready_at = 0;
	c->responses.voters = 0;
	c->request.since = cpu_to_le64(U64_MAX);
	c->cert_at = now + c->cluster->cfg.t_base / 4;
	query_now(c);
	return getrandom(&c->id, sizeof(c->id), 0) == sizeof(c->id) ? 0 : -EIO;
}

static int sign(struct pbft_open_client *c)
{
	struct pbft_open_request *r = &c->request;
	struct pbft_digest what;

	r->since = c->challenge.since;
	memcpy(r->salt, &c->id, sizeof(r->salt));
	what = pbft_open_to_sign(r, c->len);
	if (pbft_sign(r->signature, c->private_key, &what))
		return -EIO;
	c->id = pbft_open_id(r, c->len);
	c->responses.voters = 0;
	c->state = SOLVING;
	return 0;
}

/*
 * Sign the request if it is still unsigned, then continue the search for a proof of work that
 * solves the voters' current challenge. If the challenge changes, the request needs a new proof of
 * work, but not a new signature.
 */
static int solve_challenge(struct pbft_open_client *c, u64 now)
{
	const int voter = pbft_open_accept_challenge(&c->cluster->cfg, &c->responses, now);

	if (voter >= 0)
		c->challenge = c->responses.from[voter].challenge;
	else if (c->state == UNSIGNED)
		return 0;
	if (c->state == UNSIGNED && sign(c))
		return -EIO;
	if (!pbft_open_solve(&c->request, &c->id, &c->challenge, TRIES)) {
		c->state = SOLVING;
	} else if (c->state == SOLVING) {
		c->state = READY;
		c->ready_at = c->ready_at ?: now;
		query_now(c);
	}
	return 0;
}

/*
 * Poll the connections to the voters. Return an answer as soon as enough voters agree on it, or
 * NULL if they do not agree yet.
 */
static const struct pbft_open_answer *decided(struct pbft_open_client *c, u64 now)
{
	for (u32 i = 0; i < c->cluster->n_replicas; i++)
		if (advance_conn(c, i, now) &&
		    pbft_open_accept_status(&c->cluster->cfg, &c->responses, now) >= 0)
			return &c->conns[i].answer;
	return NULL;
}

static int run(struct pbft_open_client *c, u64 timeout, const struct pbft_open_answer **a)
{
	u64 now = now_ns();
	const u64 until = timeout && timeout < U64_MAX - now ? now + timeout : U64_MAX;
	int rc = begin(c, now);

	for (; !rc; now = now_ns()) {
		*a = decided(c, now);
		if (*a && (*a)->request_status != PBFT_OPEN_EXPIRED)
			return (*a)->request_status == PBFT_OPEN_DONE ? 0 : -ESTALE;
		if (now >= until)
			return -ETIMEDOUT;
		rc = *a ? begin(c, now) : solve_challenge(c, now) ?: track_epoch(c, now);
		if (!rc && c->state != SOLVING)
			wait_until(c, until);
	}
	return rc;
}

int pbft_open_client_call(struct pbft_open_client *c, const void *op, u32 len, u64 timeout,
			  u8 *status, void **result, u32 *result_len)
{
	const struct pbft_open_answer *a;
	int rc;

	if (!c || (len && !op) || !status || !result || !result_len)
		return -EINVAL;
	*result = NULL;
	if (len > PBFT_OPEN_OP_MAX)
		return -EMSGSIZE;
	if (len)
		memcpy(c->request.op, op, len);
	c->len = PBFT_OPEN_HEAD + len;
	close_inherited(c);
	rc = run(c, timeout, &a);
	pbft_cert_fetch_end(&c->epoch_cert);
	if (rc)
		return rc;
	*status = a->status;
	*result_len = le16_to_cpu(a->result_len);
	if (!*result_len)
		return 0;
	*result = malloc(*result_len);
	if (!*result)
		return -ENOMEM;
	memcpy(*result, a->result, *result_len);
	return 0;
}

int pbft_open_client_new(struct pbft_open_client **client, const struct pbft_cluster *cluster,
			 const u8 *private_key)
{
	struct pbft_open_client *c;
	int rc = 0;

	if (!client || !cluster)
		return -EINVAL;
	c = calloc(1, sizeof(*c));
	if (!c)
		return -ENOMEM;
	c->cluster = cluster;
	c->request.cluster = cpu_to_le64(cluster->cfg.cluster);
	memcpy(c->request.magic, PBFT_OPEN_MAGIC, sizeof(c->request.magic));
	if (private_key)
		memcpy(c->private_key, private_key, sizeof(c->private_key));
	else
		rc = pbft_genkey(c->private_key);
	rc = rc ?: pbft_pubkey(c->reply_key, c->private_key) ?:
	     pbft_sign_key(c->request.key, c->private_key) ?: set_cluster(c, cluster);
	if (rc)
		pbft_open_client_free(c);
	else
		*client = c;
	return rc;
}

void pbft_open_client_free(struct pbft_open_client *c)
{
	if (!c)
		return;
	free_conns(c->conns, c->cluster->n_replicas);
	pbft_cluster_close(c->later);
	explicit_bzero(c->private_key, sizeof(c->private_key));
	free(c);
}

int pbft_open_client_key(const struct pbft_open_client *c, u8 public_key[32])
{
	if (!c || !public_key)
		return -EINVAL;
	memcpy(public_key, c->request.key, sizeof(c->request.key));
	return 0;
}

static const char *explain_timeout(struct pbft_open_client *c)
{
	const u32 answered = hweight64(c->responses.voters), n = c->cluster->n_replicas;

	if (c->state == UNSIGNED)
		snprintf(c->explained, sizeof(c->explained),
			 "no quorum sent its proof-of-work challenge in time, so nothing was executed: %u of %u voters answer open clients%s",
			 answered, n, answered == n ? "" :
			 "; each voter needs OpenClients = yes, a pbftd that was given the cluster file (-c) and its key (-k), its port open for TCP, and the same Encrypt setting as this client");
	else
		snprintf(c->explained, sizeof(c->explained),
			 "no result in time: %u of %u voters have answered, and ask for %u bits of work (proof-of-work difficulty); the operation may still execute",
			 answered, n, c->challenge.bits);
	return c->explained;
}

const char *pbft_open_client_explain(struct pbft_open_client *c, int err)
{
	switch (err) {
	case -EACCES:
		return "the cluster takes no open clients: the cluster file lacks OpenClients = yes";
	case -EMSGSIZE:
		return "an operation of an open client has at most 4096 bytes";
	case -ESTALE:
		return "the cluster no longer has a record of whether the operation was executed";
	default:
		return c && err == -ETIMEDOUT ? explain_timeout(c) : pbft_client_strerror(err);
	}
}
