/* SPDX-License-Identifier: GPL-2.0 */
/* A mock cluster: scripted replicas on loopback that serve one client, in the test's own thread. */
#ifndef PBFT_FAKE_CLUSTER_H
#define PBFT_FAKE_CLUSTER_H

#include "core/base/frag.h"
#include "core/base/wire.h"
#include "lib/config/cluster.h"
#include "lib/crypto/crypto.h"

#define FAKE_N		4
#define FAKE_CLIENT	100
#define FAKE_QUEUE	1024

enum fake_way {
	FAKE_SILENT = 1 << 0,
	FAKE_WRONG = 1 << 1,		/* a wrong result with a matching digest */
	FAKE_BAD_MAC = 1 << 2,
	FAKE_BAD_BODY = 1 << 3,		/* the digest does not match the result */
	FAKE_TENTATIVE = 1 << 4,
	FAKE_STALE = 1 << 5,
	FAKE_LATE = 1 << 7,		/* follows each final reply with a tentative one */
	FAKE_GARBAGE = 1 << 6,		/* sends junk datagrams before every reply */
	/* Knows a newer session of the client, says so in its HELLO-ACKs, and ignores requests. */
	FAKE_REPLACED = 1 << 8,
	/* Answers LOGGED instead of the result if the request asks for that. */
	FAKE_LOGGED = 1 << 9,
	/* Answers LOGGED even if the request does not ask for that. */
	FAKE_UNASKED = 1 << 10,
	FAKE_OWN_WRONG = 1 << 11,		/* a wrong result that no other replica sends */
	/* Sends only the result's digest, even if it is asked for the full result. */
	FAKE_DIGEST_ONLY = 1 << 12,
	FAKE_ONCE = 1 << 13,		/* silent after one reply */
	FAKE_REPEATS = 1 << 14,		/* repeats its last datagram in every fake_serve() */
	FAKE_DROPPED = 1 << 15,		/* has dropped the result from its state */
	FAKE_SMALL_MTU = 1 << 16,	/* the path loses its replies that have a large result */
	FAKE_BUSY = 1 << 17,		/* has leased the client's id to another machine */
};

struct fake_replica {
	int fd;
	u8 private_key[32], public_key[32];
	struct pbft_mac_key rx, tx;
	struct pbft_reasm reasm;
	u32 lost_fragment;	/* index of the fragment to drop from the current request */
	u8 last[PBFT_MTU_DEFAULT];	/* the last datagram sent, for FAKE_REPEATS */
	u32 last_len;
	struct sockaddr_storage client;
	socklen_t client_len;
	u64 hello_seq, hello_session;	/* number and session of the last HELLO received */

	/* Set by the test, to control how this replica behaves. */
	unsigned int way;	/* bits of enum fake_way */
	u64 view;
	u64 stray;		/* the session of another program's HELLO, which only it has seen */
	u64 names;		/* the session that its refusals of a HELLO name; 0: none */
	u8 key_id;
	u64 expected;		/* the latency that its REPLYs announce; 0: the longest */
	/* Numbers of incoming HELLOs, and of other incoming datagrams, to drop. */
	u32 lose_hellos, lose_datagrams;

	/*
	 * Set by the test: this replica answers a READ with the letter @found. The reply states
	 * that the replica has executed batch @executed_seq, and that the result was unchanged
	 * during the preceding @same batches.
	 */
	char found;		/* 0: tell the client to have the read ordered */
	u64 executed_seq;
	u16 same;

	/* Counters of received messages, for the test to check. */
	u32 reads;
	u32 hellos, last_hellos, requests, fragments, malformed, to_all;
};

struct fake_reply {
	u8 replica;
	u32 len;
	u8 *data;
};

struct fake {
	struct pbft_cluster cluster;
	struct pbft_wire_id wire;
	enum pbft_mac_kind mac;
	struct pbft_node client_node;
	u8 client_private[32];
	struct fake_replica r[FAKE_N];

	/* Set by the test, to control how all replicas behave. */
	/* If an earlier request is missing, answer OUT_OF_ORDER instead of waiting for it. */
	bool send_out_of_order;
	bool reverse;		/* replies leave in reverse order */
	bool only_primary;	/* backups ignore requests */
	bool refuse_older;	/* reject HELLOs, and ignore REQUESTs, of an older session */
	bool stale_older;	/* answer STALE to REQUESTs of an older session */
	bool lose_fragment;	/* every copy of a fragmented message lacks one fragment */
	bool packs;		/* a message may carry several operations */
	bool long_reads;	/* only the designated replier sends a READ's result */
	/* If set, this answers each authentic READ instead of the replica. */
	void (*serve_read)(u32 replica, const struct pbft_request *req);
	/* If set, this decides whether a datagram of @len bytes is lost on its way to @replica. */
	bool (*is_lost)(u32 replica, u32 len);
	/* Pad results to this length; 0: a result is "r:" followed by the operation. */
	u32 result_len;
	u8 status;

	/* State that all replicas share: one client session, whose requests execute in order. */
	u64 session, next, seq, highest_held;
	struct pbft_buf *held[PBFT_CLIENT_WINDOW];
	struct pbft_buf *last;	/* the request that executed last */
	u32 executed;
	u32 fragmented;		/* counts fragmented sends, to choose which fragment to lose */

	struct fake_reply queue[FAKE_QUEUE];
	u32 queued;
};

void fake_init(struct fake *fk, bool ipv6, const char *mac);
void fake_exit(struct fake *fk);
/* Process all datagrams that have arrived at the replicas, and send the replies. */
void fake_serve(struct fake *fk);
/* Let another copy of the request that executed last arrive at replica 0. */
void fake_duplicate(struct fake *fk);
/*
 * Write to @out, NUL-terminated, the result that a correct replica gives for @op. Return its
 * length.
 */
u32 fake_result(const struct fake *fk, const void *op, u32 len, u8 *out);

#endif /* PBFT_FAKE_CLUSTER_H */
