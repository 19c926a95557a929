/* SPDX-License-Identifier: GPL-2.0 */
/* Takes apart the texts of the ledger. They are untrusted, and may contain NULs. */
#ifndef PBFT_LIB_LEDGER_SPAN_H
#define PBFT_LIB_LEDGER_SPAN_H

#include <errno.h>
#include <pbft/ledger.h>
#include <stdio.h>

#include "lib/crypto/base64.h"
#include "core/base/types.h"

#define pbft_explain(why, rc, ...)	(snprintf(why, PBFT_PROOF_WHY_MAX, __VA_ARGS__), rc)
#define pbft_invalid(why, ...)		pbft_explain(why, -EBADMSG, __VA_ARGS__)

struct span {
	const char *s;
	size_t len;
};

static inline struct span span_of(const struct buf *b)
{
	return (struct span){ (const char *)b->data ?: "", b->len };
}

static inline struct span span_of_string(const char *s)
{
	return (struct span){ s, strlen(s) };
}

static inline struct span span_between(struct span from, struct span rest)
{
	return (struct span){ from.s, rest.s - from.s };
}

static inline bool span_equal(struct span a, struct span b)
{
	return a.len == b.len && !memcmp(a.s, b.s, a.len);
}

static inline bool span_is(struct span a, const char *text)
{
	return span_equal(a, span_of_string(text));
}

/* Move the first @len bytes of @rest to @head, if it has that many. */
static inline bool span_take(struct span *rest, size_t len, struct span *head)
{
	if (rest->len < len)
		return false;
	*head = (struct span){ rest->s, len };
	rest->s += len;
	rest->len -= len;
	return true;
}

/* Remove @prefix from @rest, if that begins with it. */
static inline bool span_skip(struct span *rest, const char *prefix)
{
	const size_t len = strlen(prefix);

	return rest->len >= len && !memcmp(rest->s, prefix, len) &&
	       span_take(rest, len, &(struct span){});
}

/* Remove the bytes up to the first @end from @rest. @head gets them without that byte. */
static inline bool span_cut(struct span *rest, char end, struct span *head)
{
	const char *at = memchr(rest->s, end, rest->len);

	return at && span_take(rest, at - rest->s, head) && span_take(rest, 1, &(struct span){});
}

/* Parse a decimal number without a sign or leading zeros. */
static inline bool span_number(struct span text, u64 *value)
{
	*value = 0;
	for (size_t i = 0; i < text.len; i++)
		if (text.s[i] < '0' || text.s[i] > '9' || __builtin_mul_overflow(*value, 10, value) ||
		    __builtin_add_overflow(*value, text.s[i] - '0', value))
			return false;
	return text.len == 1 || (text.len && text.s[0] != '0');
}

static inline bool span_base64(struct span text, void *data, size_t size)
{
	return pbft_base64_read(data, size, text.s, text.len);
}

/* Copy @text to a string of at most @size bytes, if it fits and has no NUL. */
static inline bool span_string(struct span text, char *string, size_t size)
{
	if (text.len >= size || memchr(text.s, 0, text.len))
		return false;
	*(char *)mempcpy(string, text.s, text.len) = 0;
	return true;
}

#endif /* PBFT_LIB_LEDGER_SPAN_H */
