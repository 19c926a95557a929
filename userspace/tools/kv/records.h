/* SPDX-License-Identifier: GPL-2.0 */
/* Reads records from a file, one at a time. */
#ifndef PBFT_TOOLS_KV_RECORDS_H
#define PBFT_TOOLS_KV_RECORDS_H

#include <pbft/mvcc.h>

#include "input.h"
#include "lib/cli/dump.h"

/* A key and its value. The pointers are valid until the next record is read from any file. */
struct record {
	const u8 *key, *value;
	u32 klen, vlen;
};

enum records_kind {
	RECORDS_TABLE,		/* any format that pbft-kv dump writes */
	RECORDS_BACKUP,		/* only the format of dump --backup */
	RECORDS_DPKG,		/* a dpkg status file */
	RECORDS_KEYS,		/* keys alone */
};

enum next { NEXT_FAILED = -1, NEXT_END, NEXT_RECORD };

struct tool;

struct records {
	struct tool *tool;
	struct input in;
	enum next (*parse)(struct records *r, struct record *out);
	bool nul, only_backup;
	u64 count;		/* number of records in the file */
	u64 store_limit;	/* in bytes; 0 until the cluster has been asked */
	bool ascending;		/* the keys are sorted, so none occurs twice */
	bool needs_mvcc;	/* a record exceeds the limits of <pbft/kv.h> */

	struct records_pass {
		u64 done, line;
		u64 exact;		/* the number of records before the last EXACT_LINE */
		bool unterminated;	/* the last line has no line end */
		/* The parser is between a backup's header and its trailer. */
		bool in_backup;
		bool had_backup;
		struct backup_sum sum;
	} pass;
};

/*
 * Open @path and check the whole file, so that a malformed or truncated file has no effect. Return
 * false after reporting the cause. Call records_close() whatever the result.
 */
bool records_open(struct records *r, const char *path, enum records_kind kind, struct tool *t);
bool records_rewind(struct records *r);
/* Read the next record into @out. If NEXT_FAILED is returned, the cause has been reported. */
enum next records_next(struct records *r, struct record *out);
void records_close(struct records *r);

/*
 * Return true if keys may be appended to the --acked file @path, which need not exist. *@cut is set
 * if the file lacks its final newline, or its final NUL if @nul is set.
 */
bool records_may_append(const char *path, bool nul, bool *cut);

/* ---- helpers for the parsers of the file formats ---- */

/* The longest line of a record that is not in JSON. */
#define RECORDS_LINE_MAX	(PBFT_MVCC_LONG_KEY_MAX + PBFT_MVCC_VALUE_MAX + 1024)

/*
 * Return the next line, or NULL at the end of the file. *@len is its full length, but only the
 * first RECORDS_LINE_MAX bytes are stored.
 */
u8 *records_line(struct records *r, size_t *len);
/* The same, with the caller's buffer of @size bytes. */
u8 *records_line_to(struct records *r, u8 *buf, size_t size, size_t *len);
/* Fill in @out with a parsed record, or report that its key or value has an invalid length. */
enum next records_found(struct records *r, struct record *out, const u8 *key, size_t klen,
			const u8 *value, size_t vlen);

enum next records_parse_json(struct records *r, struct record *out);
enum next records_parse_dpkg(struct records *r, struct record *out);

#endif /* PBFT_TOOLS_KV_RECORDS_H */
