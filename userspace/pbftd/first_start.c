// SPDX-License-Identifier: GPL-2.0
/* The first start of a replica after pbftctl join: see first_start.h. */
#include <ctype.h>
#include <unistd.h>

#include "first_start.h"
#include "lib/certificate/fetch.h"
#include "lib/config/resolve.h"
#include "lib/health/query.h"
#include "lib/log/log.h"
#include "lib/util/file.h"
#include "pbftd/membership/join_lists.h"
#include "pbftd/monitor/sd_notify.h"

#define POLL_INTERVAL	(10 * NSEC_PER_MSEC)
#define ASK_INTERVAL	(250 * NSEC_PER_MSEC)
#define LOG_INTERVAL	(2 * NSEC_PER_SEC)
/* After this time without a decision, we also ask whether our epoch has ended. */
#define EPOCH_AFTER	(5 * NSEC_PER_SEC)
#define LISTS_WAIT	(5 * NSEC_PER_SEC)	/* see runs_without_lists() */
/* A daemon that waits for its first start has executed nothing, so its files are dispensable. */
#define IF_IT_WAITS	"Only if pbftctl doctor there also says that the new cluster waits, stop that daemon, move its files away, and join"

struct first_start {
	struct pbft_node_config *p;
	struct pbft_activity_file *activity;
	char nonce[PBFT_JOIN_NONCE_LEN];
	struct pbft_join_lists lists;
	struct pbft_cert_fetch ask_lists, ask_relay, ask_running, ask_epoch;
	u32 turn;		/* the voter that was last asked for the lists that it relays */
	u64 running;		/* the voters that have signed that they run their replicas */
	u64 asked_running;	/* those of them that we have since asked for their relayed lists */
	u64 unconfirmed_since;	/* when more than f of those had first answered in vain */
	bool epoch_ended;
	bool held;		/* the operator has not said that the cluster is new */
	u64 began, log_at;
	char logged[PBFT_ERR_MAX];
};

static const char *marker_path(const struct pbft_node_config *p, bool held, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/%s", p->dir, held ? PBFT_HELD_JOIN_FILE : PBFT_JOIN_FILE);
	return path;
}

static bool has_marker(const struct pbft_node_config *p, bool held)
{
	char path[PATH_MAX];

	return !access(marker_path(p, held, path), F_OK);
}

/* ---- storing the lists ----------------------------------------------------------------- */

/* Store and free @s, which is NULL if memory has run out. */
static int store(struct pbft_node_config *p, struct pbft_cert *s)
{
	const int rc = s ? pbft_node_store_cert(p, s) : -ENOMEM;

	if (!s)
		snprintf(p->err, sizeof(p->err), "out of memory for the lists of the first start");
	free(s);
	return rc;
}

static struct pbft_cert *signed_list(const struct first_start *f)
{
	static const struct pbft_digest none;
	struct pbft_cert *s = pbft_cert_new(pbft_cert_id(f->p->cluster, PBFT_CERT_JOIN), NULL, &none,
					    f->lists.list);

	if (s && !pbft_cert_sign(s, f->lists.self, f->p->key))
		return s;
	free(s);
	return NULL;
}

static int publish(struct first_start *f)
{
	struct pbft_join_lists *l = &f->lists;
	int rc = l->relay_changed ? store(f->p, pbft_join_lists_relay(l)) : 0;

	if (!rc && l->list_changed)
		rc = store(f->p, signed_list(f));
	l->relay_changed = false;
	l->list_changed = false;
	return rc;
}

static int load_lists(struct first_start *f)
{
	struct pbft_node_config *p = f->p;
	struct pbft_cert *list = NULL, *relay = NULL;
	const int rc = pbft_node_load_cert(p, pbft_cert_id(p->cluster, PBFT_CERT_JOIN), &list) ?:
		       pbft_node_load_cert(p, pbft_cert_id(p->cluster, PBFT_CERT_JOIN_RELAY), &relay);

	pbft_join_lists_begin(&f->lists, p->cluster, p->self->id, f->nonce, list ? list->text : NULL);
	if (relay)
		pbft_join_lists_receive(&f->lists, relay);
	free(list);
	free(relay);
	return rc;
}

/*
 * A voter that has begun as new relays the lists that let us decide. So if a correct voter runs,
 * and we still wait after its answer, then it has started after a loss of its lists, and will never
 * confirm us. Its own list comes by another connection, which gets some time to finish.
 */
static bool runs_without_lists(struct first_start *f, u64 now)
{
	if (!pbft_has_survivor(&f->lists.voters,
			       f->asked_running & f->ask_relay.reached & ~f->ask_relay.open))
		return false;
	f->unconfirmed_since = f->unconfirmed_since ?: now;
	return now - f->unconfirmed_since >= LISTS_WAIT;
}

/* ---- saying what we wait for ----------------------------------------------------------- */

static void log_if_new(struct first_start *f, u64 now, const char *text)
{
	if (now < f->log_at || !strcmp(text, f->logged))
		return;
	f->log_at = now + LOG_INTERVAL;
	snprintf(f->logged, sizeof(f->logged), "%s", text);
	pbft_log(LOG_NOTICE, "%s", text);
}

static void waits_for_operator(struct first_start *f, u64 now)
{
	static const char reason[] = "this replica has started on an empty volume, and has found no cluster to rejoin";
	static const char remedy[] = "If the cluster is new, run pbftctl begin on each machine. If it has had data, mount the right volumes, start the other replicas, or restore a backup.";
	char text[sizeof(f->logged)];

	pbft_activity_set(f->activity, PBFT_AWAITS_VOTERS, "%s.\n%s", reason, remedy);
	snprintf(text, sizeof(text), "%s. %s", reason, remedy);
	log_if_new(f, now, text);
}

/* Log the @reason for the wait if it is new, and give it to pbftctl doctor. */
static void waits(struct first_start *f, u64 now, u64 voters, const char *reason,
		  const char *remedy)
{
	char text[sizeof(f->logged)], where[PBFT_ENDPOINT_TEXT_LEN];

	snprintf(text, sizeof(text), "the new cluster waits for %s%s", REPLICAS(voters), reason);
	pbft_node_endpoint(where, &f->p->cluster->replicas[__ffs64(voters)]);
	pbft_activity_set(f->activity, PBFT_AWAITS_VOTERS, "%s. Replica %u is at %s.\n%s", text,
			  (u32)__ffs64(voters), where, remedy);
	log_if_new(f, now, text);
}

/* One missing voter keeps all lists incomplete, so name only the voters that are the cause. */
static void explain(struct first_start *f, u64 awaited, u64 now)
{
	u64 absent = awaited & ~f->ask_lists.reached, foreign = 0, disputing = 0, unresolved = 0;

	for_each_replica(id, awaited) {
		unresolved |= (u64)!!pbft_node_unresolved(&f->p->cluster->replicas[id]) << id;
		foreign |= (u64)!f->lists.voter[id].fullest << id;
		disputing |= (u64)!!pbft_join_lists_disputed(&f->lists, id) << id;
	}
	/* A replica that runs may have the cluster's data, so it is never at fault here. */
	foreign &= ~f->running;
	disputing &= ~f->running;
	if (f->held)
		waits_for_operator(f, now);
	else if (absent & unresolved)
		waits(f, now, absent & unresolved, ", whose name does not resolve here",
		      "Check DNS and /etc/hosts. A name stands for its IPv4 address; for IPv6, run pbftctl init again with names in brackets, as [NAME]:7000.");
	else if (absent)
		waits(f, now, absent, " to join and to answer by TCP",
		      "Run pbftctl join on each such machine. If its daemon runs already, open its port for TCP and UDP in the firewall.");
	else if (foreign)
		waits(f, now, foreign, ", where a daemon answers that has not joined this cluster",
		      "It waits for pbftctl begin, has the bundle of another machine or of another pbftctl init, or was started without join. " IF_IT_WAITS " with its own bundle of this cluster. Otherwise keep its files, because they may hold a cluster's data.");
	else if (disputing)
		waits(f, now, disputing, ", whose list has a nonce that its owner has not signed",
		      "That machine is faulty, or another one has joined twice. " IF_IT_WAITS " again with its bundle.");
	else if (!(awaited & ~f->running))
		waits(f, now, awaited, ", where a replica runs without a record of the first start",
		      "Keep its files. Start the other voters, and open their ports for TCP: this machine recovers when more than f of them answer.");
	else
		waits(f, now, awaited & ~f->running, " to confirm all voters",
		      "If this lasts, a firewall blocks TCP from there: run pbftctl doctor on that machine.");
}

/* ---- asking the other voters ----------------------------------------------------------- */

/* The relayed lists are large and needed only after a fault, so ask one voter at a time. */
static void ask(struct first_start *f, u64 awaited, u64 now)
{
	const struct pbft_cluster *c = f->p->cluster;

	do
		f->turn = (f->turn + 1) % c->n_replicas;
	while (f->turn == f->lists.self);
	pbft_cert_fetch_from(&f->ask_lists, c, awaited, pbft_cert_id(c, PBFT_CERT_JOIN), now);
	pbft_cert_fetch_from(&f->ask_running, c, BIT_ULL(f->turn) & ~f->running,
			     pbft_cert_id(c, PBFT_REQUIREMENTS), now);
	f->asked_running |= BIT_ULL(f->turn) & f->running & ~f->ask_relay.open;
	pbft_cert_fetch_from(&f->ask_relay, c, BIT_ULL(f->turn),
			     pbft_cert_id(c, PBFT_CERT_JOIN_RELAY), now);
	if (now - f->began >= EPOCH_AFTER)
		pbft_cert_fetch_from(&f->ask_epoch, c, BIT_ULL(f->turn),
				     pbft_cert_id(c, PBFT_CERT_EPOCH), now);
}

static void receive(struct first_start *f, u64 now)
{
	struct pbft_cert *s;
	u64 signers;

	while ((s = pbft_cert_fetch_next(&f->ask_running, now))) {
		if (!pbft_cert_signers(s, f->p->cluster, &signers))
			f->running |= signers;
		free(s);
	}
	while ((s = pbft_cert_fetch_next(&f->ask_lists, now) ?:
		    pbft_cert_fetch_next(&f->ask_relay, now))) {
		pbft_join_lists_receive(&f->lists, s);
		free(s);
	}
	while ((s = pbft_cert_fetch_next(&f->ask_epoch, now))) {
		f->epoch_ended |= pbft_cert_verify(s, f->p->cluster) > 0;
		free(s);
	}
}

static int decide(struct first_start *f, struct daemon *d)
{
	u64 ask_at = 0;

	for (;;) {
		const u64 now = now_ns(), awaited = pbft_join_lists_awaited(&f->lists);
		int rc;

		/* No voter can begin without our list. One that has joined before only rejoins. */
		f->held = !has_marker(f->p, false) && !pbft_joined_before(&f->lists);
		rc = f->held ? 0 : publish(f);
		if (rc || (!awaited && !f->held) || f->epoch_ended || runs_without_lists(f, now))
			return rc;
		if (now >= ask_at) {
			if (ask_at)
				explain(f, awaited, now);
			ask(f, awaited, now);
			ask_at = now + ASK_INTERVAL;
		}
		if (pbft_tasks_pause(d, POLL_INTERVAL))
			return -EINTR;
		receive(f, now_ns());
	}
}

/* Read the nonce that pbftctl join has left. Return 1, 0 if there is none, or -errno. */
static int load_nonce(struct first_start *f)
{
	char path[PATH_MAX];
	size_t len;
	u8 *data;
	int ret;

	ret = pbft_file_read(marker_path(f->p, true, path), sizeof(f->nonce), &data, &len);
	if (ret == -ENOENT)
		ret = pbft_file_read(marker_path(f->p, false, path), sizeof(f->nonce), &data, &len);
	if (ret == -ENOENT)
		return 0;
	if (!ret) {
		memcpy(f->nonce, data, len);
		ret = len == sizeof(f->nonce) && !memchr(data, 0, len) && isxdigit(data[0]) ? 1 : -EBADMSG;
		free(data);
	}
	if (ret < 0)
		snprintf(f->p->err, sizeof(f->p->err), "%.300s cannot be read: %s", path,
			 strerror(-ret));
	return ret;
}

bool pbft_first_start_is_due(const struct pbft_node_config *p)
{
	return pbft_has_admins(p) && (has_marker(p, true) || has_marker(p, false));
}

int pbft_first_start(struct daemon *d, bool *genesis)
{
	struct pbft_node_config *p = d->config;
	struct first_start f = { .p = p, .activity = d->activity, .began = now_ns() };
	int rc = load_nonce(&f);

	if (rc <= 0)
		return rc;
	*genesis = false;
	if (p->own || !pbft_is_voter(p))
		return pbft_first_start_done(p);
	pbft_notify_ready();
	pbft_notify("STATUS=Waits for the other machines to join");
	rc = load_lists(&f) ?: decide(&f, d);
	*genesis = !rc && !f.held && !f.epoch_ended && !pbft_join_lists_awaited(&f.lists) &&
		   !pbft_joined_before(&f.lists);
	pbft_cert_fetch_end(&f.ask_lists);
	pbft_cert_fetch_end(&f.ask_relay);
	pbft_cert_fetch_end(&f.ask_running);
	pbft_cert_fetch_end(&f.ask_epoch);
	pbft_join_lists_end(&f.lists);
	if (rc)
		return rc;
	if (*genesis)
		pbft_log(LOG_NOTICE, "all voters have joined, and the cluster begins");
	else
		pbft_log(LOG_WARNING, "this replica has joined before and may have voted, so it starts as if it had lost its disk, and does not vote until it has recovered");
	return 0;
}

static int remove_marker(struct pbft_node_config *p, bool held)
{
	char path[PATH_MAX];
	int rc;

	marker_path(p, held, path);
	rc = !unlink(path) ? pbft_file_sync_name(path) : errno == ENOENT ? 0 : -errno;
	if (rc)
		snprintf(p->err, sizeof(p->err), "%.300s cannot be removed: %s", path, strerror(-rc));
	return rc;
}

int pbft_first_start_done(struct pbft_node_config *p)
{
	if (!p->cluster || !pbft_has_admins(p))
		return 0;
	return remove_marker(p, true) ?: remove_marker(p, false);
}
