/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Journals on a disk in memory, and records that are identified by their number. The disk can
 * fail at any call, and lose unsynced data.
 */
#ifndef PBFT_TEST_JOURNALS_H
#define PBFT_TEST_JOURNALS_H

#include "core/journal/journal.h"

#define JOURNALS_SIZE	(2u << 20)
#define JOURNALS_SELF	1
#define JOURNALS_BODY	3000	/* approximate size; every third record has no body */
#define JOURNALS_BLOCK	PBFT_JOURNAL_BLOCK
#define JOURNALS_RING	(2 * PBFT_JOURNAL_BLOCK)

/* Where things are in a superblock and in a frame. */
#define JOURNALS_SUPER_VERSION	8
#define JOURNALS_SUPER_N	28
#define JOURNALS_SUPER_DIGEST	104
#define JOURNALS_FRAME_LEN	4
#define JOURNALS_FRAME_DIGEST	72
#define JOURNALS_FRAME_RECORDS	104

/* What becomes of sectors that were written and not synced. */
enum file_io_loss { LOSE_ALL, LOSE_NONE, LOSE_SOME };

struct medium {
	u8 *data;		/* as it reads */
	u8 *durable;		/* content after a worst-case power cut */
	u8 dirty[JOURNALS_SIZE / 512];	/* sectors that a sync would write */
	u64 low, high;		/* range of the dirty sectors */
	u32 calls;
	u32 fail_at;		/* this call, and all after it, are errors; 0: none */
	u32 fail_write_at;	/* ... this write */
	u32 writes;
};

extern struct medium medium;
extern const struct pbft_journal_io file_io_io;
extern const struct pbft_wire_id journals_id;
extern const u8 journals_nonce[2][PBFT_JOURNAL_NONCE];

void file_io_begin(void);
void file_io_end(void);
void file_io_blank(void);
void file_io_heal(void);		/* no more errors */
/*
 * Cut the power. Unsynced sectors are all lost, all kept, or kept at random. Those of a failed
 * sync are always lost.
 */
void file_io_crash(enum file_io_loss how, u64 *seed);

u64 journals_random(u64 *seed);

/* Build the @i-th record. Free it with pbft_out_release(). */
struct pbft_out journals_record(u64 i);
int journals_append(struct pbft_journal *j, u64 i);
/* Append the records from @from to before @to, syncing after each. */
int journals_append_sync(struct pbft_journal *j, u64 from, u64 to);

/* The result of a replay. */
struct told {
	bool any;	/* any record may come first, instead of @next */
	u64 first;	/* number of the first, if any came */
	u64 next;	/* number of the one after the last */
	u32 count;	/* FORGOT is not counted */
	u32 forgot;
	bool wrong;	/* a record that was not written, or not in this order */
};

int journals_replayed(void *arg, const struct pbft_record *rec);

/* @nonce is for a new journal. If it is NULL, none is created. */
int journals_open(struct pbft_journal *j, const u8 *nonce);
/* Create an empty journal on a blank disk. */
void journals_begin(struct pbft_journal *j);
/* Reopen and replay. Expect the result @want, and the records from @from to before @to. */
bool journals_holds(struct pbft_journal *j, u64 from, u64 to, int want);

/* Recompute the digest after a manual change. */
void journals_sign_super(u32 which);
void journals_sign_frame(u64 at);

#endif /* PBFT_TEST_JOURNALS_H */
