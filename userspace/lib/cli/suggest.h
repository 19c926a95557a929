/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Finds the word that a user has probably meant:
 *
 *	struct suggestion s = { .typed = name };
 *
 *	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
 *		suggest(&s, commands[i].name);
 *	bad_usage("unknown command %s%s", name, did_you_mean(&s));
 */
#ifndef PBFT_LIB_CLI_SUGGEST_H
#define PBFT_LIB_CLI_SUGGEST_H

struct suggestion {
	const char *typed;
	const char *best;	/* the closest word so far; NULL if none is close */
	unsigned int distance;
};

/*
 * Offer @word, which must outlive @s. Regardless of case, it is close if it differs in a third of
 * its letters at most, or if one of the two words begins with the other. The first of equally close
 * words wins.
 */
void suggest(struct suggestion *s, const char *word);
/* Return ' (did you mean "WORD"?)' or an empty string, valid until the next call. */
const char *did_you_mean(const struct suggestion *s);

#endif /* PBFT_LIB_CLI_SUGGEST_H */
