// SPDX-License-Identifier: GPL-2.0
/* The backend that hosts a replica in this process. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "apply/requests.h"
#include "user.h"
#include "control.h"
#include "lib/crypto/crypto.h"
#include "lib/log/log.h"
#include "lib/util/socket_buffers.h"

#define KEY_CHECK_INTERVAL	(250 * NSEC_PER_MSEC)

/* ---- callbacks from the replica ----------------------------------------------- */

static void on_apply(void *arg, const struct pbft_log_head *head,
		     struct pbft_batch *batch, bool tentative)
{
	struct user *u = arg;
	const u32 count = pbft_store_requests(batch, u->reqs);

	u->b.proposed_time = pbft_batch_time(batch);
	pbft_app_apply(u->b.app, head, u->reqs, count, tentative);
}

static void on_undo(void *arg, u64 seq)
{
	pbft_app_undo(((struct user *)arg)->b.app, seq);
}

static void on_confirm(void *arg)
{
	pbft_app_confirm(((struct user *)arg)->b.app);
}

static void on_snapshot(void *arg, u64 seq)
{
	pbft_app_snapshot(((struct user *)arg)->b.app, seq);
}

static void on_discard(void *arg, u64 seq)
{
	pbft_app_discard(((struct user *)arg)->b.app, seq);
}

static void on_fetch_state(void *arg, const struct pbft_log_head *head,
			   const struct pbft_digest *root, u64 peers)
{
	pbft_app_fetch_state(((struct user *)arg)->b.app, head, root, peers);
}

static void on_read(void *arg, const struct pbft_read *read)
{
	pbft_app_read(((struct user *)arg)->b.app, read);
}

static void on_flush(void *arg)
{
	pbft_app_flush(((struct user *)arg)->b.app);
}

static void on_peer_recv(void *arg, u32 peer, const void *data, u32 len)
{
	pbft_app_peer_recv(((struct user *)arg)->b.app, peer, data, len);
}

__printf(3, 4)
static void write_line(struct pbft_event_log *log, enum pbft_level level, const char *fmt, ...)
{
	char text[PBFT_LINE_SIZE];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	pbft_log(level, "%s", text);
}

static void on_event(void *arg, const struct pbft_out *event)
{
	struct user *u = arg;

	u->b.changed = true;
	/* pbft_replica_create() sets u->replica before it reports any event. */
	pbft_log_event(&u->log, pbft_replica_core(u->replica), event);
	if (event->code == PBFT_EV_BEHIND)
		pbft_stall_log_behind(&u->b.stall_log, event->head.seq);
	if (event->code == PBFT_EV_SYNCED)
		pbft_stall_log_synced(&u->b.stall_log, event->head.seq);
	if (event->code != PBFT_EV_DIFFERS && event->code != PBFT_EV_SLOW)
		pbft_control_event(u->control, pbft_event_of_core(event->code), event->client);
}

static const struct pbft_replica_ops replica_ops = {
	.apply = on_apply,
	.snapshot = on_snapshot,
	.discard = on_discard,
	.fetch_state = on_fetch_state,
	.read = on_read,
	.flush = on_flush,
	.peer_recv = on_peer_recv,
	.event = on_event,
};

/* ---- calls from the daemon to the replica ---------------------------------------- */

static int refused(struct user *u, const char *what, u64 seq, int rc)
{
	if (rc)
		snprintf(u->b.err, sizeof(u->b.err),
			 "the replica refuses %s %llu: %s", what,
			 (unsigned long long)seq, strerror(-rc));
	return rc;
}

/*
 * We have refused --genesis because the database is not empty. Must the operator now remove the
 * journal? The journal must not be used again, because --genesis has already recorded in it that
 * this replica has never voted, which may be false. The daemon removes the file itself only if it
 * created the file, so return true if the file existed before this start.
 */
static bool genesis_marked_old_journal(const struct user *u)
{
	return u->journal_fd >= 0 && u->journal_was == PBFT_JOURNAL_EXISTED;
}

static int user_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	struct user *u = to_user(b);
	int rc;

	u->ops.undo = b->tentative ? on_undo : NULL;
	u->ops.at_vote = b->at_vote;
	u->ops.confirm = on_confirm;
	b->batch_limit = pbft_batch_limit(&u->cluster->cfg);
	if (u->began)
		pbft_replica_unbind(u->replica);
	rc = pbft_replica_bind(u->replica, head);
	u->began |= !rc;
	if (rc == -ESTALE)
		snprintf(
			b->err, sizeof(b->err),
			"--genesis begins a new cluster, but the database is at batch %llu: %sstart without --genesis",
			(unsigned long long)head->seq,
			genesis_marked_old_journal(u) ?
				"remove the journal, or zero its device, and " :
				"");
	else if (rc == -EBADMSG)
		snprintf(b->err, sizeof(b->err),
			 "the database's state at batch %llu does not match this cluster's replicated log",
			 (unsigned long long)head->seq);
	else
		refused(u, "the state at batch", head->seq, rc);
	return rc;
}

static int user_executed(struct pbft_backend *b, u64 seq,
			 const struct pbft_result *results, u32 count)
{
	pbft_replica_allow_logged(to_user(b)->replica, b->safe_seq);
	return refused(to_user(b), "the results of batch", seq,
		       pbft_replica_executed(to_user(b)->replica, seq, results,
					     count));
}

static int user_checkpointed(struct pbft_backend *b, u64 seq,
			     const struct pbft_digest *root)
{
	return refused(to_user(b), "the checkpoint at batch", seq,
		       pbft_replica_checkpointed(to_user(b)->replica, seq, root));
}

static int user_state_installed(struct pbft_backend *b, u64 seq,
				const struct pbft_digest *root)
{
	return refused(to_user(b), "the installed state at batch", seq,
		       pbft_replica_state_installed(to_user(b)->replica, seq,
						    root));
}

static int user_read_done(struct pbft_backend *b, const struct pbft_read *read,
			  const struct pbft_read_answer *ans)
{
	return refused(to_user(b), "the answer from the state at batch", ans->seq,
		       pbft_replica_read_done(to_user(b)->replica, read, ans));
}

static int user_recovery(struct pbft_backend *b, const struct pbft_recovery_report *r)
{
	struct user *u = to_user(b);
	const bool ran = u->recovery.state == PBFT_RECOVERY_RUNNING;

	u->recovery = pbft_recovery_to_nl(r);
	if (r->state != PBFT_RECOVERY_RUNNING) {
		u->recovery.ended = clock_ns(CLOCK_REALTIME);
		pbft_control_event(u->control, PBFT_NL_EV_RECOVERY_ENDED, 0);
	} else if (!ran) {
		pbft_control_event(u->control, PBFT_NL_EV_RECOVERY_BEGUN, 0);
	}
	return 0;
}

static void user_usage(struct pbft_backend *b, u64 seq, const struct pbft_nl_usage *usage)
{
	pbft_replica_usage(to_user(b)->replica, usage);
}

static bool user_query_health(struct pbft_backend *b, struct pbft_health_query *s, bool ask)
{
	pbft_replica_health_query(to_user(b)->replica, s, ask);
	return true;
}

static u64 user_stable(struct pbft_backend *b)
{
	struct pbft_status st;

	pbft_replica_status(to_user(b)->replica, &st);
	return st.h;
}

static void user_force_checkpoint(struct pbft_backend *b)
{
	pbft_replica_force_checkpoint(to_user(b)->replica);
}

static int user_set_key(struct pbft_backend *b, u8 generation)
{
	return pbft_replica_set_key(to_user(b)->replica, generation);
}

static void user_peer_send(struct pbft_backend *b, u32 peer, const void *data,
			   u32 len)
{
	pbft_replica_peer_send(to_user(b)->replica, peer, data, len);
}

static u32 user_peer_mtu(struct pbft_backend *b)
{
	return pbft_replica_peer_mtu(to_user(b)->replica);
}

static int user_set_addresses(struct pbft_backend *b, u64 peers,
			      const struct sockaddr_storage *addr)
{
	for_each_replica(id, peers)
		pbft_replica_set_address(to_user(b)->replica, id, &addr[id]);
	return 0;
}

static int user_fd(struct pbft_backend *b)
{
	return pbft_replica_fd(to_user(b)->replica);
}

static int user_disk_fd(struct pbft_backend *b)
{
	return pbft_replica_disk_fd(to_user(b)->replica);
}

static u64 user_deadline(struct pbft_backend *b)
{
	return pbft_replica_deadline(to_user(b)->replica);
}

static int user_poll(struct pbft_backend *b)
{
	int n = pbft_replica_poll(to_user(b)->replica, 0);

	if (n < 0)
		snprintf(b->err, sizeof(b->err), "the replica's UDP socket failed: %s",
			 strerror(-n));
	return n;
}

static void check_peer_keys(struct user *u, u64 now)
{
	struct pbft_replica_warnings signs;

	if (now - u->keys_checked_at < KEY_CHECK_INTERVAL)
		return;
	u->keys_checked_at = now;
	pbft_replica_warnings(u->replica, &signs);
	pbft_outdated_peers_tell(&u->outdated, u->b.app, now, signs.outdated, signs.generation);
}

static void user_tick(struct pbft_backend *b, u64 now)
{
	check_peer_keys(to_user(b), now);
	pbft_stall_log_tick(&b->stall_log, b, now);
}

static bool user_votes(struct pbft_backend *b)
{
	struct pbft_status st;

	pbft_replica_status(to_user(b)->replica, &st);
	return !st.mute && !st.asking && !st.stopped;
}

static int user_leave(struct pbft_backend *b)
{
	return pbft_replica_step_down(to_user(b)->replica, true);
}

static bool user_has_successor(struct pbft_backend *b)
{
	struct pbft_status st;

	pbft_replica_status(to_user(b)->replica, &st);
	return !st.pending;
}

static int user_down(struct pbft_backend *b)
{
	int rc = pbft_replica_down(to_user(b)->replica);

	pbft_control_event(to_user(b)->control, PBFT_NL_EV_DOWN, 0);
	if (rc)
		snprintf(b->err, sizeof(b->err), "the journal could not be written completely at shutdown: %s",
			 strerror(-rc));
	return rc;
}

static void user_close(struct pbft_backend *b)
{
	struct user *u = to_user(b);

	pbft_replica_destroy(u->replica);
	if (u->journal_fd >= 0) {
		close(u->journal_fd);
		if (!u->began)
			pbft_journal_file_undo(u->journal, u->journal_was);
	}
	pbft_cluster_close(u->cluster);
	free(u);
}

static const struct pbft_backend_ops user_ops = {
	.bind = user_bind,
	.executed = user_executed,
	.checkpointed = user_checkpointed,
	.state_installed = user_state_installed,
	.read_done = user_read_done,
	.recovery = user_recovery,
	.usage = user_usage,
	.instance = pbft_user_instance,
	.query_health = user_query_health,
	.reload = pbft_user_reload,
	.set = pbft_user_set_agreed,
	.set_addresses = user_set_addresses,
	.add_limit_clients = pbft_user_add_limit_clients,
	.stable = user_stable,
	.force_checkpoint = user_force_checkpoint,
	.set_key = user_set_key,
	.peer_send = user_peer_send,
	.peer_mtu = user_peer_mtu,
	.fd = user_fd,
	.disk_fd = user_disk_fd,
	.deadline = user_deadline,
	.poll = user_poll,
	.tick = user_tick,
	.votes = user_votes,
	.leave = user_leave,
	.has_successor = user_has_successor,
	.down = user_down,
	.close = user_close,
};

static int open_journal(struct user *u, const struct pbft_user_opts *opts,
			struct pbft_replica_config *cfg, char *err, size_t errlen)
{
	if (!opts->journal || opts->journal_mode == PBFT_JOURNAL_NONE)
		return 0;
	u->journal = opts->journal;
	u->journal_fd = pbft_journal_file_open_for(u->journal, &u->cluster->cfg, opts->journal_size,
						   &u->journal_was, err, errlen);
	if (u->journal_fd < 0)
		return u->journal_fd;
	cfg->journal_fd = u->journal_fd;
	cfg->journal_mode = opts->journal_mode;
	return 0;
}

int pbft_backend_user(struct pbft_backend **out, const struct pbft_user_opts *opts,
		      const struct pbft_cluster *cluster, const u8 key[32],
		      const struct sockaddr_storage *listen, char *err, size_t errlen)
{
	struct user *u = calloc(1, sizeof(*u));
	struct pbft_replica_config cfg = {
		.genesis = opts->genesis,
		.disk_thread = true,
		.busy_poll = opts->busy_poll,
		.no_offload = opts->no_offload,
		.self = opts->self,
		.listen = listen,
		.arg = u,
	};
	struct pbft_replica_journal j;
	int rc;

	if (!u) {
		snprintf(err, errlen, "out of memory");
		return -ENOMEM;
	}
	u->ops = replica_ops;
	u->log.write = write_line;
	u->opts = opts;
	cfg.ops = &u->ops;
	u->journal_fd = -1;
	rc = pbft_cluster_copy(&u->cluster, cluster, err, errlen);
	if (rc) {
		free(u);
		return rc;
	}
	cfg.cluster = u->cluster;
	cfg.private_key = key;
	rc = open_journal(u, opts, &cfg, err, errlen) ?:
		     pbft_replica_create(&u->replica, &cfg, err, errlen);
	if (rc) {
		user_close(&u->b);
		return rc;
	}
	u->b.short_buffers = pbft_socket_buffers_short(user_fd(&u->b), PBFT_SOCKET_BYTES, NULL, 0);
	pbft_replica_journal(u->replica, &j);
	pbft_log_replay(&u->log, j.mode, j.replayed, j.flags & PBFT_JF_DAMAGED);
	u->b.stall_log.start = (struct pbft_start){ opts->genesis, u->journal };
	u->b.ops = &user_ops;
	u->b.cluster = u->cluster->cfg.cluster;
	u->b.epoch = u->cluster->cfg.epoch;
	u->b.self = cfg.self;
	u->b.generation = opts->generation;
	pbft_replica_set_key(u->replica, opts->generation);
	u->b.open_clients = u->cluster->open_clients;
	u->b.read_only = u->cluster->cfg.read_only;
	u->b.uses_limit_ids = pbft_cluster_uses_limit_ids(u->cluster);
	u->b.uses_subclient_ids = pbft_cluster_uses_subclient_ids(u->cluster);
	u->b.timeout = u->cluster->cfg.t_base;
	pbft_voters_init(&u->b.voters, &u->cluster->cfg);
	u->b.schedule = pbft_recovery_schedule_of(&u->b.voters, cfg.self, u->cluster->recovery);
	*out = &u->b;
	return 0;
}
