/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A replica in userspace. It connects the core (kmod/core) to a UDP socket and to an
 * application's callbacks.
 *
 * Only one thread at a time may use a struct pbft_replica. The code starts no threads, uses no
 * signals and has no global state, so a process may run any number of replicas. To embed one in
 * an event loop, use pbft_replica_fd(), pbft_replica_deadline() and pbft_replica_poll(). Times
 * are CLOCK_MONOTONIC nanoseconds.
 */
#ifndef PBFT_REPLICA_REPLICA_H
#define PBFT_REPLICA_REPLICA_H

#include "core/journal/journal.h"
#include "lib/config/cluster.h"
#include "lib/health/query.h"
#include "linux/pbft.h"

struct pbft_replica;

/*
 * pbft_replica_poll() and pbft_replica_bind() run these callbacks. The application may call
 * pbft_replica_executed(), _checkpointed(), _state_installed() and _peer_send() from within a
 * callback, or later. A NULL member is skipped, but an application that calls pbft_replica_bind()
 * must set @apply, @snapshot, @discard and @fetch_state.
 */
struct pbft_replica_ops {
	/*
	 * Execute @batch, which is NULL for a null batch. Call pbft_batch_get() to keep it after
	 * the callback. If @tentative is set, the batch may be rolled back by @undo.
	 */
	void (*apply)(void *arg, const struct pbft_log_head *head,
		      struct pbft_batch *batch, bool tentative);
	void (*snapshot)(void *arg, u64 seq);
	void (*discard)(void *arg, u64 seq);
	void (*fetch_state)(void *arg, const struct pbft_log_head *head,
			    const struct pbft_digest *app, u64 peers);
	/*
	 * Roll back the tentative batch @seq, which is the last one applied. If this member is
	 * NULL, no batch is tentative; see pbft_allow_tentative().
	 */
	void (*undo)(void *arg, u64 seq);
	bool at_vote;
	void (*confirm)(void *arg);	/* the tentative batch is final */
	/* Run an unordered read. Answer it with pbft_replica_read_done(), or drop it. */
	void (*read)(void *arg, const struct pbft_read *read);
	/*
	 * All batches received so far have been applied, so the application should now commit them
	 * to its storage.
	 */
	void (*flush)(void *arg);
	/* The daemon of replica @peer has sent us a datagram; @data is 8-byte aligned. */
	void (*peer_recv)(void *arg, u32 peer, const void *data, u32 len);
	void (*event)(void *arg, const struct pbft_out *event);
	/*
	 * For tests: intercepts each message to the replica or client @to before it is
	 * authenticated. Return @msg to send it, NULL to drop it, or a reference to another
	 * message to send that instead. A filter slows down sending.
	 */
	struct pbft_buf *(*filter)(void *arg, u32 to, struct pbft_buf *msg);
};

struct pbft_replica_config {
	const struct pbft_cluster *cluster;	/* must outlive the replica */
	u32 self;
	const u8 *private_key;		/* 32 bytes, copied */
	const struct sockaddr_storage *listen;	/* address to bind; NULL: our Endpoint */
	bool genesis;			/* the cluster has never run before */
	u32 journal_mode;		/* enum pbft_journal_mode */
	/* Descriptor from pbft_journal_file_open(). It must stay open while the replica exists. */
	int journal_fd;
	bool disk_thread;		/* keep serving during a flush: see pbft_replica_disk_fd() */
	u64 busy_poll;			/* ns to spin before sleeping; 0: never */
	int socket_buffer;		/* size of the socket's buffers in bytes; 0: 4 MB */
	bool no_offload;		/* disable GSO and GRO; see lib/util/udp.h */
	const struct pbft_replica_ops *ops;
	void *arg;
};

struct pbft_replica_stats {
	u64 rx_packets, rx_bytes, tx_packets, tx_bytes;
	/* Datagrams dropped, by reason; drops[PBFT_OK] counts the accepted ones. */
	u64 drops[PBFT_DROP_MAX];
	/* shared/host_counters.h describes these. */
	u64 inner_bad, tx_errors, tx_no_address, hellos, hellos_old;
	u64 polls, rx_calls, tx_calls, rx_joined, tx_joined, tx_apart;
	bool gso, gro;		/* UDP offloads in use */
};

/**
 * pbft_replica_create() - create a replica that listens on its endpoint
 *
 * The replica takes part in agreement at once, but executes only after pbft_replica_bind(). If the
 * journal has records, the replica resumes from them and ignores @cfg->genesis. If durable records
 * are missing, it starts as a replica that has lost its votes.
 *
 * Return: 0, or -errno with an error message in @err; -EKEYREJECTED: the private key is not that
 * of replica @cfg->self.
 */
int pbft_replica_create(struct pbft_replica **out,
			const struct pbft_replica_config *cfg, char *err,
			size_t errlen);
/*
 * Free @r, which may be NULL. Call pbft_replica_down() first, or the next start will treat this
 * shutdown as a crash.
 */
void pbft_replica_destroy(struct pbft_replica *r);
/*
 * Stop taking part in agreement and complete the journal, for a clean shutdown. Return 0, or
 * -errno if the journal could not be written.
 */
int pbft_replica_down(struct pbft_replica *r);

/* Return the replica's socket. Call pbft_replica_poll() when it is readable. */
int pbft_replica_fd(const struct pbft_replica *r);
/* Return a second such descriptor, which signals the end of a journal flush, or -1. */
int pbft_replica_disk_fd(const struct pbft_replica *r);
u64 pbft_replica_deadline(const struct pbft_replica *r);
/*
 * Receive datagrams, run timers and callbacks, and send. Waits at most @wait ns for the first
 * datagram or the deadline; 0 does not block. Return the number of datagrams received, or
 * -errno on a permanent socket error.
 */
int pbft_replica_poll(struct pbft_replica *r, u64 wait);

/*
 * The application calls the core through these wrappers. See the functions of the same names,
 * without "replica_", in core.h.
 */
int pbft_replica_bind(struct pbft_replica *r, const struct pbft_log_head *head);
void pbft_replica_unbind(struct pbft_replica *r);
void pbft_replica_allow_logged(struct pbft_replica *r, u64 space_until);
int pbft_replica_executed(struct pbft_replica *r, u64 seq,
			  const struct pbft_result *results, u32 count);
int pbft_replica_checkpointed(struct pbft_replica *r, u64 seq,
			      const struct pbft_digest *app);
int pbft_replica_state_installed(struct pbft_replica *r, u64 seq,
				 const struct pbft_digest *app);
int pbft_replica_read_done(struct pbft_replica *r, const struct pbft_read *read,
			   const struct pbft_read_answer *ans);

/* Return the maximum size of a datagram between daemons. */
u32 pbft_replica_peer_mtu(const struct pbft_replica *r);
/*
 * Send a datagram, which may be lost, to the daemon of replica @peer. Return 0, -EMSGSIZE, or
 * -EINVAL if there is no such peer.
 */
int pbft_replica_peer_send(struct pbft_replica *r, u32 peer, const void *data,
			   u32 len);

/*
 * Switch to the clients and endpoints of @c, which must have passed pbft_cluster_check_reload().
 * The caller may then free @was, the previous cluster. Return 0, or -errno with nothing changed.
 */
int pbft_replica_set_nodes(struct pbft_replica *r, const struct pbft_cluster *was,
			   const struct pbft_cluster *c);

/* Send to replica @id at @addr from now on. */
void pbft_replica_set_address(struct pbft_replica *r, u32 id, const struct sockaddr_storage *addr);

struct pbft_replica_node {
	u8 generation;		/* the newest key generation that the node has used */
	u64 received;		/* authentic messages received from the node */
	struct pbft_evidence_count evidence;	/* zero for a client */
	const struct sockaddr *addr;
	socklen_t addr_len;	/* 0 if the node's address is unknown */
};

/* Describe node @id in @out. Return false if no other node has this id. */
bool pbft_replica_node(struct pbft_replica *r, u32 id, struct pbft_replica_node *out);
/*
 * pbft_replica_health_query() gets each replica's last health report, like PBFT_CMD_SURVEY. With
 * @ask it also sends a new query to the peers. pbft_replica_usage() sets the application's storage
 * usage in our own report, like PBFT_CMD_USAGE.
 */
void pbft_replica_health_query(struct pbft_replica *r, struct pbft_health_query *s, bool ask);
void pbft_replica_usage(struct pbft_replica *r, const struct pbft_nl_usage *usage);

/* Authenticate what we send under key generation @key_id from now on. */
int pbft_replica_set_key(struct pbft_replica *r, u8 key_id);
/* Wrappers for pbft_force_checkpoint() and pbft_step_down(), which core.h describes. */
void pbft_replica_force_checkpoint(struct pbft_replica *r);
int pbft_replica_step_down(struct pbft_replica *r, bool leaving);

void pbft_replica_status(const struct pbft_replica *r, struct pbft_status *st);
const struct pbft_counters *pbft_replica_counters(const struct pbft_replica *r);
void pbft_replica_stats(const struct pbft_replica *r, struct pbft_replica_stats *st);

/* Conditions outside the core that may keep a replica or its cluster from working. */
struct pbft_replica_warnings {
	u64 outdated;		/* replicas whose last message used an old generation of their keys */
	/* Each replica's newest key generation. 0 means either generation 0 or unknown. */
	u8 generation[PBFT_N_MAX];
};

void pbft_replica_warnings(const struct pbft_replica *r, struct pbft_replica_warnings *out);

struct pbft_replica_journal {
	u32 mode;		/* enum pbft_journal_mode */
	u32 flags;		/* PBFT_JF_* */
	u64 replayed;		/* records replayed when the replica started */
	struct pbft_journal_stats stats;
};

void pbft_replica_journal(const struct pbft_replica *r,
			  struct pbft_replica_journal *out);
/* Return the core, for tests that inspect its state. */
const struct pbft_core *pbft_replica_core(const struct pbft_replica *r);

#endif /* PBFT_REPLICA_REPLICA_H */
