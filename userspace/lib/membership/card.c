// SPDX-License-Identifier: GPL-2.0
#include <pbft/key.h>

#include "card.h"
#include "lib/crypto/base64.h"
#include "lib/crypto/key_file.h"
#include "lib/util/text.h"

#define BLANKS		" \t\n\v\f\r>"
#define damaged(why, format, ...) \
	pbft_refusal(why, "the card is damaged: " format "; have it sent again, as an attachment", \
		     ##__VA_ARGS__)

int pbft_card_check_name(const char *name, char *why)
{
	if (!pbft_role_name_check(name, why) && pbft_names_client(name) &&
	    strcmp(name, PBFT_UNDECIDED_ROLE))
		return 0;
	return pbft_refusal(why, "\"%.50s\" cannot be the name of a card, which has up to %u letters, digits, '.', '_' and '-', begins with a letter or digit, and is not a number, " PBFT_NO_ROLE " or " PBFT_UNDECIDED_ROLE,
			    name, PBFT_ROLE_NAME_MAX);
}

static void print_signed_lines(struct buf *out, const struct pbft_card *card)
{
	char key[2][PBFT_KEY_TEXT_LEN + 1], endpoint[PBFT_ENDPOINT_TEXT_LEN];

	pbft_key_to_text(key[0], card->admin);
	pbft_key_to_text(key[1], card->client);
	buf_printf(out, "Name = %s\nAdmin = %s\nClient = %s\n", card->name, key[0], key[1]);
	for (const struct pbft_node *m = card->machine; m < card->machine + card->n_machines; m++) {
		pbft_key_to_text(key[0], m->public_key);
		pbft_key_to_text(key[1], m->sign_key);
		buf_printf(out, "Machine = %s %s %s\n", pbft_node_endpoint(endpoint, m), key[0],
			   key[1]);
	}
}

/* The signature covers the words of these lines, each with a NUL. */
static int digest_of(const struct pbft_card *card, struct pbft_digest *d)
{
	struct buf words = {};
	bool lost;

	print_signed_lines(&words, card);
	for (size_t i = 0; i < words.len; i++)
		if (words.data[i] == ' ' || words.data[i] == '\n')
			words.data[i] = 0;
	lost = words.lost;
	if (!lost)
		*d = pbft_hash_labelled("pbft card v1", words.data, words.len);
	buf_free(&words);
	return lost ? -ENOMEM : 0;
}

int pbft_card_sign(struct pbft_card *card, const u8 admin_key[32], struct buf *out)
{
	struct pbft_digest d;
	const int rc = digest_of(card, &d) ?: pbft_sign(card->signature, admin_key, &d);

	if (rc)
		return rc;
	buf_printf(out, PBFT_CARD_MARK "1. It has no secrets: see pbftctl init.\n");
	print_signed_lines(out, card);
	buf_printf(out, "Signature = ");
	pbft_base64_add(out, card->signature, sizeof(card->signature));
	return buf_add(out, "\n", 1);
}

/* ---- parsing --------------------------------------------------------------------------- */

static const char *next_word(char **at)
{
	return strtok_r(NULL, BLANKS, at) ?: "";
}

/* If the text goes on with "@key =", skip that. */
static bool take_key(char **at, const char *key)
{
	char *rest = *at + strspn(*at, BLANKS);

	if (strncmp(rest, key, strlen(key)))
		return false;
	rest += strlen(key);
	rest += strspn(rest, BLANKS);
	if (*rest != '=')
		return false;
	*at = rest + 1;
	return true;
}

static bool parse_machine(struct pbft_node *m, char **at)
{
	return !pbft_node_set_endpoint(m, next_word(at)) &&
	       pbft_key_from_text(m->public_key, next_word(at)) && pbft_key_usable(m->public_key) &&
	       pbft_key_from_text(m->sign_key, next_word(at));
}

/* It is longer than a line of a message, so it may have been broken anywhere. */
static bool parse_signature(u8 signature[PBFT_SIGNATURE_LEN], const char *at)
{
	char text[PBFT_BASE64_LEN(PBFT_SIGNATURE_LEN)];
	size_t len = 0;

	for (; *at && len < sizeof(text); at++)
		if (!strchr(BLANKS, *at))
			text[len++] = *at;
	return pbft_base64_read(signature, PBFT_SIGNATURE_LEN, text, len);
}

/* Return the name of the first line that is missing or malformed, or NULL. */
static const char *parse_lines(struct pbft_card *card, char *at)
{
	char why[PBFT_REFUSAL_MAX];
	const char *word;

	if (!take_key(&at, "Name"))
		return "Name";
	word = next_word(&at);
	if (pbft_card_check_name(word, why))
		return "Name";
	strcpy(card->name, word);
	if (!take_key(&at, "Admin") || !pbft_key_from_text(card->admin, next_word(&at)))
		return "Admin";
	if (!take_key(&at, "Client") || !pbft_key_from_text(card->client, next_word(&at)) ||
	    !pbft_key_usable(card->client))
		return "Client";
	while (take_key(&at, "Machine"))
		if (card->n_machines == PBFT_N_MAX ||
		    !parse_machine(&card->machine[card->n_machines++], &at))
			return "Machine";
	if (!take_key(&at, "Signature"))
		return "Signature";
	return parse_signature(card->signature, at) ? NULL : "Signature";
}

/* Return the first line "Name = ...", or else the end of @text. */
static char *find_start(char *text)
{
	for (char *line = text; line; line = strchr(line + 1, '\n')) {
		char *at = line;

		if (take_key(&at, "Name"))
			return line;
		if (!*line)
			break;
	}
	return strchr(text, 0);
}

int pbft_card_parse(struct pbft_card *card, char *text, char *why)
{
	char *mark = strstr(text, PBFT_CARD_MARK), *start = find_start(mark ?: text);
	const u32 odd = pbft_text_non_ascii(start, strlen(start));
	struct pbft_digest d;
	const char *line;
	int ret;

	memset(card, 0, sizeof(*card));
	if (strstr(text, PBFT_PRIVATE_MARK))
		return pbft_refusal(why, "this has a private key, which must not leave its owner; a card is the file NAME.card");
	if (!mark && !*start)
		return pbft_refusal(why, "this is not a card, whose first line begins with \"" PBFT_CARD_MARK "1\"; pbftctl card writes one");
	if (mark && strtoul(mark + strlen(PBFT_CARD_MARK), NULL, 10) != 1)
		return pbft_refusal(why, "the card has another format than 1, which this release reads");
	if (mark && strstr(mark + 1, PBFT_CARD_MARK))
		return pbft_refusal(why, "this has several cards: save each in a file of its own");
	line = parse_lines(card, start);
	if (line && pbft_text_is_invisible(odd))
		return damaged(why, "it has the invisible character U+%04X", odd);
	if (line)
		return damaged(why, "its line %s is missing or malformed", line);
	ret = digest_of(card, &d) ?: pbft_signature_verify(card->signature, card->admin, &d);
	if (ret)
		return min(ret, 0);
	return damaged(why, "its signature does not match, so a line was changed or lost");
}
