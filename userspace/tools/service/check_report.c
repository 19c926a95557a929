// SPDX-License-Identifier: GPL-2.0
/* Prints the verdict of pbft-service-check, and how two outcomes of one operation differ. */
#include <ctype.h>
#include <stdio.h>
#include "check.h"
#include "lib/log/log.h"

#define SHOWN	60	/* bytes of a value that are shown */
#define BEFORE	20	/* bytes of context to print before the first difference */

/* Replaces the daemon's pbft_log(), so that the store and the sandbox log under our name. */
void pbft_log(int level, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	if (level < LOG_DEBUG)
		print_error(program_name, fmt, ap);
	va_end(ap);
}

void print_same(u32 operations, u32 batches)
{
	struct json_object *o;

	progress_end();
	if (!wants_json) {
		printf("%u operation%s in %u batch%s: no difference\n", operations,
		       operations == 1 ? "" : "s", batches, batches == 1 ? "" : "es");
		return;
	}
	o = json_object_new_object();
	put_bool(o, "same", true);
	put_u64(o, "operations", operations);
	put_u64(o, "batches", batches);
	print_json_line(o);
}

void print_differs(const char *fmt, ...)
{
	struct json_object *o;
	char text[2048];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	progress_end();
	if (!wants_json) {
		puts(text);
		return;
	}
	o = json_object_new_object();
	put_bool(o, "same", false);
	put_bytes(o, "what", text, strlen(text));
	print_json_line(o);
}

const char *quoted(const void *data, size_t len, size_t from, size_t max)
{
	static char text[4][4 * SHOWN + 16];
	static int turn;
	const u8 *p = data;
	const size_t end = min(len, from + max);
	char *out = text[turn = (turn + 1) % 4], *const first = out;
	size_t i;

	out += sprintf(out, from ? "...\"" : "\"");
	for (i = from; i < end; i++)
		out += sprintf(out, p[i] < 0x80 && isprint(p[i]) && p[i] != '\\' && p[i] != '"' ? "%c" :
				    "\\x%02x", p[i]);
	sprintf(out, end < len ? "\"..." : "\"");
	return first;
}

static bool same(const struct piece *a, const struct piece *b)
{
	return !a->data == !b->data && a->len == b->len &&
	       (!a->len || !memcmp(a->data, b->data, a->len));
}

/* Print both values, starting shortly before the first byte that differs. */
static bool print_values(const char *what, const char *name, const struct piece *a,
			 const struct piece *b)
{
	size_t at = 0;

	while (at < a->len && at < b->len && a->data[at] == b->data[at])
		at++;
	at = at > SHOWN / 2 ? at - BEFORE : 0;
	print_differs("%s: %s is %s in one process and %s in another", what, name,
		      a->data ? quoted(a->data, a->len, at, SHOWN) : "deleted",
		      b->data ? quoted(b->data, b->len, at, SHOWN) : "deleted");
	return true;
}

/* Print the first key that only one run has written, or whose values differ. */
static bool print_keys(const char *what, const struct outcome *a, const struct outcome *b)
{
	char name[8 * SHOWN];
	int order = 0;
	u32 i;

	for (i = 0; i < a->n && i < b->n; i++) {
		order = by_key(&a->changes[i], &b->changes[i]);
		if (order || !same(&a->changes[i].value, &b->changes[i].value))
			break;
	}
	if (i == a->n && i == b->n)
		return false;
	if (i == a->n || i == b->n)
		order = i == a->n ? 1 : -1;
	a = order > 0 ? b : a;
	snprintf(name, sizeof(name), "key %s",
		 quoted(a->changes[i].key.data, a->changes[i].key.len, 0, SHOWN));
	if (!order)
		return print_values(what, name, &a->changes[i].value, &b->changes[i].value);
	print_differs("%s: %s is %s in one process, and left as it was in another", what, name,
		      a->changes[i].value.data ?
			      quoted(a->changes[i].value.data, a->changes[i].value.len, 0, SHOWN) :
			      "deleted");
	return true;
}

bool print_difference(const char *what, const struct outcome *a, const struct outcome *b)
{
	const struct outcome *refused = a->status == PBFT_ST_OK ? b : a;

	if (a->status != b->status) {
		print_differs("%s: it is refused in one process only: %s", what,
			      quoted(refused->result.data, refused->result.len, 0, SHOWN));
		return true;
	}
	return print_keys(what, a, b) ||
		     (!same(&a->result, &b->result) && print_values(what, "the result", &a->result, &b->result));
}
