// SPDX-License-Identifier: GPL-2.0
/* The backend for a replica that runs as an instance in the kernel. */
#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include "pbftd/app/app.h"
#include "lib/util/clock.h"
#include "lib/netlink/netlink.h"
#include "lib/log/log.h"
#include "lib/util/spin.h"
#include "gso.h"
#include "outdated.h"

/*
 * Maximum number of kernel messages to handle in one pass of the event loop before their results
 * are sent.
 */
#define DISPATCH_MAX	64
/*
 * Size of the ring shared with the kernel. It holds several batches of the default size, and still
 * fits in a CPU cache.
 */
#define RING_SIZE	(256 * 1024)

struct kernel {
	struct pbft_backend b;
	char name[PBFT_NAME_MAX + 1];
	struct pbft_nl *nl;
	struct pbft_nl *admin;	/* second socket, for commands with a reply; opened on demand */
	struct pbft_nl_bound bound;
	struct pbft_spin spin;
	struct pbft_outdated_peers outdated;
	bool no_ring_logged, vrf_logged;
	bool has_read;		/* the last dispatch_tasks() has handled a READ */
	struct pbft_store_req reqs[PBFT_BATCH_MAX];
	struct pbft_gso_queue gso_queue;
};

static struct kernel *to_kernel(struct pbft_backend *b)
{
	return container_of(b, struct kernel, b);
}

static int nl_failed(struct kernel *k, const char *what, int rc)
{
	if (rc < 0)
		snprintf(k->b.err, sizeof(k->b.err), "instance %s: %s: %s", k->name,
			 what, pbft_nl_error(k->nl));
	return rc;
}

/* Log the error, and make the main loop bind the daemon to the instance again. */
static void request_rebind(struct kernel *k, const char *what, const char *why)
{
	pbft_log(LOG_WARNING, "instance %s: %s: %s; the daemon binds to the instance again",
		 k->name, what, why);
	k->b.lost = true;
}

/*
 * Handle the result @rc of sending a message to the kernel. Only -EMSGSIZE is fatal. After any
 * other error the daemon binds again, and the kernel replays the log from our state's sequence
 * number.
 */
static int post_failed(struct kernel *k, const char *what, int rc)
{
	if (rc < 0 && rc != -EMSGSIZE) {
		request_rebind(k, what, pbft_nl_error(k->nl));
		return 0;
	}
	return nl_failed(k, what, rc);
}

/* ---- messages from the kernel module -------------------------------------------- */

static void head_from_nl(struct pbft_log_head *head, const struct pbft_nl_head *nl)
{
	head->seq = nl->seq;
	head->time = nl->time;
	memcpy(head->chain.b, nl->chain, sizeof(head->chain.b));
}

static void on_apply(void *arg, u32 id, const struct pbft_nl_head *nl_head,
		     const struct pbft_nl_op *ops, u32 count, bool tentative)
{
	struct kernel *k = arg;
	struct pbft_log_head head;
	u32 i;

	for (i = 0; i < count && i < PBFT_BATCH_MAX; i++) {
		k->reqs[i].client = ops[i].client;
		k->reqs[i].session = ops[i].session;
		k->reqs[i].t = ops[i].t;
		k->reqs[i].op = ops[i].op;
		k->reqs[i].op_len = ops[i].op_len;
	}
	head_from_nl(&head, nl_head);
	k->b.proposed_time = count ? ops->proposed_time : 0;
	pbft_app_apply(k->b.app, &head, k->reqs, count, tentative);
}

static void on_undo(void *arg, u32 id, u64 seq)
{
	pbft_app_undo(((struct kernel *)arg)->b.app, seq);
}

static void on_confirm(void *arg, u32 id, u64 seq)
{
	pbft_app_confirm(((struct kernel *)arg)->b.app);
}

static void on_read(void *arg, u32 id, const struct pbft_read *read)
{
	struct kernel *k = arg;

	k->has_read = true;
	pbft_app_read(k->b.app, read);
}

/*
 * Send pending results before taking the checkpoint, so that they do not wait for it. Skip that
 * with PBFT_SYNC_ALWAYS, where results may be sent only after a database commit.
 */
static void on_snapshot(void *arg, u32 id, u64 seq)
{
	struct kernel *k = arg;
	const struct pbft_store *st = pbft_app_store(k->b.app);

	if (st && st->opts.sync != PBFT_SYNC_ALWAYS) {
		pbft_app_flush(k->b.app);
		pbft_nl_send_gathered(k->nl);
	}
	pbft_app_snapshot(k->b.app, seq);
}

static void on_discard(void *arg, u32 id, u64 seq)
{
	pbft_app_discard(((struct kernel *)arg)->b.app, seq);
}

static void on_fetch_state(void *arg, u32 id, const struct pbft_nl_head *nl_head,
			   const u8 digest[PBFT_DIGEST_LEN], u64 peers)
{
	struct kernel *k = arg;
	struct pbft_log_head head;
	struct pbft_digest root;

	head_from_nl(&head, nl_head);
	memcpy(root.b, digest, sizeof(root.b));
	pbft_stall_log_behind(&k->b.stall_log, head.seq);
	pbft_app_fetch_state(k->b.app, &head, &root, peers);
}

static void on_peer_recv(void *arg, u32 id, u32 peer, const void *data, u32 len)
{
	pbft_app_peer_recv(((struct kernel *)arg)->b.app, peer, data, len);
}

static void on_revalidate(void *arg, u32 id)
{
	pbft_app_revalidate(((struct kernel *)arg)->b.app);
}

static void on_rekeyed(void *arg, u32 id)
{
	pbft_app_rekeyed(((struct kernel *)arg)->b.app);
}

static void on_log(void *arg, u32 id, u32 level, const char *text)
{
	pbft_log(level >= LOG_ERR && level <= LOG_INFO ? level : LOG_NOTICE, "%s", text);
}

static void on_refused(void *arg, u32 cmd, int err, const char *text)
{
	struct kernel *k = arg;

	/*
	 * Ignore the error if the command only sent a datagram to a peer or reported our status,
	 * because the loss of either is harmless.
	 */
	if (cmd == PBFT_CMD_PEER_SEND || cmd == PBFT_CMD_USAGE ||
	    (cmd == PBFT_CMD_FETCH_PROGRESS && err == -ENOMEM))
		return;
	if (err == -ENOTCONN || err == -ENOMEM || err == -ENOENT) {
		request_rebind(k, "the kernel rejected a message",
			       text && text[0] ? text : strerror(-err));
		return;
	}
	if (!k->b.err[0])
		snprintf(k->b.err, sizeof(k->b.err),
			 "instance %s: the kernel rejected a message from the daemon: %s (%s)",
			 k->name, text && text[0] ? text : "no reason given",
			 strerror(-err));
}

static const struct pbft_nl_daemon_ops daemon_ops = {
	.apply = on_apply,
	.undo = on_undo,
	.confirm = on_confirm,
	.read = on_read,
	.snapshot = on_snapshot,
	.discard = on_discard,
	.fetch_state = on_fetch_state,
	.peer_recv = on_peer_recv,
	.revalidate = on_revalidate,
	.rekeyed = on_rekeyed,
	.log = on_log,
	.refused = on_refused,
};

/* ---- requests to the kernel module ------------------------------------------------ */

static void check_vrf(struct kernel *k, const struct pbft_nl_instance *inst)
{
	if (k->vrf_logged || inst->st.state == PBFT_STATE_DOWN ||
	    inst->ifindex == pbft_own_ifindex())
		return;
	k->vrf_logged = true;
	pbft_log(LOG_WARNING,
		 "instance %s is in another VRF than this daemon, whose own connections may not reach the cluster: start both under the same \"ip vrf exec\"",
		 k->name);
}

/* Read the instance's identity and the settings that the application needs. */
static int identify(struct kernel *k, struct pbft_backend *who, char *err,
		    size_t errlen)
{
	struct pbft_nl_instance *inst = NULL;
	int rc = pbft_nl_get(k->nl, k->name, &inst);

	if (rc || !inst) {
		snprintf(err, errlen, "instance %s: %s", k->name,
			 rc ? pbft_nl_error(k->nl) : "it does not exist");
		return rc ? rc : -ENOENT;
	}
	check_vrf(k, inst);
	who->cluster = inst->cluster.cfg.cluster;
	who->epoch = inst->cluster.cfg.epoch;
	who->self = inst->st.self;
	who->generation = inst->st.key_id;
	who->mute = inst->st.flags & (PBFT_F_MUTE | PBFT_F_ASKING);
	who->stall_log.start.genesis = inst->st.flags & PBFT_F_GENESIS;
	who->open_clients = inst->cluster.open_clients;
	who->read_only = inst->cluster.cfg.read_only;
	who->uses_limit_ids = pbft_cluster_uses_limit_ids(&inst->cluster);
	who->uses_subclient_ids = pbft_cluster_uses_subclient_ids(&inst->cluster);
	who->timeout = inst->cluster.cfg.t_base;
	pbft_voters_init(&who->voters, &inst->cluster.cfg);
	who->schedule = pbft_recovery_schedule_of(&who->voters, inst->st.self,
						  inst->cluster.recovery);
	pbft_nl_instance_free(inst);
	return 0;
}

/*
 * Reopen the netlink socket. That detaches the daemon from the kernel instance, and discards the
 * messages that were still queued on the old socket.
 */
static int new_socket(struct kernel *k)
{
	struct pbft_backend now;
	int rc;

	pbft_nl_close(k->nl);
	k->nl = NULL;
	rc = pbft_nl_open(&k->nl, k->b.err, sizeof(k->b.err));
	if (!rc)
		rc = identify(k, &now, k->b.err, sizeof(k->b.err));
	if (rc)
		return rc == -ENETDOWN ? -ENODEV : rc;
	if (now.cluster != k->b.cluster || now.epoch != k->b.epoch ||
	    now.self != k->b.self) {
		snprintf(k->b.err, sizeof(k->b.err),
			 "instance %s now has a different replica id, cluster or epoch, so this database no longer matches it",
			 k->name);
		return -ESTALE;
	}
	k->b.generation = now.generation;
	k->b.open_clients = now.open_clients;
	k->b.uses_limit_ids = now.uses_limit_ids;
	k->b.uses_subclient_ids = now.uses_subclient_ids;
	k->b.timeout = now.timeout;
	k->b.schedule = now.schedule;
	k->b.voters = now.voters;
	k->b.stall_log.start.genesis = now.stall_log.start.genesis;
	k->b.mute = now.mute;
	return 0;
}

static bool kernel_votes(struct pbft_backend *b)
{
	return !b->mute;
}

/* Busy-poll only with more than one CPU, because on a single one no work arrives while we spin. */
static bool may_spin(void)
{
	cpu_set_t cpus;

	return sched_getaffinity(0, sizeof(cpus), &cpus) || CPU_COUNT(&cpus) > 1;
}

static int bind_with(struct kernel *k, const struct pbft_nl_head *head, u32 ring_size)
{
	int rc;

	k->spin = (struct pbft_spin){ .limit = ring_size && may_spin() ? k->b.link.spin : 0 };
	pbft_nl_use_ring(k->nl, ring_size);
	pbft_nl_use_extensions(k->nl, true);
	pbft_nl_use_at_vote(k->nl, k->b.at_vote);
	rc = pbft_nl_bind(k->nl, k->name, head, k->b.tentative, &k->bound);
	/* RLIMIT_MEMLOCK may be too low for a second ring, that of the results. */
	if (rc != -EDQUOT)
		return rc;
	pbft_nl_use_extensions(k->nl, false);
	return pbft_nl_bind(k->nl, k->name, head, k->b.tentative, &k->bound);
}

/*
 * Bind with the shared ring, and retry without it on failure. Log why the ring is unusable only if
 * the retry succeeds, because otherwise the ring was not the cause.
 */
static int bind_best(struct kernel *k, const struct pbft_nl_head *head)
{
	int rc = bind_with(k, head, RING_SIZE);
	char why[PBFT_ERR_MAX];

	/*
	 * -ENETDOWN and -EBUSY are transient and not caused by the shared ring. After any other
	 * error, try again without the ring.
	 */
	if (!rc || rc == -ENETDOWN || rc == -EBUSY)
		return rc;
	snprintf(why, sizeof(why), "%s", pbft_nl_error(k->nl));
	rc = bind_with(k, head, 0);
	if (!rc && !k->no_ring_logged) {
		pbft_log(LOG_NOTICE, "instance %s: receiving batches by netlink, which is slower, because the ring buffer shared with the module cannot be set up: %s", k->name, why);
		k->no_ring_logged = true;
	}
	return rc;
}

static int kernel_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	struct kernel *k = to_kernel(b);
	struct pbft_nl_head nl_head = { .seq = head->seq, .time = head->time };
	int rc = new_socket(k);

	if (rc)
		return rc;
	b->err[0] = 0;
	memcpy(nl_head.chain, head->chain.b, sizeof(nl_head.chain));
	rc = b->link.no_ring ? bind_with(k, &nl_head, 0) : bind_best(k, &nl_head);
	b->batch_limit = k->bound.batch_limit;
	b->caches = k->bound.cache && !b->link.no_cache;
	b->takes_entries = b->caches && k->bound.entries;
	b->hints = (struct pbft_cache_hints){ 0 };
	if (rc == -EBADMSG && pbft_is_no_state(head)) {
		snprintf(b->err, sizeof(b->err), "the replica must fetch its state, for which it needs the module of this release");
		return rc;
	}
	return nl_failed(k, "cannot bind the daemon to the instance", rc);
}

static int kernel_executed(struct pbft_backend *b, u64 seq,
			   const struct pbft_result *results, u32 count)
{
	struct kernel *k = to_kernel(b);

	return post_failed(k, "cannot send results",
			   pbft_nl_executed(k->nl, k->bound.id, seq, results,
					    count, b->safe_seq, &b->hints));
}

static int kernel_checkpointed(struct pbft_backend *b, u64 seq,
			       const struct pbft_digest *root)
{
	struct kernel *k = to_kernel(b);

	return post_failed(k, "cannot send a checkpoint's digest",
			   pbft_nl_checkpointed(k->nl, k->bound.id, seq, root->b));
}

static int kernel_state_installed(struct pbft_backend *b, u64 seq,
				  const struct pbft_digest *root)
{
	struct kernel *k = to_kernel(b);

	pbft_stall_log_synced(&b->stall_log, seq);
	return post_failed(k, "cannot report that the state is installed",
			   pbft_nl_state_installed(k->nl, k->bound.id, seq,
						   root->b));
}

static int kernel_read_done(struct pbft_backend *b, const struct pbft_read *read,
			    const struct pbft_read_answer *ans)
{
	struct kernel *k = to_kernel(b);

	return post_failed(k, "cannot answer a read",
			   pbft_nl_read_done(k->nl, k->bound.id, read, ans, &b->hints));
}

/* Report a state transfer's progress. Ignore errors, because the report is repeated soon. */
static int kernel_progress(struct pbft_backend *b, const struct pbft_xfer_progress *p)
{
	struct kernel *k = to_kernel(b);

	pbft_nl_fetch_progress(k->nl, k->bound.id, p->seq, p->done, p->total);
	return 0;
}

static void kernel_usage(struct pbft_backend *b, u64 seq, const struct pbft_nl_usage *usage)
{
	pbft_nl_usage(to_kernel(b)->nl, to_kernel(b)->bound.id, seq, usage);
}

static int kernel_recovery(struct pbft_backend *b, const struct pbft_recovery_report *r)
{
	const struct pbft_nl_recovery nl = pbft_recovery_to_nl(r);
	struct kernel *k = to_kernel(b);

	return post_failed(k, "cannot report the progress of the proactive recovery",
			   pbft_nl_recovery(k->nl, k->bound.id, &nl));
}

/*
 * Open a second netlink socket for commands that have a reply, because the socket that is bound to
 * the instance does not wait for replies.
 */
static int open_admin(struct kernel *k)
{
	return k->admin ? 0 : pbft_nl_open(&k->admin, k->b.err, sizeof(k->b.err));
}

/* Return the instance's current state, which the caller frees, or NULL. Failure is not fatal. */
static struct pbft_nl_instance *kernel_instance(struct pbft_backend *b)
{
	struct kernel *k = to_kernel(b);
	struct pbft_nl_instance *inst = NULL;

	if (open_admin(k) || pbft_nl_get(k->admin, k->name, &inst))
		inst = NULL;
	k->b.err[0] = 0;
	return inst;
}

static int kernel_add_limit_clients(struct pbft_backend *b)
{
	struct pbft_nl_instance *inst = kernel_instance(b);
	struct kernel *k = to_kernel(b);
	int rc = inst ? 0 : -EAGAIN;

	if (inst && !inst->cluster.limit_clients) {
		const struct pbft_nl_setup setup = {
			.cluster = &inst->cluster, .self = b->self, .service = inst->service,
		};

		rc = pbft_cluster_add_limit_clients(&inst->cluster) ?:
		     pbft_nl_set(k->admin, k->name, &setup);
	}
	pbft_nl_instance_free(inst);
	return rc;
}

static int kernel_set_addresses(struct pbft_backend *b, u64 peers,
				const struct sockaddr_storage *addr)
{
	struct pbft_nl_instance *inst = kernel_instance(b);
	struct kernel *k = to_kernel(b);
	struct pbft_nl_setup setup;
	int rc;

	if (!inst)
		return -EAGAIN;
	setup = (struct pbft_nl_setup){
		.cluster = &inst->cluster, .self = b->self, .service = inst->service,
	};
	for_each_replica(id, peers)
		inst->cluster.replicas[id].endpoint = addr[id];
	rc = inst->cluster.limit_clients ? pbft_cluster_add_limit_clients(&inst->cluster) : 0;
	rc = rc ?: pbft_nl_set(k->admin, k->name, &setup);
	pbft_nl_instance_free(inst);
	return rc;
}

static bool kernel_query_health(struct pbft_backend *b, struct pbft_health_query *s, bool ask)
{
	struct kernel *k = to_kernel(b);
	bool answered = !open_admin(k) && !pbft_nl_health_query(k->admin, k->name, s, ask);

	b->err[0] = 0;
	return answered;
}

static u64 kernel_stable(struct pbft_backend *b)
{
	struct pbft_nl_instance *inst = kernel_instance(b);
	u64 stable = inst ? inst->st.stable : 0;

	pbft_nl_instance_free(inst);
	return stable;
}

static void kernel_force_checkpoint(struct pbft_backend *b)
{
	struct kernel *k = to_kernel(b);

	if (!open_admin(k))
		pbft_nl_force_checkpoint(k->admin, k->name);
	b->err[0] = 0;
}

static int kernel_refresh_generation(struct pbft_backend *b)
{
	struct pbft_nl_instance *inst = kernel_instance(b);

	if (!inst)
		return -EAGAIN;
	b->generation = inst->st.key_id;
	pbft_nl_instance_free(inst);
	return 0;
}

static int kernel_set_key(struct pbft_backend *b, u8 generation)
{
	struct kernel *k = to_kernel(b);
	int rc = open_admin(k);

	if (!rc && pbft_nl_set_key(k->admin, k->name, generation)) {
		snprintf(b->err, sizeof(b->err), "instance %s: %s", k->name,
			 pbft_nl_error(k->admin));
		rc = -EIO;
	}
	return rc;
}

static void send_gso(struct pbft_gso_queue *all, u32 peer, const void *data, u32 len, u32 each)
{
	struct kernel *k = container_of(all, struct kernel, gso_queue);

	pbft_nl_peer_send_gso(k->nl, k->bound.id, peer, data, len, each);
}

static void kernel_peer_send(struct pbft_backend *b, u32 peer, const void *data,
			     u32 len)
{
	if (peer < PBFT_N_MAX)
		pbft_gso_add(&to_kernel(b)->gso_queue, peer, data, len);
}

static u32 kernel_peer_mtu(struct pbft_backend *b)
{
	return to_kernel(b)->bound.peer_mtu;
}

static int kernel_fd(struct pbft_backend *b)
{
	return pbft_nl_fd(to_kernel(b)->nl);
}

static u64 kernel_deadline(struct pbft_backend *b)
{
	return U64_MAX;
}

static int dispatch_tasks(struct kernel *k)
{
	struct pbft_backend *b = &k->b;
	int n;

	k->has_read = false;
	n = pbft_nl_dispatch(k->nl, &daemon_ops, k, DISPATCH_MAX);
	if (n == -ENETDOWN || n == -ENOBUFS) {
		request_rebind(k, "cannot receive from the module", pbft_nl_error(k->nl));
		return 0;
	}
	if (n < 0)
		return nl_failed(k, "the daemon's binding to the instance is lost", n);
	pbft_app_flush(b->app);
	return b->err[0] ? -EPROTO : n;
}

/* Busy-poll for more work, so that the caller's next wait returns without needing a wakeup. */
static void busy_poll(struct kernel *k, u64 woke)
{
	pbft_spin_end(&k->spin, woke);
	while (pbft_spin_on(&k->spin, now_ns()) && !pbft_nl_pending(k->nl))
		;
}

static int kernel_gather(struct pbft_backend *b, bool on)
{
	struct kernel *k = to_kernel(b);

	if (!on)
		return post_failed(k, "cannot send results", pbft_nl_flush(k->nl));
	pbft_nl_gather(k->nl);
	return 0;
}

/*
 * After a lone READ the event loop has nothing to do, so answer it and wait for the next message in
 * one system call. Return true if a message has arrived, and update *@woke.
 */
static bool answer_and_wait(struct kernel *k, u64 *woke)
{
	const u64 now = now_ns(), until = now + PBFT_WAIT_MS * NSEC_PER_MSEC;
	bool arrived;

	if (until > k->b.wait_until || k->spin.span || k->b.lost || !pbft_app_rest(k->b.app, until))
		return false;
	if (!k->spin.limit)
		return pbft_nl_answer_and_wait(k->nl);
	pbft_spin_end(&k->spin, *woke);
	pbft_spin_on(&k->spin, now);
	arrived = pbft_nl_answer_and_wait(k->nl);
	*woke = now_ns();
	/* A call that returns at once must not look like work that arrives quickly. */
	if (!arrived)
		k->spin.idle_since = 0;
	return arrived;
}

static int kernel_poll(struct pbft_backend *b)
{
	struct kernel *k = to_kernel(b);
	u64 woke = k->spin.limit ? now_ns() : 0;
	int n, rc;

	kernel_gather(b, true);
	k->gso_queue.open = !b->link.no_offload;
	do {
		n = dispatch_tasks(k);
	} while (n == 1 && k->has_read && answer_and_wait(k, &woke));
	pbft_gso_flush(&k->gso_queue);
	rc = kernel_gather(b, false);
	if (n > 0 && k->spin.limit)
		busy_poll(k, woke);
	return rc ?: n;
}

static bool kernel_idle_wait(struct pbft_backend *b, int ms)
{
	return pbft_nl_wait_ring(to_kernel(b)->nl, ms);
}

/* A peer whose keys the module lacks is outdated if it has used a later one than the first. */
static void check_peer_keys(struct pbft_backend *b, u64 now)
{
	struct pbft_nl_instance *inst = b->stall_log.without_key ? kernel_instance(b) : NULL;
	u8 generation[PBFT_N_MAX] = {};
	u64 peers = 0;

	for (u32 i = 0; inst && i < inst->n_peers; i++) {
		const struct pbft_nl_peer *p = &inst->peers[i];

		if (p->id < PBFT_N_MAX && p->key_id) {
			peers |= b->stall_log.without_key & BIT_ULL(p->id);
			generation[p->id] = p->key_id;
		}
	}
	pbft_nl_instance_free(inst);
	pbft_outdated_peers_tell(&to_kernel(b)->outdated, b->app, now, peers, generation);
}

static void kernel_tick(struct pbft_backend *b, u64 now)
{
	if (!pbft_stall_log_tick(&b->stall_log, b, now))
		return;
	b->mute = !b->stall_log.votes;
	check_peer_keys(b, now);
}

static void kernel_close(struct pbft_backend *b)
{
	struct kernel *k = to_kernel(b);

	pbft_nl_close(k->admin);
	pbft_nl_close(k->nl);
	free(k);
}

static const struct pbft_backend_ops kernel_ops = {
	.bind = kernel_bind,
	.executed = kernel_executed,
	.checkpointed = kernel_checkpointed,
	.state_installed = kernel_state_installed,
	.read_done = kernel_read_done,
	.gather = kernel_gather,
	.progress = kernel_progress,
	.recovery = kernel_recovery,
	.usage = kernel_usage,
	.instance = kernel_instance,
	.set_addresses = kernel_set_addresses,
	.add_limit_clients = kernel_add_limit_clients,
	.query_health = kernel_query_health,
	.votes = kernel_votes,
	.stable = kernel_stable,
	.force_checkpoint = kernel_force_checkpoint,
	.refresh_generation = kernel_refresh_generation,
	.set_key = kernel_set_key,
	.peer_send = kernel_peer_send,
	.peer_mtu = kernel_peer_mtu,
	.fd = kernel_fd,
	.deadline = kernel_deadline,
	.poll = kernel_poll,
	.idle_wait = kernel_idle_wait,
	.tick = kernel_tick,
	.close = kernel_close,
};

int pbft_backend_kernel(struct pbft_backend **out, const char *name, char *err,
			size_t errlen)
{
	struct kernel *k;
	int rc;

	if (!name[0] || strlen(name) > PBFT_NAME_MAX) {
		snprintf(err, errlen, "an instance's name has 1 to %d bytes",
			 PBFT_NAME_MAX);
		return -EINVAL;
	}
	k = calloc(1, sizeof(*k));
	if (!k) {
		snprintf(err, errlen, "out of memory");
		return -ENOMEM;
	}
	strcpy(k->name, name);
	k->b.ops = &kernel_ops;
	k->gso_queue.send = send_gso;
	rc = pbft_nl_open(&k->nl, err, errlen);
	if (!rc)
		rc = identify(k, &k->b, err, errlen);
	if (rc) {
		kernel_close(&k->b);
		return rc;
	}
	*out = &k->b;
	return 0;
}
