/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules by which a voter decides at its first start whether it has joined before. They do no
 * I/O. "The first start" in Documentation/internals/epochs.rst argues why they are right.
 *
 * Each pbftctl join draws a nonce. Each voter signs a list with one entry per voter: its own nonce,
 * and the first nonce that it has seen each other voter sign as its own. It also relays the lists
 * on which its own one and its decision rest.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_JOIN_LISTS_H
#define PBFT_PBFTD_MEMBERSHIP_JOIN_LISTS_H

#include "core/base/quorum.h"
#include "lib/certificate/certificate.h"

struct pbft_join_lists {
	const struct pbft_cluster *cluster;
	struct pbft_voters voters;
	u32 self;
	char nonce[PBFT_JOIN_NONCE_LEN];
	/* Our list. Our entry in it differs from @nonce once we know that we have joined before. */
	char list[PBFT_N_MAX * PBFT_JOIN_NONCE_LEN + 1];
	struct pbft_join_voter {
		/*
		 * The voter's lists that we relay. In the first, its own entry is the one in our
		 * list. In the second it is another, so that both together prove a second join.
		 */
		struct pbft_cert *relayed[2];
		struct pbft_cert *fullest;	/* its list with the most entries */
	} voter[PBFT_N_MAX];
	u64 accusers;		/* the voters that have listed another nonce for us */
	/*
	 * Our list or the relayed lists have changed. The caller then stores them durably, the
	 * relayed ones first, before it publishes our list or acts on a decision.
	 */
	bool list_changed, relay_changed;
};

/* @stored is the text of the list that an earlier run has stored, or NULL. */
void pbft_join_lists_begin(struct pbft_join_lists *l, const struct pbft_cluster *c, u32 self,
			   const char nonce[PBFT_JOIN_NONCE_LEN], const char *stored);
void pbft_join_lists_end(struct pbft_join_lists *l);

/*
 * Process the untrusted @s, which is a PBFT_CERT_JOIN or a PBFT_CERT_JOIN_RELAY that has passed
 * pbft_cert_parse(). What cannot be used for lack of memory is ignored, and has to be sent again.
 */
void pbft_join_lists_receive(struct pbft_join_lists *l, const struct pbft_cert *s);
/* Return our PBFT_CERT_JOIN_RELAY, which the caller frees, or NULL if memory runs out. */
struct pbft_cert *pbft_join_lists_relay(const struct pbft_join_lists *l);

/* Return the voters whose lists we still need. If there is none, the decision is final. */
u64 pbft_join_lists_awaited(const struct pbft_join_lists *l);
bool pbft_joined_before(const struct pbft_join_lists *l);
/* Return the voters for which @id lists another nonce than the only one that they have signed. */
u64 pbft_join_lists_disputed(const struct pbft_join_lists *l, u32 id);

#endif /* PBFT_PBFTD_MEMBERSHIP_JOIN_LISTS_H */
