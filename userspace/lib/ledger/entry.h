/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An entry is a leaf of the ledger's tree: a line without its newline, with tabs between the fields.
 * The replicas and their clients must print the same bytes, so no release may change the format.
 */
#ifndef PBFT_LIB_LEDGER_ENTRY_H
#define PBFT_LIB_LEDGER_ENTRY_H

#include "core/base/hash.h"
#include "lib/ops/mvcc_ledger.h"
#include "span.h"

#define PBFT_ENTRY_MAX	(3 * PBFT_MVCC_LONG_KEY_MAX + 320)

enum pbft_entry_kind {
	PBFT_ENTRY_PUT,
	PBFT_ENTRY_DELETE,
	PBFT_ENTRY_HOLDS,	/* describes a key's newest put, for a receipt */
	PBFT_ENTRY_COMPACT,	/* a client has compacted the history to the revision */
	PBFT_ENTRY_GAP,		/* events before the revision were compacted without being sealed */
	PBFT_ENTRY_KINDS,
};

struct pbft_ledger_entry {
	enum pbft_entry_kind kind;
	u64 revision;
	struct mvcc_author author;
	/* The first three kinds have these. */
	struct pbft_slice key;
	struct pbft_digest commitment;
	/* PBFT_ENTRY_HOLDS has the store's revision, and the time, at which it was made. */
	u64 held_revision, held_time;
};

struct pbft_entry_text {
	char s[PBFT_ENTRY_MAX];
};

/* Print @e, and return its line in @text. */
struct span pbft_entry_print(struct pbft_entry_text *text, const struct pbft_ledger_entry *e);
/* Parse the untrusted @line. The key of @e is stored in @key. */
bool pbft_entry_parse(struct pbft_ledger_entry *e, u8 key[PBFT_MVCC_LONG_KEY_MAX], struct span line);

/* Return the salt of the event at @pos, under the @seed of the SEAL that has appended it. */
struct pbft_digest pbft_entry_salt(const struct pbft_digest *seed, struct mvcc_pos pos);
/* A commitment is the SHA-256 of the salt and the value. */
struct pbft_digest pbft_entry_commitment(const void *salt, struct pbft_slice value);
struct pbft_author pbft_author_of(const struct mvcc_author *a);

#endif /* PBFT_LIB_LEDGER_ENTRY_H */
