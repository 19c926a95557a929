// SPDX-License-Identifier: GPL-2.0
/*
 * A pbftd whose state is correct, but that lies as the variable LIES says:
 *
 *	votes		each COMMIT is followed by one for another batch
 *	checkpoints	each CHECKPOINT has the digest of another state
 *	pages		each chunk of a page has a wrong bit
 *	reads		each answer to a read is wrong, and names a batch that no other replica has
 */
#include <stdlib.h>

#include "core/internal.h"
#include "pbftd/transfer/serve_cache.h"

__typeof__(pbft_send) __real_pbft_send, __wrap_pbft_send;
__typeof__(pbft_send_limited) __real_pbft_send_limited, __wrap_pbft_send_limited;
__typeof__(pbft_send_client_after) __real_pbft_send_client_after, __wrap_pbft_send_client_after;
__typeof__(pbft_xfer_cached) __real_pbft_xfer_cached, __wrap_pbft_xfer_cached;

static bool lies_about(const char *what)
{
	return strstr(getenv("LIES") ?: "", what);
}

static bool has_type(const struct pbft_buf *buf, u8 type)
{
	return buf && ((const struct pbft_hdr *)buf->data)->type == type;
}

static struct pbft_buf *falsify_checkpoint(struct pbft_core *c, struct pbft_buf *buf)
{
	struct pbft_checkpoint *m;

	if (!lies_about("checkpoints") || !has_type(buf, PBFT_CHECKPOINT))
		return buf;
	m = (void *)buf->data;
	m->app.b[0] ^= 1;
	pbft_checkpoint_digest(&m->digest, &c->wire, le64_to_cpu(m->hdr.seq), &m->app, &m->chain,
			       le64_to_cpu(m->time));
	return buf;
}

static struct pbft_buf *other_commit(struct pbft_core *c, const struct pbft_vote *vote)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_COMMIT, sizeof(*vote), le64_to_cpu(vote->hdr.view),
					le64_to_cpu(vote->hdr.seq));

	if (buf)
		memset(&((struct pbft_vote *)buf->data)->digest, 1, sizeof(vote->digest));
	return buf;
}

void __wrap_pbft_send(struct pbft_core *c, u64 to, u8 auth, struct pbft_buf *buf)
{
	struct pbft_buf *second = lies_about("votes") && has_type(buf, PBFT_COMMIT) ?
				  other_commit(c, (void *)buf->data) : NULL;

	__real_pbft_send(c, to, auth, falsify_checkpoint(c, buf));
	if (second)
		__real_pbft_send(c, to, auth, second);
}

void __wrap_pbft_send_limited(struct pbft_core *c, u32 to, u8 auth, struct pbft_buf *buf)
{
	__real_pbft_send_limited(c, to, auth, falsify_checkpoint(c, buf));
}

static struct pbft_buf *hide(struct pbft_buf *buf)
{
	struct pbft_reply *m;

	if (!lies_about("reads") || !has_type(buf, PBFT_READ_REPLY))
		return buf;
	m = (void *)buf->data;
	buf->len = sizeof(*m);
	m->hdr.length = cpu_to_le32(buf->len);
	m->hdr.seq = cpu_to_le64(le64_to_cpu(m->hdr.seq) + 1000);
	m->same = 0;
	m->flags |= PBFT_REPLY_DIGEST_ONLY;
	m->result_len = 0;
	memset(&m->result_digest, 1, sizeof(m->result_digest));
	return buf;
}

void __wrap_pbft_send_client_after(struct pbft_core *c, u64 after, u32 client, struct pbft_buf *buf)
{
	__real_pbft_send_client_after(c, after, client, hide(buf));
}

const u8 *__wrap_pbft_xfer_cached(struct pbft_xfer *x, const struct xfer_range *r, bool encode)
{
	const u8 *bytes = __real_pbft_xfer_cached(x, r, encode);
	static u8 forged[65536];

	if (!bytes || !r->len || r->len > sizeof(forged) || !lies_about("pages"))
		return bytes;
	memcpy(forged, bytes, r->len);
	forged[r->len - 1] ^= 1;
	return forged;
}
