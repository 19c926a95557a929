/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The userspace side of the generic netlink family "pbft" (uapi/linux/pbft.h).
 *
 * Use each socket for only one of these purposes:
 * - administrative commands: pbft_nl_open()
 * - receiving batches to execute, as a replica's daemon: pbft_nl_open(), then pbft_nl_bind()
 * - receiving events: pbft_nl_connect() with @events
 *
 * Unless stated otherwise, the functions return 0 or -errno. After an error, pbft_nl_error() has a
 * message, which is the kernel's (extack) if it sent one. A socket must not be shared between
 * threads.
 */
#ifndef PBFT_LIB_NETLINK_NETLINK_H
#define PBFT_LIB_NETLINK_NETLINK_H

#include "shared/read_cache.h"
#include "lib/config/cluster.h"
#include "linux/pbft.h"
#include "lib/health/query.h"

struct pbft_nl;

/*
 * Open a socket to the module. Return 0, or -errno with an error message in @err. The error is
 * -ENOENT if the module is not loaded.
 */
int pbft_nl_open(struct pbft_nl **nl, char *err, size_t errlen);
/*
 * Like pbft_nl_open(), but connect to a userspace replica's control socket if @path is not NULL. If
 * @events is set, also subscribe to events.
 */
int pbft_nl_connect(struct pbft_nl **nl, const char *path, bool events, char *err, size_t errlen);
void pbft_nl_close(struct pbft_nl *nl);	/* also unbinds a daemon; @nl may be NULL */
/* Return the descriptor to poll. It changes when pbft_nl_bind() sets up a shared-memory ring. */
int pbft_nl_fd(const struct pbft_nl *nl);
/* Return the error message of the last call that failed on @nl. */
const char *pbft_nl_error(const struct pbft_nl *nl);

/* ---- administration -------------------------------------------------- */

struct pbft_nl_setup {
	const struct pbft_cluster *cluster;
	u32 self;
	const u8 *private_key;		/* 32 bytes; NULL: keep the current key */
	u32 service;			/* enum pbft_service_kind */
	u32 null_reply;			/* reply size in bytes, for PBFT_SERVICE_NULL */
	const struct sockaddr_storage *listen;	/* NULL: listen at this replica's Endpoint */
	/*
	 * The running configuration, filled in by pbft_nl_set(). A peer whose host name does not
	 * resolve keeps its address from this configuration.
	 */
	const struct pbft_cluster *running;
};

int pbft_nl_set(struct pbft_nl *nl, const char *name,
		const struct pbft_nl_setup *setup);
int pbft_nl_del(struct pbft_nl *nl, const char *name);

struct pbft_nl_up {
	bool genesis;
	u32 journal_mode;		/* enum pbft_journal_mode */
	int journal_fd;			/* ignored if @journal_mode is none */
};

/* Return the device to which this process's sockets are bound, as by "ip vrf exec", or 0. */
u32 pbft_own_ifindex(void);
/* Start the replica. Its socket gets the device pbft_own_ifindex(). */
int pbft_nl_up(struct pbft_nl *nl, const char *name, const struct pbft_nl_up *up);
int pbft_nl_down(struct pbft_nl *nl, const char *name);
/* Make the replica use key generation @key_id for its MACs from now on. */
int pbft_nl_set_key(struct pbft_nl *nl, const char *name, u8 key_id);
/* Start a proactive recovery. The status shows its progress. */
int pbft_nl_recover(struct pbft_nl *nl, const char *name);
/* Make the replica hand over the role of primary. See pbft_step_down() in core.h for details. */
int pbft_nl_step_down(struct pbft_nl *nl, const char *name, bool leaving);
/* Make the cluster reach its next checkpoint soon. Return without waiting for the checkpoint. */
int pbft_nl_force_checkpoint(struct pbft_nl *nl, const char *name);
/* Have a userspace replica read its cluster file again. */
int pbft_nl_reload(struct pbft_nl *nl, const char *name);
/* Get the last health reports of all replicas. @ask also requests new ones, for a later call. */
int pbft_nl_health_query(struct pbft_nl *nl, const char *name, struct pbft_health_query *s,
			 bool ask);

/* The progress of the current or last recovery, in pages of the state. */
struct pbft_nl_recovery {
	u32 state;			/* enum pbft_recovery_state */
	bool scheduled;
	u64 seq;			/* the checkpoint being verified */
	u32 total, checked, damaged, repaired;
	u64 ended;			/* when the recovery ended, in ns since 1970 */
};

struct pbft_nl_status {
	char name[PBFT_NAME_MAX + 1];
	u32 self;
	u32 state;			/* enum pbft_state */
	char reason[160];		/* why the replica stopped, in PBFT_STATE_STOPPED */
	u64 view;
	u32 primary;
	u32 flags;			/* PBFT_F_* */
	u64 stable;			/* the last stable checkpoint, h */
	u64 committed;
	struct pbft_nl_head head;	/* the last executed batch */
	u64 checkpoint;
	u8 checkpoint_digest[PBFT_DIGEST_LEN];
	u64 fetch_target;
	/* The progress of a state transfer, in bytes. fetch_total is 0 if it is unknown. */
	u64 fetch_done, fetch_total;
	u64 recover_point, recover_view;
	u32 pending;			/* number of pending requests */
	u64 memory;			/* bytes of memory that the replica uses */
	u8 key_id;
	struct pbft_nl_recovery recovery;
	u32 suspect;			/* in a PBFT_NL_EV_EVIDENCE, the replica proved faulty */
	/* Describes a setting in which a peer differs from this replica, or is empty. */
	char differs[96];
};

/* A replica whose settings differ from its peers' does not count as synced, because it will diverge. */
static inline bool pbft_nl_is_synced(const struct pbft_nl_status *st)
{
	return !(st->flags & PBFT_F_FETCHING) && !st->differs[0] && st->head.seq >= st->stable;
}

struct pbft_nl_counter {
	char name[32];
	u64 value;
};

struct pbft_nl_counters {
	u32 count;
	struct pbft_nl_counter *c;
};

/* Append a zeroed counter. Return NULL if memory runs out. */
struct pbft_nl_counter *pbft_nl_counter_add(struct pbft_nl_counters *cs);

struct pbft_nl_peer {
	u32 id;
	/*
	 * The key generation of this node's last authentic message. Only set if keys are derived
	 * from key pairs.
	 */
	u8 key_id;
	struct pbft_nl_counters counters;
};

struct pbft_nl_journal {
	u32 mode;			/* enum pbft_journal_mode */
	u32 flags;			/* PBFT_JF_* */
	u64 size, used;			/* the journal's capacity and usage, in bytes */
	u64 records, frames, syncs, bytes, compactions;	/* totals since the replica came up */
	u64 replayed;			/* records replayed when the replica came up */
};

/* The reply to PBFT_CMD_GET for one instance. */
struct pbft_nl_instance {
	struct pbft_nl_instance *next;
	struct pbft_nl_status st;
	struct pbft_cluster cluster;	/* includes cfg.self and cfg.genesis */
	u8 public_key[PBFT_PUBKEY_SIZE];
	u32 service, null_reply;
	u32 ifindex;			/* the device, such as a VRF, of its socket; 0: none */
	struct pbft_nl_counters counters;
	struct pbft_nl_journal journal;	/* valid only while the instance is up */
	u32 n_peers;
	/* The nodes for which the replica has a key generation or counters. */
	struct pbft_nl_peer *peers;
};

/*
 * Get the configuration and status of instance @name or, if @name is NULL, of all instances in this
 * network namespace. The list in *@out may be empty.
 */
int pbft_nl_get(struct pbft_nl *nl, const char *name,
		struct pbft_nl_instance **out);
void pbft_nl_instance_free(struct pbft_nl_instance *list);

const char *pbft_nl_state_name(u32 state);	/* "down", "up", "stopped" */
const char *pbft_nl_recovery_name(u32 state);	/* "none", "running", "done", "given-up" */
const char *pbft_nl_event_name(u32 event);	/* "new-view", ... */

/* ---- functions for the daemon ------------------------------------------- */

struct pbft_nl_bound {
	u32 id;				/* the instance's id, for the functions below */
	u32 batch_limit;		/* the maximum size of a batch in bytes */
	/*
	 * Size of the module's cache of read results, in bytes. If it is 0, the daemon must not
	 * send invalidation tags, the hashes of the keys that a write has changed.
	 */
	u32 cache;
	/*
	 * The daemon may put results into the module's read cache before any client asks for them.
	 */
	bool entries;
	u32 peer_mtu;			/* size limit of a datagram to another daemon */
};

/*
 * Make later calls of pbft_nl_bind() set up a shared-memory ring of @size bytes for the kernel's
 * messages. If @size is 0, they use only the socket.
 */
void pbft_nl_use_ring(struct pbft_nl *nl, u32 size);
/*
 * Choose whether later calls of pbft_nl_bind() request these features:
 * - The daemon announces its journal format.
 * - The daemon sends its answers through a shared-memory ring.
 * - The daemon may put results into the module's read cache before any client asks for them.
 */
void pbft_nl_use_extensions(struct pbft_nl *nl, bool use);
/* The same for PBFT_A_AT_VOTE. */
void pbft_nl_use_at_vote(struct pbft_nl *nl, bool use);
/* Is a message from the kernel waiting in the shared ring? This makes no system call. */
bool pbft_nl_pending(const struct pbft_nl *nl);
/*
 * Sleep up to @ms for a message; the caller must then call pbft_nl_dispatch(). Return false,
 * without sleeping, if there is no ring.
 */
bool pbft_nl_wait_ring(struct pbft_nl *nl, int ms);
/*
 * In one system call, pass on the gathered answers and sleep up to PBFT_WAIT_MS for a message in
 * the ring. Return true if there is one; the caller must then call pbft_nl_dispatch(). The call
 * needs a file in /proc, so it does not replace pbft_nl_flush().
 */
bool pbft_nl_answer_and_wait(struct pbft_nl *nl);

/**
 * pbft_nl_bind() - register as the daemon that executes the batches of instance @name
 * @nl: from pbft_nl_open(); closing it ends the binding
 * @name: the instance's name
 * @head: the log position of the application's state
 * @tentative: the daemon can roll back a batch; pbft_nl_daemon_ops.undo must then be set
 * @out: filled in when 0 is returned
 *
 * This waits for the kernel's reply. Messages that the kernel has already sent after it are kept
 * for pbft_nl_dispatch(), so call that once before polling the descriptor. A module of a release
 * before 0.5.0 is refused with -EPROTONOSUPPORT.
 */
int pbft_nl_bind(struct pbft_nl *nl, const char *name,
		 const struct pbft_nl_head *head, bool tentative, struct pbft_nl_bound *out);

/*
 * These functions send the daemon's answers to the kernel. They do not wait for a reply; a
 * rejection arrives through pbft_nl_daemon_ops.refused. They return -EMSGSIZE if the message is too
 * large for the socket. @safe_seq is the last batch for which the store is sure to have space,
 * and is omitted if 0. @hints, which update the module's read cache, may be NULL.
 */
int pbft_nl_executed(struct pbft_nl *nl, u32 id, u64 seq,
		     const struct pbft_result *results, u32 count, u64 safe_seq,
		     const struct pbft_cache_hints *hints);
int pbft_nl_checkpointed(struct pbft_nl *nl, u32 id, u64 seq,
			 const u8 digest[PBFT_DIGEST_LEN]);
int pbft_nl_state_installed(struct pbft_nl *nl, u32 id, u64 seq,
			    const u8 digest[PBFT_DIGEST_LEN]);
/* Publish the progress, in bytes, of the transfer of the state after batch @seq. */
int pbft_nl_fetch_progress(struct pbft_nl *nl, u32 id, u64 seq, u64 done, u64 total);
int pbft_nl_usage(struct pbft_nl *nl, u32 id, u64 seq, const struct pbft_nl_usage *usage);
/* Publish the progress of a proactive recovery. The kernel sets r->ended itself. */
int pbft_nl_recovery(struct pbft_nl *nl, u32 id, const struct pbft_nl_recovery *r);
int pbft_nl_read_done(struct pbft_nl *nl, u32 id, const struct pbft_read *read,
		      const struct pbft_read_answer *ans, const struct pbft_cache_hints *hints);
/*
 * Send @data to @peer, split into at most 16 datagrams. All but the last have @each bytes.
 */
int pbft_nl_peer_send_gso(struct pbft_nl *nl, u32 id, u32 peer, const void *data, u32 len,
			  u32 each);

/*
 * Between pbft_nl_gather() and pbft_nl_flush(), the results of batches and reads are buffered, so
 * that they need fewer system calls. The buffer is sent before any other message, and before
 * anything but a READ is dispatched. pbft_nl_flush() returns an error if any result could not be
 * sent.
 */
void pbft_nl_gather(struct pbft_nl *nl);
int pbft_nl_flush(struct pbft_nl *nl);
/* Send the results that pbft_nl_gather() has buffered so far, and keep buffering later ones. */
void pbft_nl_send_gathered(struct pbft_nl *nl);

struct pbft_nl_op {			/* one request of a batch */
	u32 client;
	u32 flags;			/* PBFT_RF_* */
	u64 session;
	u64 t;
	u64 proposed_time;		/* of the batch; 0 if the module does not say */
	const void *op;
	u32 op_len;
};

/*
 * Callbacks for the kernel's messages to the daemon. Their data is valid only during the call.
 * Messages whose callback is NULL are ignored. A callback may use the same socket only to send the
 * daemon's answers, as pbft_nl_executed() does.
 */
struct pbft_nl_daemon_ops {
	/*
	 * Execute a batch of @count requests, which may be 0. @head is the log position after it. A
	 * @tentative batch has not committed yet, and may be rolled back by undo().
	 */
	void (*apply)(void *arg, u32 id, const struct pbft_nl_head *head,
		      const struct pbft_nl_op *ops, u32 count, bool tentative);
	/*
	 * Roll back the tentative batch @seq. A tentative batch becomes final if confirm(),
	 * apply(), snapshot() or fetch_state() is called after it without an undo() in between.
	 */
	void (*undo)(void *arg, u32 id, u64 seq);
	void (*confirm)(void *arg, u32 id, u64 seq);
	void (*read)(void *arg, u32 id, const struct pbft_read *read);
	void (*snapshot)(void *arg, u32 id, u64 seq);
	void (*discard)(void *arg, u32 id, u64 seq);
	void (*fetch_state)(void *arg, u32 id, const struct pbft_nl_head *head,
			    const u8 digest[PBFT_DIGEST_LEN], u64 peers);
	void (*peer_recv)(void *arg, u32 id, u32 peer, const void *data,
			  u32 len);
	void (*revalidate)(void *arg, u32 id);
	void (*rekeyed)(void *arg, u32 id);
	/* Log the line @text about the replica. @level is a priority of syslog. */
	void (*log)(void *arg, u32 id, u32 level, const char *text);
	/* The kernel rejected the answer @cmd with -errno @err and the message @text. */
	void (*refused)(void *arg, u32 cmd, int err, const char *text);
};

/**
 * pbft_nl_dispatch() - dispatch the messages that have arrived, without waiting
 * @nl: a bound socket
 * @ops: the callbacks
 * @arg: their argument
 * @max: at most this many datagrams, and then as many messages from the ring; 0: all
 *
 * Return: the number of messages, or -errno: -EBADMSG for a message that the kernel should not have
 * sent; -ENOBUFS if messages were lost, so the caller must bind again; -ENETDOWN if the instance
 * went down or was deleted, which ends the binding.
 */
int pbft_nl_dispatch(struct pbft_nl *nl, const struct pbft_nl_daemon_ops *ops,
		     void *arg, unsigned int max);

/* ---- events ------------------------------------------------------------ */

typedef void (*pbft_nl_event_fn)(void *arg, enum pbft_nl_event event,
				 const struct pbft_nl_status *st);

/**
 * pbft_nl_events_recv() - dispatch the events that have arrived
 * @nl: from pbft_nl_connect() with @events
 * @fn: called for each event
 * @arg: its argument
 *
 * To miss nothing, subscribe first and then get the current status with pbft_nl_get() on another
 * socket. Return: the number of events, or -errno. After -ENOBUFS some were lost, so get the status
 * again and continue.
 */
int pbft_nl_events_recv(struct pbft_nl *nl, pbft_nl_event_fn fn, void *arg);

#endif /* PBFT_LIB_NETLINK_NETLINK_H */
