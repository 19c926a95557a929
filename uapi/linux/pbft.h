/* SPDX-License-Identifier: GPL-2.0 WITH Linux-syscall-note */
/*
 * Generic netlink family "pbft": Byzantine fault-tolerant replication.
 *
 * An instance is one replica of one cluster in one network namespace. All commands need
 * CAP_NET_ADMIN in the user namespace of the network namespace; creating an instance and bringing
 * it up need it in the initial one. Secret keys are write-only. Every error carries an extack
 * message. Documentation/netlink/specs/pbft.yaml is the specification.
 *
 * A daemon binds to an instance with PBFT_CMD_BIND and from then on receives, by unicast on the
 * socket that bound, PBFT_CMD_APPLY, PBFT_CMD_SNAPSHOT, PBFT_CMD_DISCARD, PBFT_CMD_FETCH_STATE,
 * PBFT_CMD_UNDO, PBFT_CMD_CONFIRM, PBFT_CMD_READ, PBFT_CMD_PEER_RECV, PBFT_CMD_REVALIDATE,
 * PBFT_CMD_REKEYED and PBFT_CMD_LOG, and ignores commands that it does not know. It answers with
 * PBFT_CMD_EXECUTED, PBFT_CMD_CHECKPOINTED, PBFT_CMD_STATE_INSTALLED and PBFT_CMD_READ_DONE, and
 * may report progress with PBFT_CMD_FETCH_PROGRESS and PBFT_CMD_RECOVERY.
 * The binding ends with the socket, or when the instance goes down; the socket's next receive then
 * reports ENETDOWN.
 */
#ifndef _UAPI_LINUX_PBFT_H
#define _UAPI_LINUX_PBFT_H

#include <linux/ioctl.h>
#include <linux/types.h>

#define PBFT_GENL_NAME		"pbft"
#define PBFT_GENL_VERSION	1
#define PBFT_GENL_MCGRP_EVENTS	"events"

#define PBFT_NAME_MAX		31	/* bytes of an instance's name, without NUL */
#define PBFT_PUBKEY_SIZE	32	/* bytes of a Curve25519 key */
#define PBFT_PAIR_KEY_SIZE	32	/* bytes of a raw MAC key for a pair of nodes */
/* Limits in ns on a PBFT_A_RECOVERY_INTERVAL that is not 0. */
#define PBFT_RECOVERY_MIN	1000000000ULL
#define PBFT_RECOVERY_MAX	(366 * 86400 * 1000000000ULL)

enum pbft_cmd {
	PBFT_CMD_UNSPEC,
	/* Commands of an administrator. */
	PBFT_CMD_SET,		/* create or reconfigure an instance, atomically */
	PBFT_CMD_GET,		/* get one instance, or dump all */
	PBFT_CMD_DEL,
	/* start the replica: PBFT_A_JOURNAL_FD, and PBFT_A_GENESIS in a new cluster */
	PBFT_CMD_UP,
	PBFT_CMD_DOWN,
	PBFT_CMD_SET_KEY,	/* send with keys of generation PBFT_A_KEY_ID from now on */
	/* From the daemon to the kernel. Each comment lists the command's attributes. */
	/*
	 * Attach the sending socket to the instance as its application. PBFT_A_HEAD is the last
	 * batch that the application's state includes. PBFT_A_TENTATIVE is optional.
	 */
	PBFT_CMD_BIND,
	/*
	 * The results of batch PBFT_A_SEQ: one PBFT_A_RESULT for each request, and optionally
	 * PBFT_A_ROOM.
	 */
	PBFT_CMD_EXECUTED,
	PBFT_CMD_CHECKPOINTED,	/* the snapshot at PBFT_A_SEQ has digest PBFT_A_DIGEST */
	/* The daemon has installed the fetched state at PBFT_A_SEQ, with digest PBFT_A_DIGEST. */
	PBFT_CMD_STATE_INSTALLED,
	/*
	 * Send PBFT_A_DATA to the daemon of PBFT_A_PEER_ID, in datagrams of PBFT_A_PEER_MTU bytes.
	 */
	PBFT_CMD_PEER_SEND,
	/* From the kernel to the daemon. */
	/*
	 * Execute a batch, which has one PBFT_A_REQUEST for each request. PBFT_A_HEAD is the log
	 * position after the batch.
	 */
	PBFT_CMD_APPLY,
	PBFT_CMD_SNAPSHOT,	/* snapshot the state after batch PBFT_A_SEQ */
	PBFT_CMD_DISCARD,	/* discard the snapshots before batch PBFT_A_SEQ */
	/*
	 * Fetch the state at log position PBFT_A_HEAD, whose digest is PBFT_A_DIGEST, from the
	 * replicas in PBFT_A_PEERS.
	 */
	PBFT_CMD_FETCH_STATE,
	PBFT_CMD_PEER_RECV,	/* datagram PBFT_A_DATA from the daemon of PBFT_A_PEER_ID */
	/* Multicast to the group "events". */
	/*
	 * Has PBFT_A_EVENT and the instance's status. For PBFT_NL_EV_EVIDENCE, PBFT_A_PEER_ID is
	 * the faulty replica.
	 */
	PBFT_CMD_EVENT,
	/*
	 * Daemon to kernel: the progress of a state transfer, which GET then reports. Has
	 * PBFT_A_SEQ, PBFT_A_FETCH_DONE and PBFT_A_FETCH_TOTAL.
	 */
	PBFT_CMD_FETCH_PROGRESS,
	/*
	 * administration: start a proactive recovery, in which the daemon rotates the keys and
	 * verifies its state
	 */
	PBFT_CMD_RECOVER,
	/* kernel to daemon: start the proactive recovery that PBFT_CMD_RECOVER has requested */
	PBFT_CMD_REVALIDATE,
	/*
	 * daemon to kernel: the progress of a proactive recovery, which GET then reports. Has
	 * PBFT_A_SEQ and PBFT_A_RECOVERY.
	 */
	PBFT_CMD_RECOVERY,
	/* kernel to daemon: answer PBFT_A_REQUEST from the current state, without ordering it */
	PBFT_CMD_READ,
	/*
	 * Daemon to kernel: answers a READ. Has PBFT_A_REQUEST, PBFT_A_SEQ, PBFT_A_SINCE, and
	 * PBFT_A_RESULT if there is a result.
	 */
	PBFT_CMD_READ_DONE,
	/* kernel to daemon: roll back the last batch, PBFT_A_SEQ, which was tentative */
	PBFT_CMD_UNDO,
	/* kernel to daemon: our key generation has changed; GET reports the new one */
	PBFT_CMD_REKEYED,
	/* administration: return each replica's last health report, and ask them for new ones */
	PBFT_CMD_SURVEY,
	/*
	 * Daemon to kernel: its storage usage, in PBFT_A_SEQ and PBFT_A_USAGE. This is optional,
	 * but a daemon that sends it once must repeat it every PBFT_USAGE_INTERVAL.
	 */
	PBFT_CMD_USAGE,
	/* administration: hand over to the next primary; set PBFT_A_LEAVING if DOWN will follow */
	PBFT_CMD_STEP_DOWN,
	/* administration: force a checkpoint, by filling the log with null batches */
	PBFT_CMD_FORCE_CHECKPOINT,
	/*
	 * daemon to kernel: process the results that the daemon of instance PBFT_A_ID has written
	 * to shared memory (PBFT_A_ANSWER_RING)
	 */
	PBFT_CMD_ANSWERS,
	/* kernel to daemon: the last batch, PBFT_A_SEQ, which was tentative, is final */
	PBFT_CMD_CONFIRM,
	/* kernel to daemon: log the line PBFT_A_TEXT with the priority PBFT_A_LEVEL */
	PBFT_CMD_LOG,

	__PBFT_CMD_MAX,
	PBFT_CMD_MAX = __PBFT_CMD_MAX - 1
};

enum pbft_attr {
	PBFT_A_UNSPEC,
	PBFT_A_PAD,
	PBFT_A_NAME,		/* string: the instance, unique in its namespace */
	PBFT_A_ID,		/* u32: the instance's id; the daemon gets it in BIND's reply */

	/* configuration: PBFT_CMD_SET, and reported by GET */
	PBFT_A_CLUSTER,		/* u64: the cluster's id */
	PBFT_A_EPOCH,		/* u32: the membership epoch */
	PBFT_A_FAULTS,		/* u32: f, the number of faults to tolerate */
	PBFT_A_SELF,		/* u32: our replica id */
	PBFT_A_PRIVATE_KEY,	/* 32 bytes: our Curve25519 private key; write-only */
	PBFT_A_PUBLIC_KEY,	/* 32 bytes, GET only: public key of PBFT_A_PRIVATE_KEY */
	PBFT_A_MAC,		/* string: "siphash128" (default), or a crypto API name */
	PBFT_A_MTU,		/* u32: most bytes of UDP payload in a datagram */
	PBFT_A_CHECKPOINT_INTERVAL,	/* u32: batches between two checkpoints (K) */
	PBFT_A_WINDOW,		/* u32: the log window L, in batches */
	PBFT_A_PIPELINE,	/* u32: most batches in flight */
	PBFT_A_BATCH_MAX,	/* u32: most requests in a batch */
	PBFT_A_BATCH_BYTES,	/* u32: most bytes of requests in a batch */
	PBFT_A_INLINE_MAX,	/* u32: largest operation inline in a PRE-PREPARE, in bytes */
	PBFT_A_TIMEOUT,		/* u64 ns: request and view-change timeout before back-off */
	PBFT_A_TIMEOUT_MAX,	/* u64 ns: the longest timeout that back-off can reach */
	PBFT_A_STATUS_INTERVAL,	/* u64 ns: interval between STATUS messages */
	PBFT_A_HEARTBEAT,	/* u64 ns: interval of an idle primary's null batches */
	PBFT_A_CLOCK_SKEW,	/* u64 ns: tolerance for a batch's timestamp; 0: no limit */
	/* If a SET has either of the next two attributes, it replaces the whole list of nodes. */
	PBFT_A_REPLICA,		/* nested, repeated: PBFT_NODE_A_*; ids 0..n-1, each once */
	PBFT_A_CLIENT,		/* nested, repeated: PBFT_NODE_A_* */
	PBFT_A_SERVICE,		/* u32: enum pbft_service_kind */
	PBFT_A_NULL_REPLY,	/* u32: result size in bytes for PBFT_SERVICE_NULL */
	PBFT_A_GENESIS,		/* flag, UP: this cluster has never run before */

	/* status: GET, EVENT */
	PBFT_A_STATE,		/* u32: enum pbft_state */
	PBFT_A_REASON,		/* string: why the replica has stopped */
	PBFT_A_VIEW,		/* u64: the current view */
	PBFT_A_PRIMARY,		/* u32: id of the view's primary */
	PBFT_A_FLAGS,		/* u32: PBFT_F_* */
	PBFT_A_STABLE,		/* u64: the last stable checkpoint */
	PBFT_A_COMMITTED,	/* u64: all batches up to here are committed */
	PBFT_A_HEAD,		/* struct pbft_nl_head: the last executed batch */
	PBFT_A_CHECKPOINT,	/* u64: this replica's latest checkpoint */
	PBFT_A_CHECKPOINT_DIGEST,	/* 32 bytes: state digest at PBFT_A_CHECKPOINT */
	PBFT_A_FETCH_TARGET,	/* u64: the checkpoint that a state transfer is fetching */
	/* u64: a replica that lost its votes may vote again once this checkpoint is stable. */
	PBFT_A_RECOVER_POINT,
	/* u64: the lowest view in which a replica that lost its votes may vote again. */
	PBFT_A_RECOVER_VIEW,
	PBFT_A_PENDING,		/* u32: number of pending client requests */
	PBFT_A_MEMORY,		/* u64: bytes of requests and batches held */
	PBFT_A_COUNTER,		/* nested, repeated: PBFT_COUNTER_A_* */
	PBFT_A_EVENT,		/* u32: enum pbft_nl_event */
	PBFT_A_KEY_ID,		/* u8: generation of our own keys; SET, SET_KEY, and status */

	/* messages to and from the daemon */
	PBFT_A_SEQ,		/* u64: sequence number of a batch */
	PBFT_A_DIGEST,		/* 32 bytes: digest of the application's state */
	PBFT_A_REQUEST,		/* struct pbft_nl_request and the operation; repeated */
	PBFT_A_RESULT,		/* struct pbft_nl_result and the result; repeated */
	PBFT_A_PEERS,		/* u64: bitmap of the replicas to fetch a state from */
	PBFT_A_PEER_ID,		/* u32: id of another replica */
	PBFT_A_DATA,		/* the contents of a datagram between daemons */
	/* u32, BIND's reply and PEER_SEND: most bytes of PBFT_A_DATA in one datagram. */
	PBFT_A_PEER_MTU,

	/* journal */
	PBFT_A_JOURNAL_FD,	/* u32, UP: file descriptor of the journal, opened O_RDWR */
	/* u32, UP: enum pbft_journal_mode; if PBFT_A_JOURNAL_FD is given, the default is sync */
	PBFT_A_JOURNAL_MODE,
	PBFT_A_JOURNAL,		/* nested, GET while up: PBFT_JOURNAL_A_* */

	/* status during a state transfer, if the daemon reports its progress */
	PBFT_A_FETCH_DONE,	/* u64: bytes of the state fetched so far */
	PBFT_A_FETCH_TOTAL,	/* u64: bytes to fetch in all */

	/* proactive recovery */
	PBFT_A_RECOVERY_INTERVAL,	/* u64 ns, configuration: recovery period; 0: never */
	PBFT_A_RECOVERY,	/* nested, status of the last recovery: PBFT_RECOVERY_A_* */

	/* reads */
	/* u32, configuration: 1 enables unordered READs; it must be equal on all nodes */
	PBFT_A_READ_ONLY,
	PBFT_A_SINCE,		/* u64: a READ's result has been the same since this batch */

	/*
	 * Flag. In BIND it says that the daemon can undo a batch. In APPLY it says that the batch
	 * is not committed yet and may have to be undone.
	 */
	PBFT_A_TENTATIVE,

	/* string, status: a setting that must be equal on all replicas but differs on a peer */
	PBFT_A_DIFFERS,

	/* for health queries (PBFT_CMD_SURVEY) and reports of storage usage (PBFT_CMD_USAGE) */
	PBFT_A_SEEN,		/* struct pbft_nl_seen and a REPORT; one for each replica, by id */
	PBFT_A_TIMES,		/* struct pbft_nl_times; one for each of enum pbft_nl_phase */
	PBFT_A_USAGE,		/* struct pbft_nl_usage: the daemon's storage usage */

	/* for LOGGED replies, which tell a client that its request is committed and will execute */
	/*
	 * u32, BIND's reply: the most bytes in a batch. Its presence tells the daemon that the
	 * module supports PBFT_A_ROOM.
	 */
	PBFT_A_BATCH_LIMIT,
	/* u64, EXECUTED: the daemon has storage space for all batches up to this one */
	PBFT_A_ROOM,

	PBFT_A_RING,		/* struct pbft_nl_ring, in BIND: memory shared with the daemon */
	PBFT_A_PASSIVE,		/* flag, SURVEY: do not send a new health query */

	/*
	 * u32, configuration: replicas take turns to send PRE-PREPAREs, each for this many
	 * checkpoint intervals; 0: only the primary sends them.
	 */
	PBFT_A_TURN,
	PBFT_A_CRASH_ONLY,	/* u32, configuration: 1: crash faults only, not Byzantine */
	/*
	 * Array of 64 u32, in the configuration and in SURVEY: each replica's voting weight,
	 * indexed by its id. The value 0 means weight 1.
	 */
	PBFT_A_WEIGHTS,

	/* the kernel's cache of the results of READs */
	/*
	 * u32, BIND's reply: cache size in bytes. Its presence tells the daemon that the module
	 * supports PBFT_A_TOPICS and PBFT_A_CHANGED.
	 */
	PBFT_A_CACHE,
	/*
	 * Array of u16, in READ_DONE: cache invalidation tags, which stand for the parts of the
	 * state that the result depends on.
	 */
	PBFT_A_TOPICS,
	/*
	 * Array of u16, in EXECUTED: tags that stand for the parts of the state that the batch has
	 * changed. Cached results with one of these tags become invalid.
	 */
	PBFT_A_CHANGED,

	PBFT_A_LEAVING,		/* flag, STEP_DOWN: the replica is about to go down */

	/* A module that supports one of the next three attributes supports all three. */
	PBFT_A_JOURNAL_VERSION,	/* u32, BIND: newest journal format that the daemon can read */
	/*
	 * Flag in BIND: the daemon writes its answers to a second shared-memory ring, which lies
	 * right after the ring of PBFT_A_RING.
	 */
	PBFT_A_ANSWER_RING,
	/*
	 * Array of struct pbft_nl_entry, in EXECUTED and READ_DONE: results that the module should
	 * cache before any client reads them.
	 */
	PBFT_A_ENTRIES,

	PBFT_A_ENCRYPT,		/* u32, configuration: 1: datagrams are encrypted */
	PBFT_A_COSTS,		/* flag, BIND's reply: see PBFT_RESULT_COST_SHIFT */
	/*
	 * u64, APPLY: the time that the proposer gave to the batch; 0 for a null batch. Unlike the
	 * agreed time it can fall. In BIND's reply it is 0, and says that APPLY will have it.
	 */
	PBFT_A_PROPOSED_TIME,
	/* flag, BIND with PBFT_A_TENTATIVE: deliver a batch at the vote, before it is prepared */
	PBFT_A_AT_VOTE,
	/*
	 * u32, EXECUTED, after the PBFT_A_RESULT of a client whose role has a share: see
	 * PBFT_REST_SHARE_SHIFT. In BIND's reply it is 0, and says that the module takes it.
	 */
	PBFT_A_REST,
	PBFT_A_LEVEL,		/* u32, LOG: a priority of syslog, from 3 (error) to 6 (info) */
	PBFT_A_TEXT,		/* string, LOG: a line about the replica, without a newline */
	/* u32, UP, and GET while up: the device, such as a VRF, to which the socket is bound */
	PBFT_A_IFINDEX,

	__PBFT_A_MAX,
	PBFT_A_MAX = __PBFT_A_MAX - 1
};

enum pbft_node_attr {
	PBFT_NODE_A_UNSPEC,
	PBFT_NODE_A_ID,		/* u32 */
	PBFT_NODE_A_PUBLIC_KEY,	/* 32 bytes */
	/*
	 * struct sockaddr_in or sockaddr_in6: a replica's address. The instance listens on the
	 * address that is given for its own id.
	 */
	PBFT_NODE_A_ENDPOINT,
	/* raw key for messages to this node, instead of a public key; write-only */
	PBFT_NODE_A_KEY_TX,
	PBFT_NODE_A_KEY_RX,	/* raw key for messages from this node; write-only */
	PBFT_NODE_A_COUNTER,	/* nested, repeated: per-peer counters; GET only */
	PBFT_NODE_A_KEY_ID,	/* u8: generation of the raw keys given, default 0 */

	__PBFT_NODE_A_MAX,
	PBFT_NODE_A_MAX = __PBFT_NODE_A_MAX - 1
};

enum pbft_counter_attr {
	PBFT_COUNTER_A_UNSPEC,
	PBFT_COUNTER_A_PAD,
	PBFT_COUNTER_A_NAME,	/* string */
	PBFT_COUNTER_A_VALUE,	/* u64 */

	__PBFT_COUNTER_A_MAX,
	PBFT_COUNTER_A_MAX = __PBFT_COUNTER_A_MAX - 1
};

enum pbft_journal_attr {
	PBFT_JOURNAL_A_UNSPEC,
	PBFT_JOURNAL_A_PAD,
	/* u32: enum pbft_journal_mode; the only attribute if there is no journal */
	PBFT_JOURNAL_A_MODE,
	PBFT_JOURNAL_A_FLAGS,	/* u32: PBFT_JF_* */
	PBFT_JOURNAL_A_SIZE,	/* u64: capacity of the journal in bytes */
	PBFT_JOURNAL_A_USED,	/* u64: bytes of the journal in use */
	PBFT_JOURNAL_A_RECORDS,	/* u64: records written since the instance came up */
	PBFT_JOURNAL_A_FRAMES,	/* u64: frames (groups of records) written */
	PBFT_JOURNAL_A_SYNCS,	/* u64: flushes to the device */
	PBFT_JOURNAL_A_BYTES,	/* u64: bytes written */
	PBFT_JOURNAL_A_COMPACTIONS,	/* u64: compactions completed */
	PBFT_JOURNAL_A_REPLAYED,	/* u64: records replayed when the instance came up */

	__PBFT_JOURNAL_A_MAX,
	PBFT_JOURNAL_A_MAX = __PBFT_JOURNAL_A_MAX - 1
};

enum pbft_recovery_attr {
	PBFT_RECOVERY_A_UNSPEC,
	PBFT_RECOVERY_A_PAD,
	PBFT_RECOVERY_A_STATE,	/* u32: enum pbft_recovery_state */
	PBFT_RECOVERY_A_SCHEDULED,	/* flag: started by the schedule, not on request */
	/* u64, status only: the checkpoint against which the recovery verifies the state */
	PBFT_RECOVERY_A_SEQ,
	PBFT_RECOVERY_A_TOTAL,	/* u32: pages of the state */
	PBFT_RECOVERY_A_CHECKED,	/* u32: pages of the state checked so far */
	PBFT_RECOVERY_A_DAMAGED,	/* u32: checked pages that were damaged */
	PBFT_RECOVERY_A_REPAIRED,	/* u32: damaged pages that were repaired */
	PBFT_RECOVERY_A_ENDED,	/* u64, status only: when the recovery ended, in ns since 1970 */

	__PBFT_RECOVERY_A_MAX,
	PBFT_RECOVERY_A_MAX = __PBFT_RECOVERY_A_MAX - 1
};

enum pbft_recovery_state {
	PBFT_RECOVERY_NONE,	/* no proactive recovery since the instance was created */
	PBFT_RECOVERY_RUNNING,
	PBFT_RECOVERY_DONE,	/* completed, whether or not damage was found */
	PBFT_RECOVERY_GIVEN_UP,	/* timed out, or the daemon unbound */
};

enum pbft_journal_mode {
	PBFT_JOURNAL_NONE,	/* no journal: any restart loses the replica's votes */
	PBFT_JOURNAL_ASYNC,	/* votes survive a clean shutdown, but a crash may lose them */
	PBFT_JOURNAL_SYNC,	/* the votes survive a crash */
};

#define PBFT_JF_TORN	(1U << 0)	/* the journal ended in an incomplete write */
#define PBFT_JF_DAMAGED	(1U << 1)	/* the journal had lost records, and was reset */
#define PBFT_JF_FAILED	(1U << 2)	/* journal I/O failed, so the instance has stopped */
#define PBFT_JF_OLD	(1U << 3)	/* the journal is outdated: peers saw votes that it lacks */

enum pbft_service_kind {
	PBFT_SERVICE_DAEMON,	/* an application binds by netlink */
	PBFT_SERVICE_NULL,	/* the kernel returns dummy results; for benchmarks */
};

/*
 * pbft_service is the former name of enum pbft_service_kind. <pbft/service.h> uses that name for a
 * struct, which takes precedence in a program that includes both headers.
 */
#if !defined(__KERNEL__) && !defined(PBFT_PUBLIC_SERVICE_H)
#define pbft_service pbft_service_kind
#endif

enum pbft_state {
	PBFT_STATE_DOWN,
	PBFT_STATE_UP,
	PBFT_STATE_STOPPED,	/* the replica stopped itself; PBFT_A_REASON says why */
};

#define PBFT_F_PENDING		(1U << 0)	/* a view change is in progress */
/* The replica lost its votes and may not vote yet. */
#define PBFT_F_MUTE		(1U << 1)
#define PBFT_F_BOUND		(1U << 2)	/* a daemon is bound */
#define PBFT_F_FETCHING		(1U << 3)	/* state transfer under way */
#define PBFT_F_GENESIS		(1U << 4)
/* The replica is asking its peers whether its journal is outdated. */
#define PBFT_F_ASKING		(1U << 5)

enum pbft_nl_event {
	/*
	 * Not sent by the kernel. A listener uses it to label a status that it got by GET, not from
	 * an event.
	 */
	PBFT_NL_EV_SNAPSHOT,
	PBFT_NL_EV_VIEW_CHANGE,
	PBFT_NL_EV_NEW_VIEW,
	PBFT_NL_EV_STABLE,
	PBFT_NL_EV_QUORUM_LOST,
	PBFT_NL_EV_BEHIND,
	PBFT_NL_EV_SYNCED,
	PBFT_NL_EV_RECOVERED,
	PBFT_NL_EV_EVIDENCE,
	PBFT_NL_EV_STOPPED,
	PBFT_NL_EV_CREATED,
	PBFT_NL_EV_DELETED,
	PBFT_NL_EV_UP,
	PBFT_NL_EV_DOWN,
	PBFT_NL_EV_BOUND,
	PBFT_NL_EV_UNBOUND,
	PBFT_NL_EV_RECOVERY_BEGUN,
	PBFT_NL_EV_RECOVERY_ENDED,
	PBFT_NL_EV_FORGOT,
};

/*
 * A position in the log. @chain is the hash chain over batches 1..seq, and is all zero at seq 0.
 * In BIND, seq 0 with chain[0] = 1 says that the application has no state, and must fetch one.
 */
struct pbft_nl_head {
	__u64 seq;
	__u64 time;		/* timestamp of batch @seq, in ns since 1970 */
	__u8 chain[32];
};

struct pbft_nl_request {
	__u32 client;
	__u32 flags;		/* PBFT_RF_* */
	__u64 session;
	__u64 t;
	__u8 op[];
};

/*
 * Flag of a READ that carries no operation. It asks the daemon for the result that it has stored
 * for the request that @client, @session and @t identify. If @session is 0, it asks for the number
 * of the client's stored session, as an le64.
 */
#define PBFT_RF_STORED		(1U << 0)
/*
 * In READ_DONE: the READ continues a stream, such as a watch. If its result must wait for a commit,
 * tentative execution goes on nevertheless. Older modules ignore this flag.
 */
#define PBFT_RF_STREAM		(1U << 1)
/* In READ_DONE: the READ has waited for its role's share. Older modules ignore this flag. */
#define PBFT_RF_RESTED		(1U << 2)

/*
 * If BIND's reply has PBFT_A_COSTS, the bits of a result's status from this one on may hold the
 * microseconds that the request took to execute. The module schedules client keys by them.
 */
#define PBFT_RESULT_COST_SHIFT	8
/*
 * The bits of PBFT_A_REST from this one on are the number of the share, from 1. The lower ones
 * are the microseconds for which the requests of all clients with that share are to wait.
 */
#define PBFT_REST_SHARE_SHIFT	24

struct pbft_nl_result {
	/* 0: success; other reply statuses: Documentation/develop/wire-format.rst */
	__u32 status;
	__u8 data[];
};

#define PBFT_TOPICS_MAX		4	/* max. cache invalidation tags in PBFT_A_TOPICS */
#define PBFT_CHANGED_MAX	1024	/* max. cache invalidation tags in PBFT_A_CHANGED */
#define PBFT_ENTRIES_MAX	49152	/* max. bytes in PBFT_A_ENTRIES */

/*
 * A read operation and its result, which the daemon gives the kernel's cache before any client has
 * asked. Entries follow each other without padding.
 */
struct pbft_nl_entry {
	__u64 since;		/* the result has been the same since this batch */
	__u32 client;		/* a client that is allowed to read this result */
	__u16 op_len;
	__u16 result_len;
	__u16 topic[PBFT_TOPICS_MAX];
	__u8 topics;
	__u8 status;		/* of the result, with PBFT_ENTRY_* flags */
	union {
		__u8 reserved[6];
		struct {
			__u16 stamp_at[2];	/* with PBFT_ENTRY_STAMPED */
			__u16 scope;		/* with PBFT_ENTRY_SCOPED */
		};
	};
	__u8 data[];		/* the operation, then the result */
};

/*
 * The stamp is two words of 8 bytes that many results contain, such as a store's revision. When it
 * changes, the cache updates those results instead of dropping them. A module that does not know
 * these flags ignores the entry.
 */
#define PBFT_STAMP_WORD		8
#define PBFT_ENTRY_STAMP	0x40	/* there is no operation, and the result is the stamp */
#define PBFT_ENTRY_STAMPED	0x80	/* the result has the stamp's words at @stamp_at */

/*
 * The entry and its client belong to @scope. The cache gives a client only the results of its own
 * scope. Everything without this flag is in scope 0. A module that does not know the flag ignores
 * the entry.
 */
#define PBFT_ENTRY_SCOPED	0x20

#define PBFT_RING_MIN	(1U << 12)
#define PBFT_RING_MAX	(1U << 22)
#define PBFT_RING_ALIGN	16U
#define PBFT_RING_MESSAGE_MAX	(1U << 16)

/*
 * An ioctl on /proc/net/pbft, whose argument is the value of PBFT_A_ID. It is a cheaper
 * PBFT_CMD_ANSWERS that does not report errors in the answers.
 */
#define PBFT_IOC_ANSWERS	_IO(0xbf, 0x70)
/* The same, and then sleep up to PBFT_WAIT_MS. Returns 1 if the ring has a message, or else 0. */
#define PBFT_IOC_WAIT		_IO(0xbf, 0x71)
#define PBFT_WAIT_MS		10

/*
 * Shared memory for messages to the daemon: see "The ring" in Documentation/internals/netlink.rst.
 */
struct pbft_nl_ring {
	__u64 address;		/* address of a zeroed, page-aligned struct pbft_ring_memory */
	__u32 size;		/* bytes in messages[]: a power of two, PBFT_RING_MIN to _MAX */
	__u32 bell;		/* eventfd that the kernel signals to wake the daemon */
};

/*
 * A ring of netlink messages in shared memory. Positions count bytes, in steps of PBFT_RING_ALIGN,
 * and wrap at 2^32. In the ring for the daemon's answers, kernel and daemon swap roles.
 */
struct pbft_ring_memory {
	__u32 tail;		/* written by the kernel: the end of the messages */
	__u32 reserved1[31];
	__u32 head;		/* written by the daemon: the end of what it has consumed */
	__u32 reserved2[31];
	__u8 messages[];
};

/*
 * What this replica knows about the messages of one other replica. That replica's last health
 * REPORT follows this struct: see Documentation/develop/wire-format.rst.
 */
struct pbft_nl_seen {
	__u64 age;		/* ns since the REPORT arrived, or all bits set if there is none */
	__u64 delay;		/* ns from our query to the arrival of the REPORT */
	__s64 clock_ahead;	/* ns by which the replica's clock is ahead of ours */
	/* The membership epoch in the last datagram that we dropped from that replica. */
	__u32 epoch;
	/*
	 * Why we last dropped a datagram from the other replica; 0 if we have dropped none since
	 * its last authentic message.
	 */
	__u8 refused;
	__u8 authentic;		/* 0: the REPORT failed authentication, and may be forged */
	__u16 reserved;
};

enum pbft_nl_phase {
	PBFT_PHASE_PREPARE,	/* from a batch's PRE-PREPARE until it is prepared */
	PBFT_PHASE_COMMIT,	/* from the time a batch is prepared until it commits */
	PBFT_PHASE_EXECUTE,	/* from a batch's commit until the application has executed it */
	PBFT_PHASE_FLUSH,	/* one flush of the journal */
	PBFT_PHASES
};

#define PBFT_TIMES_BUCKETS	25

struct pbft_nl_times {
	__u64 sum;		/* sum of all samples, in ns */
	/*
	 * Histogram of the samples. A sample counts in the first bucket i for which it is at most
	 * 2^i microseconds. The last bucket has no limit.
	 */
	__u64 count[PBFT_TIMES_BUCKETS];
};

#define PBFT_USAGE_INTERVAL	1000000000ULL	/* ns between two PBFT_CMD_USAGE */

/* The application's storage usage, in bytes. */
struct pbft_nl_usage {
	__u64 state_bytes;
	__u64 state_limit;	/* limit on @state_bytes; 0: the application has no state */
	__u64 disk_free;
};

#endif /* _UAPI_LINUX_PBFT_H */
