// SPDX-License-Identifier: GPL-2.0
/*
 * Records from files: KEY tab VALUE lines, NUL-separated pairs, keys alone, and
 * the packages of a dpkg status file. Everything is read into memory once and
 * checked before the first operation is sent. Of lines, a byte-order mark, UTF-16 and the
 * line ends of other systems are undone; pairs are taken as they are.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "tool.h"

/* ---- memory --------------------------------------------------------- */

static bool read_fd(struct records *r, int fd, const char *path)
{
	size_t cap = 0;

	for (;;) {
		ssize_t n;

		if (r->len == cap) {
			u8 *data = realloc(r->data, cap = cap ? 2 * cap : 65536);

			if (!data) {
				complain("%s: out of memory", path);
				return false;
			}
			r->data = data;
		}
		n = read(fd, r->data + r->len, cap - r->len);
		if (!n)
			return true;
		if (n > 0) {
			r->len += n;
		} else if (errno != EINTR) {
			complain("%s: %s", path, strerror(errno));
			return false;
		}
	}
}

static bool read_file(struct records *r, const char *path)
{
	int fd = STDIN_FILENO;
	bool good;

	memset(r, 0, sizeof(*r));
	if (strcmp(path, "-"))
		fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		complain("%s: %s", path, strerror(errno));
		return false;
	}
	good = read_fd(r, fd, path);
	if (fd != STDIN_FILENO)
		close(fd);
	return good;
}

bool records_may_append(const char *path, bool nul, bool *cut)
{
	struct records r;
	struct stat st;
	bool good;

	*cut = false;
	if (stat(path, &st) || !S_ISREG(st.st_mode) || !st.st_size)
		return true;
	good = read_file(&r, path);
	*cut = good && r.len && r.data[r.len - 1] != (nul ? '\0' : '\n');
	if (good && !nul && r.len > 1 &&
	    ((r.data[0] >= 0xfe && (r.data[0] ^ r.data[1]) == 1) ||
	     pbft_text_line_ends(r.data, r.len) == PBFT_LINES_CRLF)) {
		complain("%s: this list is UTF-16, or its lines end with CR LF: begin a new one", path);
		good = false;
	}
	records_free(&r);
	return good;
}

/* Of lines that end with CR. */
static bool all_have_tabs(const struct records *r)
{
	const u8 *p = r->data, *end = r->data + r->len, *eol;

	for (; p < end; p = eol + 1) {
		eol = memchr(p, '\r', end - p) ?: end;
		if (!memchr(p, '\t', eol - p))
			return false;
	}
	return true;
}

/* As read_file(), for text; @tabs: every line should have one. */
static bool read_text(struct records *r, const char *path, bool tabs)
{
	enum pbft_line_ends ends;
	const char *wrong;

	if (!read_file(r, path))
		return false;
	wrong = pbft_text_utf8(&r->data, &r->len);
	if (wrong) {
		complain("%s %s; with -0 its bytes are taken as they are", path, wrong);
		return false;
	}
	ends = pbft_text_line_ends(r->data, r->len);
	/* or there is one record, with CRs in its value */
	if (ends == PBFT_LINES_CR && tabs && !all_have_tabs(r))
		ends = PBFT_LINES_LF;
	if (ends == PBFT_LINES_MIXED)
		complain("%s: some lines end with CR LF, others with LF: the CRs are taken for a part of the text",
			 path);
	if (ends == PBFT_LINES_CR)
		complain("%s: the lines end with CR", path);
	if (ends == PBFT_LINES_CR || ends == PBFT_LINES_CRLF)
		pbft_text_unify_lines(r->data, &r->len, ends);
	return true;
}

void records_free(struct records *r)
{
	free(r->data);
	free(r->keys);
	free(r->v);
	memset(r, 0, sizeof(*r));
}

static bool add(struct records *r, const char *path, const u8 *key, size_t klen,
		const u8 *value, size_t vlen)
{
	struct record *v;

	if (!klen || klen > PBFT_KV_KEY_MAX) {
		complain("%s: the key of record %u has %zu bytes: 1 to %d are allowed",
			 path, r->count + 1, klen, PBFT_KV_KEY_MAX);
		return false;
	}
	if (vlen > PBFT_KV_VALUE_MAX) {
		complain("%s: the value of key \"%.*s\" has %zu bytes: at most %d are allowed",
			 path, (int)klen, key, vlen, PBFT_KV_VALUE_MAX);
		return false;
	}
	if (r->count == r->cap) {
		u32 cap = r->cap ? 2 * r->cap : 1024;

		v = realloc(r->v, cap * sizeof(*v));
		if (!v) {
			complain("%s: out of memory", path);
			return false;
		}
		r->v = v;
		r->cap = cap;
	}
	v = &r->v[r->count];
	*v = (struct record){ key, value, klen, vlen, r->count };
	r->count++;
	return true;
}

/* ---- our own formats ------------------------------------------------ */

/* The field that starts at @p; *@next is behind its terminator. */
static size_t field(const struct records *r, const u8 *p, char end, const u8 **next)
{
	const u8 *stop = r->data + r->len, *q = memchr(p, end, stop - p);

	*next = q ? q + 1 : stop;
	return (q ?: stop) - p;
}

/* Blanks alone, as a spreadsheet leaves them; but " " is a key, if a tab follows it. */
static bool empty(const u8 *p, size_t len)
{
	size_t i;

	for (i = 0; i < len && (p[i] == ' ' || p[i] == '\t'); i++)
		;
	return i == len && (!len || *p == '\t' || !memchr(p, '\t', len));
}

static bool quoted(const u8 *s, u32 len)
{
	return len > 1 && *s == '"' && s[len - 1] == '"';
}

static bool has_blank_end(const u8 *s, u32 len, bool or_beginning)
{
	const u8 *p = s;
	u32 left = len;

	return pbft_text_trim(&p, &left) && (or_beginning || !left || p + left != s + len);
}

/* Whatever bytes a line has, they are stored; some look as if that was not meant. */
static void voice_doubts(const struct records *r, const char *path)
{
	u32 i, quotes = 0, blanks = 0, keys = 0, foreign = 0, nuls = 0, bare = 0;

	for (i = 0; i < r->count; i++) {
		const struct record *v = &r->v[i];

		quotes += quoted(v->key, v->klen) && (!v->vlen || quoted(v->value, v->vlen));
		keys += has_blank_end(v->key, v->klen, true);
		blanks += has_blank_end(v->value, v->vlen, false);
		nuls += !!memchr(v->key, '\0', v->klen);
		bare += !v->vlen;
		foreign += !pbft_text_is_utf8(v->key, v->klen) ||
			   !pbft_text_is_utf8(v->value, v->vlen);
	}
	if (quotes && quotes == r->count)
		complain("%s: all keys and values are taken with their quotation marks", path);
	if (keys)
		complain("%s: %u keys begin or end with a blank, and are taken with it", path, keys);
	if (blanks && blanks == r->count)
		complain("%s: all values are taken with the blank at their end", path);
	if (bare == 1 && r->count > 2 && !r->v[0].vlen)
		complain("%s: the first line has no value, like a title, and is taken as a record", path);
	if (nuls)
		complain("%s: %u keys have a NUL, and no command line can name them", path, nuls);
	if (foreign)
		complain("%s: %u records are not UTF-8, and are taken as they are", path, foreign);
}

static bool parse_lines(struct records *r, const char *path)
{
	const u8 *p = r->data, *next, *tab;
	u32 line = 0;
	size_t len;

	for (; p < r->data + r->len; p = next) {
		line++;
		len = field(r, p, '\n', &next);
		if (empty(p, len))
			continue;
		tab = memchr(p, '\t', len);
		if (!tab) {
			complain("%s: line %u has no tab between key and value",
				 path, line);
			return false;
		}
		if (!add(r, path, p, tab - p, tab + 1, p + len - tab - 1))
			return false;
	}
	voice_doubts(r, path);
	return true;
}

static bool parse_pairs(struct records *r, const char *path)
{
	const u8 *p = r->data, *value, *next;
	size_t klen, vlen;

	for (; p < r->data + r->len; p = next) {
		klen = field(r, p, '\0', &value);
		if (p + klen == r->data + r->len) {
			complain("%s: the last key, of record %u, has no value", path,
				 r->count + 1);
			return false;
		}
		vlen = field(r, value, '\0', &next);
		if (!add(r, path, p, klen, value, vlen))
			return false;
	}
	return true;
}

static bool finish(struct records *r, const char *path, bool good)
{
	if (!good)
		records_free(r);
	else if (!r->count)
		complain("%s: there is nothing in it", path);
	return good;
}

bool records_load(struct records *r, const char *path, bool nul)
{
	return finish(r, path, nul ? read_file(r, path) && parse_pairs(r, path) :
			       read_text(r, path, true) && parse_lines(r, path));
}

static bool parse_keys(struct records *r, const char *path, char end)
{
	const u8 *p = r->data, *next;
	size_t len;

	for (; p < r->data + r->len; p = next) {
		len = field(r, p, end, &next);
		if (len && !add(r, path, p, len, NULL, 0))
			return false;
	}
	return true;
}

bool records_load_keys(struct records *r, const char *path, bool nul)
{
	return finish(r, path, (nul ? read_file(r, path) : read_text(r, path, false)) &&
			 parse_keys(r, path, nul ? '\0' : '\n'));
}

/* ---- dpkg status ---------------------------------------------------- */

/* The value of "Name: value" in the record, without a continuation. */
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

/* @key: where to write "package:arch"; it needs no more room than the record. */
static bool add_package(struct records *r, const char *path, u8 **key,
			const u8 *rec, size_t len)
{
	const u8 *package, *arch;
	size_t plen, alen;
	u8 *at = *key;

	package = dpkg_field(rec, len, "Package", &plen);
	arch = dpkg_field(rec, len, "Architecture", &alen);
	if (!package || !arch) {
		complain("%s: record %u has no %s field", path, r->count + 1,
			 package ? "Architecture" : "Package");
		return false;
	}
	*key = mempcpy(*key, package, plen);
	*(*key)++ = ':';
	*key = mempcpy(*key, arch, alen);
	return add(r, path, at, *key - at, rec, len);
}

static bool blank_line(const struct records *r, const u8 *p, const u8 **next)
{
	u32 len = min_t(size_t, field(r, p, '\n', next), U32_MAX);

	pbft_text_trim(&p, &len);
	return !len || (len == 1 && *p == '\r');
}

/* A line of blanks ends a package as an empty one does, unless a field goes on behind it. */
static const u8 *package_end(const struct records *r, const u8 *p)
{
	const u8 *end = r->data + r->len, *next;

	for (; p < end && *p != '\n'; p = next)
		if (blank_line(r, p, &next) && (next == end || (*next != ' ' && *next != '\t')))
			break;
	return p;
}

static bool parse_dpkg(struct records *r, const char *path)
{
	const u8 *p = r->data, *end = r->data + r->len, *stop;
	u8 *key;

	r->keys = malloc(r->len + 1);
	if (!r->keys) {
		complain("%s: out of memory", path);
		return false;
	}
	for (key = r->keys; p < end; p = stop) {
		if (blank_line(r, p, &stop))
			continue;
		stop = package_end(r, p);
		if (!add_package(r, path, &key, p, stop - p))
			return false;
	}
	return true;
}

bool records_load_dpkg(struct records *r, const char *path)
{
	return finish(r, path, read_text(r, path, false) && parse_dpkg(r, path));
}

/* ---- order ---------------------------------------------------------- */

int record_key_cmp(const struct record *a, const struct record *b)
{
	int c = memcmp(a->key, b->key, a->klen < b->klen ? a->klen : b->klen);

	return c ?: (a->klen > b->klen) - (a->klen < b->klen);
}

static int by_key_and_index(const void *a, const void *b)
{
	const struct record *x = a, *y = b;

	return record_key_cmp(x, y) ?: (x->index > y->index) - (x->index < y->index);
}

void records_sort(struct records *r)
{
	if (r->count)
		qsort(r->v, r->count, sizeof(*r->v), by_key_and_index);
}
