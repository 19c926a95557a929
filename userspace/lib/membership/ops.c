// SPDX-License-Identifier: GPL-2.0
/* Builds, recognizes and executes membership operations, and downloads the membership by SHOW. */
#include "members.h"

#define PIECE	(PBFT_OP_MAX - PBFT_MEMBERS_HEAD - sizeof(struct pbft_members_show))

u32 pbft_members_op(struct pbft_members_op *op, u8 code, const void *body, u32 len)
{
	memcpy(op->magic, PBFT_MEMBERS_MAGIC, sizeof(op->magic));
	op->code = code;
	if (len)
		memcpy(op->body, body, len);
	return PBFT_MEMBERS_HEAD + len;
}

bool pbft_is_members_op(const void *op, u32 len)
{
	return len >= PBFT_MEMBERS_HEAD && !memcmp(op, PBFT_MEMBERS_MAGIC, PBFT_MEMBERS_HEAD - 1);
}

struct pbft_digest pbft_ready_digest(const struct pbft_members_ready *r)
{
	return pbft_hash_labelled("pbft ready v1", r, offsetof(struct pbft_members_ready, proof));
}

struct pbft_cert *pbft_bootstrap_cert(const struct pbft_cluster *file)
{
	struct pbft_digest d;

	if (pbft_cluster_digest(file, &d))
		return NULL;
	return pbft_cert_new(pbft_cert_id(file, PBFT_CERT_BOOTSTRAP), NULL, &d, "");
}

/* Is @op a bootstrap by the voters of @file, of that file if @of_file is set, and else of another? */
static int is_bootstrap(const struct pbft_cluster *file, const struct pbft_members_op *op, u32 len,
			bool of_file)
{
	const struct pbft_cert *cert;
	struct pbft_cert *ours;
	bool same;
	int ret;

	if (!file || op->code != PBFT_MEMBERS_BOOTSTRAP)
		return 0;
	cert = pbft_cert_parse(op->body, len - PBFT_MEMBERS_HEAD,
			       pbft_cert_id(file, PBFT_CERT_BOOTSTRAP));
	ret = cert ? pbft_cert_verify(cert, file) : 0;
	if (ret <= 0)
		return ret;
	ours = pbft_bootstrap_cert(file);
	if (!ours)
		return -ENOMEM;
	same = !memcmp(ours->digest, cert->digest, sizeof(ours->digest));
	free(ours);
	return same == of_file;
}

int pbft_members_bootstraps(const struct pbft_cluster *file, const struct pbft_members_op *op,
			    u32 len)
{
	return is_bootstrap(file, op, len, true);
}

int pbft_members_bootstraps_earlier(const struct pbft_cluster *file,
				    const struct pbft_members_op *op, u32 len)
{
	return file && file->change ? is_bootstrap(file, op, len, false) : 0;
}

static int bootstrap(struct pbft_members *m, const struct pbft_cluster *file,
		     const struct pbft_members_op *op, u32 len)
{
	int rc = pbft_members_bootstraps(file, op, len);

	if (rc <= 0)
		return rc ?: -EINVAL;
	rc = pbft_cluster_copy(&m->now, file, NULL, 0);
	if (rc)
		return rc;
	/* The certificate does not cover this line. pbft_members_found() computes it. */
	m->now->fingerprint = (struct pbft_digest){};
	m->changed = true;
	return 0;
}

static int change(struct pbft_members *m, const void *text, u32 len, const struct pbft_log_head *head)
{
	char why[PBFT_REFUSAL_MAX];
	struct pbft_change ch;
	int rc = pbft_change_parse(&ch, text, len, why) ?: pbft_members_change(m, &ch, head, why);

	pbft_change_free(&ch);
	return rc;
}

/*
 * Answer a client that downloads the membership (a SHOW operation). Write the requested piece of
 * the encoded membership to @out, or no data if the client's copy is current. Return the length of
 * @out.
 */
static int show(const struct pbft_members *m, const struct pbft_members_show *asked,
		struct pbft_members_show *out)
{
	const u32 at = le32_to_cpu(asked->at);
	const bool omit_text = at ? at > m->len : pbft_members_match(m, asked->digest);
	const u32 len = omit_text ? 0 : min_t(u32, m->len - at, PIECE);

	memcpy(out->digest, m->bytes, sizeof(out->digest));
	out->at = cpu_to_le32(m->len);
	if (len)
		memcpy(out->bytes, m->bytes + at, len);
	return sizeof(*out) + len;
}

static int dispatch(struct pbft_members *m, u32 client, const struct pbft_log_head *head, u8 type,
		    const void *body, u32 len, void *out)
{
	if (type == PBFT_MEMBERS_CHANGE)
		return change(m, body, len, head);
	if (type == PBFT_MEMBERS_READY && len == sizeof(struct pbft_members_ready))
		return pbft_members_ready(m, client, body, head);
	if (type == PBFT_MEMBERS_MISSING && len == sizeof(struct pbft_members_missing))
		return pbft_members_missing(m, client, body, head);
	if (type == PBFT_MEMBERS_ENDORSE && len == PBFT_SIGNATURE_LEN)
		return pbft_members_endorse(m, client, body, head);
	if (type == PBFT_MEMBERS_SHOW && len == sizeof(struct pbft_members_show))
		return show(m, body, out);
	if (type == PBFT_MEMBERS_VERSION && m->version) {
		*(u8 *)out = m->version;
		return 1;
	}
	return type == PBFT_MEMBERS_PAD ? 0 : -EINVAL;
}

int pbft_members_execute(struct pbft_members *m, const struct pbft_cluster *file, u32 client,
			 const struct pbft_log_head *head, const struct pbft_members_op *op, u32 len,
			 struct pbft_members_op *result)
{
	const int rc = !m->now ? bootstrap(m, file, op, len) :
				 dispatch(m, client, head, op->code, op->body,
					  len - PBFT_MEMBERS_HEAD, result->body);

	return rc == -ENOMEM ? rc : (int)pbft_members_op(result, rc < 0, NULL, 0) + max(rc, 0);
}

/* ---- the client side of SHOW ------------------------------------------------------------ */

u32 pbft_members_fetch_op(const struct pbft_members_fetch *f, const struct pbft_members *m,
			  struct pbft_members_op *op)
{
	struct pbft_members_show ask = { .at = cpu_to_le32(f->got) };

	if (m->bytes && !m->changed)
		memcpy(ask.digest, m->bytes, sizeof(ask.digest));
	return pbft_members_op(op, PBFT_MEMBERS_SHOW, &ask, sizeof(ask));
}

int pbft_members_fetch_result(struct pbft_members_fetch *f, struct pbft_members *m,
			      const struct pbft_members_op *result, u32 len)
{
	const struct pbft_members_show *s;
	const u32 had = f->got;
	u32 total;

	f->got = 0;
	if (!pbft_is_members_op(result, len) || result->code || len < PBFT_MEMBERS_HEAD + sizeof(*s))
		return -ENODATA;
	s = (const void *)result->body;
	len -= PBFT_MEMBERS_HEAD + sizeof(*s);
	total = le32_to_cpu(s->at);
	if (pbft_members_match(m, s->digest))
		return 0;
	if (had && memcmp(f->bytes, s->digest, sizeof(s->digest)))
		return -EAGAIN;		/* the membership has changed during the download */
	if (!len || total > PBFT_MEMBERS_MAX || had + len > total)
		return -EBADMSG;
	f->bytes = f->bytes ?: calloc(1, PBFT_MEMBERS_MAX);
	if (!f->bytes)
		return -ENOMEM;
	memcpy(f->bytes + had, s->bytes, len);
	if (had + len == total)
		return pbft_members_decode(m, f->bytes, total);
	f->got = had + len;
	return -EAGAIN;
}
