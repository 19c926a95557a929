// SPDX-License-Identifier: GPL-2.0
/*
 * An iteration asks pbftd for one record at first, and then for twice as many as it has last got.
 * So it never reads more than twice what the service uses. A page is discarded as soon as it might
 * differ from the state, so the service gets what it would get by asking for each record.
 */
#include <err.h>
#include <stdlib.h>
#include "pages.h"

#define PAGES	4	/* iterations that can take turns, as nested loops do */

struct page {
	uint8_t *frame;		/* pbftd's answer, to which the pointers refer; NULL: unused */
	const uint8_t *next, *end;	/* the records that the service has not had yet */
	struct pbft_bytes given, last;	/* the key that it has last had, and the page's last key */
	size_t prefix_len;	/* the iteration's prefix is the beginning of these keys */
	uint32_t count;
	bool more;		/* further records may follow @last */
	uint64_t used_at;	/* 0 if the page is unused */
};

static struct page pages[PAGES];
static uint64_t uses;

static int compare(struct pbft_bytes a, struct pbft_bytes b)
{
	const size_t len = a.len < b.len ? a.len : b.len;

	return (len ? memcmp(a.data, b.data, len) : 0) ?: (a.len > b.len) - (a.len < b.len);
}

static bool has_prefix(const struct page *p, struct pbft_bytes key)
{
	return key.len >= p->prefix_len &&
	       (!p->prefix_len || !memcmp(key.data, p->given.data, p->prefix_len));
}

static void discard(struct page *p)
{
	free(p->frame);
	*p = (struct page){ 0 };
}

static struct pbft_bytes take_string(const uint8_t **at, const uint8_t *end)
{
	struct pbft_bytes b;

	if (end - *at < 4 || get_unaligned_le32(*at) > (size_t)(end - *at - 4))
		errx(1, "pbftd has sent a malformed answer");
	b = (struct pbft_bytes){ *at + 4, get_unaligned_le32(*at) };
	*at += 4 + b.len;
	return b;
}

/* Replace @p by the records after @from: up to @count of them, or by the frame 'n' if that is 0. */
static void ask(struct page *p, uint32_t count, struct pbft_bytes prefix, struct pbft_bytes from)
{
	uint32_t len;

	frame_begin(count ? 'l' : 'n', (count ? 8 : 4) + prefix.len + from.len);
	if (count)
		frame_number(count);
	frame_string(prefix);
	frame_add(from.data, from.len);
	discard(p);
	p->frame = frame_answer(&len);
	p->more = p->frame[1];
	p->next = p->frame + 2;
	p->end = p->frame + len;
	p->prefix_len = prefix.len;
}

static bool read_first(struct page *p, struct pbft_bytes prefix, struct pbft_bytes from,
		       struct pbft_bytes *value)
{
	ask(p, 0, prefix, from);
	if (!p->more)
		return false;
	p->given = take_string(&p->next, p->end);
	p->last = p->given;
	p->count = 1;
	*value = (struct pbft_bytes){ p->next, p->end - p->next };
	p->next = p->end;
	return true;
}

static bool read_on(struct page *p, struct pbft_bytes prefix, struct pbft_bytes from,
		    struct pbft_bytes *value)
{
	if (p->next == p->end && p->more) {
		/* An older pbftd would take the frame 'l' for a failure of the service. */
		if (!getenv("PBFT_PAGES"))
			return read_first(p, prefix, from, value);
		ask(p, 2 * p->count, prefix, from);
		for (const uint8_t *at = p->next; at < p->end; p->count++) {
			p->last = take_string(&at, p->end);
			take_string(&at, p->end);
		}
	}
	if (p->next == p->end)
		return false;
	p->given = take_string(&p->next, p->end);
	*value = take_string(&p->next, p->end);
	return true;
}

static bool continues(const struct page *p, struct pbft_bytes prefix, struct pbft_bytes from)
{
	return p->frame && prefix.len == p->prefix_len && has_prefix(p, prefix) &&
	       !compare(from, p->given);
}

/* Return the page of this iteration, or else the one that has been idle longest. */
static struct page *choose(struct pbft_bytes prefix, struct pbft_bytes from)
{
	struct page *idle = pages;

	for (struct page *p = pages; p < pages + PAGES; p++) {
		if (continues(p, prefix, from))
			return p;
		if (p->used_at < idle->used_at)
			idle = p;
	}
	return idle;
}

bool pages_next(struct pbft_bytes prefix, struct pbft_bytes *key, struct pbft_bytes *value)
{
	struct page *p = choose(prefix, *key);

	if (!(continues(p, prefix, *key) ? read_on : read_first)(p, prefix, *key, value)) {
		discard(p);
		return false;
	}
	p->used_at = ++uses;
	*key = p->given;
	return true;
}

/* A loop that changes the record that it has just got keeps its page. */
void pages_written(struct pbft_bytes key)
{
	for (struct page *p = pages; p < pages + PAGES; p++)
		if (p->frame && has_prefix(p, key) && compare(key, p->given) > 0 &&
		    (!p->more || compare(key, p->last) <= 0))
			discard(p);
}

void pages_discard(void)
{
	for (struct page *p = pages; p < pages + PAGES; p++)
		if (p->frame)
			discard(p);
}
