/* SPDX-License-Identifier: GPL-2.0 */
/* Reads a file of bbolt, the B+ tree in which etcd keeps its data. The file is untrusted input. */
#ifndef PBFT_IMPORT_BOLT_H
#define PBFT_IMPORT_BOLT_H

#include "lib/ops/mvcc.h"
#include "snapshot/format.h"

/* A pair of a top-level bucket. Its bytes are valid during the callback. */
struct bolt_pair {
	struct pbft_slice bucket, key, value;
	u64 offset;		/* of the value in the file */
};

/* Functions return 0, or -errno with a message in @err. */
struct bolt {
	const struct pbft_snap_file *f;
	int (*visit)(struct bolt *b, const struct bolt_pair *pair);
	char *err;
	bool has_checksum;
	u32 page_size;
	u64 pages, unread;
};

/* Verify the file, and visit the pairs of each bucket in order. */
int bolt_walk(struct bolt *b);
int bolt_read(const struct bolt *b, void *to, size_t len, u64 offset);

#define bolt_refuse(b, format, ...) \
	pbft_snap_fail((b)->err, -EBADMSG, "%.200s: etcd's database " format, (b)->f->name, ##__VA_ARGS__)
#define bolt_no_memory(b)	pbft_snap_fail((b)->err, -ENOMEM, "out of memory")

#endif /* PBFT_IMPORT_BOLT_H */
