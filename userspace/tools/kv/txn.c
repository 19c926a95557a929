// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-kv txn: parses and runs a transaction in etcdctl's text format. The text has three sections:
 * comparisons, the requests to run if all of them hold, and the requests to run otherwise. Each
 * line has one comparison or request. An empty line ends a section, unless the text marks the
 * sections with the keywords "if", "then" and "else".
 */
#include <ctype.h>
#include <stdlib.h>

#include "input.h"
#include "lib/util/hex.h"
#include "mvcc.h"

/* Size limit of a transaction's text, in which an escaped byte takes four characters. */
#define TEXT_MAX	(5 * PBFT_MVCC_REQUEST_MAX)
#define BLANKS		" \t"

enum section { IF, THEN, ELSE };

static const char *const keywords[] = { "if", "then", "else" };

/* The state of parsing. Words are unescaped in place, so keys and values point into the text. */
struct parser {
	const char *path;
	u32 line;
	char *at;
	enum section section;
	bool has_keywords;
	struct pbft_mvcc_compare compares[PBFT_MVCC_LONG_LIST_MAX];
	struct pbft_mvcc_request requests[2][PBFT_MVCC_LONG_LIST_MAX];
	u8 ends[2][PBFT_MVCC_LONG_LIST_MAX][PBFT_MVCC_LONG_KEY_MAX + 1];
	size_t count[3];
};

static bool refuse(const struct parser *p, const char *why)
{
	report_error("%s, line %u: %s", p->path, p->line, why);
	return false;
}

static void skip_blanks(struct parser *p)
{
	p->at += strspn(p->at, BLANKS);
}

static bool skip(struct parser *p, const char *text)
{
	const size_t len = strlen(text);

	skip_blanks(p);
	if (strncmp(p->at, text, len) || (isalpha(text[len - 1]) && isalpha((u8)p->at[len])))
		return false;
	p->at += len;
	return true;
}

static bool at_end(struct parser *p)
{
	skip_blanks(p);
	return !*p->at;
}

/* Decode what follows a backslash. Return the byte, or -1. */
static int parse_escape(struct parser *p)
{
	static const char letters[] = "nrt\\\"", bytes[] = "\n\r\t\\\"";
	const char *letter = *p->at ? strchr(letters, *p->at) : NULL;
	u8 byte;

	if (letter) {
		p->at++;
		return bytes[letter - letters];
	}
	if (*p->at != 'x' || !pbft_from_hex(&byte, 1, p->at + 1))
		return -1;
	p->at += 3;
	return byte;
}

/*
 * Parse one word into @s. It is either in double quotes, or ends at one of the characters in
 * @stops. @missing is the error message if there is no word.
 */
static bool parse_token(struct parser *p, const char *stops, const char *missing, struct pbft_slice *s)
{
	char *out;

	skip_blanks(p);
	out = p->at;
	if (*p->at != '"') {
		*s = (struct pbft_slice){ out, strcspn(out, stops) };
		p->at += s->len;
		if (s->len >= 3 && !memcmp(out, "\xe2\x80\x9c", 3))
			return refuse(p, "a word begins with a typographic quotation mark; use \"");
		return s->len || refuse(p, missing);
	}
	*s = (struct pbft_slice){ out, 0 };
	for (p->at++; *p->at != '"';) {
		const u8 c = *p->at++;
		const int byte = c == '\\' ? parse_escape(p) : c;

		if (!c || byte < 0)
			return refuse(p, c ? "an escape must be one of \\n, \\r, \\t, \\\\, \\\" and \\xNN" :
					     "a closing quotation mark is missing");
		out[s->len++] = byte;
	}
	p->at++;
	return true;
}

static bool parse_integer(struct parser *p, int base, s64 *number)
{
	char text[24] = { 0 }, *end;
	struct pbft_slice s;

	if (!parse_token(p, BLANKS, "a number is missing", &s))
		return false;
	memcpy(text, s.data, min(s.len, sizeof(text) - 1));
	errno = 0;
	*number = base == 16 ? (s64)strtoull(text, &end, base) : strtoll(text, &end, base);
	return (s.len && end == text + s.len && !errno) ||
	       refuse(p, base == 16 ? "a lease is a hexadecimal id" : "this field must be compared with a number");
}

static bool parse_compare(struct parser *p, struct pbft_mvcc_compare *c)
{
	static const char *const fields[] = {
		[PBFT_MVCC_VERSION] = "version", [PBFT_MVCC_CREATE_REVISION] = "create",
		[PBFT_MVCC_MOD_REVISION] = "mod", [PBFT_MVCC_VALUE] = "value",
		[PBFT_MVCC_LEASE_ID] = "lease",
	};
	static const char *const relations[] = {
		[PBFT_MVCC_EQUAL] = "=", [PBFT_MVCC_GREATER] = ">", [PBFT_MVCC_LESS] = "<",
		[PBFT_MVCC_NOT_EQUAL] = "!=",
	};

	for (c->field = 1; c->field < ARRAY_SIZE(fields) && !skip(p, fields[c->field]); c->field++)
		;
	if (c->field == ARRAY_SIZE(fields) || !skip(p, "("))
		return refuse(p, "a comparison begins with value(KEY), version(KEY), create(KEY), mod(KEY) or lease(KEY); requests follow an empty line, or the keyword then");
	if (!parse_token(p, BLANKS ")", "the key is missing", &c->key))
		return false;
	if (!skip(p, ")"))
		return refuse(p, "a closing parenthesis is missing; put a key with blanks in double quotes");
	while (c->relation < ARRAY_SIZE(relations) && !skip(p, relations[c->relation]))
		c->relation++;
	if (c->relation == ARRAY_SIZE(relations) || (*p->at == '=' && c->relation != PBFT_MVCC_EQUAL))
		return refuse(p, "the relation must be one of =, !=, < and >");
	p->at += *p->at == '=';
	if (c->field == PBFT_MVCC_VALUE)
		return parse_token(p, BLANKS, "the value is missing; an empty one is \"\"", &c->value);
	return parse_integer(p, c->field == PBFT_MVCC_LEASE_ID ? 16 : 10, &c->number);
}

static bool parse_request(struct parser *p, struct pbft_mvcc_request *rq, u8 *end)
{
	rq->type = skip(p, "put") ? PBFT_MVCC_PUT : skip(p, "get") ? PBFT_MVCC_RANGE :
		   skip(p, "del") ? PBFT_MVCC_DELETE : 0;
	if (!rq->type)
		return refuse(p, "a request begins with put, get or del");
	if (!parse_token(p, BLANKS, "the key is missing", &rq->key))
		return false;
	if (rq->type == PBFT_MVCC_PUT)
		return parse_token(p, BLANKS, "the value is missing; an empty one is \"\"", &rq->value) &&
		       (!(skip(p, "--lease=") || skip(p, "--lease")) || parse_integer(p, 16, &rq->lease));
	if (skip(p, "--prefix"))
		pbft_mvcc_long_prefix(rq->key, &rq->key, &rq->end, end);
	else if (!at_end(p) && strncmp(p->at, "--", 2))
		return parse_token(p, BLANKS, "", &rq->end);
	return true;
}

static int parse_keyword(struct parser *p)
{
	for (int i = IF; i <= ELSE; i++)
		if (skip(p, keywords[i]))
			return i;
	return -1;
}

static bool parse_line(struct parser *p)
{
	const int keyword = parse_keyword(p);
	size_t n;

	if (keyword >= 0 && keyword < (int)p->section)
		return refuse(p, "the sections are if, then and else, in this order");
	if (keyword >= 0)
		p->section = keyword;
	else if (at_end(p) && !p->has_keywords)
		p->section++;
	if (at_end(p) || *p->at == '#')
		return true;
	if (p->section > ELSE)
		return refuse(p, "a transaction has three sections, so it may have only two empty lines");
	n = p->count[p->section]++;
	if (n == PBFT_MVCC_LONG_LIST_MAX)
		return refuse(p, "a section has at most 1024 lines");
	if (p->section == IF ? !parse_compare(p, &p->compares[n]) :
	    !parse_request(p, &p->requests[p->section - 1][n], p->ends[p->section - 1][n]))
		return false;
	return at_end(p) || refuse(p, "there is extra text at the end of the line; put a key or value with blanks in double quotes");
}

static bool parse(struct parser *p, char *text, size_t len)
{
	char *next;

	for (char *line = text; line < text + len; line = next + 1) {
		next = strchrnul(line, '\n');
		*next = 0;
		p->at = line;
		p->has_keywords |= parse_keyword(p) >= 0;
	}
	for (char *line = text; line < text + len; line = next + 1) {
		next = line + strlen(line);
		p->at = line;
		p->line++;
		if (!parse_line(p))
			return false;
	}
	if (!p->count[IF] && !p->count[THEN] && !p->count[ELSE])
		report_error("%s has no comparison and no request", p->path);
	return p->count[IF] || p->count[THEN] || p->count[ELSE];
}

static ssize_t read_text(const char *path, char *text)
{
	FILE *f = strcmp(path, "-") ? fopen(path, "re") : stdin;
	const size_t len = f ? fread(text, 1, TEXT_MAX + 1, f) : 0;
	const char *wrong = !f || ferror(f) ? strerror(errno) : NULL;

	if (f && f != stdin)
		fclose(f);
	wrong = wrong ?: len > TEXT_MAX ? pbft_mvcc_strerror(PBFT_MVCC_TOO_LARGE) :
					  pbft_text_plain(text, len);
	if (wrong)
		report_error("%s: %s", path, wrong);
	return wrong ? -1 : (ssize_t)strlen(text);
}

static void print_outcome(const struct pbft_mvcc_response *res)
{
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_bool(o, "succeeded", res->succeeded);
		put_s64(o, "revision", res->revision);
		print_json_line(o);
	} else {
		puts(res->succeeded ? "SUCCESS" : "FAILURE");
	}
	for (size_t i = 0; i < res->n_responses; i++)
		for (size_t k = 0; k < res->responses[i].n_kvs; k++)
			print_kv(&res->responses[i].kvs[k]);
}

static int run_txn(struct tool *t, struct parser *p, const char *path, char *text)
{
	const ssize_t len = read_text(path, text);
	struct pbft_mvcc_response *res;
	struct pbft_mvcc_request rq;
	int ret;

	p->path = strcmp(path, "-") ? path : "standard input";
	if (len < 0 || !parse(p, text, len))
		return EXIT_USAGE;
	rq = (struct pbft_mvcc_request){
		.type = PBFT_MVCC_TXN, .compares = p->compares, .n_compares = p->count[IF],
		.success = p->requests[0], .n_success = p->count[THEN],
		.failure = p->requests[1], .n_failure = p->count[ELSE],
	};
	ret = mvcc_request(t, &rq, &res);
	if (ret)
		return ret;
	print_outcome(res);
	ret = res->succeeded ? EXIT_DONE : EXIT_NO;
	pbft_mvcc_response_free(res);
	return ret;
}

int cmd_txn(struct tool *t, int argc, char **argv)
{
	char *text = calloc(1, TEXT_MAX + 2);
	struct parser *p = calloc(1, sizeof(*p));
	const int ret = text && p ? run_txn(t, p, argc ? argv[0] : "-", text) : mvcc_exit_status(t, -ENOMEM);

	free(p);
	free(text);
	return ret;
}
