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
	FAKE_LATE = 1 << 7,		/* a tentative reply comes after the final one */
	FAKE_GARBAGE = 1 << 6,		/* noise before every reply */
	FAKE_REPLACED = 1 << 8,		/* knows a newer session: answers HELLOs only */
	FAKE_LOGGED = 1 << 9,		/* sends LOGGED when it is requested */
	FAKE_UNASKED = 1 << 10,		/* ... and also when it is not */
	FAKE_OWN_WRONG = 1 << 11,		/* another result than any other replica's */
	FAKE_DIGEST_ONLY = 1 << 12,	/* even as the designated replier */
	FAKE_ONCE = 1 << 13,		/* silent after one reply */
};

struct fake_replica {
	int fd;
	u8 private_key[32], public_key[32];
	struct pbft_mac_key rx, tx;
	struct pbft_reasm reasm;
	struct sockaddr_storage client;
	socklen_t client_len;
	u64 hello_seq, greeted;	/* the last HELLO: its number, and the session in it */

	/* the script */
	unsigned int way;	/* enum fake_way */
	u64 view;
	u8 key_id;
	u32 lose_hellos, lose_datagrams;	/* drop this many */

	/* Its answer to a READ: the letter that it found, and in which states. */
	char found;		/* 0: ask the client to order it */
	u64 stands;
	u16 same;

	/* what was seen */
	u32 reads;
	u32 hellos, requests, fragments, malformed, to_all;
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

	/* the script */
	bool say_out_of_order;	/* answer a gap with an error, instead of waiting */
	bool reverse;		/* replies leave in reverse order */
	bool only_primary;	/* backups ignore requests */
	bool refuse_older;	/* reject HELLOs of an older session */
	bool stale_older;	/* ... and its REQUESTs */
	bool long_reads;	/* only the designated replier sends a READ's result */
	u32 result_len;		/* of results; 0: "r:" and the operation */
	u8 status;

	/* one session, executed in order */
	u64 session, next, seq, highest_held;
	struct pbft_buf *held[PBFT_CLIENT_WINDOW];
	u32 executed;

	struct fake_reply queue[FAKE_QUEUE];
	u32 queued;
};

void fake_init(struct fake *fk, bool ipv6, const char *mac);
void fake_exit(struct fake *fk);
/* Serve what has arrived. */
void fake_serve(struct fake *fk);
/* The result a correct replica gives for @op; NUL-terminated text. */
u32 fake_result(const struct fake *fk, const void *op, u32 len, u8 *out);

#endif /* PBFT_FAKE_CLUSTER_H */
