/* SPDX-License-Identifier: GPL-2.0 */
/* Asking members' daemons for a statement, by TCP. Nothing blocks, and nobody is waited for. */
#ifndef PBFT_LIB_CERTIFICATE_FETCH_H
#define PBFT_LIB_CERTIFICATE_FETCH_H

#include "certificate.h"

/* All zero: nobody is asked. */
struct pbft_ask {
	struct pbft_topic topic;
	u64 open;		/* members that have yet to answer */
	u64 reached;		/* ... that answered the last time, if only that they have none */
	u64 stirred;		/* when a question began, or something came */
	struct pbft_question {
		int fd;
		bool sent;
		u64 began;
		__le32 len;
		u32 got;
		u8 *answer;
	} to[PBFT_N_MAX];
};

/* A socket that begins to connect to the daemon of @node, and does not block. -1: there is none. */
int pbft_dial(const struct pbft_node *node);

/* Ask the members @who of @c, unless they owe an answer already. Questions on another topic end. */
void pbft_ask_some(struct pbft_ask *a, const struct pbft_cluster *c, u64 who, struct pbft_topic topic,
		   u64 now);

static inline void pbft_ask_all(struct pbft_ask *a, const struct pbft_cluster *c, struct pbft_topic topic,
				u64 now)
{
	pbft_ask_some(a, c, U64_MAX, topic, now);
}

/* The next answer, for free(), or NULL. It is well formed; its signatures are not checked. */
struct pbft_cert *pbft_ask_next(struct pbft_ask *a, u64 now);
/*
 * The epoch after @c, if an answer proves it; for pbft_cluster_close(). The file of @c is replaced
 * where that is allowed.
 */
struct pbft_cluster *pbft_ask_epoch(struct pbft_ask *a, const struct pbft_cluster *c, u64 now);
/* When to look again; U64_MAX: nobody owes an answer. */
u64 pbft_ask_deadline(const struct pbft_ask *a, u64 now);
void pbft_ask_end(struct pbft_ask *a);

#endif /* PBFT_LIB_CERTIFICATE_FETCH_H */
