/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An instance: one replica of one cluster in one network namespace.
 *
 * Locks, outermost first:
 *	pbft_net.mutex	administration: the set of instances, configuration, up and down
 *	deliver_mutex	sending to the daemon from the work item, and attaching a daemon
 *	key_mutex	key slots of the peers
 *	lock		the core and all fields marked as under this lock; BH
 *	pbft_peer.lock	a peer's address and fragments; BH
 * BH marks the locks that are held with bottom halves disabled. The data path takes only those two,
 * and finds everything else by RCU.
 */
#ifndef PBFT_INSTANCE_H
#define PBFT_INSTANCE_H

#include <linux/hrtimer.h>
#include <linux/mutex.h>
#include <linux/net.h>
#include <linux/ratelimit.h>
#include <linux/sched/mm.h>
#include <linux/skbuff.h>
#include <linux/spinlock.h>
#include <linux/workqueue.h>
#include <linux/xarray.h>
#include <net/net_namespace.h>
#include <net/netns/generic.h>
#include <linux/pbft.h>
#include "core/core.h"
#include "core/base/frag_pool.h"
#include "lib/log.h"
#include "core/health/monitor.h"
#include "lib/compat.h"
#include "lib/stats.h"
#include "peer/peer.h"

struct file;
struct pbft_cache;
struct pbft_disk;
struct pbft_replay;
struct pbft_ring;
struct pbft_task;
struct pbft_event_rec;

struct pbft_net {
	struct mutex mutex;
	struct xarray instances;	/* indexed by instance id; may also be read under RCU */
	u32 next_id;
	/* Changes whenever instances or nodes do, so that netlink dumps can detect it. */
	u32 generation;
	struct pbft_instance *hidden;	/* instances to free at namespace exit: see main.c */
};

extern unsigned int pbft_net_id;
extern struct workqueue_struct *pbft_wq;
extern bool pbft_offload;	/* module parameter: send with GSO */
/* Set from just before hibernation until after resume. No core gets input meanwhile. */
extern bool pbft_asleep;

static inline struct pbft_net *pbft_pernet(const struct net *net)
{
	return net_generic(net, pbft_net_id);
}

struct pbft_conf {
	struct pbft_config core;
	struct pbft_identity self;
	union pbft_addr listen;
	char mac[sizeof_field(struct pbft_identity, mac)];
	u32 encrypt;		/* @mac and @encrypt are copied to @self */
	u32 mtu;		/* max. bytes of UDP payload in a datagram */
	u32 service;		/* enum pbft_service_kind: a daemon, or the null service */
	u32 null_reply;		/* bytes in each result of the null service */
	u64 recovery;		/* ns between proactive recoveries of a replica; 0: never */
	u8 key_id;		/* generation of our keys, as last configured */
};

/* The daemon's reported progress in fetching the state after batch @seq. */
struct pbft_fetch_progress {
	u64 seq, done, total;	/* @done of @total bytes have been fetched */
};

/* The daemon's report on its last proactive recovery. */
struct pbft_recovery_report {
	u32 state;		/* enum pbft_recovery_state */
	bool scheduled;
	u64 seq;		/* the checkpoint against which the state is verified */
	u32 total, checked, damaged, repaired;	/* counts of the state's pages */
	u64 ended;		/* when the recovery ended, in ns since 1970 */
};

/*
 * The daemon that is bound to an instance, and the messages that wait for it. A task is an output
 * of the core for the daemon: execute or undo a batch, take or discard a snapshot, or fetch a
 * state.
 */
struct pbft_daemon {
	/* Under inst->lock. */
	u32 portid;		/* netlink port of the daemon; 0: none is bound */
	struct sock *sk;	/* the daemon's socket; holds a reference */
	u32 generation;		/* changes at each bind and unbind, to detect stale deliveries */
	struct pbft_ring *ring;	/* memory shared with the daemon; NULL: only the socket is used */
	/* The error that made us stop reading the daemon's answers from the shared ring, or 0. */
	int ring_err;
	/* Cached results of READs; NULL unless ReadOnly is enabled. */
	struct pbft_cache *cache;
	/*
	 * The first queued message is too large for the ring, and we have told the daemon to read
	 * it from its socket.
	 */
	bool announced;
	/* The ring holds a message other than a batch, so wake the daemon at once. */
	bool urgent;
	struct pbft_task *task;	/* circular queue of tasks; its size is a power of two */
	u32 mask, head, tail;	/* size of the @task queue - 1, and its free-running indices */
	/*
	 * True once the daemon has returned a batch's results, which proves that it has received
	 * the netlink ack for its PBFT_CMD_BIND. Until then we do not send to the daemon from
	 * softirq, because that could fill its socket buffer and make it lose the ack.
	 */
	bool answered;
	/* A message for the daemon may have become ready during the current hold of inst->lock. */
	bool added;
	/* The first queued message is being sent from softirq, not by @work. */
	bool in_place;
	u32 unanswered;		/* batches sent to the daemon and not yet answered */
	u64 sent;		/* last batch sent to the daemon and not undone */
	/* A batch that was undone before the daemon returned its results; 0: none. */
	u64 undone;
	/* State transfer progress; total is 0 if the daemon has reported none. */
	struct pbft_fetch_progress progress;
	bool revalidate;	/* the daemon must be told to start a proactive recovery */
	bool rekeyed;		/* the daemon must be told that our keys have changed */
	struct pbft_recovery_report recovery;
	/*
	 * READs and other daemons' datagrams that wait for the daemon. The list has its own leaf
	 * lock.
	 */
	struct sk_buff_head peer_recv;
	atomic_t reads;		/* number of READs in peer_recv */
	struct delayed_work work;
};

/* A message that the core has asked us to send: the fields of its PBFT_OUT_SEND. */
struct pbft_tx {
	struct pbft_buf *buf;	/* holds a reference */
	u64 to;
	u32 client;
	u8 auth, last;
};

#define PBFT_GSO_QUEUE_MAX	24

/* Messages that wait to be sent together (tx/gso.c). Protected by inst->lock. */
struct pbft_gso_queue {
	u64 until;		/* for pbft_vote_gathers() */
	bool due;		/* @flush_work is queued */
	/*
	 * The READ being processed comes from the same port as the previous READ, but from another
	 * client. The two clients probably share a socket, so their replies are queued and sent
	 * together.
	 */
	bool shared_socket;
	__be16 read_port;	/* UDP source port of the last READ, which came from @read_client */
	u32 read_client;
	u32 count;
	u32 cost;		/* the sum of pbft_tx_cost() over @waiting */
	struct pbft_tx waiting[PBFT_GSO_QUEUE_MAX];
	struct pbft_compat_bh_work flush_work;
};

struct pbft_backlog_queue {
	struct list_head items;
	u32 bytes;
};

/* Messages that a work item sends (tx/backlog.c). */
struct pbft_backlog {
	spinlock_t lock;	/* no other lock is taken inside it */
	struct pbft_backlog_queue replicas, clients;
	struct work_struct work;
};

struct pbft_instance {
	/* Constant for the instance's lifetime. */
	struct net *net;
	char name[PBFT_NAME_MAX + 1];
	u32 id;
	struct pbft_stats __percpu *stats;

	/* Under pbft_net.mutex. While the instance is up, only nodes and key_id change. */
	struct pbft_conf conf;
	struct pbft_wire_id wire;
	struct pbft_nodes __rcu *nodes;
	bool up;
	u8 key_id;		/* generation of our own keys; may be read without a lock */
	struct pbft_instance *next_hidden;

	struct mutex key_mutex;
	struct delayed_work key_work;
	struct work_struct period_work;

	/* These exist only while the instance is up. */
	struct socket __rcu *sock;
	struct socket *closing;	/* our socket, between pbft_socket_hide() and pbft_socket_close() */
	u32 ifindex;		/* the device, such as a VRF, that it was bound to; 0: none */
	struct mem_cgroup *memcg;	/* of the process that brought the instance up */
	void * __percpu *scratch;	/* per-CPU buffer for one received datagram */
	u32 scratch_size;
	struct pbft_replay *replay;	/* filter for replayed datagrams; only with encryption */
	/*
	 * Warnings that were already logged. Bit 0: a node's cluster id or epoch differs from ours.
	 * Bit 1: a node's Encrypt setting differs from ours.
	 */
	unsigned long warned_unknown;
	unsigned long mismatch_logged;	/* a bit for each peer whose settings mismatch was logged */
	/*
	 * Rate limits for telling the health monitor about dropped datagrams. Index 1 is for health
	 * REPORTs, and index 0 for all other messages.
	 */
	struct ratelimit_state refused[2];
	struct pbft_monitor *monitor;	/* the health monitor; @lock protects its contents */

	spinlock_t lock;
	struct pbft_core *core;	/* NULL while the instance is down */
	bool stopped;		/* the core has stopped itself; its status has the reason */
	/*
	 * How far the core has prepared and committed, so that the receive path can drop
	 * superfluous votes without taking @lock. Written under @lock.
	 */
	struct pbft_vote_marks vote_marks;
	u64 now;		/* when pbft_lock_core() was last called */
	struct mem_cgroup *outer_memcg;	/* the active one before that call */
	u64 armed;		/* expiry time of the timer; 0: not armed */
	struct hrtimer timer;
	struct pbft_gso_queue gso_queue;
	struct pbft_disk *disk;	/* the instance's journal; NULL: none */
	struct pbft_result *null_results;	/* the null service's constant results */
	void *null_reply;
	u64 null_seq;		/* last batch that the null service executed */

	struct pbft_backlog backlog;

	spinlock_t frag_lock;	/* may be taken inside @lock */
	struct pbft_frag_pool frags;	/* the clients' partial messages */

	spinlock_t queue_lock;	/* no other lock is taken inside it */
	struct list_head queue;
	atomic_t queue_bytes;
	struct work_struct queue_work;

	struct mutex deliver_mutex;
	struct pbft_daemon daemon;

	spinlock_t event_lock;	/* no other lock is taken inside it */
	struct pbft_event_rec *event;	/* circular queue of events to multicast */
	u32 event_head, event_tail;
	bool event_lost;	/* events were lost, and listeners are not notified yet */
	struct work_struct event_work;

	struct pbft_log log;	/* under @lock */
};

/* ---- instance/instance.c; all calls are under pbft_net.mutex, and may sleep ---- */

/* Create an instance, which takes over @nodes on success. Return an ERR_PTR on failure. */
struct pbft_instance *pbft_instance_new(struct net *net, const char *name,
					const struct pbft_conf *conf,
					struct pbft_nodes *nodes);
/* Unpublish the instance. After a grace period it can be brought down and freed. */
void pbft_instance_hide(struct pbft_instance *inst);
void pbft_instance_free(struct pbft_instance *inst);
/* Return the instance with this name, or NULL. This may also be called under RCU alone. */
struct pbft_instance *pbft_instance_find(struct net *net, const char *name);
/* Publish @nodes. Return the previous table, after all of its RCU readers are done. */
struct pbft_nodes *pbft_instance_swap_nodes(struct pbft_instance *inst,
					    struct pbft_nodes *nodes);
/*
 * Bring the running core's clients in line with the node table @nodes, by adding and removing
 * clients. Return 0, or -errno with nothing changed.
 */
int pbft_instance_change_clients(struct pbft_instance *inst,
				 struct pbft_nodes *nodes);
static inline struct pbft_nodes *pbft_instance_nodes(struct pbft_instance *inst)
{
	return rcu_dereference_protected(inst->nodes,
					 lockdep_is_held(&pbft_pernet(inst->net)->mutex));
}

struct pbft_up {
	bool genesis;
	u32 ifindex;		/* the device to bind the socket to, or 0 */
	u32 mode;		/* enum pbft_journal_mode */
	struct file *journal;	/* the journal's file, or NULL; the caller keeps its reference */
};

/*
 * Start the replica, and resume from its journal if it has one that is not empty. Return 0, or
 * -errno with an error message in *@why.
 */
int pbft_instance_up(struct pbft_instance *inst, const struct pbft_up *up,
		     const char **why);
/*
 * Shut down cleanly, so that the journal is complete. Return NULL, or a message that explains why
 * it is not. The instance is down in either case.
 */
const char *pbft_instance_down(struct pbft_instance *inst);

/* ---- calls into the core (step.c) ------------------------------------------ */

/**
 * pbft_lock_core() - take the instance's lock, for calls into its core
 * @now: set to the current time, to be passed to the core
 *
 * Return: the core, or NULL if the instance is down. In both cases the caller must then call
 * pbft_unlock_and_act(), which carries out the core's outputs. Bottom halves stay off until that
 * function returns.
 */
struct pbft_core *pbft_lock_core(struct pbft_instance *inst, u64 *now);
void pbft_unlock_and_act(struct pbft_instance *inst);
/* Queue a netlink event with the present status. The caller must not hold inst->lock. */
void pbft_event_now(struct pbft_instance *inst, enum pbft_nl_event event);

/*
 * Queue the core's output @out for the daemon.
 *
 * step.c calls this under inst->lock for each output that is meant for the application, with two
 * exceptions. A READ goes to pbft_daemon_read(). If the instance runs the built-in null service,
 * all these outputs go to pbft_null_do().
 */
void pbft_task_add(struct pbft_instance *inst, struct pbft_core *core,
		   struct pbft_out *out);
/* Pass a READ to the daemon, or drop it. The caller holds inst->lock. */
void pbft_daemon_read(struct pbft_instance *inst, struct pbft_core *core,
		      const struct pbft_out *out);
void pbft_null_do(struct pbft_instance *inst, struct pbft_core *core, u64 now,
		  const struct pbft_out *out);

/* ---- the timer (timer.c) ----------------------------------------------------- */

void pbft_timer_init(struct pbft_instance *inst);
/* The instance is down: cancel the timer and wait for its callback. */
void pbft_timer_stop(struct pbft_instance *inst);

/* ---- the null service (daemon/null_service.c) ----------------------------- */

int pbft_null_init(struct pbft_instance *inst);
void pbft_null_exit(struct pbft_instance *inst);

/* ---- key rotation (peer/rekey.c) ------------------------------------------ */

void pbft_rekey_init(struct pbft_instance *inst);
void pbft_rekey_stop(struct pbft_instance *inst);
/* Note that a message of @peer was authenticated under its key generation @id. Under RCU. */
void pbft_key_verified(struct pbft_instance *inst, struct pbft_peer *peer, u8 id);
/*
 * A message of @peer names key generation @id, which we have not derived. Should we queue it and
 * derive that key? This is allowed only a few times a second for each peer. Under RCU.
 */
bool pbft_key_should_learn(struct pbft_peer *peer, u8 id);
/*
 * Return true if the rate limit allows us to derive another key for @peer now, and count that
 * derivation. The limit exists because forged datagrams can name keys that we have not derived.
 */
bool pbft_key_may_try(struct pbft_peer *peer);
/*
 * Derive generation @id of the key for receiving from @peer. Install the key if it verifies @mac
 * over @msg, and return true if it was installed. A NULL @msg skips the verification, for a caller
 * that has already decrypted a datagram of this generation.
 */
bool pbft_key_learn(struct pbft_instance *inst, struct pbft_peer *peer, u8 id,
		    const void *msg, u32 len, const u8 *mac);
/* Call @fn, which may sleep, for each peer. */
void pbft_visit_peers(struct pbft_instance *inst,
		      void (*fn)(struct pbft_instance *inst, struct pbft_peer *peer));
/*
 * Send with keys of generation @id from now on. Return 0, or -errno with the node whose key could
 * not be made in *@peer_id.
 */
int pbft_rekey(struct pbft_instance *inst, u8 id, u32 *peer_id);

/* ---- statistics ----------------------------------------------------------- */

static inline void pbft_count(struct pbft_instance *inst, enum pbft_stat stat)
{
	this_cpu_inc(inst->stats->stat[stat]);
}

static inline void pbft_count_add(struct pbft_instance *inst,
				  enum pbft_stat stat, unsigned long n)
{
	this_cpu_add(inst->stats->stat[stat], n);
}

/* Count and trace a dropped datagram. @peer is NULL if the sender is unknown. */
void pbft_drop(struct pbft_instance *inst, struct pbft_peer *peer, u32 sender,
	       u8 type, enum pbft_drop reason);

#endif /* PBFT_INSTANCE_H */
