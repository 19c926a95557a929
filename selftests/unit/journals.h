/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Test harness: journals on a simulated disk in memory, and test records that are generated from a
 * number. The disk can fail at any call, and lose unsynced data.
 */
#ifndef PBFT_TEST_JOURNALS_H
#define PBFT_TEST_JOURNALS_H

#include "core/journal/journal.h"

#define JOURNALS_SIZE	(2u << 20)
#define JOURNALS_SELF	1
/* Approximate size of a record's body; every third record has none. */
#define JOURNALS_BODY	3000
#define JOURNALS_BLOCK	PBFT_JOURNAL_BLOCK
#define JOURNALS_RING	(2 * PBFT_JOURNAL_BLOCK)

/* Byte offsets of the fields in a superblock and in a frame, for tests that damage them. */
#define JOURNALS_SUPER_VERSION	8
#define JOURNALS_SUPER_N	28
#define JOURNALS_SUPER_DIGEST	104
#define JOURNALS_FRAME_LEN	4
#define JOURNALS_FRAME_DIGEST	72
#define JOURNALS_FRAME_RECORDS	104

/* Which of the sectors that were written but not synced are lost in a power cut. */
enum file_io_loss { LOSE_ALL, LOSE_NONE, LOSE_SOME };

struct device {
	u8 *data;		/* content that a read returns, including unsynced writes */
	u8 *durable;		/* content after a worst-case power cut */
	u8 dirty[JOURNALS_SIZE / 512];	/* sectors that a sync would write */
	u64 low, high;		/* byte range that includes all dirty sectors */
	u32 calls;
	u32 fail_at;		/* the I/O call with this number and all later ones fail; 0: none */
	u32 fail_write_at;	/* like @fail_at, but counts and fails only writes */
	u32 writes;
};

extern struct device device;
extern const struct pbft_journal_io file_io_io;
extern const struct pbft_wire_id journals_id;
extern const u8 journals_nonce[2][PBFT_JOURNAL_NONCE];

void file_io_begin(void);
void file_io_end(void);
void file_io_blank(void);
void file_io_heal(void);		/* stop injecting I/O errors */
/*
 * Simulate a power cut. Depending on @how, unsynced sectors are all lost, all kept, or kept at
 * random. Sectors whose sync has failed are always lost.
 */
void file_io_crash(enum file_io_loss how, u64 *seed);

u64 journals_random(u64 *seed);

/* Build the @i-th record. Free it with pbft_out_release(). */
struct pbft_out journals_record(u64 i);
int journals_append(struct pbft_journal *j, u64 i);
/* Append the records from @from to before @to, syncing after each. */
int journals_append_sync(struct pbft_journal *j, u64 from, u64 to);

/*
 * What journals_replayed() has seen during a replay. It expects records with consecutive numbers.
 */
struct replayed {
	/* Set by the test: accept any number for the first record, not only @next. */
	bool any;
	u64 first;	/* number of the first record that was replayed */
	u64 next;	/* number of the record that is expected next */
	u32 count;	/* records replayed, not counting FORGOT records */
	u32 forgot;
	bool wrong;	/* a replayed record differed from the expected one */
};

int journals_replayed(void *arg, const struct pbft_record *rec);

/*
 * Open the journal on the simulated disk. If there is none, create one with @nonce, unless that is
 * NULL.
 */
int journals_open(struct pbft_journal *j, const u8 *nonce);
/* Create an empty journal on a blank disk. */
void journals_begin(struct pbft_journal *j);
/*
 * Reopen and replay the journal. Return whether the replay returns @want and yields exactly the
 * records from @from to before @to.
 */
bool journals_holds(struct pbft_journal *j, u64 from, u64 to, int want);

/* Recompute the digest of a superblock or frame that a test has modified, so that it is valid. */
void journals_sign_super(u32 which);
void journals_sign_frame(u64 at);

#endif /* PBFT_TEST_JOURNALS_H */
