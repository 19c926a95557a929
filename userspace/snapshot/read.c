// SPDX-License-Identifier: GPL-2.0
/* Reads and verifies a snapshot file, which is untrusted input. */
#include <errno.h>
#include <unistd.h>

#include "format.h"
#include "lib/util/buf.h"
#include "store/state_record.h"

#define CHUNK		(256u << 10)
#define BUFFER		(PBFT_SNAP_KEY_MAX + PBFT_SNAP_VALUE_MAX + CHUNK)
#define NAME_CHARS	"abcdefghijklmnopqrstuvwxyz0123456789-"

struct reader {
	const struct pbft_snap_file *f;
	struct pbft_snap_consumer *consumer;
	struct pbft_snap_info *info;
	struct pbft_snap_header header;
	struct pbft_snap_sum *sum;
	struct buf members;
	/* The service's name according to the snapshot's records, not the file header. */
	char service[PBFT_SERVICE_NAME_MAX + 1];
	u8 *buf;
	size_t at, len;		/* the unread part of @buf */
	u64 offset;		/* offset in the file of buf[at] */
	char *err;
};

static int damaged(struct reader *r, const char *why)
{
	return pbft_snap_fail(r->err, -EBADMSG, "%s: the snapshot is damaged: %s", r->f->name, why);
}

static int no_memory(struct reader *r)
{
	return pbft_snap_fail(r->err, -ENOMEM, "out of memory");
}

/* Buffer @len bytes, or all that remain of the file. */
static int fill(struct reader *r, size_t len)
{
	if (r->len - r->at >= len)
		return 0;
	memmove(r->buf, r->buf + r->at, r->len - r->at);
	r->len -= r->at;
	r->at = 0;
	while (r->len < len) {
		const ssize_t n = r->f->transfer ? r->f->transfer(r->f, r->buf + r->len, CHUNK) :
				  TEMP_FAILURE_RETRY(read(r->f->fd, r->buf + r->len, CHUNK));
		const int rc = -errno;

		if (n < 0)
			return pbft_snap_fail(r->err, rc, "%s: %s", r->f->name, strerror(-rc));
		if (!n)
			break;
		r->len += n;
	}
	return 0;
}

/* Consume the next @len bytes of the file. *@data points to them until the next call. */
static int take(struct reader *r, size_t len, const u8 **data)
{
	const int rc = fill(r, len);

	if (rc)
		return rc;
	if (r->len - r->at < len)
		return pbft_snap_fail(r->err, -EBADMSG,
				      "%s: the snapshot is truncated or damaged: it ends after %llu bytes, before its trailer",
				      r->f->name, (unsigned long long)(r->offset + r->len - r->at));
	*data = r->buf + r->at;
	r->at += len;
	r->offset += len;
	return 0;
}

static bool is_name(const char *text, size_t size)
{
	const size_t len = strnlen(text, size);

	return len && len < size && strspn(text, NAME_CHARS) == len;
}

static int read_header(struct reader *r)
{
	struct pbft_snap_header *h = &r->header;
	struct pbft_snap_info *info = r->info;
	const u8 *data;
	int rc = fill(r, sizeof(*h));

	if (!rc && pbft_snap_is_etcd(r->buf, r->len))
		rc = pbft_snap_fail(r->err, -EBADMSG, "%s: a snapshot of etcd cannot be read from a pipe: save it in a file",
				    r->f->name);
	if (!rc && (!r->len || memcmp(r->buf, PBFT_SNAP_MAGIC, min(r->len, sizeof(h->magic)))))
		rc = pbft_snap_fail(r->err, -EBADMSG, "%s: %s", r->f->name,
				    r->len ? "this is not a snapshot file, or its beginning is damaged" : "the file is empty");
	rc = rc ?: take(r, sizeof(*h), &data);
	if (rc)
		return rc;
	memcpy(h, data, sizeof(*h));
	if (!h->version || le32_to_cpu(h->version) > PBFT_SNAP_VERSION(true))
		return pbft_snap_fail(r->err, -EBADMSG,
				      "%s: the snapshot has format %u, and this program knows formats 1 and 2",
				      r->f->name, le32_to_cpu(h->version));
	if (!is_name(h->service, sizeof(h->service)) || !is_name(h->algorithm, sizeof(h->algorithm)))
		return damaged(r, "its header is malformed");
	info->summed = !strcmp(h->algorithm, PBFT_SNAP_ALGORITHM_2);
	if (!info->summed && strcmp(h->algorithm, PBFT_SNAP_ALGORITHM))
		return pbft_snap_fail(r->err, -EBADMSG,
				      "%s: the snapshot has the digest algorithm %s, and this program knows %s and %s",
				      r->f->name, h->algorithm, PBFT_SNAP_ALGORITHM,
				      PBFT_SNAP_ALGORITHM_2);
	r->sum = pbft_snap_sum_new(info->summed, pbft_paging_of(h->service));
	if (!r->sum)
		return no_memory(r);
	info->cluster = le64_to_cpu(h->cluster);
	info->epoch = le32_to_cpu(h->epoch);
	info->head.seq = le64_to_cpu(h->seq);
	info->head.time = le64_to_cpu(h->time);
	info->saved = le64_to_cpu(h->saved);
	memcpy(info->head.chain.b, h->chain, sizeof(h->chain));
	strcpy(info->service, h->service);
	return r->consumer->begin ? r->consumer->begin(r->consumer, info) : 0;
}

/* ---- reserved sessions, which hold pbftd's own records ----------------------------- */

static int parse_members(void *arg, u64 t, u32 status, const void *data, u32 len)
{
	return buf_add(&((struct reader *)arg)->members, data, len);
}

static int parse_service(void *arg, u64 t, u32 status, const void *data, u32 len)
{
	MDB_val name = { len, (void *)data };
	struct reader *r = arg;

	if (t != 1)
		return 0;
	r->info->enabled = pbft_strip_version(&name);
	if (name.mv_size >= sizeof(r->service))
		return -EBADMSG;
	memcpy(r->service, name.mv_data, name.mv_size);
	r->service[name.mv_size] = 0;
	return 0;
}

static int parse_origin(void *arg, u64 t, u32 status, const void *data, u32 len)
{
	return pbft_origin_decode(&((struct reader *)arg)->info->origin, data, len) ? 0 : -EBADMSG;
}

static int note_session(struct reader *r, const struct pbft_page_entry *e)
{
	switch (pbft_be32_get(e->key)) {
	case PBFT_SESSION_MEMBERS:
		return pbft_page_each_reply(e, parse_members, r);
	case PBFT_SESSION_SERVICE:
		return pbft_page_each_reply(e, parse_service, r);
	case PBFT_SESSION_ORIGIN:
		return pbft_page_each_reply(e, parse_origin, r);
	}
	return 0;
}

/* ---- records and trailer --------------------------------------------------------------- */

static int bad_record(struct reader *r, u64 offset)
{
	char why[80];

	snprintf(why, sizeof(why), "the record at byte %llu is malformed or out of order",
		 (unsigned long long)offset);
	return damaged(r, why);
}

/* Read one record and pass it to the consumer. Return 1, 0 after the last record, or -errno. */
static int read_record(struct reader *r)
{
	const u64 offset = r->offset;
	const struct pbft_snap_record *rec;
	struct pbft_snap_entry entry;
	const u8 *data;
	int rc = take(r, sizeof(*rec), &data);

	if (rc)
		return rc;
	rec = (const void *)data;
	entry.type = le16_to_cpu(rec->type);
	entry.e.klen = le16_to_cpu(rec->klen);
	entry.e.vlen = le32_to_cpu(rec->vlen);
	if (entry.type == PBFT_SNAP_END && !entry.e.klen && !entry.e.vlen)
		return 0;
	if (entry.e.klen > PBFT_SNAP_KEY_MAX || entry.e.vlen > PBFT_SNAP_VALUE_MAX)
		return bad_record(r, offset);
	rc = take(r, entry.e.klen + entry.e.vlen, &entry.e.key);
	if (rc)
		return rc;
	entry.e.value = entry.e.key + entry.e.klen;
	rc = pbft_snap_sum_add(r->sum, &entry);
	if (!rc && entry.type == PBFT_SNAP_SESSION)
		rc = note_session(r, &entry.e);
	if (rc)
		return rc == -ENOMEM ? no_memory(r) : bad_record(r, offset);
	if (r->f->progress)
		r->f->progress();
	return (r->consumer->record ? r->consumer->record(r->consumer, &entry) : 0) ?: 1;
}

static int read_records(struct reader *r)
{
	int ret;

	while ((ret = read_record(r)) > 0)
		;
	return ret;
}

/* Only the form of the signatures is checked here, because the reader knows no cluster. */
static int read_proof(struct reader *r)
{
	struct buf *proof = &r->info->proof;
	struct pbft_note note;
	struct span rest;
	int rc;

	while (!(rc = fill(r, 1)) && r->len > r->at && proof->len <= PBFT_CHAIN_MAX) {
		if (buf_add(proof, r->buf + r->at, r->len - r->at))
			return no_memory(r);
		r->at = r->len;
	}
	rest = span_of(proof);
	if (rc || !rest.len || (rest.len <= PBFT_CHAIN_MAX && pbft_note_parse(&note, &rest)))
		return rc;
	return damaged(r, "more bytes follow its trailer, which are not the voters' signatures");
}

static int read_trailer(struct reader *r)
{
	const struct pbft_tree *tree = pbft_snap_sum_done(r->sum, r->info);
	const struct pbft_snap_trailer want = pbft_snap_trailer(&r->header, &r->info->root);
	const u8 *data;
	int rc = take(r, sizeof(want), &data);

	if (rc)
		return rc;
	if (memcmp(data, want.root, sizeof(want.root)))
		return damaged(r, "its records do not match its digest");
	if (memcmp(data, &want, sizeof(want)) || strcmp(r->service, r->info->service) ||
	    le32_to_cpu(r->header.version) != PBFT_SNAP_VERSION(r->info->enabled))
		return damaged(r, "its header does not match its checksum or its records");
	if (r->info->enabled > PBFT_CLUSTER_VERSION_MAX)
		return pbft_snap_fail(r->err, -EBADMSG,
				      "%s: the snapshot has cluster version %u, and this program knows up to %u",
				      r->f->name, r->info->enabled, PBFT_CLUSTER_VERSION_MAX);
	rc = read_proof(r);
	if (rc)
		return rc;
	if (r->members.len)
		rc = pbft_members_decode(&r->info->members, r->members.data, r->members.len);
	if (rc)
		return rc == -ENOMEM ? no_memory(r) : damaged(r, "its members cannot be read");
	return r->consumer->done ? r->consumer->done(r->consumer, r->info, tree) : 0;
}

int pbft_snap_read(const struct pbft_snap_file *f, struct pbft_snap_consumer *c,
		   struct pbft_snap_info *info, char *err)
{
	struct reader r = { .f = f, .consumer = c, .info = info, .err = err, .service = "kv" };
	int rc;

	if (f->import)
		return f->import(f, c, info, err);
	r.buf = malloc(BUFFER);
	memset(info, 0, sizeof(*info));
	rc = r.buf ? read_header(&r) : no_memory(&r);
	rc = rc ?: read_records(&r) ?: read_trailer(&r);
	if (rc)
		pbft_snap_info_free(info);
	pbft_snap_sum_free(r.sum);
	free(r.members.data);
	free(r.buf);
	return rc;
}

int pbft_snap_verify(const struct pbft_snap_file *f, struct pbft_snap_info *info, char *err)
{
	return pbft_snap_read(f, &(struct pbft_snap_consumer){ 0 }, info, err);
}
