// SPDX-License-Identifier: GPL-2.0
/*
 * KEYS. One scan answers it if there are few keys. Otherwise it takes several pages, which also
 * report the keys that change meanwhile (struct pbft_redis_page), and the reply has the keys of the
 * last page's moment. Before cluster version 7 there are no such pages, and the scan goes on.
 */
#include <linux/unaligned.h>
#include <stdlib.h>
#include <string.h>

#include "gateway.h"

#define KEYS_REPLY_MAX	(16 * 1024 * 1024)
#define FOUND_MAX	(3 * KEYS_REPLY_MAX)	/* the pages take more bytes than the reply */
#define RESTARTS_MAX	8

static void fail(struct conn *c, const char *why)
{
	reply_error(c, "ERR %s: use SCAN", why);
	buf_free(&c->found);
}

static void too_many(struct conn *c)
{
	fail(c, "the keys have more than 16 MiB");
}

/* Reply with the c->count keys that c->found has as bulk strings. */
static void reply_found(struct conn *c)
{
	if (c->found.len > KEYS_REPLY_MAX || c->found.lost) {
		too_many(c);
		return;
	}
	buf_printf(&c->out, "*%u\r\n", c->count);
	buf_add(&c->out, c->found.data, c->found.len);
	buf_free(&c->found);
}

static void forget_found(struct conn *c)
{
	c->count = 0;
	buf_free(&c->found);
}

/* ---- scans ----------------------------------------------------------------------- */

static void ask_for_scan(struct conn *c, struct token from, answer_fn answer)
{
	const struct token tokens[] = {
		{ "scan", 4 }, from, { "1000", 4 }, { c->pattern, c->pattern_len }, { "", 0 },
	};

	op_add_tokens(c, tokens, ARRAY_SIZE(tokens), false);
	op_send(c, answer);
}

/* Take the keys of a scan. Return true if it continues at *@next, and otherwise reply. */
static bool take_scan(struct conn *c, const struct answer *a, struct token *next)
{
	const uint8_t *p = a->data, *end = p + a->len;
	long long parts, count;
	bool last;

	c->n = 0;
	if (!resp_number(&p, end, '*', &parts) || !resp_string(&p, end, next, &last) ||
	    !resp_number(&p, end, '*', &count)) {
		scan_unexpected(c, a);
		return false;
	}
	c->count += count;
	buf_add(&c->found, p, end - p);
	if (!last && c->found.len <= KEYS_REPLY_MAX)
		return true;
	reply_found(c);
	return false;
}

static void scanned_more(struct conn *c, const struct answer *a)
{
	struct token next;

	if (take_scan(c, a, &next))
		ask_for_scan(c, next, scanned_more);
}

/* ---- pages ----------------------------------------------------------------------- */

/* An entry of a page is a string and the key's last millisecond. */
static uint32_t key_len(const uint8_t *entry)
{
	return get_unaligned_le32(entry);
}

static int compare_keys(const uint8_t *a, const uint8_t *b)
{
	return memcmp(a + 4, b + 4, min(key_len(a), key_len(b))) ?:
	       (int)key_len(a) - (int)key_len(b);
}

/* Sort by key, and the entries of one key in the order of their arrival. */
static int compare_entries(const void *x, const void *y)
{
	const uint8_t *a = *(const uint8_t *const *)x, *b = *(const uint8_t *const *)y;

	return compare_keys(a, b) ?: (a > b) - (a < b);
}

static void reply_pages(struct conn *c, uint64_t now)
{
	const uint32_t count = c->count;
	const uint8_t **entries = calloc(count + 1, sizeof(*entries));
	struct buf pages = c->found;

	c->found = (struct buf){ .lost = !entries };
	c->count = 0;
	if (entries) {
		for (uint32_t i = 0, at = 0; i < count; at += 4 + key_len(entries[i++]) + 8)
			entries[i] = pages.data + at;
		qsort(entries, count, sizeof(*entries), compare_entries);
	}
	for (uint32_t i = 0; entries && i < count; i++) {
		const uint8_t *e = entries[i];
		const uint64_t until = get_unaligned_le64(e + 4 + key_len(e));

		if (!until || until < now || (entries[i + 1] && !compare_keys(e, entries[i + 1])))
			continue;
		buf_printf(&c->found, "$%u\r\n", key_len(e));
		buf_add(&c->found, e + 4, key_len(e));
		buf_add(&c->found, "\r\n", 2);
		c->count++;
	}
	free(entries);
	buf_free(&pages);
	reply_found(c);
}

/* Add the @entries of a page to c->found. Return false if they are malformed. */
static bool take_entries(struct conn *c, struct token entries)
{
	const uint8_t *p = entries.s, *end = p + entries.len;

	for (; p < end; p += 4 + key_len(p) + 8, c->count++)
		if (end - p < 4 + 8 || key_len(p) > end - p - 4 - 8)
			return false;
	buf_add(&c->found, entries.s, entries.len);
	return true;
}

static void paged(struct conn *c, const struct answer *a);

static void ask_for_page(struct conn *c, const struct pbft_redis_page *page)
{
	const struct token tokens[] = {
		{ "keys", 4 }, { page, sizeof(*page) }, { c->pattern, c->pattern_len },
	};

	op_add_tokens(c, tokens, ARRAY_SIZE(tokens), true);
	op_send(c, paged);
}

static void paged(struct conn *c, const struct answer *a)
{
	static const char unknown[] = "-ERR unknown command";
	const uint8_t *p = a->data, *end = p + a->len;
	struct token head = { 0 }, entries = { "", 0 };
	struct pbft_redis_page page;
	long long parts;
	bool nil;

	c->n = 0;
	if (a->len >= strlen(unknown) && !memcmp(p, unknown, strlen(unknown))) {
		forget_found(c);
		ask_for_scan(c, (struct token){ "", 0 }, scanned_more);
		return;
	}
	if (!resp_number(&p, end, '*', &parts) || !resp_string(&p, end, &head, &nil) ||
	    !resp_string(&p, end, &entries, &nil) || head.len != sizeof(page)) {
		scan_unexpected(c, a);
		return;
	}
	memcpy(&page, head.s, sizeof(page));
	if (page.restarted)
		forget_found(c);
	c->restarts += page.restarted;
	if (!take_entries(c, entries))
		scan_unexpected(c, a);
	else if (c->found.len > FOUND_MAX || c->found.lost)
		too_many(c);
	else if (page.last)
		reply_pages(c, le64_to_cpu(page.now));
	else if (c->restarts > RESTARTS_MAX)
		fail(c, "keys are created and deleted faster than they can be listed");
	else
		ask_for_page(c, &page);
}

static void scanned_first(struct conn *c, const struct answer *a)
{
	struct token next;

	if (take_scan(c, a, &next))
		ask_for_page(c, &(struct pbft_redis_page){ 0 });
}

void keys_keys(struct conn *c)
{
	const uint8_t *s;
	uint32_t len;

	if (!command_arg(c, 1, &s, &len) || len > sizeof(c->pattern)) {
		reply_error(c, "ERR a pattern has at most %zu bytes", sizeof(c->pattern));
		return;
	}
	memcpy(c->pattern, s, len);
	c->pattern_len = len;
	c->restarts = 0;
	forget_found(c);
	ask_for_scan(c, (struct token){ "", 0 }, scanned_first);
}
