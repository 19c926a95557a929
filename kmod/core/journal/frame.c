// SPDX-License-Identifier: GPL-2.0
/*
 * Computes and verifies the digest of a frame, which is a group of journal records that are written
 * together.
 *
 * Most bytes of a journal are clients' operations. The core has already hashed those, and each
 * request in a batch is stored with its digest. So in a frame marked FRAME_MAGIC_BRIEF, the frame's
 * digest covers the requests' digests and skips the long operations. The reader verifies each
 * skipped operation against its request's digest. SHA-256 thus still protects every byte.
 *
 * The length fields that locate an operation precede it, and are never skipped. So two frames with
 * equal digests have skipped the same byte ranges.
 */
#include "layout.h"

struct pieces {
	struct pbft_iov *iov;
	u32 count;
	const u8 *from;		/* start of the next byte range that the digest covers */
	bool verify;
};

static bool operation_intact(const struct pbft_entry *e, const struct pbft_request *req)
{
	struct pbft_digest d;

	pbft_request_digest(&d, le32_to_cpu(e->client), le64_to_cpu(e->session), le64_to_cpu(e->t),
			    req->op, le32_to_cpu(req->op_len));
	return pbft_digest_eq(&d, &e->digest);
}

/*
 * Exclude a batch's long operations from the bytes that the journal frame's digest covers. The
 * batch's entries are the @left bytes at @at. Each entry already holds a digest of its operation,
 * so hashing the operation again is unnecessary. With p->verify, return false if an excluded
 * operation does not match that digest.
 */
static bool omit_operations(struct pieces *p, const u8 *at, u32 left)
{
	while (left >= sizeof(struct pbft_entry) + sizeof(struct pbft_request)) {
		const struct pbft_entry *e = (const void *)at;
		const struct pbft_request *req = (const void *)e->request;
		u32 len = le32_to_cpu(e->len), op_len = le32_to_cpu(req->op_len);

		left -= sizeof(*e);
		if (len < sizeof(*req) || len > left || op_len > len - sizeof(*req))
			break;
		if (op_len >= FRAME_OMIT_MIN) {
			if (p->verify && !operation_intact(e, req))
				return false;
			p->iov[p->count++] = (struct pbft_iov){ p->from, req->op - p->from };
			p->from = req->op + op_len;
		}
		left -= ALIGN(len, 8);
		at = e->request + ALIGN(len, 8);
	}
	return true;
}

/*
 * Call omit_operations() for each batch among the records at @at, to leave their operations out of
 * the frame's digest. The frame may be damaged, so no length is trusted, and whatever cannot be
 * parsed stays in the digest.
 */
static bool omit_in_records(struct pieces *p, const u8 *at, u32 left)
{
	while (left >= sizeof(struct pbft_record_disk)) {
		const struct pbft_record_disk *rec = (const void *)at;
		const struct pbft_pre_prepare *m = (const void *)rec->msg;
		u32 len = le32_to_cpu(rec->len);

		if (len < sizeof(*rec) || len > left || len % 8)
			break;
		if (len >= sizeof(*rec) + sizeof(*m) && m->hdr.type == PBFT_BATCH &&
		    !omit_operations(p, m->entries, len - sizeof(*rec) - sizeof(*m)))
			return false;
		at += len;
		left -= len;
	}
	return true;
}

static bool frame_digest(struct pbft_journal *j, bool verify, struct pbft_digest *out)
{
	const struct frame_disk *f = (const void *)j->frame;
	const u8 *end = j->frame + le32_to_cpu(f->len);
	struct pieces p = { .iov = j->pieces, .from = f->records, .verify = verify };

	p.iov[p.count++] = (struct pbft_iov){ f, offsetof(struct frame_disk, digest) };
	if (le32_to_cpu(f->magic) == FRAME_MAGIC_BRIEF &&
	    !omit_in_records(&p, f->records, end - f->records))
		return false;
	p.iov[p.count++] = (struct pbft_iov){ p.from, end - p.from };
	pbft_hash(out, p.iov, p.count);
	return true;
}

/* Complete the frame in j->frame, whose other fields are set, with its magic number and digest. */
void pbft_frame_seal(struct pbft_journal *j)
{
	struct frame_disk *f = (void *)j->frame;

	f->magic = cpu_to_le32(j->version >= PBFT_JOURNAL_BRIEF ? FRAME_MAGIC_BRIEF : FRAME_MAGIC);
	frame_digest(j, false, &f->digest);
}

/*
 * Does the frame in j->frame match its digest? The caller has checked that its length is in range.
 */
bool pbft_frame_intact(struct pbft_journal *j)
{
	const struct frame_disk *f = (const void *)j->frame;
	struct pbft_digest d;

	return frame_digest(j, true, &d) && pbft_digest_eq(&d, &f->digest);
}
