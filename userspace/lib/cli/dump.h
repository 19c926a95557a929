/* SPDX-License-Identifier: GPL-2.0 */
/* Writes records to standard output, in the formats that pbft-kv load reads. See pbft-kv(8). */
#ifndef PBFT_LIB_CLI_DUMP_H
#define PBFT_LIB_CLI_DUMP_H

#include "doubts.h"

#define BACKUP_NAME	"pbft-kv backup"
#define BACKUP_VERSION	1

enum dump_format {
	DUMP_LINES,	/* KEY tab VALUE newline */
	DUMP_PAIRS,	/* KEY NUL VALUE NUL */
	DUMP_JSON,	/* one object on each line */
	DUMP_BACKUP,	/* JSON lines between a header and a trailer with count and checksum */
};

/*
 * The record count and checksum in a backup's trailer. The checksum covers the keys and values, not
 * their JSON text, so that a backup stays valid if its line ends are converted.
 */
struct backup_sum {
	u64 records;
	u8 sha256[32];
};

void backup_sum_add(struct backup_sum *sum, const void *key, u32 klen, const void *value, u32 vlen);

struct dump {
	enum dump_format format;
	u64 written;
	struct doubts doubts;
	u64 incomplete;		/* keys that were not written completely */
	struct backup_sum sum;
};

void dump_begin(struct dump *d, enum dump_format format);
/*
 * Write one record, or only its key if @value is NULL. A record that the format cannot represent is
 * reported and left out.
 */
void dump_record(struct dump *d, const u8 *key, u32 klen, const u8 *value, u32 vlen);
/* Report that @key is not written completely. @why completes the message "key K ...". */
void dump_incomplete(struct dump *d, const void *key, u32 klen, const char *why);
/* Call after the last record. Return false if the dump is incomplete, which has been reported. */
bool dump_end(struct dump *d);

/* Why a key of the Redis service cannot be dumped in full; passed to dump_incomplete(). */
#define DUMP_REDIS_HASH		"is left out: a dump cannot hold a Redis hash"
#define DUMP_REDIS_LIST		"is left out: a dump cannot hold a Redis list"
#define DUMP_REDIS_EXPIRY	"loses its expiry time: a dump cannot hold one"
#define DUMP_REDIS_EMPTY	"is left out: a dump cannot hold the empty key"
/* Why a key of the mvcc service cannot be dumped in full; passed to dump_incomplete(). */
#define DUMP_MVCC_LEASE		"loses its lease: a dump cannot hold one; use pbftctl snapshot save"

#endif /* PBFT_LIB_CLI_DUMP_H */
