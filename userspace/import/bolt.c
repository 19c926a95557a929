// SPDX-License-Identifier: GPL-2.0
/*
 * Walks over a bbolt file. Two pages at its start name the root of a tree, whose values are the
 * buckets, which are trees again. "etcdctl snapshot save" appends the file's SHA-256.
 *
 * The file is read and not mapped, so that its values take no memory.
 */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <errno.h>
#include <openssl/sha.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bolt.h"

#define HEADER		16	/* the size of a page's header, of an element, and of a bucket's */
#define DEPTH_MAX	64
#define NODE_MAX	(256u << 20)	/* far more than a few of etcd's largest values */

enum { BRANCH = 1, LEAF = 2 };

struct meta {
	u8 header[HEADER];
	__le32 magic, version, page_size, flags;
	__le64 root, sequence, free_list, pages, transaction;
	__le64 checksum;	/* FNV-1a, from @magic on */
} __packed;

int bolt_read(const struct bolt *b, void *to, size_t len, u64 offset)
{
	const ssize_t n = TEMP_FAILURE_RETRY(pread(b->f->fd, to, len, offset));
	const int rc = -errno;

	if (n < 0)
		return pbft_snap_fail(b->err, rc, "%.200s: %s", b->f->name, strerror(-rc));
	return (size_t)n == len ? 0 : bolt_refuse(b, "is truncated");
}

static int damaged(const struct bolt *b, u64 offset)
{
	return bolt_refuse(b, "is damaged: the page at byte %llu is malformed",
			   (unsigned long long)offset);
}

static int walk_page(struct bolt *b, u64 page, const struct pbft_slice *bucket, u32 depth);

static int walk_node(struct bolt *b, struct pbft_slice node, u64 offset,
		     const struct pbft_slice *bucket, u32 depth);

/* A small bucket has no page. Its only node follows its header. */
static int walk_bucket(struct bolt *b, const struct bolt_pair *p, u32 depth)
{
	struct mvcc_reader r = { p->value.data, p->value.len, false };
	const u64 root = mvcc_get(&r, 8);

	mvcc_get(&r, 8);
	if (root)
		return walk_page(b, root, &p->key, depth);
	return walk_node(b, (struct pbft_slice){ r.p, r.left }, p->offset + HEADER, &p->key, depth);
}

/* @bucket is NULL in the tree of the buckets. No two elements may share bytes. */
static int walk_node(struct bolt *b, struct pbft_slice node, u64 offset,
		     const struct pbft_slice *bucket, u32 depth)
{
	struct mvcc_reader r = { node.data, node.len, false };
	const u8 *bytes = mvcc_get_bytes(&r, 8).data;
	const u32 type = mvcc_get(&r, 2), count = mvcc_get(&r, 2);
	u64 used = HEADER * (1 + count);
	int rc = 0;

	mvcc_get(&r, 4);
	if (used > node.len || (type != LEAF && (type != BRANCH || !count)) || depth > DEPTH_MAX)
		return damaged(b, offset);
	for (u64 i = 1; !rc && i <= count; i++) {
		const bool is_bucket = type == LEAF && mvcc_get(&r, 4);
		const u64 key = HEADER * i + mvcc_get(&r, 4), value = key + mvcc_get(&r, 4);
		const u64 number = mvcc_get(&r, type == LEAF ? 4 : 8);
		struct bolt_pair p;

		if (type == BRANCH) {
			rc = walk_page(b, number, bucket, depth + 1);
			continue;
		}
		if (key < used || value + number > node.len || is_bucket == !!bucket)
			return damaged(b, offset);
		used = value + number;
		p = (struct bolt_pair){
			.key = { bytes + key, value - key }, .value = { bytes + value, number },
			.bucket = bucket ? *bucket : (struct pbft_slice){ "", 0 }, .offset = offset + value,
		};
		rc = b->visit(b, &p) ?: bucket ? 0 : walk_bucket(b, &p, depth + 1);
	}
	return rc;
}

/* A valid file has each page in one tree once, so the budget b->unread stops a cycle. */
static int walk_page(struct bolt *b, u64 page, const struct pbft_slice *bucket, u32 depth)
{
	const u64 offset = page * b->page_size;
	struct { __le64 page; __le16 type, count; __le32 overflow; } header;
	u64 pages;
	void *node;
	int rc;

	if (page >= b->pages)
		return bolt_refuse(b, "is damaged: it refers to a page beyond its end");
	rc = bolt_read(b, &header, sizeof(header), offset);
	if (rc)
		return rc;
	pages = 1ull + le32_to_cpu(header.overflow);
	if (le64_to_cpu(header.page) != page || pages > min(b->unread, b->pages - page) ||
	    pages * b->page_size > NODE_MAX)
		return damaged(b, offset);
	/* bbolt frees a page that becomes empty. */
	if (bucket && !header.count && !b->has_checksum)
		return damaged(b, offset);
	b->unread -= pages;
	node = malloc(pages * b->page_size);
	rc = !node ? bolt_no_memory(b) : bolt_read(b, node, pages * b->page_size, offset) ?:
	     walk_node(b, (struct pbft_slice){ node, pages * b->page_size }, offset, bucket, depth);
	free(node);
	return rc;
}

/* Refuse a damaged meta page. bbolt would use the other one, which may name older data. */
static int read_meta(const struct bolt *b, struct meta *m, u64 offset)
{
	const int rc = bolt_read(b, m, sizeof(*m), offset);
	const u32 page_size = le32_to_cpu(m->page_size);
	u64 sum = 0xcbf29ce484222325;

	if (rc)
		return rc;
	for (u32 i = offsetof(struct meta, magic); i < offsetof(struct meta, checksum); i++)
		sum = (sum ^ ((u8 *)m)[i]) * 0x100000001b3;
	if (le64_to_cpu(m->checksum) != sum || page_size < 512 || page_size % 512)
		return damaged(b, offset);
	if (le32_to_cpu(m->version) != 2)
		return bolt_refuse(b, "has format %u of bbolt, and this program knows format 2",
				   le32_to_cpu(m->version));
	return 0;
}

static int verify_checksum(const struct bolt *b, u64 len)
{
	u8 buf[64 << 10], sum[SHA256_DIGEST_LENGTH];
	SHA256_CTX sha;
	int rc = 0;

	SHA256_Init(&sha);
	for (u64 at = 0, n; !rc && at < len; at += n) {
		n = min_t(u64, len - at, sizeof(buf));
		rc = bolt_read(b, buf, n, at);
		SHA256_Update(&sha, buf, n);
	}
	SHA256_Final(sum, &sha);
	return rc ?: bolt_read(b, buf, sizeof(sum), len) ?:
	       memcmp(buf, sum, sizeof(sum)) ? bolt_refuse(b, "is damaged: its checksum is wrong") : 0;
}

int bolt_walk(struct bolt *b)
{
	struct meta meta[2] = { 0 }, *m;
	struct stat sb;
	u32 excess;
	int rc;

	if (fstat(b->f->fd, &sb) || (flock(b->f->fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK))
		return bolt_refuse(b, "is in use: stop that member, or run etcdctl snapshot save");
	rc = read_meta(b, &meta[0], 0) ?: read_meta(b, &meta[1], le32_to_cpu(meta[0].page_size));
	if (rc)
		return rc;
	m = &meta[le64_to_cpu(meta[1].transaction) > le64_to_cpu(meta[0].transaction)];
	b->page_size = le32_to_cpu(m->page_size);
	b->pages = le64_to_cpu(m->pages);
	b->unread = b->pages;
	excess = sb.st_size % b->page_size;
	if ((u64)sb.st_size / b->page_size < b->pages || (excess && excess != SHA256_DIGEST_LENGTH))
		return bolt_refuse(b, "is truncated or damaged: it has %llu bytes, and should have %llu pages of %u",
				   (unsigned long long)sb.st_size, (unsigned long long)b->pages,
				   b->page_size);
	b->has_checksum = excess;
	return (excess ? verify_checksum(b, sb.st_size - excess) : 0) ?:
	       walk_page(b, le64_to_cpu(m->root), NULL, 0);
}
