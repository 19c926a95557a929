/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An instance: one replica of one cluster in one network namespace.
 *
 * Locks, outermost first:
 *	pbft_net.mutex	administration: who exists, configuration, up and down
 *	deliver_mutex	the work item's messages to the daemon, and who the daemon is
 *	key_mutex	key slots of the peers
 *	lock		the core and everything said to belong to it; BH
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
struct pbft_ring;
struct pbft_task;
struct pbft_event_rec;

struct pbft_net {
	struct mutex mutex;
	struct xarray instances;	/* by id; read under RCU too */
	u32 next_id;
	u32 generation;		/* rises when what a dump shows is another set */
	struct pbft_instance *hidden;	/* when the namespace goes: see main.c */
};

extern unsigned int pbft_net_id;
extern struct workqueue_struct *pbft_wq;
extern bool pbft_offload;	/* a parameter of the module */
/* The machine is about to hibernate, or does: no input for any core. */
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
	u64 recovery;		/* ns in which each replica recovers once; 0: never */
	u8 key_id;		/* generation at the time of configuration */
};

/* How much of the state after batch @seq the daemon says it has. */
struct pbft_fetch_progress {
	u64 seq, done, total;	/* bytes */
};

/* What the daemon says of its last recovery. */
struct pbft_recovery_told {
	u32 state;		/* enum pbft_recovery_state */
	bool scheduled;
	u64 seq;		/* the checkpoint it has come to */
	u32 total, checked, damaged, repaired;	/* pages */
	u64 ended;		/* ns since the epoch */
};

/* The daemon's side: who is bound and what it has still to hear. */
struct pbft_daemon {
	/* Under inst->lock. */
	u32 portid;		/* 0: nobody bound */
	struct sock *sk;	/* its socket, a reference */
	u32 generation;		/* of the binding: tasks of an older one are void */
	struct pbft_ring *ring;	/* NULL: all goes by the socket */
	struct pbft_cache *cache;	/* of its answers to READs; NULL: there are none */
	bool announced;		/* the ring says that the first task comes by the socket */
	bool urgent;		/* the ring has got what is no committed batch */
	struct pbft_task *task;	/* queue, places a power of two */
	u32 mask, head, tail;	/* free-running */
	bool told;		/* that it is bound: it has answered a batch */
	bool added;		/* a task or room for one, since the lock was taken */
	bool in_place;		/* the first task is on its way without the work item */
	u32 unanswered;		/* APPLYs sent, results not here yet */
	u64 sent;		/* the last of them that is not undone */
	u64 undone;		/* one whose answer is due and void; 0: none */
	u32 room;		/* bytes its socket takes */
	struct pbft_fetch_progress progress;	/* total 0: not told */
	bool revalidate;	/* to be told that it should recover ... */
	bool rekeyed;		/* ... that our keys are of another generation */
	struct pbft_recovery_told recovery;
	struct sk_buff_head peer_recv;	/* has a lock of its own, a leaf; READs, too */
	atomic_t reads;		/* ... so many of them */
	struct delayed_work work;
};

/* One SEND of the core. */
struct pbft_tx {
	struct pbft_buf *buf;	/* a reference */
	u64 to;
	u32 client;
	u8 auth;
};

#define PBFT_GSO_QUEUE_MAX	24

/* Under inst->lock. */
struct pbft_gso_queue {
	u64 until;		/* messages of later batches do not wait */
	bool due;		/* @flush_work is queued */
	u32 count;
	struct pbft_tx waiting[PBFT_GSO_QUEUE_MAX];
	struct pbft_compat_bh_work flush_work;
};

struct pbft_instance {
	/* Constant in the instance's life. */
	struct net *net;
	char name[PBFT_NAME_MAX + 1];
	u32 id;
	struct pbft_stats __percpu *stats;

	/* Under pbft_net.mutex. While up, only nodes and key_id change. */
	struct pbft_conf conf;
	struct pbft_wire_id wire;
	struct pbft_nodes __rcu *nodes;
	bool up;
	u8 key_id;		/* generation of our own keys; read anywhere */
	struct pbft_instance *next_hidden;

	struct mutex key_mutex;
	struct delayed_work key_work;

	/* Exist while up. */
	struct socket __rcu *sock;
	struct socket *closing;	/* it was, and a grace period has yet to pass */
	void * __percpu *scratch;	/* a datagram each */
	u32 scratch_size;
	unsigned long told_stranger;	/* bit 0: the log has a line on one */
	unsigned long told_differs;	/* ... on this replica's settings: a bit for each */
	struct ratelimit_state refused[2];	/* what the watch is told of; [1]: REPORTs */
	struct pbft_monitor *watch;	/* what is in it is under lock */

	spinlock_t lock;
	struct pbft_core *core;	/* NULL: down */
	bool stopped;		/* by itself; core says why */
	struct pbft_vote_marks settled;	/* written under lock, read by anybody */
	u64 now;		/* when pbft_lock_core() was last called */
	u64 armed;		/* when timer fires, 0: not */
	struct hrtimer timer;
	struct pbft_gso_queue gso_queue;
	struct pbft_disk *disk;	/* its journal, NULL: none */
	struct pbft_result *null_results;	/* the null service's */
	void *null_reply;
	u64 null_seq;		/* where a state would stand */

	spinlock_t queue_lock;	/* a leaf */
	struct list_head queue;
	struct work_struct queue_work;

	struct mutex deliver_mutex;
	struct pbft_daemon daemon;

	spinlock_t event_lock;	/* a leaf */
	struct pbft_event_rec *event;	/* ring */
	u32 event_head, event_tail;
	bool event_lost;	/* some, and listeners do not know yet */
	struct work_struct event_work;
};

/* ---- lifetime (instance.c); all under pbft_net.mutex, may sleep ----------- */

/* Takes over @nodes on success. ERR_PTR. */
struct pbft_instance *pbft_instance_new(struct net *net, const char *name,
					const struct pbft_conf *conf,
					struct pbft_nodes *nodes);
/* Nobody finds it any more; a grace period later it can be brought down and freed. */
void pbft_instance_hide(struct pbft_instance *inst);
void pbft_instance_free(struct pbft_instance *inst);
/* Under RCU, too. */
struct pbft_instance *pbft_instance_find(struct net *net, const char *name);
/* Publish @nodes; return the table before, which no reader sees any more. */
struct pbft_nodes *pbft_instance_swap_nodes(struct pbft_instance *inst,
					    struct pbft_nodes *nodes);
/*
 * While up: let the core know which clients @nodes has that were not there, and
 * which are gone. Return 0, or -errno and nothing has changed.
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
 * Start taking part; from where the journal says, if there is one and it says
 * anything. Return 0, or -errno with a sentence in *@why.
 */
int pbft_instance_up(struct pbft_instance *inst, const struct pbft_up *up,
		     const char **why);
/*
 * In good order: a journal is complete afterwards. Return NULL, or a sentence: why it
 * is not. The instance is down all the same.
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

/* One of these is called by step.c for each thing to do, under inst->lock. */
void pbft_task_add(struct pbft_instance *inst, struct pbft_core *core,
		   struct pbft_out *out);
/* Under inst->lock: a READ for it; may be dropped. */
void pbft_daemon_read(struct pbft_instance *inst, struct pbft_core *core,
		      const struct pbft_out *out);
void pbft_null_do(struct pbft_instance *inst, struct pbft_core *core, u64 now,
		  const struct pbft_out *out);

/* ---- the timer (timer.c) ----------------------------------------------------- */

void pbft_timer_init(struct pbft_instance *inst);
/* The instance is down: wait until it does not run. */
void pbft_timer_stop(struct pbft_instance *inst);

/* ---- the null service (null.c) ---------------------------------------------- */

int pbft_null_init(struct pbft_instance *inst);
void pbft_null_exit(struct pbft_instance *inst);

/* ---- generations of keys (rekey.c) ------------------------------------------ */

void pbft_rekey_init(struct pbft_instance *inst);
void pbft_rekey_stop(struct pbft_instance *inst);
/* A message under generation @id of @peer's keys was authentic. RCU. */
void pbft_key_proved(struct pbft_instance *inst, struct pbft_peer *peer, u8 id);
/*
 * May a message under an unknown generation be tried in process context? No
 * more often than a few times a second for each peer. RCU.
 */
bool pbft_key_worth_learning(struct pbft_peer *peer, u8 id);
/* Does @msg prove generation @id of @peer? Then it is known from now on. */
bool pbft_key_learn(struct pbft_instance *inst, struct pbft_peer *peer, u8 id,
		    const void *msg, u32 len, const u8 *mac);
/* Send under generation @id. Return 0 or -errno; *@peer_id: who has no key. */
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

/* @peer may be NULL: the sender is nobody we know. */
void pbft_drop(struct pbft_instance *inst, struct pbft_peer *peer, u32 sender,
	       u8 type, enum pbft_drop reason);

#endif /* PBFT_INSTANCE_H */
