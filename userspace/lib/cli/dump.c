// SPDX-License-Identifier: GPL-2.0
#include <endian.h>
#include <openssl/sha.h>
#include <pbft/mvcc.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/escape.h"
#include "dump.h"
#include "cli.h"
#include "lib/util/hex.h"
#include "lib/util/text.h"

/* Report at most this many of the keys that could not be dumped completely. */
#define REPORT_MAX	20

/* The next sum is the SHA-256 of the previous sum, the le32 key length, the key and the value. */
void backup_sum_add(struct backup_sum *sum, const void *key, u32 klen, const void *value, u32 vlen)
{
	static u8 bytes[sizeof(sum->sha256) + sizeof(u32) + PBFT_MVCC_LONG_KEY_MAX + PBFT_MVCC_VALUE_MAX];
	const u32 le_klen = htole32(klen);
	u8 *end = mempcpy(bytes, sum->sha256, sizeof(sum->sha256));

	end = mempcpy(end, &le_klen, sizeof(le_klen));
	end = mempcpy(mempcpy(end, key, klen), value, vlen);
	if (!SHA256(bytes, end - bytes, sum->sha256)) {
		report_error("libcrypto cannot compute SHA-256");
		exit(2);
	}
	sum->records++;
}

void dump_begin(struct dump *d, enum dump_format format)
{
	*d = (struct dump){ .format = format };
	if (format == DUMP_BACKUP) {
		struct json_object *o = json_object_new_object();

		put_string(o, "format", BACKUP_NAME);
		put_u64(o, "version", BACKUP_VERSION);
		print_json_line(o);
	}
}

void dump_incomplete(struct dump *d, const void *key, u32 klen, const char *why)
{
	if (d->incomplete++ < REPORT_MAX)
		report_error("key \"%s\" %s", pbft_escaped(key, klen), why);
}

static bool begins_with_bom(const u8 *key, u32 klen)
{
	return pbft_text_bom(key, klen) || pbft_text_refusal(key, klen < 2 ? 0 : 2);
}

/* Return why pbft-kv load would not read this record back unchanged, or NULL if it would. */
static const char *record_problem(const struct dump *d, const u8 *key, u32 klen, const u8 *value,
				  u32 vlen)
{
	if (!klen || (value && klen > PBFT_MVCC_LONG_KEY_MAX) || vlen > PBFT_MVCC_VALUE_MAX)
		return "is left out: its record has an impossible length";
	if (d->format == DUMP_JSON || d->format == DUMP_BACKUP)
		return NULL;
	if (d->format == DUMP_PAIRS && !value)
		return memchr(key, 0, klen) ? "is left out: it contains a NUL; use --json" : NULL;
	if (d->format == DUMP_PAIRS)
		return memchr(key, 0, klen) || memchr(value, 0, vlen) ?
		       "is left out: its record contains a NUL; use --backup" : NULL;
	if (memchr(key, '\n', klen) ||
	    (value && (memchr(key, '\t', klen) || memchr(value, '\n', vlen))))
		return "is left out: its record contains a tab or newline; use -0";
	if (value && !d->written && begins_with_bom(key, klen))
		return "is left out: pbft-kv load would mistake its first bytes for a byte-order mark; use -0";
	return NULL;
}

void dump_record(struct dump *d, const u8 *key, u32 klen, const u8 *value, u32 vlen)
{
	const char *why = record_problem(d, key, klen, value, value ? vlen : 0);

	progress_record();
	if (why) {
		dump_incomplete(d, key, klen, why);
		return;
	}
	d->written++;
	if (d->format == DUMP_BACKUP)
		backup_sum_add(&d->sum, key, klen, value, vlen);
	if (d->format == DUMP_JSON || d->format == DUMP_BACKUP) {
		print_record_json(key, klen, value, vlen);
		return;
	}
	if (value && d->format == DUMP_LINES)
		doubts_add(&d->doubts, d->written, key, klen, value, vlen);
	print_stored(key, klen, "");
	if (value) {
		putchar(d->format == DUMP_PAIRS ? '\0' : '\t');
		print_stored(value, vlen, "\t");
	}
	putchar(d->format == DUMP_PAIRS ? '\0' : '\n');
}

bool dump_end(struct dump *d)
{
	char hex[2 * sizeof(d->sum.sha256) + 1];

	if (doubts_end(&d->doubts) && !isatty(STDOUT_FILENO))
		puts(EXACT_LINE);
	if (d->incomplete) {
		report_error("the output is incomplete: %llu keys are affected",
			     (unsigned long long)d->incomplete);
		return false;
	}
	if (d->format == DUMP_BACKUP) {
		struct json_object *o = json_object_new_object();

		pbft_to_hex(hex, d->sum.sha256, sizeof(d->sum.sha256));
		put_u64(o, "records", d->sum.records);
		put_string(o, "checksum", hex);
		print_json_line(o);
	}
	return true;
}
