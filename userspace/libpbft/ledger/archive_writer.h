/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Appends to the files of an archive. Entries count once the part's checkpoint has been replaced, and
 * the next writer removes those that do not. Functions return as those of lib/ledger/archive.h.
 */
#ifndef PBFT_LIBPBFT_LEDGER_ARCHIVE_WRITER_H
#define PBFT_LIBPBFT_LEDGER_ARCHIVE_WRITER_H

#include "lib/ledger/archive.h"

struct archive_writer {
	struct pbft_archive a;
	char *why;
	bool has_failed;
	struct pbft_part last;		/* the last part, as its checkpoint covers it */
	/* The part that is being written: the last one, or 0 for a new one. */
	u32 number;
	struct pbft_frontier first, tree;
	FILE *entries, *values;
	struct buf line;
};

/* Open or create the archive, which must be of the cluster that has @chain. Always close @w. */
int archive_open(struct archive_writer *w, const char *dir, const struct pbft_chain *chain, char *why);
void archive_close(struct archive_writer *w);
/* Drop the entries that no checkpoint covers, and begin a new part after the tree @first. */
int archive_begin_part(struct archive_writer *w, const struct pbft_frontier *first);
/* Append an entry. A put has a @salt and a @value. */
int archive_add(struct archive_writer *w, struct span entry, const void *salt, struct pbft_slice value);
/* Make all entries durable, with the @checkpoint that @chain verifies. */
int archive_commit(struct archive_writer *w, struct span checkpoint, const struct pbft_chain *chain);

#endif /* PBFT_LIBPBFT_LEDGER_ARCHIVE_WRITER_H */
