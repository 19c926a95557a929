/* SPDX-License-Identifier: GPL-2.0 */
/* Internal structures of the userspace replica. */
#ifndef PBFT_REPLICA_REPLICA_PRIV_H
#define PBFT_REPLICA_REPLICA_PRIV_H

#include "core/base/frag_pool.h"
#include "core/journal/writer.h"
#include "core/protocol/hello.h"
#include "lib/util/clock.h"
#include "lib/crypto/link.h"
#include "lib/journal/file.h"
#include "lib/util/udp.h"
#include "lib/util/worker.h"
#include "shared/replay.h"
#include "replica.h"

#define RX_BATCH	64	/* max. packets in one recvmmsg() */
#define TX_BATCH	256	/* max. datagrams in one sendmmsg() */
#define TX_ARENA	(256 * 1024)	/* buffer for the MACs and fragments of one sendmmsg() */

struct rep_key {
	struct pbft_mac_key key;
	u8 id;
};

/* Another node: a replica or a client. */
struct rep_peer {
	u32 id;
	const u8 *public_key;
	/*
	 * The shared secret @shared is valid. It is derived on first use, because X25519 is slow.
	 */
	bool have_shared;
	bool bad_key;		/* @shared cannot be derived: the public key is invalid */
	u8 shared[32];
	struct rep_key tx;
	struct rep_key rx[2];	/* receive keys: the current and the previous generation */
	u64 rx_old_until;
	struct pbft_link *link;	/* encryption state, if enabled; set up with @shared */
	u64 received;		/* authentic messages received from this node */
	/* When we last dropped a message of this node because it used an old key generation. */
	u64 outdated;
	u64 old_checked_at;		/* when we last verified a message under an old key */
	/* From the cluster file, or from a client's HELLO. Its remote_len is 0 if it is unknown. */
	struct pbft_udp_path path;
	struct pbft_hello_state last_hello;	/* a client's newest HELLO, which set @path */
	struct pbft_reasm *reasm;	/* a replica's; allocated with its first fragment */
	/*
	 * This peer is a sub-client, one of several processes that share a registered client's key
	 * (core/base/subclient.h). It uses only @path and @last_hello; the keys
	 * are those of the registered client.
	 */
	bool is_sub;
	struct rep_peer **subs;	/* a client's sub-clients by index; allocated on first use */
};

struct rep_tx {
	struct pbft_udp_tx udp;
	u32 arena_used;
	u32 bursts;		/* counts the messages that were sent in fragments */
	bool urgent;		/* the last message was a vote that waits for no other */
	u64 gather_until;	/* for pbft_vote_gathers() */
	struct pbft_buf *held[TX_BATCH];	/* buffers that queued datagrams point into */
	u8 *arena;
	u8 *whole;		/* buffer for a message that is being fragmented */
	struct pbft_digest hash_key;	/* for pbft_crypt_hash() */
};

struct rep_disk {
	u32 mode;		/* enum pbft_journal_mode; 0: there is no journal */
	struct pbft_journal_file file;
	bool old;		/* our journal lacks votes that peers have received from us */
	struct pbft_durable durable;
	struct pbft_worker *worker;	/* syncs the journal; NULL: the event loop always does */
	bool syncing;		/* until it is collected, @worker owns durable.journal */
	u64 sync_time;		/* how long recent syncs took; set by whoever syncs */
	u64 read_at;		/* when the application was last given a client's READ */
	/* The journal's statistics when @worker began, because it may change them. */
	struct pbft_replica_journal before;
};

struct pbft_replica {
	struct pbft_core *core;
	struct pbft_wire_id wire;
	u32 self;
	u32 msg_max;		/* bytes of the longest message that needs no fragments */
	bool encrypt;
	struct pbft_replay *replay;	/* replay filter; only with encryption */
	u64 noticed_at;		/* when we last told a client that its Encrypt setting differs */
	enum pbft_mac_kind mac;
	u8 private_key[32], public_key[32];
	u8 key_id;		/* key generation for the messages that we send */
	struct pbft_vote_marks vote_marks;
	const struct pbft_replica_ops *ops;
	void *arg;
	int fd;
	u64 busy_poll;
	bool offload;		/* use GSO and GRO */
	u64 now;		/* time of this event-loop iteration */
	/* When to call pbft_tick() next: the earliest deadline since the last call; 0: none. */
	u64 tick_at;
	u64 memory_at, memory_peak;	/* when the core's memory was last read, and its peak */
	u64 wall_at;		/* when the wall clock was last read */
	struct pbft_monitor *monitor;
	/* A live replica sends us a message at least once in this many ns. */
	u64 live_timeout;
	/* Inside pbft_replica_poll(), where datagrams are queued until the iteration ends. */
	bool in_poll;
	bool draining;
	/*
	 * Since the last batch was applied, we have queued a LOGGED reply, which tells a client
	 * that its request is committed.
	 */
	bool sent_logged;
	bool applied;		/* a batch was applied since the last ops->flush() */
	struct rep_peer replicas[PBFT_N_MAX];
	u32 n_clients;
	struct rep_peer *clients;
	u32 map_mask;
	/* A hash table that maps a client's id to its index in @clients, plus 1. */
	u32 *map;
	struct pbft_frag_pool frags;	/* the clients' partial messages */
	struct pbft_replica_stats stats;
	struct rep_disk disk;
	struct pbft_udp_rx rx;
	struct rep_tx tx;
};

/* peers.c */
int rep_peers_init(struct pbft_replica *r, const struct pbft_cluster *c);
void rep_peers_free(struct pbft_replica *r);
/* Return the node with this id, or NULL if it is unknown or is this replica. */
struct rep_peer *rep_peer(struct pbft_replica *r, u32 id);
/* Return the node whose keys @id uses: itself or, for a sub-client, its registered client. */
struct rep_peer *rep_peer_of_sender(struct pbft_replica *r, u32 id);
/*
 * Return the peer struct of sender @id, which holds its address and its last HELLO. That is @p
 * itself, or one of the sub-clients that share @p's keys. Return NULL if there is no such
 * sub-client. Set @create only after a message from @id has been authenticated.
 */
struct rep_peer *rep_sub(struct rep_peer *p, u32 id, bool create);
/* Return the key for messages to @p, or NULL if its public key is invalid. */
const struct pbft_mac_key *rep_tx_key(struct pbft_replica *r, struct rep_peer *p);
/* Verify @mac for a message of @len bytes from @p under key generation @key_id. Set @hash. */
enum pbft_drop rep_authentic(struct pbft_replica *r, struct rep_peer *p, u8 key_id,
			     const void *data, u32 len, const u8 *mac,
			     struct pbft_request_hash *hash);
/* Return the encryption state for @p, or NULL if its public key is invalid or memory is short. */
struct pbft_link *rep_link(struct pbft_replica *r, struct rep_peer *p);
/*
 * Decrypt a datagram from @p in place. If it is authentic and uses a newer key generation, accept
 * that generation from now on.
 */
enum pbft_drop rep_decrypt(struct pbft_replica *r, struct rep_peer *p, void *data,
			   const struct pbft_crypt_head *h);

/* send.c */
int rep_tx_init(struct pbft_replica *r);
void rep_tx_free(struct pbft_replica *r);
/* Queue the datagrams for the core's PBFT_OUT_SEND output @out. The caller keeps its references. */
void rep_send(struct pbft_replica *r, const struct pbft_out *out);
/* Send a message with a single MAC to one node. */
void rep_send_to(struct pbft_replica *r, struct rep_peer *p, struct pbft_buf *msg);
/*
 * Send one datagram at once, to an address that may differ from @p's. A failure does not affect
 * other datagrams.
 */
void rep_send_direct(struct pbft_replica *r, struct rep_peer *p, const struct pbft_udp_path *path,
		     void *msg, u32 len);
void rep_flush(struct pbft_replica *r);

/* health.c */
int rep_health_init(struct pbft_replica *r, const struct pbft_cluster *c);
void rep_health_set_nodes(struct pbft_replica *r, const struct pbft_cluster *c);
void rep_health_recv(struct pbft_replica *r, struct rep_peer *from, const struct pbft_report *m,
		     const struct pbft_udp_path *path);
/* Report a dropped datagram to the health monitor. Its header @h is not authenticated. */
void rep_health_refused(struct pbft_replica *r, const struct pbft_hdr *h, u32 len,
			enum pbft_drop drop);

/* receive.c */
/*
 * Receive and process one batch of datagrams. Return their number, or -errno. *@more is set if more
 * may be waiting.
 */
int rep_receive(struct pbft_replica *r, bool *more);

/* journal.c; on failure these functions set *@why to an error message */
int rep_disk_open(struct pbft_replica *r, const struct pbft_replica_config *cfg,
		  const char **why);
/*
 * Replay the journal. Return 1 if the core has resumed from it, 0 if the journal is empty or was
 * reset, or -errno.
 */
int rep_disk_replay(struct pbft_replica *r, const char **why);
/* Prepare the journal for the core's outputs. */
int rep_disk_start(struct pbft_replica *r, const char **why);
void rep_disk_close(struct pbft_replica *r);
/* Write the pending records, and release the outputs that waited for them. */
void rep_disk_commit(struct pbft_replica *r);
/* Like rep_disk_commit(), but do not wait for a slow disk. A later call continues the work. */
void rep_disk_advance(struct pbft_replica *r);
/* Let a thread wait for a slow disk from now on. If none can be started, the event loop waits. */
void rep_disk_add_worker(struct pbft_replica *r);
/*
 * The application has detached from the replica, so discard the core's outputs that are still
 * queued for the application.
 */
void rep_disk_unbind(struct pbft_replica *r);

/*
 * May we pass the core a message or run its timers? False while too many journal records wait; the
 * caller must then call rep_disk_commit() first.
 */
static inline bool rep_disk_ready(const struct pbft_replica *r)
{
	return !r->disk.mode || pbft_durable_ready(&r->disk.durable);
}

static inline bool rep_disk_is_busy(const struct pbft_replica *r)
{
	return r->disk.syncing && !pbft_worker_has_finished(r->disk.worker);
}

/*
 * Queue the core's output @out if it must wait for the journal. Return true if it was queued or
 * dropped, which takes over its references, and false if the caller must carry it out now.
 */
static inline bool rep_disk_enqueue(struct pbft_replica *r, struct pbft_out *out)
{
	return r->disk.mode && pbft_durable_enqueue(&r->disk.durable, r->core, out);
}

/* Dequeue the next output whose journal records are durable. Return false if there is none. */
static inline bool rep_disk_next(struct pbft_replica *r, struct pbft_out *out)
{
	return r->disk.mode && pbft_durable_next(&r->disk.durable, out);
}

/* output.c: carry out the core's outputs until there are none. */
void rep_drain(struct pbft_replica *r);
/*
 * Have the application commit the executed batches to its storage. Repeat while that causes more
 * batches to be executed.
 */
void rep_finish(struct pbft_replica *r);
/*
 * Call this after every call into the core, to carry out its outputs. Outside of
 * pbft_replica_poll() it also writes the journal and sends the queued datagrams.
 */
void rep_leave(struct pbft_replica *r);

/* loop.c */
/*
 * Tell the core the wall clock, from which it takes the timestamps of batches. Repeat that every
 * second, because the clock may be stepped while the replica runs.
 */
void rep_update_wall_offset(struct pbft_replica *r);

#endif /* PBFT_REPLICA_REPLICA_PRIV_H */
