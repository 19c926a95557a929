/* SPDX-License-Identifier: GPL-2.0 */
/*
 * REPORT: a replica's own account of its health. It is for operators and has no effect on the
 * protocol. The health monitor (health/monitor.h) exchanges REPORTs outside of the protocol, so a
 * replica answers even without a daemon, and after its core has stopped.
 */
#ifndef PBFT_CORE_BASE_REPORT_H
#define PBFT_CORE_BASE_REPORT_H

#include "wire.h"

enum pbft_report_kind {
	PBFT_REPORT_QUERY = 1,	/* requests a report, and makes the receiver query its peers too */
	PBFT_REPORT_ASK,	/* requests a report; the receiver does not query its peers */
	PBFT_REPORT_ANSWER,	/* the requested report; its seq echoes that of the request */
	/*
	 * A report padded to the full MTU. It precedes each query, to test whether the network
	 * delivers large datagrams.
	 */
	PBFT_REPORT_LARGE,
};

#define PBFT_RPF_VOTES		0x001
#define PBFT_RPF_PENDING	0x002	/* a view change is in progress */
#define PBFT_RPF_ASKING		0x004
#define PBFT_RPF_STOPPED	0x008
#define PBFT_RPF_BOUND		0x010	/* an application is bound to the replica */
#define PBFT_RPF_FETCHING	0x020
#define PBFT_RPF_REPAIRING	0x040	/* a state transfer replaces the replica's damaged state */
#define PBFT_RPF_DURABLE	0x080	/* the replica's journal is synchronous (mode sync) */
#define PBFT_RPF_KERNEL		0x100
#define PBFT_RPF_CRASH_ONLY	0x200
/*
 * The checksum pbft_report.replica_keys also covers the voting weights: see pbft_weight_checksum().
 */
#define PBFT_RPF_WEIGHTED	0x400
#define PBFT_RPF_OPEN		0x800	/* the cluster file enables OpenClients */
/* The other four bits are Turn: see PBFT_RPF_TURN. */

/*
 * The @client_drop of an answer to a client whose request waits for its role's share. @client is
 * then 0, so that older releases ignore it.
 */
#define PBFT_REPORT_HELD_BACK	0xff

/* Indexes of the cluster file's settings that a health REPORT carries. */
enum pbft_setting {
	PBFT_SET_REPLICAS,
	PBFT_SET_CLIENTS,
	PBFT_SET_FAULTS,
	PBFT_SET_MTU,
	PBFT_SET_CHECKPOINT_INTERVAL,
	PBFT_SET_WINDOW,
	PBFT_SET_READ_ONLY,
	PBFT_SET_PIPELINE,
	PBFT_SET_BATCH_MAX,
	PBFT_SET_BATCH_BYTES,
	PBFT_SET_INLINE_MAX,
	PBFT_SET_TIMEOUT,
	PBFT_SET_TIMEOUT_MAX,
	PBFT_SET_STATUS_INTERVAL,
	PBFT_SET_HEARTBEAT,
	PBFT_SET_CLOCK_SKEW,
	PBFT_SET_RECOVERY,
	PBFT_SETTINGS,
	PBFT_SET_NONE = PBFT_SETTINGS	/* a setting that the REPORT does not carry */
};

/* The last slow proposer that the sender has helped to replace: see struct pbft_replacement. */
struct pbft_report_replaced {
	u8 zero[3];		/* older releases read an empty text here */
	u8 cause;		/* enum pbft_slowness; 0: there has been none */
	__le32 replica;
	__le64 age, took, allowance;
} __packed;

/*
 * Times are nanoseconds. Strings are padded with NUL but need not be terminated. More bytes may
 * follow the struct.
 */
struct pbft_report {
	struct pbft_hdr hdr;
	u8 kind;		/* enum pbft_report_kind */
	u8 client_drop;		/* enum pbft_drop: why @client was rejected */
	__le16 flags;		/* PBFT_RPF_* */
	__le32 client;		/* id of a client whose message was recently dropped; 0: none */
	__le64 clock;		/* the sender's wall clock, since 1970 */
	__le64 since;		/* time since the sender last started or stopped voting */
	__le64 since_commit;		/* time since the last commit */
	__le64 waits;		/* how long the sender has been waiting for its application */
	__le64 flush;		/* median duration of the last three journal flushes */
	__le64 flushing;	/* how long the current journal flush has been running */
	__le64 h, committed, executed;
	/* The sender's storage usage. If state_limit is 0, all three values are unknown. */
	__le64 state_bytes, state_limit, disk_free;
	/* Sets of replicas, with one bit for each id. */
	__le64 unanswered;	/* peers that do not answer the sender's health queries */
	__le64 refused;		/* peers whose messages the sender rejects */
	/*
	 * Peers whose small datagrams reach the sender, but whose datagrams of full MTU size are
	 * lost.
	 */
	__le64 small_only;
	__le64 older;		/* peers whose release is too old to send REPORTs */
	__le64 faulty;		/* peers that have equivocated recently */
	/*
	 * Checksums of public keys, from pbft_key_checksum(). They are 0 if the MAC keys are
	 * configured directly instead of being derived from key pairs.
	 */
	__le64 own_key, replica_keys, client_keys;
	__le64 setting[PBFT_SETTINGS];
	char release[16];
	char mac[32];
	union {
		char reason[160];	/* with PBFT_RPF_STOPPED: why the sender has stopped */
		struct pbft_report_replaced replaced;	/* otherwise */
	};
	/* For each peer, the ms since its last message arrived, or since startup if none has. */
	__le32 heard[PBFT_N_MAX];
} __packed __aligned(8);

/*
 * A checksum of a node's key. It detects misconfiguration, not forgery. The checksums of several
 * nodes are combined by addition.
 */
static inline u64 pbft_key_checksum(u32 id, const u8 *public_key)
{
	__le64 word[4];

	memcpy(word, public_key, sizeof(word));
	return le64_to_cpu(word[0] ^ word[1] ^ word[2] ^ word[3]) * (2ULL * id + 1);
}

/* Like pbft_key_checksum(), but a checksum of a replica's weight. It is 0 for the weight 1. */
static inline u64 pbft_weight_checksum(u32 id, u32 weight)
{
	u64 place = (id + 1ULL) * 0x9e3779b97f4a7c15ULL;

	return (weight - 1ULL) * (place ^ place >> 29);
}

#endif /* PBFT_CORE_BASE_REPORT_H */
