// SPDX-License-Identifier: GPL-2.0
/* The first start of a replica after pbftctl join: see first_start.h. */
#include <poll.h>
#include <unistd.h>

#include "first_start.h"
#include "lib/certificate/fetch.h"
#include "lib/health/query.h"
#include "lib/log/log.h"
#include "lib/util/file.h"

#define POLL_MS		10
#define ASK_INTERVAL	(250 * NSEC_PER_MSEC)
#define LOG_INTERVAL	(2 * NSEC_PER_SEC)
/* A voter's entry in first_start.list is filled with this character until its nonce is known. */
#define UNKNOWN		'-'

struct first_start {
	struct pbft_node_config *p;
	u32 n, self;
	char nonce[PBFT_JOIN_NONCE_LEN];
	char list[PBFT_N_MAX * PBFT_JOIN_NONCE_LEN + 1];
	bool changed;		/* @list has changed since it was last published */
	/*
	 * Bitmap of the voters that have confirmed our join, by publishing a list with our nonce.
	 */
	u64 confirmed;
	struct pbft_cert_fetch ask;
};

#define ENTRY(list, id)	((list) + (id) * PBFT_JOIN_NONCE_LEN)

static void marker_path(const struct pbft_node_config *p, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/" PBFT_JOIN_FILE, p->dir);
}

static void record(struct first_start *f, u32 id, const char *list)
{
	if (*ENTRY(f->list, id) != UNKNOWN || *ENTRY(list, id) == UNKNOWN)
		return;
	memcpy(ENTRY(f->list, id), ENTRY(list, id), PBFT_JOIN_NONCE_LEN);
	f->changed = true;
}

static bool is_ours(const struct first_start *f, const char *list)
{
	return !memcmp(ENTRY(list, f->self), f->nonce, sizeof(f->nonce));
}

/*
 * Process a peer's list @s, and record the peer's own entry. The list has, for each voter, the
 * nonce of the first pbftctl join that the peer has seen (first_start.h).
 *
 * If the list has a different nonce for us, we have joined before and have since lost our disk,
 * including our own list. In that case copy the peer's entries for all voters, so that we can still
 * detect a second join of another replica.
 */
static void receive_list(struct first_start *f, const struct pbft_cert *s)
{
	u64 signers;

	if (strlen(s->text) != strlen(f->list) || pbft_cert_signers(s, f->p->cluster, &signers) ||
	    hweight64(signers) != 1 || signers == BIT_ULL(f->self))
		return;
	record(f, __ffs64(signers), s->text);
	if (is_ours(f, s->text)) {
		f->confirmed |= signers;
	} else if (*ENTRY(s->text, f->self) != UNKNOWN) {
		f->changed |= is_ours(f, f->list);
		memcpy(ENTRY(f->list, f->self), ENTRY(s->text, f->self), PBFT_JOIN_NONCE_LEN);
		for (u32 id = 0; id < f->n; id++)
			record(f, id, s->text);
	}
}

static int publish(struct first_start *f)
{
	static const struct pbft_digest none;
	struct pbft_node_config *p = f->p;
	struct pbft_cert *s = pbft_cert_new(pbft_cert_id(p->cluster, PBFT_CERT_JOIN), NULL, &none,
					    f->list);
	int rc = s ? pbft_cert_sign(s, f->self, p->key) : -ENOMEM;

	if (rc)
		snprintf(p->err, sizeof(p->err), "out of memory for a signature");
	rc = rc ?: pbft_node_store_cert(p, s);
	f->changed = false;
	free(s);
	return rc;
}

static int load_list(struct first_start *f)
{
	struct pbft_cert *s;
	const int rc = pbft_node_load_cert(f->p, pbft_cert_id(f->p->cluster, PBFT_CERT_JOIN), &s);

	memset(f->list, UNKNOWN, f->n * PBFT_JOIN_NONCE_LEN);
	memcpy(ENTRY(f->list, f->self), f->nonce, sizeof(f->nonce));
	f->changed = !s || strlen(s->text) != strlen(f->list);
	if (!f->changed)
		strcpy(f->list, s->text);
	free(s);
	return rc;
}

/*
 * Return the voters that we still wait for. Each voter identifies its "pbftctl join" by a nonce. We
 * wait for each voter whose nonce we lack, because that voter cannot start until we confirm its
 * nonce. If this is our first join, we also wait for each voter that has not confirmed our nonce.
 */
static u64 awaited(const struct first_start *f)
{
	u64 set = 0;

	for (u32 id = 0; id < f->n; id++)
		if (*ENTRY(f->list, id) == UNKNOWN ||
		    (id != f->self && is_ours(f, f->list) && !(f->confirmed & BIT_ULL(id))))
			set |= BIT_ULL(id);
	return set;
}

static int decide(struct first_start *f, int stop_fd, struct pbft_watchdog *watchdog)
{
	const struct pbft_cert_id cert_id = pbft_cert_id(f->p->cluster, PBFT_CERT_JOIN);
	struct pollfd stop = { .fd = stop_fd, .events = POLLIN };
	u64 ask_at = 0, log_at = 0, logged = 0;
	struct pbft_cert *s;

	for (;;) {
		const u64 now = now_ns();
		const int rc = f->changed ? publish(f) : 0;

		if (rc || !awaited(f))
			return rc;
		if (awaited(f) != logged && now >= log_at) {
			logged = awaited(f);
			log_at = now + LOG_INTERVAL;
			pbft_log(LOG_NOTICE,
				 "the new cluster waits for %s to join and to answer by TCP",
				 REPLICAS(logged));
		}
		if (now >= ask_at) {
			pbft_cert_fetch_from(&f->ask, f->p->cluster, awaited(f), cert_id, now);
			ask_at = now + ASK_INTERVAL;
		}
		pbft_watchdog_tick(watchdog, now);
		if (poll(&stop, 1, POLL_MS) > 0)
			return -EINTR;
		while ((s = pbft_cert_fetch_next(&f->ask, now_ns()))) {
			receive_list(f, s);
			free(s);
		}
	}
}

/* Read the nonce that pbftctl join has left. Return 1, 0 if there is none, or -errno. */
static int load_nonce(struct first_start *f)
{
	char path[PATH_MAX];
	size_t len;
	u8 *data;
	int ret;

	marker_path(f->p, path);
	ret = pbft_file_read(path, sizeof(f->nonce), &data, &len);
	if (ret == -ENOENT)
		return 0;
	if (!ret) {
		memcpy(f->nonce, data, len);
		ret = len == sizeof(f->nonce) && !memchr(data, 0, len) && data[0] != UNKNOWN ?
		      1 : -EBADMSG;
		free(data);
	}
	if (ret < 0)
		snprintf(f->p->err, sizeof(f->p->err), "%.300s cannot be read: %s", path,
			 strerror(-ret));
	return ret;
}

int pbft_first_start(struct pbft_node_config *p, int stop_fd, struct pbft_watchdog *watchdog,
		     bool *genesis)
{
	struct first_start f = { .p = p, .n = p->cluster->n_replicas };
	int rc = load_nonce(&f);

	if (rc <= 0)
		return rc;
	*genesis = false;
	if (p->own || !pbft_is_voter(p))
		return pbft_first_start_done(p);
	f.self = p->self->id;
	pbft_notify_ready();
	pbft_notify("STATUS=Waits for the other machines to join");
	rc = load_list(&f) ?: decide(&f, stop_fd, watchdog);
	pbft_cert_fetch_end(&f.ask);
	if (rc)
		return rc;
	*genesis = is_ours(&f, f.list);
	if (*genesis)
		pbft_log(LOG_NOTICE, "all voters have joined, and the cluster begins");
	else
		pbft_log(LOG_WARNING, "this replica has joined before and may have voted, so it starts as if it had lost its disk, and does not vote until it has recovered");
	return 0;
}

int pbft_first_start_done(struct pbft_node_config *p)
{
	char path[PATH_MAX];
	int rc;

	if (!p->cluster || !pbft_has_admins(p))
		return 0;
	marker_path(p, path);
	rc = !unlink(path) ? pbft_file_sync_name(path) : errno == ENOENT ? 0 : -errno;
	if (rc)
		snprintf(p->err, sizeof(p->err), "%.300s cannot be removed: %s", path, strerror(-rc));
	return rc;
}
