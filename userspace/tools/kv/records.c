// SPDX-License-Identifier: GPL-2.0
/*
 * Reads records from files: KEY tab VALUE lines, NUL-separated pairs, or keys alone. Text loses a
 * byte-order mark and the CRs of its line ends. NUL-separated pairs are read unchanged.
 */
#include <sys/stat.h>

#include "lib/util/clock.h"
#include "lib/util/escape.h"
#include "mvcc.h"

#define ADVICE	"; correct the file, or add --exact if these bytes are meant"

/* What a record takes in the store, at least, beyond its key and its value. */
#define RECORD_OVERHEAD	8
/* The bytes of a pipe's records between two looks at the store's limit, which can change. */
#define LIMIT_STEP	(1 << 20)
#define REPORT_WAIT	(100 * NSEC_PER_MSEC)
/* The default of pbftd --map-size, which is assumed if the replicas do not tell. */
#define USUAL_LIMIT	(16ull << 30)

static u8 line[RECORDS_LINE_MAX];

u8 *records_line_to(struct records *r, u8 *buf, size_t size, size_t *len)
{
	bool terminated;

	*len = input_field(&r->in, '\n', buf, size, &terminated);
	if (!*len && !terminated)
		return NULL;
	r->pass.line++;
	r->pass.unterminated = !terminated;
	return buf;
}

u8 *records_line(struct records *r, size_t *len)
{
	return records_line_to(r, line, sizeof(line), len);
}

enum next records_found(struct records *r, struct record *out, const u8 *key, size_t klen,
			const u8 *value, size_t vlen)
{
	size_t key_max = PBFT_KV_KEY_MAX, value_max = PBFT_KV_VALUE_MAX;

	if (!r->needs_mvcc && (klen > key_max || vlen > value_max) && r->parse != records_parse_dpkg)
		r->needs_mvcc = may_run_mvcc(r->tool);
	if (r->needs_mvcc) {
		key_max = PBFT_MVCC_LONG_KEY_MAX;
		value_max = PBFT_MVCC_VALUE_MAX;
	}
	if (!klen || klen > key_max) {
		report_error("%s: the key of record %llu has %zu bytes: 1 to %zu are allowed",
			     r->in.path, (unsigned long long)r->pass.done + 1, klen, key_max);
		return NEXT_FAILED;
	}
	if (vlen > value_max) {
		report_error("%s: the value of key \"%s\" has %zu bytes: at most %zu are allowed",
			     r->in.path, pbft_escaped(key, klen), vlen, value_max);
		return NEXT_FAILED;
	}
	*out = (struct record){ key, value, klen, vlen };
	return NEXT_RECORD;
}

/* ---- formats -------------------------------------------------------- */

/*
 * Is this line empty? A line of only spaces and tabs counts as empty, because spreadsheets leave
 * such lines. The exception is a line that starts with a space and contains a tab: it is a record
 * whose key consists of spaces.
 */
static bool empty(const u8 *p, size_t len)
{
	size_t i;

	for (i = 0; i < len && (p[i] == ' ' || p[i] == '\t'); i++)
		;
	return i == len && (!len || *p == '\t' || !memchr(p, '\t', len));
}

/* Dumps may have been joined, so this line can be anywhere. It counts only at the end. */
static bool skip_exact_line(struct records *r, size_t len)
{
	if (len != strlen(EXACT_LINE) || memcmp(line, EXACT_LINE, len))
		return false;
	r->pass.exact = r->pass.done;
	return true;
}

static enum next parse_line(struct records *r, struct record *out)
{
	const u8 *tab;
	size_t len;

	do {
		if (!records_line(r, &len))
			return NEXT_END;
	} while (len <= sizeof(line) && (empty(line, len) || skip_exact_line(r, len)));
	tab = memchr(line, '\t', min(len, sizeof(line)));
	if (tab)
		return records_found(r, out, line, tab - line, tab + 1, line + len - tab - 1);
	report_error("%s: line %llu has no tab between key and value%s", r->in.path,
		     (unsigned long long)r->pass.line,
		     memchr(line, 0, min(len, sizeof(line))) ?
		     "; for a dump made with -0 use -0, and for a snapshot pbftctl init --from" :
		     len > 8 && !memcmp(line, "c2sp.org", 8) ? "; pbftctl verify checks a receipt" : "");
	return NEXT_FAILED;
}

static enum next parse_pair(struct records *r, struct record *out)
{
	u8 *value = line + PBFT_MVCC_LONG_KEY_MAX;
	size_t klen, vlen;
	bool terminated;

	if (input_peek(&r->in) == EOF)
		return NEXT_END;
	klen = input_field(&r->in, '\0', line, PBFT_MVCC_LONG_KEY_MAX, &terminated);
	vlen = input_field(&r->in, '\0', value, PBFT_MVCC_VALUE_MAX, &terminated);
	if (terminated)
		return records_found(r, out, line, klen, value, vlen);
	if (input_good(&r->in))
		report_error("%s is truncated: record %llu %s", r->in.path,
			     (unsigned long long)r->pass.done + 1,
			     vlen ? "does not end with a NUL" : "has no value");
	return NEXT_FAILED;
}

static enum next parse_key(struct records *r, struct record *out)
{
	bool terminated;
	size_t len;

	do {
		len = input_field(&r->in, r->nul ? '\0' : '\n', line, sizeof(line), &terminated);
	} while (!len && terminated);
	return len ? records_found(r, out, line, len, line, 0) : NEXT_END;
}

static enum next parse_next(struct records *r, struct record *out)
{
	const enum next next = r->parse(r, out);

	r->pass.done += next == NEXT_RECORD;
	return next == NEXT_FAILED || input_good(&r->in) ? next : NEXT_FAILED;
}

enum next records_next(struct records *r, struct record *out)
{
	const enum next next = parse_next(r, out);

	if (next == NEXT_END ? r->pass.done == r->count : r->pass.done <= r->count)
		return next;
	report_error("%s has changed while it was read", r->in.path);
	return NEXT_FAILED;
}

bool records_rewind(struct records *r)
{
	memset(&r->pass, 0, sizeof(r->pass));
	return input_rewind(&r->in);
}

/* ---- checking a whole file ------------------------------------------ */

static bool has_one_reading(const struct records *r, struct doubts *d)
{
	if (r->tool->exact || r->pass.exact == r->count || !doubts_end(d))
		return true;
	report_error("%s: line %llu %s" ADVICE, r->in.path, (unsigned long long)d->line, d->why);
	return false;
}

/* Only the first call waits for the replicas' reports. */
static void follow_store_limit(struct records *r)
{
	const struct tool *t = r->tool;
	const u64 begun = now_ns();
	u64 wait = 0;

	while (t->client && pbft_client_poll(t->client, wait) >= 0) {
		r->store_limit = pbft_client_store_limit(t->client) ?: r->store_limit;
		if (r->store_limit || (t->timeout && now_ns() - begun >= t->timeout))
			break;
		wait = REPORT_WAIT;
	}
	r->store_limit = r->store_limit ?: USUAL_LIMIT;
}

static bool fits_store(struct records *r, u64 bytes)
{
	follow_store_limit(r);
	if (bytes <= r->store_limit)
		return true;
	report_error("%s has more than the store's limit of %llu bytes; if its keys repeat, read it from a file",
		     r->in.path, (unsigned long long)r->store_limit);
	return false;
}

static bool check_all(struct records *r)
{
	const bool was_crlf = r->in.ends == LINES_CRLF;
	struct doubts doubts = { 0 };
	u8 last[PBFT_MVCC_LONG_KEY_MAX];
	struct record rec;
	u32 last_len = 0;
	u64 bytes = 0;
	enum next next;

	r->ascending = true;
	while ((next = parse_next(r, &rec)) == NEXT_RECORD) {
		const int order = memcmp(last, rec.key, min(last_len, rec.klen));
		const size_t size = RECORD_OVERHEAD + rec.klen + rec.vlen;

		bytes += size;
		if (r->in.spool && bytes / LIMIT_STEP > (bytes - size) / LIMIT_STEP &&
		    !fits_store(r, bytes))
			return false;
		input_earn(&r->in, size);
		r->ascending &= order < 0 || (!order && last_len < rec.klen);
		last_len = rec.klen;
		memcpy(last, rec.key, last_len);
		if (r->parse == parse_line)
			doubts_add(&doubts, r->pass.line, rec.key, rec.klen, rec.value, rec.vlen);
	}
	if (next == NEXT_FAILED)
		return false;
	if (r->in.ends == LINES_MIXED && r->parse == records_parse_dpkg && !r->tool->exact) {
		report_error("%s: some lines end with CR LF, others with LF" ADVICE, r->in.path);
		return false;
	}
	/* A pipe's first lines have lost their CRs, which have turned out to be data. */
	if (was_crlf && r->in.ends == LINES_MIXED)
		return records_rewind(r) && check_all(r);
	r->count = r->pass.done;
	if (!r->count)
		report_error("%s: there is nothing in it", r->in.path);
	else if (r->parse == parse_line && !has_one_reading(r, &doubts))
		return false;
	return records_rewind(r);
}

/*
 * Is the file JSON? A leading '{' is not enough, because a key may begin with it too. The other
 * formats separate key and value by a NUL or a tab. So the file counts as JSON only if its start
 * has no NUL and its first non-empty line has no tab.
 */
static bool is_json(struct records *r)
{
	const ssize_t len = input_head(&r->in, line, 4 * PBFT_MVCC_LONG_KEY_MAX);
	const char *text = (const char *)line;

	if (len <= 0 || memchr(line, 0, len))
		return false;
	line[len] = 0;
	text += strspn(text, " \r\n");
	return *text == '{' && text[strcspn(text, "\t\n")] != '\t';
}

bool records_open(struct records *r, const char *path, enum records_kind kind, struct tool *t)
{
	*r = (struct records){
		.tool = t,
		.nul = t->nul && (kind == RECORDS_TABLE || kind == RECORDS_KEYS),
		.only_backup = kind == RECORDS_BACKUP,
	};
	if (!input_open(&r->in, path) ||
	    (!r->nul && !input_as_text(&r->in, "; with -0 its bytes are taken as they are")))
		return false;
	if (kind == RECORDS_TABLE)
		r->parse = is_json(r) ? records_parse_json : t->nul ? parse_pair : parse_line;
	else if (kind == RECORDS_BACKUP)
		r->parse = records_parse_json;
	else
		r->parse = kind == RECORDS_DPKG ? records_parse_dpkg : parse_key;
	return check_all(r);
}

void records_close(struct records *r)
{
	input_close(&r->in);
}

bool records_may_append(const char *path, bool nul, bool *cut)
{
	struct input in;
	struct stat st;
	bool good;

	*cut = false;
	if (stat(path, &st) || !S_ISREG(st.st_mode) || !st.st_size)
		return true;
	good = input_open(&in, path) && (nul || input_as_text(&in, ""));
	*cut = good && !fseeko(in.file, -1, SEEK_END) && getc(in.file) != (nul ? '\0' : '\n');
	if (good && in.ends == LINES_CRLF) {
		report_error("%s: cannot append to this --acked file, because its lines end with CR LF: use a new file",
			     path);
		good = false;
	}
	input_close(&in);
	return good;
}
