// SPDX-License-Identifier: GPL-2.0
/* Parses and prints a membership change, and verifies the administrators' signatures on it. */
#include <inttypes.h>
#include <pbft/key.h>

#include "change.h"

/* Split @text into NUL-terminated tokens in ch->words, followed by an empty token. */
static int split(struct pbft_change *ch, const char *text, size_t len, char *why)
{
	char *words = ch->words;
	bool comment = false, within = false;

	for (size_t i = 0; i < len; i++) {
		const u8 c = text[i];

		comment = c == '#' || (comment && c != '\n');
		if (comment || c == ' ' || (c >= '\t' && c <= '\r')) {
			ch->cut_word |= comment && within;
			words += within;
			within = false;
			continue;
		}
		if (c < ' ' || c > '~')
			return pbft_refusal(why, "byte 0x%02x is not allowed: a change must be ASCII, except in comments", c);
		*words++ = c;
		within = true;
	}
	return 0;
}

/* Return the next token, which is empty at the end. */
static const char *next(const char **at)
{
	const char *word = *at;

	*at += *word ? strlen(word) + 1 : 0;
	return word;
}

static bool numbered(const char **at, const char *name, u64 *value)
{
	return !strcmp(next(at), name) && pbft_number_from_text(value, next(at), U64_MAX);
}

static int parse_step(struct pbft_step *step, const char **at, char *why)
{
	const char *name = next(at);

	step->kind = pbft_step_kind(name);
	if (!step->kind)
		return pbft_refusal(why, "%.50s is not a step of a change", name);
	for (u32 i = 0; i < step->kind->n_args; i++) {
		step->arg[i] = next(at);
		if (!*step->arg[i])
			return pbft_refusal(why, "the step %s takes %s", name, step->kind->args);
	}
	return 0;
}

static int parse_signatures(struct pbft_change *ch, const char *at, char *why)
{
	for (; *at; ch->n_signed++) {
		typeof(*ch->signature) *s = &ch->signature[ch->n_signed];

		if (ch->n_signed == PBFT_ADMINS_MAX)
			return pbft_refusal(why, "the change has more than %u signatures", PBFT_ADMINS_MAX);
		if (!numbered(&at, "signed", &s->admin) || !pbft_key_from_text(s->b, next(&at)) ||
		    !pbft_key_from_text(s->b + 32, next(&at)))
			return pbft_refusal(why, "signature %u is damaged, or a step follows the signatures",
					    ch->n_signed + 1);
	}
	return 0;
}

int pbft_change_parse(struct pbft_change *ch, const char *text, size_t len, char *why)
{
	const char *at;
	int rc;

	/* Each step of the change takes at least four bytes of @text, which bounds their number. */
	*ch = (struct pbft_change){
		.words = calloc(len + 2, 1), .steps = calloc(len / 4 + 1, sizeof(*ch->steps)),
	};
	rc = ch->words && ch->steps ? split(ch, text, len, why) : -ENOMEM;
	if (rc)
		return rc;
	at = ch->words;
	if (!numbered(&at, "cluster", &ch->cluster) || !numbered(&at, "epoch", &ch->epoch) ||
	    !numbered(&at, "change", &ch->number))
		return pbft_refusal(why, "this is not a change, which must begin with the lines cluster, epoch and change");
	while (!rc && *at && strcmp(at, "signed"))
		rc = parse_step(&ch->steps[ch->n_steps++], &at, why);
	if (!ch->n_steps)
		return pbft_refusal(why, "the change has no step");
	ch->digest = pbft_hash_labelled("pbft change v1", ch->words, at - ch->words);
	return rc ?: parse_signatures(ch, at, why);
}

void pbft_change_free(struct pbft_change *ch)
{
	free(ch->words);
	free(ch->steps);
}

static void print_line(FILE *f, const char **at, u32 words)
{
	while (words--)
		fprintf(f, "%s%c", next(at), words ? ' ' : '\n');
}

char *pbft_change_text(const struct pbft_change *ch)
{
	char half[2][PBFT_KEY_TEXT_LEN + 1], *text = NULL;
	const char *at = ch->words;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	if (!f)
		return NULL;
	for (u32 i = 0; i < 3; i++)
		print_line(f, &at, 2);
	for (u32 i = 0; i < ch->n_steps; i++)
		print_line(f, &at, 1 + ch->steps[i].kind->n_args);
	for (u32 i = 0; i < ch->n_signed; i++) {
		pbft_key_to_text(half[0], ch->signature[i].b);
		pbft_key_to_text(half[1], ch->signature[i].b + 32);
		fprintf(f, "signed %" PRIu64 " %s %s\n", ch->signature[i].admin, half[0], half[1]);
	}
	fclose(f);
	return text;
}

static int check_signatures(const struct pbft_change *ch, const struct pbft_cluster *c, char *why)
{
	u64 seen = 0;

	for (u32 i = 0; i < ch->n_signed; i++) {
		const u64 id = ch->signature[i].admin;
		u32 a = 0;
		int valid;

		while (a < c->n_admins && c->admins[a].id != id)
			a++;
		if (a == c->n_admins)
			return pbft_refusal(why, "admin %" PRIu64 " has signed, but there is no such administrator", id);
		if (seen & BIT_ULL(a))
			return pbft_refusal(why, "admin %" PRIu64 " has signed twice", id);
		valid = pbft_signature_verify(ch->signature[i].b, c->admins[a].sign_key, &ch->digest);
		if (valid < 0)
			return valid;
		if (!valid)
			return pbft_refusal(why, "the signature of admin %" PRIu64 " is invalid: it does not match the text of this change", id);
		seen |= BIT_ULL(a);
	}
	return 0;
}

int pbft_change_verify(const struct pbft_change *ch, const struct pbft_cluster *c, char *why)
{
	if (ch->cluster != c->cfg.cluster)
		return pbft_refusal(why, "the change is for another cluster, 0x%016" PRIx64, ch->cluster);
	if (ch->number != c->change + 1ull)
		return pbft_refusal(why, "change number %" PRIu64 " is %s: the next change must have number %llu",
				    ch->number, ch->number > c->change ? "too high" : "already used",
				    c->change + 1ull);
	if (ch->epoch != c->cfg.epoch)
		return pbft_refusal(why, "the change is for epoch %" PRIu64 ", and this is epoch %u",
				    ch->epoch, c->cfg.epoch);
	return check_signatures(ch, c, why);
}
