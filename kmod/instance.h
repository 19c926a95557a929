/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An instance: one replica of one cluster in one network namespace.
 *
 * Locks, outermost first:
 *	pbft_net.mutex	administration: the set of instances, configuration, up and down
 *	deliver_mutex	the work item's messages to the daemon, and the binding
 *	key_mutex	key slots of the peers
 *	lock		the core and all fields marked as under this lock; BH
 *	pbft_peer.lock	a peer's address and fragments; BH
 * The data path takes the last two only and finds everything else by RCU.
 */
#ifndef PBFT_INSTANCE_H
#define PBFT_INSTANCE_H

#include <linux/hrtimer.h>
#include <linux/mutex.h>
#include <linux/net.h>
#include <linux/ratelimit.h>
#include <linux/skbuff.h>
#include <linux/spinlock.h>
#include <linux/workqueue.h>
#include <linux/xarray.h>
#include <net/net_namespace.h>
#include <net/netns/generic.h>
#include <linux/pbft.h>
#include "core/core.h"
#include "core/base/frag.h"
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
	struct xarray instances;	/* by id; read under RCU too */
	u32 next_id;
	u32 generation;		/* incremented when instances or nodes change, for dumps */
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
	u32 mtu;		/* bytes of UDP payload */
	u32 service;		/* enum pbft_service_kind */
	u32 null_reply;		/* bytes */
	u64 recovery;		/* ns between proactive recoveries of a replica; 0: never */
	u8 key_id;		/* generation at the time of configuration */
};

/* The daemon's reported progress in fetching the state after batch @seq. */
struct pbft_fetch_progress {
	u64 seq, done, total;	/* bytes */
};

/* The daemon's report on its last proactive recovery. */
struct pbft_recovery_report {
	u32 state;		/* enum pbft_recovery_state */
	bool scheduled;
	u64 seq;		/* the checkpoint that it has reached */
	u32 total, checked, damaged, repaired;	/* pages */
	u64 ended;		/* ns since the epoch */
};

/* The binding to the daemon, and the messages that wait for it. */
struct pbft_daemon {
	/* Under inst->lock. */
	u32 portid;		/* netlink port of the daemon; 0: none is bound */
	struct sock *sk;	/* the daemon's socket; holds a reference */
	u32 generation;		/* of the binding; tasks of an older one are dropped */
	struct pbft_ring *ring;	/* NULL: all messages use the socket */
	int ring_err;		/* the error that stopped reading of the answer ring, or 0 */
	struct pbft_cache *cache;	/* cached results of READs; NULL without ReadOnly */
	/* a marker in the ring has told the daemon that the next task comes through the socket */
	bool announced;
	bool urgent;		/* wake the daemon at once: the ring holds more than just APPLYs */
	struct pbft_task *task;	/* queue; its size is a power of two */
	u32 mask, head, tail;	/* free-running */
	bool answered;		/* the daemon has answered a batch, so its BIND is complete */
	bool added;		/* a task may have become deliverable since the lock was taken */
	bool in_place;		/* the first task is being sent directly, not by the work item */
	u32 unanswered;		/* APPLYs that were sent and not yet answered */
	u64 sent;		/* seq of the last APPLY sent and not undone */
	u64 undone;		/* an undone batch whose answer is still due; 0: none */
	struct pbft_fetch_progress progress;	/* total 0: not reported */
	bool revalidate;	/* a REVALIDATE is to be sent */
	bool rekeyed;		/* a REKEYED is to be sent */
	struct pbft_recovery_report recovery;
	struct sk_buff_head peer_recv;	/* datagrams and READs; has its own leaf lock */
	atomic_t reads;		/* number of READs in peer_recv */
	struct delayed_work work;
};

/* One SEND of the core. */
struct pbft_tx {
	struct pbft_buf *buf;	/* holds a reference */
	u64 to;
	u32 client;
	u8 auth;
};

#define PBFT_GSO_QUEUE_MAX	24

/* Messages that wait to be sent together (tx/gso.c). Protected by inst->lock. */
struct pbft_gso_queue {
	u64 until;		/* votes for later batches are sent without queueing */
	bool due;		/* @flush_work is queued */
	/* the READ being processed came from the same port as another client's READ before it */
	bool shared_socket;
	__be16 read_port;	/* source port and client of the last READ */
	u32 read_client;
	u32 count;
	struct pbft_tx waiting[PBFT_GSO_QUEUE_MAX];
	struct pbft_compat_bh_work flush_work;
};

struct pbft_instance {
	/* Constant for the instance's lifetime. */
	struct net *net;
	char name[PBFT_NAME_MAX + 1];
	u32 id;
	struct pbft_stats __percpu *stats;

	/* Under pbft_net.mutex. While up, only nodes and key_id change. */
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
	struct socket *closing;	/* unpublished socket that awaits a grace period */
	void * __percpu *scratch;	/* per-CPU buffer for one received datagram */
	u32 scratch_size;
	struct pbft_replay *replay;	/* replay filter; only with encryption */
	/*
	 * Warnings that were already logged. Bit 0: a node has another cluster id or epoch. Bit 1:
	 * a node has another Encrypt setting.
	 */
	unsigned long warned_unknown;
	unsigned long mismatch_logged;	/* a bit for each peer whose settings mismatch was logged */
	/* rate limits on drops passed to the monitor; [1] is for REPORTs, [0] for other types */
	struct ratelimit_state refused[2];
	struct pbft_monitor *monitor;	/* the health monitor; its contents are under lock */

	spinlock_t lock;
	struct pbft_core *core;	/* NULL: down */
	bool stopped;		/* the core has stopped; it holds the reason */
	struct pbft_vote_marks vote_marks;	/* written under lock, read without it */
	u64 now;		/* when pbft_lock_core() was last called */
	u64 armed;		/* expiry time of the timer; 0: not armed */
	struct hrtimer timer;
	struct pbft_gso_queue gso_queue;
	struct pbft_disk *disk;	/* its journal, NULL: none */
	struct pbft_result *null_results;	/* the null service's constant results */
	void *null_reply;
	u64 null_seq;		/* last batch that the null service executed */

	spinlock_t queue_lock;	/* no other lock is taken inside it */
	struct list_head queue;
	struct work_struct queue_work;

	struct mutex deliver_mutex;
	struct pbft_daemon daemon;

	spinlock_t event_lock;	/* no other lock is taken inside it */
	struct pbft_event_rec *event;	/* ring */
	u32 event_head, event_tail;
	bool event_lost;	/* events were lost, and listeners are not notified yet */
	struct work_struct event_work;
};

/* ---- lifetime (instance.c); all under pbft_net.mutex, may sleep ----------- */

/* Takes over @nodes on success. Returns an ERR_PTR on failure. */
struct pbft_instance *pbft_instance_new(struct net *net, const char *name,
					const struct pbft_conf *conf,
					struct pbft_nodes *nodes);
/* Unpublish the instance. After a grace period it can be brought down and freed. */
void pbft_instance_hide(struct pbft_instance *inst);
void pbft_instance_free(struct pbft_instance *inst);
/* May also be called under RCU alone. */
struct pbft_instance *pbft_instance_find(struct net *net, const char *name);
/* Publish @nodes. Return the previous table, after all of its RCU readers are done. */
struct pbft_nodes *pbft_instance_swap_nodes(struct pbft_instance *inst,
					    struct pbft_nodes *nodes);
/*
 * While up: add the clients that are new in @nodes to the core, and remove those that are gone.
 * Return 0, or -errno with nothing changed.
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
	u32 mode;		/* enum pbft_journal_mode */
	struct file *journal;	/* NULL: none; the caller's reference */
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
 * @now: set to the time to call it with
 *
 * Return: the core, or NULL when the instance is down; pbft_unlock_and_act() must
 * follow in both cases. Bottom halves are off in between and until the end
 * of pbft_unlock_and_act(), which carries out what the core asked for.
 */
struct pbft_core *pbft_lock_core(struct pbft_instance *inst, u64 *now);
void pbft_unlock_and_act(struct pbft_instance *inst);
/* Queue an event with the present status. The caller does not hold inst->lock. */
void pbft_event_now(struct pbft_instance *inst, enum pbft_nl_event event);

/* step.c calls one of the next three functions for each task or READ, under inst->lock. */
void pbft_task_add(struct pbft_instance *inst, struct pbft_core *core,
		   struct pbft_out *out);
/* Under inst->lock: pass a READ to the daemon, or drop it. */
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

/* ---- generations of keys (rekey.c) ------------------------------------------ */

void pbft_rekey_init(struct pbft_instance *inst);
void pbft_rekey_stop(struct pbft_instance *inst);
/* Note that a message of @peer was authenticated under its key generation @id. Under RCU. */
void pbft_key_verified(struct pbft_instance *inst, struct pbft_peer *peer, u8 id);
/*
 * Should the work item derive the unknown key generation @id of @peer to verify a message? This is
 * allowed only a few times a second for each peer. Under RCU.
 */
bool pbft_key_should_learn(struct pbft_peer *peer, u8 id);
/* Like pbft_key_should_learn(), but check only the rate limit on deriving keys for @peer. */
bool pbft_key_may_try(struct pbft_peer *peer);
/*
 * Does @msg verify under generation @id of @peer's keys? If so, install that key. @msg is NULL if
 * the caller has decrypted a datagram of that generation.
 */
bool pbft_key_learn(struct pbft_instance *inst, struct pbft_peer *peer, u8 id,
		    const void *msg, u32 len, const u8 *mac);
/* Call @fn, which may sleep, for each peer. */
void pbft_visit_peers(struct pbft_instance *inst,
		      void (*fn)(struct pbft_instance *inst, struct pbft_peer *peer));
/* Send under generation @id from now on. Return 0, or -errno with the failing node in *@peer_id. */
int pbft_rekey(struct pbft_instance *inst, u8 id, u32 *peer_id);

/* ---- counting ------------------------------------------------------------------ */

static inline void pbft_count(struct pbft_instance *inst, enum pbft_stat stat)
{
	this_cpu_inc(inst->stats->stat[stat]);
}

static inline void pbft_count_add(struct pbft_instance *inst,
				  enum pbft_stat stat, unsigned long n)
{
	this_cpu_add(inst->stats->stat[stat], n);
}

/* @peer is NULL if the sender is unknown. */
void pbft_drop(struct pbft_instance *inst, struct pbft_peer *peer, u32 sender,
	       u8 type, enum pbft_drop reason);

#endif /* PBFT_INSTANCE_H */
