// SPDX-License-Identifier: GPL-2.0
#include <errno.h>

#include "core/base/epoch.h"
#include "certificate.h"

#define SIGNATURES_MAX	(PBFT_N_MAX * sizeof(struct pbft_signature))

static size_t unsigned_len(const struct pbft_cert *s)
{
	return sizeof(*s) + le32_to_cpu(s->text_len);
}

static const struct pbft_signature *at(const struct pbft_cert *s, size_t offset)
{
	return (const void *)((const char *)s + offset);
}

#define for_each_signature(sig, s) \
	for (const struct pbft_signature *sig = at(s, unsigned_len(s)); \
	     sig < at(s, le32_to_cpu((s)->len)); sig++)

static struct pbft_digest digest_of(const struct pbft_cert *s)
{
	return pbft_hash_labelled("pbft statement v1", at(s, sizeof(s->len)),
				  unsigned_len(s) - sizeof(s->len));
}

struct pbft_cert_id pbft_cert_id(const struct pbft_cluster *c, enum pbft_cert_kind kind)
{
	struct pbft_cert_id t = {
		.cluster = cpu_to_le64(c->cfg.cluster), .epoch = cpu_to_le32(c->cfg.epoch),
		.kind = cpu_to_le16(kind),
	};

	memcpy(t.magic, PBFT_CERT_MAGIC, sizeof(t.magic));
	return t;
}

struct pbft_cert *pbft_cert_new(struct pbft_cert_id cert_id, const struct pbft_log_head *head,
				const struct pbft_digest *digest, const char *text)
{
	const size_t len = strlen(text) + 1;
	struct pbft_cert *s = calloc(1, sizeof(*s) + len + SIGNATURES_MAX);

	if (!s)
		return NULL;
	s->len = cpu_to_le32(sizeof(*s) + len);
	s->text_len = cpu_to_le32(len);
	s->cert_id = cert_id;
	if (head) {
		s->seq = cpu_to_le64(head->seq);
		s->time = cpu_to_le64(head->time);
		memcpy(s->chain, head->chain.b, sizeof(s->chain));
	}
	memcpy(s->digest, digest->b, sizeof(s->digest));
	memcpy(s->text, text, len);
	return s;
}

static void append(struct pbft_cert *s, const struct pbft_signature *sig)
{
	memcpy((char *)s + le32_to_cpu(s->len), sig, sizeof(*sig));
	s->len = cpu_to_le32(le32_to_cpu(s->len) + sizeof(*sig));
}

int pbft_cert_sign(struct pbft_cert *s, u32 signer, const u8 private_key[32])
{
	const struct pbft_digest d = digest_of(s);
	struct pbft_signature sig = { .signer = signer };
	int rc = pbft_sign(sig.b, private_key, &d);

	if (!rc)
		append(s, &sig);
	return rc;
}

const struct pbft_cert *pbft_cert_parse(const void *data, size_t len, struct pbft_cert_id cert_id)
{
	const struct pbft_cert *s = data;
	size_t text, rest;

	if (len < sizeof(*s) || len != le32_to_cpu(s->len) ||
	    memcmp(&s->cert_id, &cert_id, sizeof(cert_id)))
		return NULL;
	text = le32_to_cpu(s->text_len);
	if (!text || text > len - sizeof(*s) || s->text[text - 1])
		return NULL;
	rest = len - sizeof(*s) - text;
	return rest > SIGNATURES_MAX || rest % sizeof(struct pbft_signature) ? NULL : s;
}

/*
 * Add the voters whose signatures in @s are valid for @d to *@signers, and the signatures to @keep
 * unless it is NULL. A correct daemon never sends an invalid signature, so stop at the first
 * invalid one. Return 0 or -ENOMEM.
 */
static int count(const struct pbft_cert *s, const struct pbft_digest *d,
		 const struct pbft_cluster *c, u64 *signers, struct pbft_cert *keep)
{
	for_each_signature(sig, s) {
		int ret;

		if (sig->signer >= c->n_replicas)
			break;
		if (*signers & BIT_ULL(sig->signer))
			continue;
		ret = pbft_signature_verify(sig->b, c->replicas[sig->signer].sign_key, d);
		if (ret <= 0)
			return ret;
		*signers |= BIT_ULL(sig->signer);
		if (keep)
			append(keep, sig);
	}
	return 0;
}

u64 pbft_cert_merge(struct pbft_cert *s, const struct pbft_cert *other,
		    const struct pbft_cluster *c)
{
	const struct pbft_digest d = digest_of(s);
	u64 signers = 0;

	for_each_signature(sig, s)
		signers |= BIT_ULL(sig->signer);
	/*
	 * Add the valid signatures of @other to @s. A failure is harmless, because the caller asks
	 * again for missing signatures.
	 */
	count(other, &d, c, &signers, s);
	return signers;
}

int pbft_cert_signers(const struct pbft_cert *s, const struct pbft_cluster *c,
		      u64 *signers)
{
	const struct pbft_digest d = digest_of(s);

	*signers = 0;
	return count(s, &d, c, signers, NULL);
}

int pbft_cert_verify(const struct pbft_cert *s, const struct pbft_cluster *c)
{
	u64 signers;

	/*
	 * A single signature is never a quorum, so do not spend time on verifying it. While an
	 * epoch ends, daemons often send certificates that have only their own signature so far.
	 */
	if ((le32_to_cpu(s->len) - unsigned_len(s)) / sizeof(struct pbft_signature) < 2)
		return 0;
	return pbft_cert_signers(s, c, &signers) ?: pbft_epoch_closed(&c->cfg, signers);
}

int pbft_cert_next_epoch(const struct pbft_cert *s, const struct pbft_cluster *c,
			 struct pbft_cluster **next)
{
	int rc = pbft_cert_verify(s, c);

	if (rc <= 0)
		return rc ?: -EBADMSG;
	rc = pbft_cluster_open_text(next, "closing", s->text, NULL, 0);
	if (rc)
		return rc == -ENOMEM ? rc : -EBADMSG;
	if ((*next)->cfg.cluster == c->cfg.cluster && (*next)->cfg.epoch == c->cfg.epoch + 1)
		return 0;
	pbft_cluster_close(*next);
	*next = NULL;
	return -EBADMSG;
}
