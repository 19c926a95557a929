/* SPDX-License-Identifier: GPL-2.0 */
/*
 * News: what has moved. Whoever stores something says so by pbft_news(). What follows from it
 * stands in settle.c, all of it and in its order.
 */
#ifndef PBFT_CORE_SETTLE_H
#define PBFT_CORE_SETTLE_H

#include "core/base/types.h"

struct pbft_core;

enum pbft_news {
	PBFT_NEWS_CLAIM,	/* a replica claims a checkpoint */
	PBFT_NEWS_H,		/* h has moved */
	PBFT_NEWS_VIEW_CHANGE,	/* a replica wants another view, perhaps we ourselves */
	PBFT_NEWS_NEW_VIEW,	/* a NEW-VIEW has come, or an ack for what one may name */
	PBFT_NEWS_ENTERED,	/* a view has begun */
	PBFT_NEWS_ESTIMATE,	/* we know when we may vote again */
	PBFT_NEWS_REQUEST,	/* a request has come, or a replica's word for one */
	PBFT_NEWS_HELD,		/* a PRE-PREPARE is held, or what it waits for has come */
	PBFT_NEWS_ENTRY,	/* a PREPARE for what a NEW-VIEW has decided */
	PBFT_NEWS_BATCH,	/* a batch has come that we asked for */
	PBFT_NEWS_WANT,		/* a batch is missing */
	PBFT_NEWS_PREPARED,	/* a batch is prepared, and the application can undo one */
	PBFT_NEWS_COMMITTED,	/* a digest is committed, or the batch to one has come */
	PBFT_NEWS_FRONT,	/* the front has taken an operation that asks for LOGGED */
	PBFT_NEWS_EXECUTED,	/* the application has moved on */
	PBFT_NEWS_APPLICATION,	/* an application has come, or a state for it */
	PBFT_NEWS_TIME,		/* the clock has moved */
	PBFT_NEWS_MAX
};

void pbft_settle_news(struct pbft_core *c);	/* by pbft_settle() only */

#endif /* PBFT_CORE_SETTLE_H */
