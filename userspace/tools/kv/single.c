// SPDX-License-Identifier: GPL-2.0
/* The commands on one key, and on a range of keys read page by page. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/cli/output.h"
#include "input.h"
#include "mvcc.h"

#define PAGE_RECORDS	512	/* max. records per LIST; fewer are returned if they are large */

static u8 op[PBFT_OP_MAX];

static bool encoded(const struct tool *t, int len)
{
	if (t->open && len > PBFT_OPEN_OP_MAX) {
		report_error("%s", pbft_open_client_explain(t->open, -EMSGSIZE));
		return false;
	}
	if (len == -EINVAL)
		report_error("a key has 1 to %d bytes, a value at most %d",
			     PBFT_KV_KEY_MAX, PBFT_KV_VALUE_MAX);
	else if (len < 0)
		report_error("old and new value together are too large");
	return len >= 0;
}

struct answer {
	void *data;
	/*
	 * The result is too large for the key-value encoding, so the caller must ask again with an
	 * mvcc request. No error was printed.
	 */
	bool needs_mvcc;
	u8 code;		/* enum pbft_kv_code */
	struct pbft_kv_reader rest;
};

/* Run one operation, or report an error and return false. The caller frees a->data. */
static bool ask_by(call_fn call, struct tool *t, int len, struct answer *a)
{
	u32 result_len;
	u8 status;

	a->data = NULL;
	a->needs_mvcc = false;
	if (call_cluster(t, call, op, len, &status, &a->data, &result_len))
		return false;
	pbft_kv_read_init(&a->rest, a->data, result_len);
	if (status == PBFT_LOGGED) {
		a->code = PBFT_KV_OK;
		return true;
	}
	if (status == PBFT_REFUSED && (pbft_is_revoked_text(a->data, result_len) ||
				       pbft_is_denied_text(a->data, result_len))) {
		report_error("%s", pbft_kv_refusal(a->data, result_len));
		return false;
	}
	if (pbft_kv_read_u8(&a->rest, &a->code) || a->code > PBFT_KV_INVALID) {
		report_error("the cluster's answer is not from the key-value service: does it run another service?");
		return false;
	}
	if (status == PBFT_DONE && a->code != PBFT_KV_INVALID)
		return true;
	a->needs_mvcc = t->mvcc && result_len == 2 && ((u8 *)a->data)[1] == PBFT_KV_MVCC;
	if (!a->needs_mvcc)
		report_error("%s", pbft_kv_refusal(a->data, result_len));
	return false;
}

static bool ask(struct tool *t, int len, struct answer *a)
{
	return ask_by(t->logged ? pbft_client_call_append : pbft_client_call, t, len, a);
}

static bool parse_string(struct answer *a, const u8 **s, u32 *len)
{
	if (!pbft_kv_read_string(&a->rest, s, len))
		return true;
	report_error("the key-value service's answer ends early");
	return false;
}

/*
 * Run an operation whose result is only an enum pbft_kv_code, and return an exit status. @no is the
 * error message for a code other than PBFT_KV_OK.
 */
static int ask_code(struct tool *t, int len, const char *no)
{
	struct answer a;
	int ret = EXIT_CLUSTER;

	if (!encoded(t, len))
		return EXIT_USAGE;
	if (ask(t, len, &a)) {
		ret = a.code == PBFT_KV_OK ? EXIT_DONE : EXIT_NO;
		if (ret == EXIT_NO)
			report_error("%s", no);
	}
	free(a.data);
	return ret;
}

/*
 * Return true if the operation must be sent in mvcc's encoding: the key-value store's encoder has
 * refused its size (@len < 0), @key is not empty, and the cluster may run mvcc.
 */
static bool require_mvcc(struct tool *t, int len, const char *key)
{
	return len < 0 && *key && may_run_mvcc(t);
}

/*
 * Read the value for put from a file, without any conversion. One byte more than the limit is read,
 * to detect a file that is too large.
 */
static bool read_value(const char *path, struct pbft_slice *value)
{
	static u8 *bytes;
	FILE *f;

	bytes = malloc(PBFT_MVCC_VALUE_MAX + 1);
	f = !bytes ? NULL : strcmp(path, "-") ? fopen(path, "re") : stdin;
	*value = (struct pbft_slice){ bytes, f ? fread(bytes, 1, PBFT_MVCC_VALUE_MAX + 1, f) : 0 };
	if (f && !ferror(f))
		return !fclose(f);
	report_error("%s: %s", path, strerror(errno));
	return false;
}

int cmd_put(struct tool *t, int argc, char **argv)
{
	const struct pbft_slice key = pbft_slice_of(argv[0]);
	struct pbft_slice value = pbft_slice_of(argv[argc - 1]);
	int len;

	if (t->file && !read_value(t->file, &value))
		return EXIT_USAGE;
	len = pbft_kv_put(op, sizeof(op), key.data, key.len, value.data, value.len);
	if (t->lease || require_mvcc(t, len, argv[0]))
		return mvcc_put(t, key, value);
	return ask_code(t, len, "not stored");
}

int cmd_del(struct tool *t, int argc, char **argv)
{
	const int len = pbft_kv_delete(op, sizeof(op), argv[0], strlen(argv[0]));

	if (t->prefix || require_mvcc(t, len, argv[0]))
		return mvcc_del(t, argv[0]);
	return ask_code(t, len, "no such key");
}

void print_value(const struct tool *t, const char *name, const void *data, u32 len)
{
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_bytes(o, name, data, len);
		print_json_line(o);
		return;
	}
	print_stored(data, len, "\t\n");
	if (!t->nul)
		putchar('\n');
}

int cmd_get(struct tool *t, int argc, char **argv)
{
	int len = pbft_kv_get(op, sizeof(op), argv[0], strlen(argv[0]));
	struct answer a;
	const u8 *value;
	u32 vlen;
	int ret = EXIT_CLUSTER;

	if (t->prefix)
		return cmd_range(t, argc, argv);
	if (t->revision || require_mvcc(t, len, argv[0]))
		return mvcc_get(t, argv[0]);
	if (!encoded(t, len))
		return EXIT_USAGE;
	if (ask_by(pbft_client_call_read, t, len, &a)) {
		if (a.code != PBFT_KV_OK) {
			report_error("no such key");
			ret = EXIT_NO;
		} else if (parse_string(&a, &value, &vlen)) {
			print_value(t, "value", value, vlen);
			ret = EXIT_DONE;
		}
	}
	free(a.data);
	return a.needs_mvcc ? mvcc_get(t, argv[0]) : ret;
}

static int parse_conflict(struct answer *a)
{
	const u8 *value;
	u32 vlen;
	u8 have;

	if (pbft_kv_read_u8(&a->rest, &have)) {
		report_error("the key-value service's answer ends early");
		return EXIT_CLUSTER;
	}
	if (!have)
		return report_conflict(NULL);
	if (!parse_string(a, &value, &vlen))
		return EXIT_CLUSTER;
	return report_conflict(&(struct pbft_slice){ value, vlen });
}

int cmd_cas(struct tool *t, int argc, char **argv)
{
	bool have_old = strcmp(argv[1], "-");
	int len = pbft_kv_cas(op, sizeof(op), argv[0], strlen(argv[0]), argv[1],
			      strlen(argv[1]), have_old, argv[2], strlen(argv[2]));
	struct answer a;
	int ret = EXIT_CLUSTER;

	if (require_mvcc(t, len, argv[0]))
		return mvcc_cas(t, argv[0], have_old ? argv[1] : NULL, argv[2]);
	if (!encoded(t, len))
		return EXIT_USAGE;
	if (ask(t, len, &a))
		ret = a.code == PBFT_KV_OK ? EXIT_DONE : parse_conflict(&a);
	free(a.data);
	return a.needs_mvcc ? mvcc_cas(t, argv[0], have_old ? argv[1] : NULL, argv[2]) : ret;
}

/* ---- ranges --------------------------------------------------------- */

struct page {
	struct record records[PAGE_RECORDS];
	u32 count;
	u8 more;
};

static bool parse_page(struct answer *a, struct page *page)
{
	if (pbft_kv_read_u8(&a->rest, &page->more) || (page->more && pbft_kv_read_end(&a->rest))) {
		report_error("the key-value service's answer ends early");
		return false;
	}
	for (page->count = 0; !pbft_kv_read_end(&a->rest); page->count++) {
		struct record r;

		if (!parse_string(a, &r.key, &r.klen) || !parse_string(a, &r.value, &r.vlen))
			return false;
		if (r.klen > PBFT_KV_KEY_MAX || page->count == PAGE_RECORDS) {
			report_error("the key-value service returned a key that is too long, or more keys than were requested");
			return false;
		}
		page->records[page->count] = r;
	}
	return true;
}

static bool print_page(const struct page *page, bool values, struct dump *dump,
		       struct dump_redis *redis)
{
	if (redis->active)
		return dump_redis_records(redis, page->records, page->count);
	for (const struct record *r = page->records; r < page->records + page->count; r++)
		dump_record(dump, r->key, r->klen, values ? r->value : NULL, r->vlen);
	return true;
}

static int print_range(struct tool *t, const char *prefix, bool values)
{
	struct dump_redis redis = { 0 };
	struct page page = { .more = 1 };
	u8 last[PBFT_KV_KEY_MAX];
	bool good = true;
	u32 last_len = 0;
	struct dump dump;
	struct answer a;
	int len;

	if (!t->quiet && !isatty(STDOUT_FILENO))
		progress_begin("reading");
	dump_begin(&dump, t->backup ? DUMP_BACKUP : wants_json ? DUMP_JSON :
			  t->nul ? DUMP_PAIRS : DUMP_LINES);
	/* Stop if the output fails. main() reports that error. */
	while (good && page.more && pbft_output_ok()) {
		/* The first page is of no use if the service is mvcc, so it has only one record. */
		len = pbft_kv_list(op, sizeof(op), prefix, strlen(prefix), last, last_len,
				   last_len ? PAGE_RECORDS : 1);
		a = (struct answer){ .needs_mvcc = require_mvcc(t, len, prefix) };
		if (!a.needs_mvcc && !encoded(t, len))
			return EXIT_USAGE;
		good = !a.needs_mvcc && ask_by(pbft_client_call_read, t, len, &a);
		/* Unlike LIST, mvcc's ranges are of one revision, and show the keys' leases. */
		if (!last_len && (a.needs_mvcc || (good && may_run_mvcc(t)))) {
			free(a.data);
			good = !mvcc_dump(t, &dump, prefix, values);
			break;
		}
		good = good && parse_page(&a, &page) &&
		       (!values || last_len || dump_redis_begin(&redis, t, &dump, prefix)) &&
		       print_page(&page, values, &dump, &redis);
		if (good && page.count) {
			last_len = page.records[page.count - 1].klen;
			memcpy(last, page.records[page.count - 1].key, last_len);
		}
		free(a.data);
	}
	progress_end();
	if (!good)
		return EXIT_CLUSTER;
	if (!pbft_output_ok())
		return EXIT_OUTPUT;
	return dump_end(&dump) ? EXIT_DONE : EXIT_USAGE;
}

int cmd_list(struct tool *t, int argc, char **argv)
{
	return print_range(t, argc ? argv[0] : "", false);
}

int cmd_dump(struct tool *t, int argc, char **argv)
{
	return print_range(t, argc ? argv[0] : "", true);
}
