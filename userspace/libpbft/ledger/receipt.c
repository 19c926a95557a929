// SPDX-License-Identifier: GPL-2.0
/* Fetches and verifies receipts. */
#include <unistd.h>

#include "lib/ledger/receipt.h"
#include "priv.h"

struct fetch {
	struct ledger l;
	struct pbft_slice key;
	u8 salt[PBFT_DIGEST_LEN];
	struct pbft_receipt_parts parts;
	struct buf entry, value;
};

static int order(struct ledger *l, struct pbft_statement *head)
{
	struct fetch *f = container_of(l, struct fetch, l);
	struct pbft_kv_writer op = LEDGER_OP(MVCC_OP_RECEIPT);
	struct pbft_frontier tree;
	struct mvcc_pos pos;
	u32 vlen;
	int rc;

	mvcc_put_string(&op, f->key);
	mvcc_put_bytes(&op, f->salt, sizeof(f->salt));
	rc = ledger_order(l, &op);
	if (rc)
		return rc;
	pos = mvcc_get_pos(&l->fields);
	vlen = mvcc_get(&l->fields, 4);
	pbft_frontier_get(&l->fields, &f->parts.before);
	if (l->fields.bad || vlen > PBFT_MVCC_VALUE_MAX)
		return ledger_malformed(l);
	buf_clear(&f->entry);
	rc = buf_add(&f->entry, l->fields.p, l->fields.left) ?: ledger_read_value(l, pos, vlen, &f->value);
	tree = f->parts.before;
	pbft_frontier_add(&tree, span_of(&f->entry));
	*head = pbft_frontier_head(&tree);
	return rc;
}

static int fetch(struct fetch *f, char **text)
{
	struct buf out = {};
	const int rc = getentropy(f->salt, sizeof(f->salt)) ?
		       pbft_explain(f->l.why, -EIO, "there are no random numbers") : ledger_prove(&f->l, order);

	if (rc)
		return rc;
	f->parts.entry = span_of(&f->entry);
	f->parts.salt = (struct span){ (const char *)f->salt, sizeof(f->salt) };
	f->parts.value = span_of(&f->value);
	f->parts.chain = f->l.chain.text;
	f->parts.checkpoint = span_of(&f->l.note);
	pbft_receipt_print(&out, &f->parts);
	if (buf_add(&out, "", 1))
		buf_free(&out);
	*text = (char *)out.data;
	return *text ? 0 : -ENOMEM;
}

int pbft_receipt_fetch(struct pbft_client *client, const void *key, size_t len, uint64_t timeout,
		       char **text, char *why)
{
	struct fetch f = { LEDGER(client, timeout, why), .key = { key, len } };
	int rc;

	if (!client || !text || (len && !key))
		return pbft_explain(why, -EINVAL, "an argument is invalid");
	if (len > PBFT_MVCC_LONG_KEY_MAX)
		return pbft_explain(why, PBFT_MVCC_LONG_KEY, "%s", pbft_mvcc_strerror(PBFT_MVCC_LONG_KEY));
	rc = fetch(&f, text);
	buf_free(&f.entry);
	buf_free(&f.value);
	return ledger_end(&f.l, rc);
}

/* The key and the value follow the struct, each with a NUL. */
static struct pbft_receipt *describe(const struct pbft_proved *p)
{
	const struct pbft_ledger_entry *e = &p->entry;
	struct pbft_receipt *r = calloc(1, sizeof(*r) + e->key.len + p->value.len + 2);
	const bool restored = pbft_digest_is_set(&p->chain.restored.snapshot);

	if (!r)
		return NULL;
	*r = (struct pbft_receipt){
		.key = { memcpy(r + 1, e->key.data, e->key.len), e->key.len },
		.value = { memcpy((u8 *)(r + 1) + e->key.len + 1, p->value.data, p->value.len), p->value.len },
		.revision = e->revision, .author = pbft_author_of(&e->author),
		.held_revision = e->held_revision, .held_time = e->held_time,
		.epoch = p->signers.roster.epoch, .crash_only = p->signers.roster.crash_only,
		.restored = restored, .unconfirmed = restored && !p->chain.restored.confirmed,
	};
	strcpy(r->fingerprint, pbft_digest_text(&p->chain.fingerprint).s);
	return r;
}

int pbft_receipt_verify(struct pbft_receipt **receipt, const void *text, size_t len,
			const struct pbft_cluster *cluster, const char *fingerprint, char *why)
{
	struct pbft_trust trust = { .file = cluster };
	struct pbft_proved p;
	int rc;

	if (!receipt || !text || (!cluster && !fingerprint))
		return pbft_explain(why, -EINVAL, "a receipt is verified against a cluster file or a fingerprint");
	if (fingerprint && !(pbft_digest_from_text(&trust.fingerprint, fingerprint) &&
			     pbft_digest_is_set(&trust.fingerprint)))
		return pbft_explain(why, -EINVAL, "a fingerprint has 64 hexadecimal digits");
	rc = pbft_receipt_read(&p, (struct span){ text, len }, &trust, why);
	*receipt = rc ? NULL : describe(&p);
	pbft_proved_free(&p);
	return *receipt || (rc && rc != -ENOMEM) ? rc : pbft_explain(why, -ENOMEM, "out of memory");
}
