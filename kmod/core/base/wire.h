/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The wire format: every message, byte for byte. All integers are little endian.
 *
 * A message consists of header, body and authentication. The header's length counts header and
 * body. Depending on the type, they are followed by nothing, one MAC, or an authenticator of n
 * MACs. A MAC covers every byte of header and body. The header's sender is always the node that
 * sent the datagram: a relayed message travels inside a RELAY, PRE-PREPARE or BATCH with its own
 * header and authenticator.
 *
 * Documentation/develop/wire-format.rst describes the same format.
 */
#ifndef PBFT_CORE_BASE_WIRE_H
#define PBFT_CORE_BASE_WIRE_H

#include "types.h"
#include "hash.h"

#define PBFT_MAGIC	0x54464250u	/* "PBFT" */
#define PBFT_WIRE_VERSION	2
/* The header's version field in an encrypted datagram: see shared/crypt.h. */
#define PBFT_WIRE_ENCRYPTED	(0x80 | PBFT_WIRE_VERSION)

enum pbft_type {
	PBFT_REQUEST = 1,	/* client -> replica, with a MAC for each replica */
	PBFT_REPLY,		/* replica -> client */
	PBFT_PRE_PREPARE,
	PBFT_PREPARE,
	PBFT_COMMIT,
	PBFT_CHECKPOINT,
	PBFT_VIEW_CHANGE,	/* carries a MAC for each replica, so it can be relayed */
	PBFT_VIEW_CHANGE_ACK,
	PBFT_NEW_VIEW,		/* carries a MAC for each replica, so it can be relayed */
	PBFT_STATUS,
	PBFT_COMMITTED,		/* digests of batches that the sender has committed */
	PBFT_FETCH,		/* requests the batch with a given digest */
	PBFT_BATCH,		/* answers a FETCH: a batch with all its requests inline */
	PBFT_RELAY,		/* forwards another node's message with its authenticator */
	PBFT_QUERY_STABLE,
	PBFT_REPLY_STABLE,
	PBFT_REJOIN,		/* a replica that lost its votes asks peers to advance the log */
	PBFT_NACK,		/* names clients whose MACs are invalid at the sender */
	/* A replica tells its peers that it has verified the MAC of a client's request. */
	PBFT_ENDORSE,
	PBFT_FRAGMENT,		/* a piece of a message above the MTU */
	PBFT_PEER_DATA,		/* daemon to daemon; the core never sees it */
	PBFT_HELLO,		/* client -> replica: announces the client's address */
	PBFT_HELLO_ACK,
	PBFT_READ,		/* client -> replica: a read that is not ordered */
	PBFT_READ_REPLY,
	/*
	 * Echoes to a peer the highest journal record count that we have seen from it, so that the
	 * peer can detect a rollback of its own journal: see rollback_check.c.
	 */
	PBFT_HEARD,
	PBFT_PREPARE_EARLY,	/* a PREPARE sent before its journal record is durable */
	PBFT_REPORT,		/* replica health, for operators: report.h */
	PBFT_PING,		/* measures a round trip, and may accuse the proposer */
	PBFT_TYPE_MAX = PBFT_PING,
};

/* The kind of authentication that follows a message's body. */
enum pbft_auth {
	PBFT_AUTH_NONE,		/* the buffer is already complete, so the host appends nothing */
	PBFT_AUTH_MAC,		/* a single MAC, which differs for each destination */
	PBFT_AUTH_VECTOR,	/* an authenticator: one MAC for each of the n replicas */
};

struct pbft_hdr {
	__le32 magic;
	u8 version;
	u8 type;
	u8 key_id;		/* generation of the sender's keys; set by the host */
	u8 flags;		/* 0 */
	__le32 length;		/* header and body */
	__le32 sender;
	__le64 cluster;
	__le32 epoch;
	__le32 reserved;	/* 0 */
	__le64 view;
	__le64 seq;
} __packed __aligned(8);

/*
 * REQUEST: view = 0, seq = t (the operation's number in its session), sender = client. A READ is
 * the same, except that seq is the number of the read, which is independent of t.
 */
struct pbft_request {
	struct pbft_hdr hdr;
	__le64 session;
	/* PBFT_REQUEST_*, or 0 in a READ; the request's digest does not cover this field. */
	u8 flags;
	/*
	 * The replica that is to send the full result. The request's digest does not cover this
	 * field.
	 */
	u8 replier;
	__le16 reserved;
	__le32 op_len;
	u8 op[];
} __packed __aligned(8);

#define PBFT_REPLIER_ALL	0xff
/*
 * Flag of a REQUEST: the client needs no result, only a LOGGED reply, which says that the request
 * is committed. Replicas ignore all other flags.
 */
#define PBFT_REQUEST_LOGGED	0x02

/*
 * REPLY. The header holds the replier's view and the sequence number of the request's batch. In a
 * READ-REPLY, seq is the last batch in the replier's state, and t is the number of the read.
 */
struct pbft_reply {
	struct pbft_hdr hdr;
	__le32 client;
	u8 status;		/* enum pbft_reply_status */
	u8 flags;		/* PBFT_REPLY_* */
	/*
	 * In a READ-REPLY, the number of batches before hdr.seq during which the read's result has
	 * not changed. It is 0 in a REPLY.
	 */
	__le16 same;
	__le64 session;
	__le64 t;
	struct pbft_digest result_digest;	/* pbft_result_digest() */
	__le32 result_len;	/* bytes in @result: full_len, or 0 if only the digest is sent */
	__le32 full_len;	/* bytes of the whole result, even if only its digest is sent */
	u8 result[];
} __packed __aligned(8);

#define PBFT_REPLY_TENTATIVE	0x01
#define PBFT_READ_REPLY_RESTED	0x01	/* see struct pbft_read_answer */
#define PBFT_REPLY_DIGEST_ONLY	0x02	/* pace.h describes the remaining bits */
/* Every replica sends a result of up to this many bytes in full, not only its digest. */
#define PBFT_REPLY_INLINE	64

enum pbft_reply_status {
	PBFT_ST_OK = 0,		/* executed; the result is the application's */
	/* Not executed: too old for the reply cache, or of an old session. */
	PBFT_ST_STALE = 1,
	/* Not executed, because earlier operations are missing. The client must send it again. */
	PBFT_ST_OUT_OF_ORDER = 2,
	PBFT_ST_APP_ERROR = 3,	/* executed; the application refused the operation */
	PBFT_ST_ORDER = 4,	/* READ-REPLY only: resubmit as an ordered request */
	/*
	 * Only in a REPLY: the request is committed and will execute. The result is the sequence
	 * number of its batch, as __le64.
	 */
	PBFT_ST_LOGGED = 5,
};

/* Does this reply status say that the operation was executed, even if it returned an error? */
static inline bool pbft_status_executed(u8 status)
{
	return status == PBFT_ST_OK || status == PBFT_ST_APP_ERROR;
}

/* PRE-PREPARE, and BATCH, which has the same layout but does not use the header's view. */
struct pbft_pre_prepare {
	struct pbft_hdr hdr;
	struct pbft_digest digest;	/* pbft_batch_digest(), or the null digest */
	__le64 time;		/* the timestamp that the proposer gives the batch, ns since 1970 */
	__le32 count;
	__le32 reserved;
	u8 entries[];		/* struct pbft_entry, each padded to 8 bytes */
} __packed __aligned(8);

struct pbft_entry {
	/*
	 * The length of @request, including its authenticator. It is 0 if the request is sent
	 * separately, and @digest then identifies the request.
	 */
	__le32 len;
	__le32 client;
	__le64 session;
	__le64 t;
	/* Digest of the request. The receiver recomputes it if the request is inline. */
	struct pbft_digest digest;
	u8 request[];
} __packed __aligned(8);

/* PREPARE and COMMIT. The header holds the view and the sequence number. */
struct pbft_vote {
	struct pbft_hdr hdr;
	struct pbft_digest digest;
} __packed __aligned(8);

/*
 * A hash of the client MACs in a batch: see pbft_copy_next(). Two copies of a batch can have the
 * same digest but different MACs, which may be valid at different replicas.
 */
struct pbft_copy {
	u8 b[16];
};

/*
 * PREPARE-EARLY: a PREPARE that is sent before its journal record is durable. The header holds the
 * view and the sequence number.
 */
struct pbft_early_vote {
	struct pbft_hdr hdr;
	struct pbft_digest digest;
	struct pbft_copy copy;
} __packed __aligned(8);

/* CHECKPOINT. The header's seq is the sequence number of the checkpoint. */
struct pbft_checkpoint {
	struct pbft_hdr hdr;
	/* pbft_checkpoint_digest() of seq and the next three fields */
	struct pbft_digest digest;
	/* Digest of the application's state, including the client sessions. */
	struct pbft_digest app;
	struct pbft_digest chain;	/* hash chain over batches 1..seq */
	/* The timestamp that all replicas have agreed on, as of batch seq. */
	__le64 time;
	__le32 flags;		/* PBFT_CK_STABLE: the checkpoint is stable at the sender */
	__le32 reserved;
} __packed __aligned(8);

#define PBFT_CK_STABLE	0x01

struct pbft_vc_c {		/* an entry of C: a checkpoint that the sender holds */
	__le64 seq;
	struct pbft_digest digest;
} __packed __aligned(8);

/* An entry of P (prepared) or Q (pre-prepared), with the latest view in which that happened. */
struct pbft_vc_pq {
	__le64 seq;
	__le64 view;
	struct pbft_digest digest;
} __packed __aligned(8);

/*
 * An entry of a VIEW-CHANGE. It says that the sender may have lost, in a crash, its votes in @view
 * from sequence number @from on. None of those sequence numbers had committed in an earlier view.
 */
struct pbft_vc_lost {
	__le64 from;
	__le64 view;
} __packed __aligned(8);

#define PBFT_LOST_MAX	4

/*
 * VIEW-CHANGE. The header's view is the new view. The message has four lists: C (checkpoints) and P
 * (prepared batches), both sorted by seq; Q (pre-prepared batches), sorted by seq and then by
 * descending view; and LOST (struct pbft_vc_lost), sorted by both of its fields.
 */
struct pbft_view_change {
	struct pbft_hdr hdr;
	__le64 h;
	__le32 c_count;
	__le32 p_count;
	__le32 q_count;
	__le32 lost_count;
	/* Checkpoints C[], prepared P[], pre-prepared Q[], lost votes LOST[]. */
	u8 body[];
} __packed __aligned(8);

/* VIEW-CHANGE-ACK. The header's view is that of the acknowledged VIEW-CHANGE. */
struct pbft_vc_ack {
	struct pbft_hdr hdr;
	__le32 origin;		/* the sender of the acknowledged VIEW-CHANGE */
	__le32 reserved;
	/* Digest of the acknowledged VIEW-CHANGE: pbft_vc_digest(). */
	struct pbft_digest digest;
} __packed __aligned(8);

struct pbft_nv_v {
	__le32 origin;
	__le32 reserved;
	struct pbft_digest digest;
} __packed __aligned(8);

/*
 * NEW-VIEW. The view starts from checkpoint @base. V names the VIEW-CHANGEs that were used, sorted
 * by sender, and X[i] is the digest of the batch at sequence number base + 1 + i.
 */
struct pbft_new_view {
	struct pbft_hdr hdr;
	__le64 base;
	struct pbft_digest base_digest;
	__le32 v_count;
	__le32 x_count;
	u8 body[];		/* struct pbft_nv_v V[], struct pbft_digest X[] */
} __packed __aligned(8);

/*
 * STATUS. The header holds the sender's view. Its seq says that the sender has committed all
 * batches up to that sequence number.
 */
struct pbft_status_msg {
	struct pbft_hdr hdr;
	__le64 h;		/* the sender's low water mark */
	/* The sender's wall clock in ns since 1970. Receivers use it to detect replays. */
	__le64 nonce;
	__le64 records;		/* number of the sender's journal records; 0: not reported */
	/* During a view change, the replicas whose VIEW-CHANGE the sender has received. */
	__le64 vc_have;
	/*
	 * During a view change, the replicas whose VIEW-CHANGE the sender still has to verify
	 * before it can accept the NEW-VIEW. For each of them, the sender lacks either the
	 * VIEW-CHANGE itself or enough VIEW-CHANGE-ACKs.
	 */
	__le64 vc_need;
	__le32 flags;		/* PBFT_STF_* */
	__le32 bits;		/* how many sequence numbers @map describes, from seq + 1 */
	/*
	 * A PBFT_STB_* value of two bits for each sequence number, low bits first, padded to 8
	 * bytes.
	 */
	u8 map[];
} __packed __aligned(8);

#define PBFT_STATUS_BITS_MAX	8192	/* max. sequence numbers that one STATUS describes */

#define PBFT_STF_PENDING	0x01	/* the sender is waiting for a NEW-VIEW */
#define PBFT_STF_HAVE_NEW_VIEW	0x02
#define PBFT_STF_MUTE		0x04	/* the sender may not vote: see pbft_may_vote() */
/* The sender supports PREPARE-EARLY, a PREPARE sent before its journal record is durable. */
#define PBFT_STF_EARLY		0x08
/* The sender has proof that the checkpoint at its low water mark is stable. */
#define PBFT_STF_PROVEN		0x40000000
#define PBFT_STF_LEAVING	0x80000000	/* the sender is about to stop: see handover.c */
/*
 * A STATUS also carries, in its flags, the settings that must be equal on all replicas (see
 * config_check.c). These are the bit positions of those settings. Older releases leave the bits 0.
 */
#define PBFT_STF_K		8
#define PBFT_STF_WINDOWS	18
#define PBFT_STF_FAULTS		24
#define PBFT_STF_READ_ONLY	29
#define PBFT_STB_NONE		0	/* no PRE-PREPARE accepted in this view */
#define PBFT_STB_PRE_PREPARED	1
#define PBFT_STB_PREPARED	2
#define PBFT_STB_COMMITTED	3

/* COMMITTED: the digests of the batches committed at the header's seq, seq + 1, and so on. */
struct pbft_committed {
	struct pbft_hdr hdr;
	__le32 count;
	__le32 reserved;
	struct pbft_digest digests[];
} __packed __aligned(8);

#define PBFT_COMMITTED_MAX	32

/* FETCH. The header's seq is the sequence number of the requested batch. */
struct pbft_fetch {
	struct pbft_hdr hdr;
	struct pbft_digest digest;
} __packed __aligned(8);

struct pbft_relay {
	struct pbft_hdr hdr;
	u8 inner[];		/* a REQUEST, VIEW-CHANGE or NEW-VIEW with its authenticator */
} __packed __aligned(8);

/* QUERY-STABLE. The header's seq selects the query: one of PBFT_QUERY_*. */
struct pbft_query_stable {
	struct pbft_hdr hdr;
	__le64 nonce;
} __packed __aligned(8);

/* The sender has lost its votes and asks for peers' checkpoints. They answer with REPLY-STABLE. */
#define PBFT_QUERY_ESTIMATE	0
/* The sender asks whether its journal is outdated. Peers answer with a HEARD message. */
#define PBFT_QUERY_HEARD	1

/*
 * REPLY-STABLE answers the QUERY-STABLE of a replica that has lost its votes. The header holds the
 * replier's view and, as seq, its last checkpoint.
 */
struct pbft_reply_stable {
	struct pbft_hdr hdr;
	__le64 nonce;
	__le64 prepared;	/* highest sequence number that the replier has prepared */
} __packed __aligned(8);

/*
 * HEARD tells a replica the highest view (in the header) and journal record count that the sender
 * has seen in that replica's STATUS messages, so that it can detect a rollback of its journal. Both
 * are 0 if the sender has seen none.
 */
struct pbft_heard {
	struct pbft_hdr hdr;
	__le64 nonce;		/* echoes the QUERY-STABLE's nonce; 0: not in answer to a query */
	__le64 records;
} __packed __aligned(8);

/*
 * REJOIN, from a replica that may not vote because it has lost its votes. The header's view is the
 * lowest in which the sender may vote again. Its seq is the sequence number that the log should
 * reach, usually the checkpoint that must become stable before the sender votes.
 */
struct pbft_rejoin {
	struct pbft_hdr hdr;
	__le64 h;		/* the sender's stable checkpoint */
} __packed __aligned(8);

/*
 * NACK. The sender cannot accept the batch at the header's view and seq yet, because it cannot
 * authenticate the requests of these clients. With seq 0, the proposer refuses a relayed request.
 */
struct pbft_nack {
	struct pbft_hdr hdr;
	struct pbft_digest digest;
	__le32 count;
	__le32 reserved;
	__le32 clients[];	/* padded to 8 bytes */
} __packed __aligned(8);

struct pbft_endorse {
	struct pbft_hdr hdr;
	__le32 client;
	/* If PBFT_ENDORSE_ASK is set, the receiver should answer with its own ENDORSE. */
	__le32 flags;
	__le64 session;
	__le64 t;
	struct pbft_digest digest;
} __packed __aligned(8);

#define PBFT_ENDORSE_ASK	0x01
/* The sender offers to relay this request. The header's seq is its last committed batch. */
#define PBFT_ENDORSE_OFFER	0x02
#define PBFT_ENDORSE_WANT	0x04	/* the sender accepts that offer */

enum pbft_slowness {
	PBFT_SLOW_NONE,
	PBFT_SLOW_REQUESTS,	/* requests wait too long for their commit */
	PBFT_SLOW_DISK,		/* the proposer reports slow flushes */
	PBFT_SLOW_MACHINE,	/* its answers to PINGs are late */
	PBFT_SLOW_MAX = PBFT_SLOW_MACHINE
};

/* PING. The header's seq is the number of a query, or 0 in an answer. Times are in ns. */
struct pbft_ping {
	struct pbft_hdr hdr;
	__le64 echo;		/* the number of the receiver's last query */
	__le64 flush;		/* how long the sender's journal takes for a flush */
	/* Unless @cause is 0, the sender accuses a proposer of the header's view of this delay. */
	__le64 took;
	__le16 accused;
	__le16 cause;		/* enum pbft_slowness */
	__le32 flags;
} __packed __aligned(8);

/* The sender misses votes, and asks for a COMMITTED as soon as each batch commits. */
#define PBFT_PING_LEFT_OUT	0x01
/* Its application lags. The flags' upper bits are the lower ones of its last executed batch. */
#define PBFT_PING_LAGS		0x02
#define PBFT_PING_SEQ_SHIFT	8

struct pbft_fragment {
	struct pbft_hdr hdr;
	/*
	 * The same in all fragments of a message. It is derived from the message's bytes, so that
	 * fragments of retransmissions can be combined.
	 */
	__le64 id;
	__le32 total;		/* bytes of the whole message, authentication included */
	__le32 offset;		/* a multiple of the fragment size */
	__le32 size;		/* bytes in each fragment; the last one may be shorter */
	__le32 reserved;
	u8 data[];
} __packed __aligned(8);

/* Fragment sizes are a multiple of this, and at least 512 bytes. */
#define PBFT_FRAG_ALIGN		64

struct pbft_peer_data {
	struct pbft_hdr hdr;
	u8 data[];
} __packed __aligned(8);

/* HELLO, from a client. The header's seq starts at 1 and rises with each HELLO of a session. */
struct pbft_hello {
	struct pbft_hdr hdr;
	__le64 session;
} __packed __aligned(8);

/* HELLO-ACK. The header has the replier's view, and the HELLO's seq or PBFT_HELLO_REPLACED. */
struct pbft_hello_ack {
	struct pbft_hdr hdr;
	__le64 session;		/* echoes the session of the HELLO */
} __packed __aligned(8);

/*
 * A HELLO-ACK has this value in its seq field if the client has since started a newer session. The
 * session that sent the HELLO then gets no more replies.
 */
#define PBFT_HELLO_REPLACED	0

/* The fields of a well-formed header, in host byte order. */
struct pbft_head {
	u8 type;
	u8 key_id;
	u32 len;		/* header and body */
	u32 sender;
	u64 view;
	u64 seq;
};

/* Why a packet was dropped before the core saw it; the hosts count these. */
enum pbft_drop {
	PBFT_OK = 0,
	PBFT_DROP_SHORT,
	PBFT_DROP_MAGIC,
	PBFT_DROP_VERSION,
	PBFT_DROP_TYPE,
	PBFT_DROP_LENGTH,
	PBFT_DROP_CLUSTER,
	PBFT_DROP_EPOCH,
	PBFT_DROP_SENDER,
	PBFT_DROP_KEY,		/* we have no key for the sender's key generation or time period */
	PBFT_DROP_MAC,
	PBFT_DROP_MALFORMED,	/* the body violates the rules of its type */
	PBFT_DROP_QUOTA,
	PBFT_DROP_NOMEM,
	PBFT_DROP_STOPPED,	/* the replica is not running */
	PBFT_DROP_JOURNAL,	/* too many records wait to be written to the journal */
	PBFT_DROP_LATE,		/* a vote that is no longer needed */
	PBFT_DROP_PLAINTEXT,	/* not encrypted, and this node has Encrypt = yes */
	PBFT_DROP_ENCRYPTED,	/* encrypted, and this node has Encrypt = no */
	PBFT_DROP_REPLAY,	/* an encrypted datagram that was accepted before */
	PBFT_DROP_MAX
};

/* Identifies a cluster and its membership epoch. A message's header must match both. */
struct pbft_wire_id {
	u64 cluster;
	u32 epoch;
	u32 n;
};

/**
 * pbft_wire_check() - is this datagram a well-formed message of this cluster?
 * @id: the cluster
 * @data: the datagram, whole
 * @len: its length in bytes
 * @head: the header in host order, valid when PBFT_OK is returned
 *
 * Checks the header and that every length, count and index inside the body
 * stays within bounds; nothing about it is authentic yet. The sender is in
 * range for the type: a replica (< n), a client for REQUEST, READ and HELLO,
 * either for FRAGMENT and REPORT.
 *
 * Return: PBFT_OK or the reason to drop it. Any context, no side effects.
 */
enum pbft_drop pbft_wire_check(const struct pbft_wire_id *id, const void *data,
			       u32 len, struct pbft_head *head);

/* The authentication that a message of @type carries; PBFT_AUTH_MAC for unknown types. */
enum pbft_auth pbft_wire_auth(u8 type);

/* Bytes of authentication after the body of a message of @type. */
u32 pbft_wire_auth_len(u8 type, u32 n);

/* Does the core keep a reference to the buffer of a message of @type after pbft_step()? */
bool pbft_wire_retained(u8 type);

const char *pbft_type_name(u8 type);
const char *pbft_drop_name(enum pbft_drop drop);

/* Fill a header; key_id is left 0 for the host to set when it authenticates. */
void pbft_wire_header(struct pbft_hdr *hdr, const struct pbft_wire_id *id,
		      u8 type, u32 len, u32 sender, u64 view, u64 seq);

/*
 * The digest of a request. It covers client, session, t and operation, not replier, flags or MACs.
 */
void pbft_request_digest(struct pbft_digest *out, u32 client, u64 session,
			 u64 t, const void *op, u32 op_len);

void pbft_result_digest(struct pbft_digest *out, u8 status, const void *result,
			u32 len);

#define PBFT_COPY_STEP	16

/*
 * Add @count requests' authenticators to the running hash @copy. The hash tells apart copies of a
 * batch that have the same digest but different client MACs.
 *
 * Pass the authenticators in batch order, at most PBFT_COPY_STEP per call, and set @first in the
 * first call. The leading bytes of the final hash form a struct pbft_copy.
 */
void pbft_copy_next(struct pbft_digest *copy, bool first, const struct pbft_iov *macs, u32 count);

/* The digest of a batch. It covers seq, the time and the requests' digests, but not the view. */
void pbft_batch_digest(struct pbft_digest *out, u64 seq, u64 time,
		       const struct pbft_digest *reqs, u32 count);

/* Compute the digest of the null batch, which fills a sequence number without any request. */
void pbft_null_digest(struct pbft_digest *out);

void pbft_checkpoint_digest(struct pbft_digest *out,
			    const struct pbft_wire_id *id, u64 seq,
			    const struct pbft_digest *app,
			    const struct pbft_digest *chain, u64 time);

/* The digest of a VIEW-CHANGE. It covers origin, view and body, but not the key id or the MACs. */
void pbft_vc_digest(struct pbft_digest *out, const struct pbft_view_change *vc);

/* Extend the hash chain over all batches by batch @seq with digest @d: chain = H(seq, chain, d). */
void pbft_chain_next(struct pbft_digest *chain, u64 seq,
		     const struct pbft_digest *d);

/*
 * Iterator over the requests carried inside a message: the one in a RELAY, or those inline in a
 * PRE-PREPARE or BATCH. The host uses it to verify its own entry in each authenticator, and reports
 * the valid ones in struct pbft_verdict.
 */
struct pbft_inner {
	/* The inner message with its authenticator, or NULL if it is not inline. */
	const u8 *data;
	u32 len;
	struct pbft_head head;
	u32 off;		/* iteration state: bytes of the outer message consumed */
	u32 index;
};

/**
 * pbft_inner_first()/pbft_inner_next() - walk the messages inside @data
 *
 * @data must have passed pbft_wire_check(), which also checked the inner ones.
 * A RELAY has one; types that carry nothing have none. Requests that are not inline
 * are visited with data == NULL.
 *
 * Return: false when there are no more.
 */
bool pbft_inner_first(const void *data, u32 len, u32 n, struct pbft_inner *it);
bool pbft_inner_next(const void *data, u32 len, u32 n, struct pbft_inner *it);

#endif /* PBFT_CORE_BASE_WIRE_H */
