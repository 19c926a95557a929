// SPDX-License-Identifier: GPL-2.0
/* Reads the packages of a dpkg status file as records with the key "package:architecture". */
#include "tool.h"

/* Return the value of the field @name in the record, without its continuation lines. */
static const u8 *dpkg_field(const u8 *rec, size_t len, const char *name, size_t *out)
{
	size_t n = strlen(name);
	const u8 *p = rec, *end = rec + len, *eol;

	for (; p < end; p = eol + 1) {
		eol = memchr(p, '\n', end - p) ?: end;
		if ((size_t)(eol - p) <= n || memcmp(p, name, n) || p[n] != ':')
			continue;
		for (p += n + 1; p < eol && (*p == ' ' || *p == '\t'); p++)
			;
		while (eol > p && (eol[-1] == ' ' || eol[-1] == '\t'))
			eol--;
		*out = eol - p;
		return p;
	}
	return NULL;
}

static bool is_blank(const u8 *line, size_t size)
{
	u32 len = min_t(size_t, size, RECORDS_LINE_MAX);

	pbft_text_trim(&line, &len);
	return !len || (len == 1 && *line == '\r');
}

/*
 * Read the next package into @text, as far as it fits. Return its full length, or 0 at the end. A
 * line of blanks ends a package like an empty line, unless a continuation line follows.
 */
static size_t read_package(struct records *r, u8 *text, size_t size)
{
	size_t total = 0, len;
	const u8 *line;

	while ((line = records_line(r, &len))) {
		const int next = input_peek(&r->in);

		if (is_blank(line, len)) {
			if (!total)
				continue;
			if (!len || (next != ' ' && next != '\t'))
				break;
		}
		if (total < size) {
			memcpy(text + total, line, min(len, size - total));
			if (total + len < size)
				text[total + len] = '\n';
		}
		total += len + !r->pass.unterminated;
	}
	return total;
}

enum next records_parse_dpkg(struct records *r, struct record *out)
{
	static u8 text[PBFT_KV_VALUE_MAX], key[sizeof(text)];
	const size_t len = read_package(r, text, sizeof(text)), kept = min(len, sizeof(text));
	size_t plen, alen;
	const u8 *package = dpkg_field(text, kept, "Package", &plen);
	const u8 *arch = dpkg_field(text, kept, "Architecture", &alen);

	if (!len || ferror(r->in.file))
		return NEXT_END;
	if (!package || !arch) {
		report_error("%s: record %llu has no %s field", r->in.path,
			     (unsigned long long)r->pass.done + 1,
			     package ? "Architecture" : "Package");
		return NEXT_FAILED;
	}
	memcpy(mempcpy(mempcpy(key, package, plen), ":", 1), arch, alen);
	return records_found(r, out, key, plen + 1 + alen, text, len);
}
