/* SPDX-License-Identifier: GPL-2.0 */
/* Composes the founding file of a new cluster from cards. */
#ifndef PBFT_TOOLS_PBFTCTL_SETUP_FOUNDING_H
#define PBFT_TOOLS_PBFTCTL_SETUP_FOUNDING_H

#include "lib/membership/card.h"
#include "saved.h"

struct founding {
	const struct command *cmd;
	/*
	 * In the order of the command line. A cluster of one organisation has one card without a
	 * name, whose client is unrestricted.
	 */
	const struct pbft_card *card[PBFT_ADMINS_MAX];
	u32 n_cards;
	const char *service, *weights;
	struct values set;
	struct saved saved;	/* its path is NULL unless the cluster is restored */
	u64 revision;		/* of --after-revision */
};

/* Does the new cluster have the administrators of the saved one, instead of those of the cards? */
bool founding_keeps_admins(const struct founding *f);
/* Set @c to the new cluster, with its fingerprint. Return 0, or an exit status after an error. */
int founding_compose(struct founding *f, struct pbft_cluster *c);

#endif /* PBFT_TOOLS_PBFTCTL_SETUP_FOUNDING_H */
