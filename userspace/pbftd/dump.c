// SPDX-License-Identifier: GPL-2.0
/* Prints the log position or the records of a database, without running a replica. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>
#include "dump.h"
#include "lib/util/hex.h"
#include "services/mvcc/mvcc.h"
#include "services/redis/redis.h"
#include "store/files/reader_guard.h"
#include "store/format.h"
#include "store/offline.h"
#include "lib/cli/output.h"
#include "lib/cli/dump.h"
#include "lib/cli/cli.h"

static struct pbft_store *open_to_read(const struct options *o)
{
	struct pbft_store_opts opts = o->store;
	char err[PBFT_ERR_MAX + 256];
	struct pbft_store *st;
	int rc;

	opts.read_only = true;
	opts.no_snapshots = true;
	pbft_store_take_free_pid(opts.dir);
	progress_begin("checking the database");
	rc = (opts.check && pbft_store_precheck(&o->store, err, sizeof(err))) ||
	     pbft_apply_open(&st, &opts, err, sizeof(err));
	progress_end();
	if (rc)
		report_error("%s", err);
	return rc ? NULL : st;
}

/* ---- --dump-head --------------------------------------------------------------------- */

static void print_head(struct json_object *head)
{
	if (wants_json) {
		print_json_line(head);
		return;
	}
	json_object_object_foreach(head, name, value)
		printf("%s %s\n", name, json_object_get_string(value));
	json_object_put(head);
}

int pbft_dump_head(const struct options *o)
{
	struct pbft_store *st = open_to_read(o);
	char text[2][2 * PBFT_DIGEST_LEN + 1];
	struct json_object *head;
	struct pbft_digest root;
	u8 generation;
	u32 version;
	int rc;

	if (!st)
		return EXIT_FAILED;
	rc = pbft_store_generation(st, &generation);
	if ((rc && rc != -ENOENT) || pbft_store_root(st, &root) ||
	    pbft_store_enabled_version(st, NULL, &version)) {
		report_error("%s", st->err);
		pbft_store_close(st);
		return EXIT_FAILED;
	}
	pbft_to_hex(text[0], st->head.chain.b, PBFT_DIGEST_LEN);
	pbft_to_hex(text[1], root.b, PBFT_DIGEST_LEN);
	head = json_object_new_object();
	put_u64(head, "seq", st->head.seq);
	put_string(head, "chain", text[0]);
	put_string(head, "root", text[1]);
	if (!rc)
		put_u64(head, "generation", generation);
	put_u64(head, "format", 2);
	put_u64(head, "version", version);
	print_head(head);
	pbft_store_close(st);
	return output_complete() ? EXIT_OK : EXIT_FAILED;
}

/* ---- --dump-records -------------------------------------------------------------------- */

static bool has_service(struct pbft_store *st, const struct pbft_service_ops *s)
{
	MDB_val name;

	return !pbft_store_get(st, st->txn, st->meta, "service", strlen("service"), &name) &&
	       name.mv_size == strlen(s->name) && !memcmp(name.mv_data, s->name, name.mv_size);
}

/* Dump a key of the service redis as clients see it. */
static int print_redis_record(struct redis *r, struct dump *dump, const MDB_val *name,
			      const MDB_val *value)
{
	struct redis_str key;
	struct redis_key k;
	const int rc = redis_peek(r, name->mv_data, name->mv_size, &k);

	if (rc || !k.exists)
		return rc;
	key = redis_key_name(&k);
	if (k.type != REDIS_STRING || !key.len) {
		dump_incomplete(dump, key.s, key.len, !key.len ? DUMP_REDIS_EMPTY :
				k.type == REDIS_HASH ? DUMP_REDIS_HASH : DUMP_REDIS_LIST);
		return 0;
	}
	if (k.expire)
		dump_incomplete(dump, key.s, key.len, DUMP_REDIS_EXPIRY);
	dump_record(dump, key.s, key.len, value->mv_data, value->mv_size);
	return 0;
}

static int print_redis_records(struct pbft_store *st, struct dump *dump)
{
	struct pbft_op op = { .st = st, .time = min(st->head.time, clock_ns(CLOCK_REALTIME)) };
	struct redis r = { .op = &op, .exact = true, .now = op.time / 1000000 };
	struct redis_walk w;
	MDB_val name, value;
	bool more = true;
	int rc = redis_load_generation(&r) ?: redis_walk_start(&r, &w, "", 0, "", 0);

	if (rc)
		return rc;
	while (!rc && more && pbft_output_ok())
		rc = redis_walk_next(&w, &name, &value, &more) ?:
		     more ? print_redis_record(&r, dump, &name, &value) : 0;
	redis_walk_end(&w);
	return rc;
}

static int print_mvcc_record(struct mvcc *m, struct dump *dump, struct pbft_slice key,
			     const struct mvcc_version *v)
{
	struct pbft_kv_writer w = { malloc(v->vlen ?: 1), v->vlen, 0 };
	const int rc = w.out ? mvcc_write_value(m, v, &w) : pbft_store_no_memory(m->op->st, "a value");

	if (v->lease)
		dump_incomplete(dump, key.data, key.len, DUMP_MVCC_LEASE);
	if (!rc)
		dump_record(dump, key.data, key.len, w.out, v->vlen);
	free(w.out);
	return rc;
}

/* Dump the newest version of each key of the service mvcc. */
static int print_mvcc_records(struct pbft_store *st, struct dump *dump)
{
	const struct mvcc_range all = { { "", 1 }, { "", 1 } };
	struct pbft_op op = { .st = st };
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	struct mvcc m;
	int rc = mvcc_init(&m, &op) ?: mvcc_walk_start(&m, &w, &all);

	if (rc)
		return rc;
	while (!rc && pbft_output_ok() && (rc = mvcc_walk_next(&m, &w, &key, &v)) > 0)
		rc = mvcc_exists(&m, key, &v) ? print_mvcc_record(&m, dump, key, &v) : 0;
	mvcc_walk_end(&w);
	return rc;
}

/* Dump all keys. Report and skip those that the output format cannot represent. */
static int print_records(struct pbft_store *st, struct dump *dump)
{
	int err = pbft_store_begin(st) ?: pbft_store_check_complete(st), rc;
	MDB_cursor *cur;
	MDB_val k, v;

	if (err)
		return err;
	if (has_service(st, &pbft_service_mvcc))
		return print_mvcc_records(st, dump);
	if (has_service(st, &pbft_service_redis))
		return print_redis_records(st, dump);
	rc = mdb_cursor_open(st->txn, st->kv, &cur);
	if (rc)
		return pbft_store_fail(st, "read the records", rc);
	while (pbft_output_ok() && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT)))
		dump_record(dump, k.mv_data, k.mv_size, v.mv_data, v.mv_size);
	mdb_cursor_close(cur);
	return rc && rc != MDB_NOTFOUND ? pbft_store_fail(st, "read the records", rc) : err;
}

int pbft_dump_records(const struct options *o)
{
	struct pbft_store *st = protect_output(OUTPUT_DATA) ? open_to_read(o) : NULL;
	struct dump dump;
	bool whole;
	int rc;

	if (!st)
		return EXIT_FAILED;
	if (!isatty(STDOUT_FILENO))
		progress_begin("reading");
	dump_begin(&dump, o->backup ? DUMP_BACKUP : wants_json ? DUMP_JSON : DUMP_PAIRS);
	rc = pbft_reader_guard_begin(o->db);
	rc = rc ? pbft_store_fail(st, "start a process", -rc) : print_records(st, &dump);
	pbft_reader_guard_end();
	progress_end();
	if (rc)
		report_error("%s", st->err);
	pbft_store_close(st);
	whole = !rc && pbft_output_ok() && dump_end(&dump);
	return output_complete() && whole ? EXIT_OK : EXIT_FAILED;
}
