// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes how pbft-convert describes and copies a database of any format. It must refuse with a
 * message, or make a copy that the store may open, and it must leave the original as it is.
 *
 * The input is a list of records: a byte for the table, a byte for the key's length, 16 bits for
 * the value's length, the key and the value. fuzz-db.c says why LMDB's pages are not fuzzed.
 */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../lib/db.h"
#include "convert/convert.h"
#include "store/identity.h"
#include "store/offline.h"

static struct fuzz_db db;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	db_make_dir(&db);
	return 0;
}

static void put_record(struct fuzz_in *in, MDB_txn *txn)
{
	static const char * const tables[] = {
		"meta", "kv", "leaf", "reply", "sums", "undo", "keys",
	};
	static u8 key[256], value[1 << 16];
	const char *table = tables[fuzz_below(in, ARRAY_SIZE(tables))];
	const u8 key_len = fuzz_u8(in);
	const u16 value_len = fuzz_u16(in);
	MDB_val k = { fuzz_bytes(in, key, key_len), key };
	MDB_val v = { fuzz_bytes(in, value, value_len), value };
	MDB_dbi dbi;

	fuzz_check(!mdb_dbi_open(txn, table, MDB_CREATE, &dbi) &&
		   (!k.mv_size || !mdb_put(txn, dbi, &k, &v, 0)), "cannot write to %s", table);
}

static void make_database(struct fuzz_in *in)
{
	MDB_env *env;
	MDB_txn *txn;

	unlink(pbft_path_in(db.dir, "data.mdb").s);
	fuzz_check(!mdb_env_create(&env) && !mdb_env_set_maxdbs(env, 16) &&
		   !mdb_env_set_mapsize(env, DB_MAP_SIZE) &&
		   !mdb_env_open(env, db.dir, MDB_NOSYNC | MDB_NOLOCK, 0600) &&
		   !mdb_txn_begin(env, NULL, 0, &txn), "cannot create %s", db.dir);
	while (in->left)
		put_record(in, txn);
	fuzz_check(!mdb_txn_commit(txn), "cannot commit");
	mdb_env_close(env);
}

static struct pbft_digest hash_of_file(void)
{
	static u8 bytes[DB_FILE_MAX];
	const int fd = open(pbft_path_in(db.dir, "data.mdb").s, O_RDONLY);
	const ssize_t len = read(fd, bytes, sizeof(bytes));

	fuzz_check(len > 0, "%s: %m", db.dir);
	close(fd);
	return pbft_hash_labelled("file", bytes, len);
}

static void check_copy(const struct pbft_stopped *s)
{
	struct pbft_stopped copy = { .db = s->work };
	const struct pbft_db_info *a = &s->info, *b = &copy.info;

	fuzz_check(!pbft_db_describe(&copy), "the copy is refused: %s", copy.why);
	fuzz_check(b->format == max_t(u32, a->format, PBFT_FORMAT_OF(PBFT_CONVERTED_VERSION)),
		   "format %u has become %u", a->format, b->format);
	fuzz_check(a->cluster == b->cluster && a->epoch == b->epoch && a->self == b->self &&
		   a->version == b->version && a->complete == b->complete &&
		   pbft_same_head(&a->head, &b->head) && !strcmp(a->service, b->service),
		   "the copy describes another state");
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	struct pbft_stopped s = { .db = db.dir };
	struct pbft_digest original, after;
	int rc;

	make_database(&(struct fuzz_in){ data, size });
	original = hash_of_file();
	snprintf(s.work, sizeof(s.work), "%s/" PBFT_CONVERTED_DIR, db.dir);
	fuzz_check(!mkdir(s.work, 0700), "%s: %m", s.work);
	rc = pbft_db_describe(&s) ?: pbft_db_copy(&s);
	if (rc)
		fuzz_check((rc == -EUCLEAN || rc == -EINVAL) && s.why[0], "error %d: %s", rc,
			   s.why);
	else
		check_copy(&s);
	pbft_db_remove_copy(s.work);
	after = hash_of_file();
	fuzz_check(pbft_digest_eq(&original, &after), "the original has changed");
	return 0;
}
