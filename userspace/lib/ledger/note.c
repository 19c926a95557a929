// SPDX-License-Identifier: GPL-2.0
#include "note.h"

#define DASH		"\u2014 "
#define KEY_NAME	"kpbft/voter/"
#define KEY_ID_LEN	4
#define ED25519		1	/* the type of a key, in its id */
/* A note may have this many signatures, including those of keys that we do not know. */
#define SIGNATURES_MAX	100

struct signature {
	u8 key_id[KEY_ID_LEN];
	u8 b[PBFT_SIGNATURE_LEN];
};

static struct pbft_digest key_id(const struct pbft_roster *r, u32 voter)
{
	char name[32];
	const struct pbft_iov iov[] = {
		{ name, sprintf(name, KEY_NAME "%u\n%c", voter, ED25519) },
		{ r->voter[voter].sign_key, 32 },
	};
	struct pbft_digest d;

	pbft_hash(&d, iov, ARRAY_SIZE(iov));
	return d;
}

int pbft_note_add(struct pbft_note_signatures *s, const struct pbft_roster *r, u32 voter,
		  const u8 signature[PBFT_SIGNATURE_LEN], struct span text)
{
	const int ret = voter >= r->n ? 0 :
			pbft_verify_bytes(signature, r->voter[voter].sign_key, text.s, text.len);

	if (ret > 0) {
		memcpy(s->b[voter], signature, PBFT_SIGNATURE_LEN);
		s->signers |= BIT_ULL(voter);
	}
	return ret;
}

void pbft_note_print(struct buf *out, struct span text, const struct pbft_roster *r,
		     const struct pbft_note_signatures *s)
{
	u64 needed = s->signers;

	for (u32 id = r->n; id--;)
		if (pbft_note_has_quorum(r, needed & ~BIT_ULL(id)))
			needed &= ~BIT_ULL(id);
	buf_add(out, text.s, text.len);
	buf_add(out, "\n", 1);
	for (u32 id = 0; id < r->n; id++) {
		struct signature sig;

		if (!(needed & BIT_ULL(id)))
			continue;
		memcpy(sig.key_id, key_id(r, id).b, KEY_ID_LEN);
		memcpy(sig.b, s->b[id], sizeof(sig.b));
		buf_printf(out, DASH KEY_NAME "%u ", id);
		pbft_base64_add(out, &sig, sizeof(sig));
		buf_add(out, "\n", 1);
	}
}

static bool take_signature(struct span *rest, struct span *name, struct span *base64)
{
	struct span after = *rest;

	if (!span_skip(&after, DASH) || !span_cut(&after, '\n', base64) ||
	    !span_cut(base64, ' ', name))
		return false;
	*rest = after;
	return true;
}

bool pbft_note_parse(struct pbft_note *note, struct span *rest)
{
	const char *blank = memmem(rest->s, rest->len, "\n\n", 2);
	struct span first, name, base64;
	u32 count = 0;

	if (!blank || !span_take(rest, blank + 1 - rest->s, &note->text) || !span_skip(rest, "\n"))
		return false;
	first = *rest;
	while (take_signature(rest, &name, &base64))
		count++;
	note->signatures = span_between(first, *rest);
	return count && count <= SIGNATURES_MAX;
}

int pbft_note_verify(const struct pbft_note *note, const struct pbft_roster *r, u64 *signers)
{
	struct span rest = note->signatures, name, base64;
	struct pbft_note_signatures valid;

	valid.signers = 0;
	while (take_signature(&rest, &name, &base64)) {
		struct signature sig;
		u64 id;
		int ret;

		if (!span_skip(&name, KEY_NAME) || !span_number(name, &id) || id >= r->n ||
		    !span_base64(base64, &sig, sizeof(sig)) ||
		    memcmp(sig.key_id, key_id(r, id).b, KEY_ID_LEN))
			continue;
		ret = pbft_note_add(&valid, r, id, sig.b, note->text);
		if (ret <= 0)
			return ret ?: -EBADMSG;
	}
	*signers = valid.signers;
	return pbft_note_has_quorum(r, valid.signers) ? 0 : -EBADMSG;
}
