// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>

#include "statement.h"

void pbft_statement_print(struct buf *out, const struct pbft_statement *s,
			  const struct pbft_digest *fingerprint)
{
	if (s->kind == PBFT_STATES_SNAPSHOT) {
		buf_printf(out, "kpbft snapshot v1\n%s\n%s\n", pbft_digest_text(fingerprint).s,
			   pbft_digest_text(&s->digest).s);
		return;
	}
	buf_printf(out, "kpbft/%s\n%" PRIu64 "\n", pbft_digest_text(fingerprint).s, s->number);
	pbft_base64_add(out, s->digest.b, sizeof(s->digest.b));
	buf_add(out, "\n", 1);
}

int pbft_statement_verify(const struct pbft_statement *s, const struct pbft_note *note,
			  const struct pbft_chain *chain, struct pbft_signers *signers, char *why)
{
	struct buf text = {};
	int rc;

	pbft_statement_print(&text, s, &chain->fingerprint);
	if (text.lost)
		rc = -ENOMEM;
	else if (span_equal(span_of(&text), note->text))
		rc = pbft_chain_verify(chain, note, signers, why);
	else
		rc = pbft_invalid(why, "its contents are not those that the voters have signed");
	buf_free(&text);
	return rc;
}

int pbft_checkpoint_verify(struct pbft_statement *s, struct span text, const struct pbft_chain *chain,
			   struct pbft_signers *signers, char *why)
{
	struct span rest = text, line;
	struct pbft_note note;

	s->kind = PBFT_STATES_TREE;
	if (!pbft_note_parse(&note, &rest) || rest.len || !span_cut(&text, '\n', &line) ||
	    !span_cut(&text, '\n', &line) || !span_number(line, &s->number) ||
	    !span_cut(&text, '\n', &line) || !span_base64(line, &s->digest, sizeof(s->digest)))
		return pbft_invalid(why, "its checkpoint is malformed");
	return pbft_statement_verify(s, &note, chain, signers, why);
}
