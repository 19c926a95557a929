// SPDX-License-Identifier: GPL-2.0
/* A database without its replica: where it stands, and its records. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>
#include "dump.h"
#include "words/words.h"

static struct pbft_store *open_to_read(const struct options *o)
{
	struct pbft_store_opts opts = o->store;
	char err[PBFT_ERR_MAX + 256];
	struct pbft_store *st;
	int rc;

	opts.read_only = true;
	opts.no_copies = true;
	progress_begin("checking the database");
	rc = (opts.check && pbft_store_precheck(&o->store, err, sizeof(err))) ||
	     pbft_store_open(&st, &opts, err, sizeof(err));
	progress_end();
	if (rc)
		complain("%s", err);
	return rc ? NULL : st;
}

/* ---- --dump-head --------------------------------------------------------------------- */

int pbft_dump_head(const struct options *o)
{
	struct pbft_store *st = open_to_read(o);
	char text[2][2 * PBFT_DIGEST_LEN + 1];
	struct pbft_digest root;
	u8 generation;
	int rc;

	if (!st)
		return EXIT_FAILED;
	rc = pbft_store_generation(st, &generation);
	if ((rc && rc != -ENOENT) || pbft_store_root(st, &root)) {
		complain("%s", st->err);
		pbft_store_close(st);
		return EXIT_FAILED;
	}
	hex_text(text[0], st->head.chain.b, PBFT_DIGEST_LEN);
	hex_text(text[1], root.b, PBFT_DIGEST_LEN);
	printf(wants_json ? "{\"seq\":%llu,\"chain\":\"%s\",\"root\":\"%s\"" :
			    "seq %llu\nchain %s\nroot %s",
	       (unsigned long long)st->head.seq, text[0], text[1]);
	if (!rc)
		printf(wants_json ? ",\"generation\":%u" : "\ngeneration %u", generation);
	puts(wants_json ? "}" : "");
	pbft_store_close(st);
	return EXIT_OK;
}

/* ---- --dump-records -------------------------------------------------------------------- */

/* KEY NUL VALUE NUL. What has a NUL itself is named and left out: the rest is worth having. */
static bool print_record(const MDB_val *k, const MDB_val *v)
{
	progress_record();
	if (wants_json) {
		print_record_json(k->mv_data, k->mv_size, v->mv_data, v->mv_size);
		return true;
	}
	if (memchr(k->mv_data, 0, k->mv_size) ||
	    (v->mv_size && memchr(v->mv_data, 0, v->mv_size))) {
		complain("left out, for it contains a NUL: the record of key \"%.*s\"",
			 (int)k->mv_size, (const char *)k->mv_data);
		return false;
	}
	fwrite(k->mv_data, 1, k->mv_size, stdout);
	putchar(0);
	fwrite(v->mv_data, 1, v->mv_size, stdout);
	putchar(0);
	return true;
}

static int print_records(struct pbft_store *st)
{
	bool all = true;
	MDB_cursor *cur;
	MDB_val k, v;
	int rc = pbft_store_begin(st);

	if (rc)
		return rc;
	rc = mdb_cursor_open(st->txn, st->kv, &cur);
	if (rc)
		return pbft_store_fail(st, "read the records", rc);
	while (!(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT)) && !ferror(stdout))
		all &= print_record(&k, &v);
	mdb_cursor_close(cur);
	if (rc && rc != MDB_NOTFOUND)
		return pbft_store_fail(st, "read the records", rc);
	if (fflush(stdout) || ferror(stdout)) {
		snprintf(st->err, sizeof(st->err), "the records cannot be written: %s",
			 strerror(errno));
		return -EIO;
	}
	snprintf(st->err, sizeof(st->err), "%s: not all records are in the output",
		 st->opts.dir);
	return all ? 0 : -EILSEQ;
}

int pbft_dump_records(const struct options *o)
{
	struct pbft_store *st = open_to_read(o);
	int rc;

	if (!st)
		return EXIT_FAILED;
	if (!isatty(STDOUT_FILENO))
		progress_begin("reading");
	rc = print_records(st);
	progress_end();
	if (rc)
		complain("%s", st->err);
	pbft_store_close(st);
	return rc ? EXIT_FAILED : EXIT_OK;
}
