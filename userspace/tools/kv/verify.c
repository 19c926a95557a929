// SPDX-License-Identifier: GPL-2.0
/*
 * The command verify: reads the records of a file back from the cluster, and compares them.
 *
 * If a key occurs several times, its value must be that of the last acknowledged record, or of a
 * later one whose acknowledgement was not seen. Each of those records is a "candidate", and gets a
 * GET. A file in key order without --acked, such as a dump, has one candidate for each key. Any
 * other file needs per-key counters (key_table.h).
 */
#include "lib/util/escape.h"
#include "key_table.h"
#include "tool.h"

/* Maximum number of missing or different keys that are reported individually. */
#define REPORT_MAX	20

struct verify {
	struct tool *tool;
	struct records records, acked;
	struct key_table table;	/* per-key counters; table.fd is -1 if none are needed */
	u64 candidates;
	u64 unknown;		/* number of keys in the --acked file that are not in the input */
	u64 keys, missing, wrong;
};

/*
 * The input may have several records with the key of @e. The cluster may correctly hold the value
 * of the last acknowledged record, or of any later record. Return the number of these candidates.
 */
static u64 candidates(const struct verify *v, const struct key_entry *e)
{
	const u64 acked = v->tool->acked ? min(e->acked, e->records) : e->records;

	return acked ? e->records - acked + 1 : 0;
}

/*
 * Look up in v->table a @key that was read from the --acked file. If no input record has exactly
 * this key, try again without the blanks or CR that an editor may have left around it.
 */
static bool get_acked(struct verify *v, struct record key, struct key_entry *e)
{
	struct key_entry bare;

	if (!key_table_get(&v->table, key.key, key.klen, e))
		return false;
	if (e->records || v->tool->nul)
		return true;
	key.klen -= key.key[key.klen - 1] == '\r';
	pbft_text_trim(&key.key, &key.klen);
	if (!key_table_get(&v->table, key.key, key.klen, &bare))
		return false;
	if (bare.records)
		*e = bare;
	return true;
}

static bool count(struct verify *v, struct records *file)
{
	const bool acked = file == &v->acked;
	struct key_entry e;
	struct record r;
	enum next next;

	while ((next = records_next(file, &r)) == NEXT_RECORD) {
		if (!(acked ? get_acked(v, r, &e) : key_table_get(&v->table, r.key, r.klen, &e)))
			return false;
		v->unknown += acked && !e.records && !e.acked;
		v->candidates -= candidates(v, &e);
		e.acked += acked;
		e.records += !acked;
		v->candidates += candidates(v, &e);
		if (!key_table_put(&v->table, &e))
			return false;
	}
	return next == NEXT_END && records_rewind(file);
}

static bool count_candidates(struct verify *v)
{
	const char *list = v->tool->acked;

	if (!list && v->records.ascending) {
		v->candidates = v->records.count;
		return true;
	}
	if ((list && !records_open(&v->acked, list, RECORDS_KEYS, v->tool)) ||
	    !key_table_open(&v->table, v->records.count + v->acked.count) ||
	    !count(v, &v->records) || (list && !count(v, &v->acked)))
		return false;
	/*
	 * Keys that are in the --acked file but not in the input cause only a warning, because they
	 * may come from loading other files. But fail if none of the acknowledged keys is in the
	 * input, because nothing would be verified.
	 */
	if (v->unknown)
		report_error("%s: %llu of its keys are in no record of the input file, and are not verified",
			     list, (unsigned long long)v->unknown);
	return v->candidates || !v->unknown;
}

static bool next_candidate(struct pipeline *p, struct record *r)
{
	struct verify *v = p->arg;
	struct key_entry e;
	enum next next;

	while ((next = records_next(&v->records, r)) == NEXT_RECORD) {
		if (v->table.fd < 0)
			return true;
		if (!key_table_get(&v->table, r->key, r->klen, &e))
			return false;
		if (++e.seen > e.records)
			break;
		if (!key_table_put(&v->table, &e))
			return false;
		if (e.seen > e.records - candidates(v, &e))
			return true;
	}
	if (next != NEXT_FAILED)
		report_error("%s has changed while it was read", v->records.in.path);
	return false;
}

static void record_outcome(struct verify *v, const struct pending *item, bool found, bool matched)
{
	v->keys++;
	if (matched)
		return;
	v->wrong += found;
	v->missing += !found;
	if (v->missing + v->wrong <= REPORT_MAX)
		report_error("%s: %s", found ? "differs" : "missing",
			     pbft_escaped(item->key, item->klen));
	else if (v->missing + v->wrong == REPORT_MAX + 1)
		report_error("more keys are missing or differ, but are not shown");
}

static bool verify_result(struct pipeline *p, const struct pending *item,
			  const struct pbft_slice *found)
{
	const bool matched = found && found->len == item->vlen &&
			     !memcmp(found->data, item->value, item->vlen);
	struct verify *v = p->arg;
	struct key_entry e;

	if (v->table.fd < 0) {
		record_outcome(v, item, found, matched);
		return true;
	}
	if (key_table_get(&v->table, item->key, item->klen, &e)) {
		e.found |= !!found;
		e.matched |= matched;
		if (++e.answered == candidates(v, &e))
			record_outcome(v, item, e.found, e.matched);
		if (key_table_put(&v->table, &e))
			return true;
	}
	p->status = EXIT_USAGE;
	return false;
}

static int compare(struct verify *v)
{
	struct pipeline p = {
		.tool = v->tool,
		.needs_mvcc = v->records.needs_mvcc,
		.total = v->candidates,
		.arg = v,
		.read = next_candidate,
		.result = verify_result,
	};
	const int ret = pipeline_run(&p);

	if (ret)
		return ret;
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_u64(o, "keys", v->keys);
		put_u64(o, "right", v->keys - v->missing - v->wrong);
		put_u64(o, "missing", v->missing);
		put_u64(o, "different", v->wrong);
		print_json_line(o);
	} else {
		printf("%llu keys verified: %llu right, %llu missing, %llu different\n",
		       (unsigned long long)v->keys,
		       (unsigned long long)(v->keys - v->missing - v->wrong),
		       (unsigned long long)v->missing, (unsigned long long)v->wrong);
	}
	return v->missing || v->wrong ? EXIT_NO : EXIT_DONE;
}

static int verify(struct tool *t, const char *path, enum records_kind kind)
{
	struct verify v = { .tool = t, .table.fd = -1 };
	int ret = EXIT_USAGE;

	if (records_open(&v.records, path, kind, t) && count_candidates(&v))
		ret = compare(&v);
	key_table_close(&v.table);
	records_close(&v.acked);
	records_close(&v.records);
	return ret;
}

int cmd_verify(struct tool *t, int argc, char **argv)
{
	return verify(t, argv[0], t->backup ? RECORDS_BACKUP : RECORDS_TABLE);
}

int cmd_verify_dpkg(struct tool *t, int argc, char **argv)
{
	return verify(t, argc ? argv[0] : DPKG_STATUS, RECORDS_DPKG);
}
