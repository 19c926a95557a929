// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>
#include <linux/unaligned.h>

#include "lib/util/text.h"
#include "receipt.h"

#define BLANKS	" \t\n"

void pbft_receipt_print(struct buf *out, const struct pbft_receipt_parts *p)
{
	struct buf extra = {};

	buf_add(&extra, p->entry.s, p->entry.len);
	buf_add(&extra, "\n", 1);
	buf_add(&extra, p->salt.s, p->salt.len);
	buf_add_string(&extra, p->value.s, p->value.len);
	buf_add(&extra, p->chain.s, p->chain.len);
	buf_printf(out, PBFT_RECEIPT_MAGIC "\nextra ");
	pbft_base64_add(out, extra.data, extra.len);
	buf_printf(out, "\nindex %" PRIu64 "\n", p->before.size);
	pbft_frontier_print(out, &p->before, true);
	buf_add(out, "\n", 1);
	buf_add(out, p->checkpoint.s, p->checkpoint.len);
	out->lost |= extra.lost;
	buf_free(&extra);
}

static int parse(struct pbft_receipt_parts *p, struct buf *extra, struct span rest, char *why)
{
	struct span base64, field;
	u64 index;

	if (!span_skip(&rest, PBFT_RECEIPT_MAGIC "\nextra ") || !span_cut(&rest, '\n', &base64) ||
	    !span_skip(&rest, "index ") || !span_cut(&rest, '\n', &field) || !span_number(field, &index) ||
	    !pbft_frontier_parse(&p->before, index, &rest, true) || !span_skip(&rest, "\n"))
		return pbft_invalid(why, "it is damaged or cut short, or no receipt");
	p->checkpoint = rest;
	buf_extend(extra, pbft_base64_size(base64.s, base64.len));
	if (extra->lost)
		return -ENOMEM;
	rest = span_of(extra);
	if (!extra->len || !span_base64(base64, extra->data, extra->len) ||
	    !span_cut(&rest, '\n', &p->entry) || !span_take(&rest, PBFT_DIGEST_LEN, &p->salt) ||
	    !span_take(&rest, sizeof(__le32), &field) ||
	    !span_take(&rest, get_unaligned_le32(field.s), &p->value))
		return pbft_invalid(why, "its line \"extra\" is damaged");
	p->chain = rest;
	return 0;
}

static int verify(struct pbft_proved *out, struct span text, const struct pbft_trust *trust, char *why)
{
	struct pbft_digest commitment;
	struct pbft_receipt_parts p;
	struct pbft_statement head;
	const int rc = parse(&p, &out->extra, text, why) ?:
		       pbft_chain_read(&out->chain, p.chain, trust, why) ?:
		       pbft_checkpoint_verify(&head, p.checkpoint, &out->chain, &out->signers, why);

	if (rc)
		return rc;
	pbft_frontier_add(&p.before, p.entry);
	if (!pbft_frontier_has_head(&p.before, head))
		return pbft_invalid(why, "its entry is not the one that the voters have signed");
	if (!pbft_entry_parse(&out->entry, out->key, p.entry) || out->entry.kind != PBFT_ENTRY_HOLDS)
		return pbft_invalid(why, "its entry is not that of a receipt");
	out->value = (struct pbft_slice){ p.value.s, p.value.len };
	commitment = pbft_entry_commitment(p.salt.s, out->value);
	return pbft_digest_eq(&commitment, &out->entry.commitment) ? 0 :
	       pbft_invalid(why, "its value is not the one that the voters have signed");
}

/* Drop the blanks that editors and mail programs leave around a text and at the ends of its lines. */
static struct span trimmed(char *text)
{
	char *to = text;

	for (const char *at = text + strspn(text, BLANKS); *at; *to++ = *at++)
		while (*at == '\n' && (to[-1] == ' ' || to[-1] == '\t'))
			to--;
	while (to > text && strchr(BLANKS, to[-1]))
		to--;
	*to++ = '\n';
	return (struct span){ text, to - text };
}

int pbft_receipt_read(struct pbft_proved *p, struct span text, const struct pbft_trust *trust, char *why)
{
	const char *refusal;
	char *copy;
	int rc;

	*p = (struct pbft_proved){};
	if (text.len > PBFT_RECEIPT_MAX)
		return pbft_invalid(why, "it is too large for a receipt");
	copy = malloc(text.len + 1);
	if (!copy)
		return -ENOMEM;
	refusal = pbft_text_plain(memcpy(copy, text.s, text.len), text.len);
	rc = refusal ? pbft_invalid(why, "it %s", refusal) : verify(p, trimmed(copy), trust, why);
	free(copy);
	return rc;
}

void pbft_proved_free(struct pbft_proved *p)
{
	pbft_chain_free(&p->chain);
	buf_free(&p->extra);
}
