/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Reads an archive, which is untrusted. It is a directory with the chain in "rosters", and numbered
 * parts, each of which is an unbroken run of entries. Functions return 0, or -errno with a message in
 * @why, except for -ENOMEM.
 */
#ifndef PBFT_LIB_LEDGER_ARCHIVE_H
#define PBFT_LIB_LEDGER_ARCHIVE_H

#include "entry.h"
#include "lib/util/file.h"
#include "tree.h"

struct pbft_archive {
	const char *dir;
	int fd;			/* holds the lock */
	u32 parts;
	char *rosters;		/* NULL if the directory is empty */
	struct pbft_chain chain;
	/* Optional: pbft_part_read() calls this for each entry, before it has verified that. */
	void (*visit)(struct pbft_archive *a, const struct pbft_ledger_entry *e, bool has_value);
};

/* Wait for the @lock, LOCK_SH or LOCK_EX, and count the parts. Always close @a. */
int pbft_archive_open(struct pbft_archive *a, const char *dir, int lock, char *why);
void pbft_archive_close(struct pbft_archive *a);
/* Return the path of a part, which counts from 1. Part 0 is one that has no checkpoint yet. */
struct pbft_path pbft_part_path(const struct pbft_archive *a, u32 number);

struct pbft_part {
	struct pbft_frontier first, tree;	/* before and after its entries */
	struct pbft_signers signers;
	/* The checkpoint covers this much of the two files. With @has_tail, one of them is longer. */
	u64 entries_len, values_len;
	bool has_tail;
};

/* Verify a part's checkpoint against a->chain, and read the frontier with which it begins. */
int pbft_part_open(struct pbft_part *p, struct pbft_statement *head, const struct pbft_archive *a,
		   u32 number, char *why);
/* The same, and verify all its entries and values. */
int pbft_part_read(struct pbft_part *p, struct pbft_archive *a, u32 number, char *why);

#endif /* PBFT_LIB_LEDGER_ARCHIVE_H */
