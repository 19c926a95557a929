// SPDX-License-Identifier: GPL-2.0
/* pbftd --record: stores the service's input. The file holds only complete frames. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include "lib/util/buf.h"
#include "lib/util/lock.h"
#include "lib/log/log.h"
#include "record.h"

#define VERSION	1
#define HASHES	(1u << 20)

struct pbft_recording {
	const char *path;
	int fd;			/* -1: recording has failed */
	off_t len;
	struct buf frame;
	/*
	 * A recording includes each key's initial value, captured when the service first reads the
	 * key. This bitmap, indexed by key hash, marks the keys whose initial value has already
	 * been recorded or overwritten. After a hash collision the second key is not recorded, so
	 * the recorded state may be slightly incomplete.
	 */
	DECLARE_BITMAP(known, HASHES);
};

/* ---- reading -------------------------------------------------------------------------- */

int pbft_recorded_open(struct pbft_recorded *r, int fd)
{
	struct pbft_frame f;
	struct stat sb;
	void *p = NULL;
	__le32 version;

	if (fstat(fd, &sb))
		return -errno;
	if (!S_ISREG(sb.st_mode))
		return -EBADMSG;
	if (sb.st_size) {
		p = mmap(NULL, sb.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
		if (p == MAP_FAILED)
			return -errno;
	}
	*r = (struct pbft_recorded){ .data = p, .len = sb.st_size };
	if (!sb.st_size)
		return 0;
	if (pbft_recorded_next(r, &f) && f.kind == 'R' && f.len >= sizeof(version)) {
		memcpy(&version, f.data, sizeof(version));
		r->at = 0;
		if (le32_to_cpu(version) == VERSION)
			return 0;
	}
	pbft_recorded_close(r);
	return -EBADMSG;
}

void pbft_recorded_close(struct pbft_recorded *r)
{
	if (r->len)
		munmap((void *)r->data, r->len);
	*r = (struct pbft_recorded){ 0 };
}

int pbft_recorded_next(struct pbft_recorded *r, struct pbft_frame *f)
{
	__le32 le;
	u32 len;

	if (r->len - r->at < sizeof(le) + 1)
		return 0;
	memcpy(&le, r->data + r->at, sizeof(le));
	len = le32_to_cpu(le);
	if (!len || len > r->len - r->at - sizeof(le))
		return 0;
	f->kind = r->data[r->at + sizeof(le)];
	f->data = r->data + r->at + sizeof(le) + 1;
	f->len = len - 1;
	r->at += sizeof(le) + len;
	return 1;
}

/* ---- writing --------------------------------------------------------------------------- */

static void add(struct pbft_recording *r, const void *frame, size_t len)
{
	const ssize_t n = r->fd < 0 ? 0 : write(r->fd, frame, len);

	if (r->fd < 0)
		return;
	if (n == (ssize_t)len) {
		r->len += len;
		return;
	}
	pbft_log(LOG_WARNING, "%s: no more operations are written to this --record file: %s", r->path,
		 n < 0 ? strerror(errno) : "short write; is the disk full?");
	if (ftruncate(r->fd, r->len))
		pbft_log(LOG_WARNING, "%s: cannot remove an incomplete record from the end of this --record file", r->path);
	close(r->fd);
	r->fd = -1;
}

/*
 * Record a frame of type @kind that holds @klen, @key, and then the bytes at @more. The first frame
 * of a recording has no key (@key is NULL), and holds the file format's VERSION in place of @klen.
 */
static void add_frame(struct pbft_recording *r, char kind, const void *key, u32 klen,
		      const void *more, u32 len)
{
	struct buf *b = &r->frame;

	buf_clear(b);
	if (buf_add_u32(b, 1 + 4 + klen + len) || buf_add(b, &kind, 1) ||
	    buf_add_u32(b, key ? klen : VERSION) || buf_add(b, key, klen) ||
	    buf_add(b, more, len))
		return;		/* out of memory: the frame is not recorded */
	add(r, b->data, b->len);
}

static int refuse(int err, const char *path, const char *why, char *text, size_t len)
{
	snprintf(text, len, "%s: %s", path, why);
	return err;
}

/* Truncate the file after its last complete frame, and seek there. */
static int find_end(struct pbft_recording *r, const char *name, char *err, size_t errlen)
{
	struct pbft_recorded old;
	struct pbft_frame f;
	int rc = pbft_recorded_open(&old, r->fd);

	if (rc)
		return refuse(rc, r->path, rc == -EBADMSG ? "this file is not a record of operations" :
							    strerror(-rc), err, errlen);
	while (pbft_recorded_next(&old, &f))
		if (f.kind == 'R' && f.len >= 4 &&
		    (f.len - 4 != strlen(name) || memcmp(f.data + 4, name, f.len - 4)))
			rc = refuse(-EINVAL, r->path, "it has the operations of another service",
				    err, errlen);
	r->len = old.at;
	pbft_recorded_close(&old);
	if (!rc && (ftruncate(r->fd, r->len) || lseek(r->fd, r->len, SEEK_SET) < 0))
		rc = refuse(-errno, r->path, strerror(errno), err, errlen);
	return rc;
}

int pbft_recording_open(struct pbft_recording **out, const char *path, const char *name, char *err,
			size_t errlen)
{
	struct pbft_recording *r = calloc(1, sizeof(*r));
	int rc;

	*out = NULL;
	if (!r)
		return refuse(-ENOMEM, path, strerror(ENOMEM), err, errlen);
	r->path = path;
	do {
		r->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
		rc = r->fd < 0 ? -errno : pbft_lock(r->fd, path);
		if (rc && r->fd >= 0)
			close(r->fd);
	} while (rc == -ESTALE);
	if (rc) {
		r->fd = -1;
		refuse(rc, path, rc == -EWOULDBLOCK ? "another daemon is recording to it" : strerror(-rc),
		       err, errlen);
	} else {
		rc = find_end(r, name, err, errlen);
	}
	if (rc) {
		pbft_recording_close(r);
		return rc;
	}
	add_frame(r, 'R', NULL, 0, name, strlen(name));
	*out = r;
	return 0;
}

void pbft_recording_close(struct pbft_recording *r)
{
	if (!r)
		return;
	if (r->fd >= 0)
		close(r->fd);
	free(r->frame.data);
	free(r);
}

void pbft_recording_batch(struct pbft_recording *r, const void *frame, size_t len)
{
	if (r)
		add(r, frame, len);
}

void pbft_recording_open_key(struct pbft_recording *r, const u8 *key)
{
	if (r && key)
		add_frame(r, 'K', key, 32, "", 0);
}

/*
 * Mark @key as known, so that later reads of it are not recorded as initial state. A key is known
 * once its initial value has been recorded or overwritten. Return true if it was marked already.
 */
static bool test_and_set_known(struct pbft_recording *r, const u8 *key, u32 klen)
{
	u32 hash = 2166136261u, i;	/* FNV-1a */
	bool was;

	for (i = 0; i < klen; i++)
		hash = (hash ^ key[i]) * 16777619u;
	hash = (hash ^ hash >> 20) % HASHES;
	was = test_bit(hash, r->known);
	__set_bit(hash, r->known);
	return was;
}

void pbft_recording_found(struct pbft_recording *r, const void *key, u32 klen, const void *value,
			  u32 vlen)
{
	if (r && !test_and_set_known(r, key, klen))
		add_frame(r, 'S', key, klen, value, vlen);
}

void pbft_recording_changed(struct pbft_recording *r, const void *key, u32 klen)
{
	if (r)
		test_and_set_known(r, key, klen);
}
