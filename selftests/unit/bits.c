// SPDX-License-Identifier: GPL-2.0
/* Changes bits in a database file: see bits.h. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "bits.h"

/* Bits are drawn from so many bytes at the start of a value, or else from all of it. */
#define HEADER	96

MDB_env *flip_open(const char *dir)
{
	MDB_env *env;

	if (mdb_env_create(&env))
		return NULL;
	if (!mdb_env_set_maxdbs(env, 16) && !mdb_env_open(env, dir, MDB_RDONLY, 0600))
		return env;
	mdb_env_close(env);
	return NULL;
}

bool flip_mapped(MDB_env *env, const void *p, u8 mask)
{
	const unsigned long at = (unsigned long)p;
	const u8 byte = *(const u8 *)p ^ mask;
	unsigned long from, to, offset;
	FILE *maps = fopen("/proc/self/maps", "r");
	char line[PATH_MAX + 128];
	bool done = false;
	const char *dir;
	int fd;

	if (!maps || mdb_env_get_path(env, &dir))
		return false;
	snprintf(line, sizeof(line), "%s/data.mdb", dir);
	fd = open(line, O_WRONLY);
	while (!done && fgets(line, sizeof(line), maps))
		done = strstr(line, "/data.mdb") &&
		       sscanf(line, "%lx-%lx %*s %lx", &from, &to, &offset) == 3 && at >= from &&
		       at < to && pwrite(fd, &byte, 1, offset + at - from) == 1;
	fclose(maps);
	close(fd);
	return done;
}

static bool flip_in(MDB_env *env, const struct flip *where, const MDB_val *k, const MDB_val *v)
{
	const MDB_val *part = where->only_keys || !v->mv_size || random() % 2 ? k : v;
	const size_t at = random() % (random() % 2 ? part->mv_size : min_t(size_t, part->mv_size, HEADER));
	const u32 bit = random() % 8;

	printf("# bit %u of byte %zu in the %s of %s:", bit, at, part == k ? "key" : "value", where->table);
	for (size_t i = 0; i < min_t(size_t, k->mv_size, 24); i++)
		printf("%02x", ((const u8 *)k->mv_data)[i]);
	printf("\n");
	return flip_mapped(env, (const u8 *)part->mv_data + at, 1 << bit);
}

bool flip_random_bit(MDB_env *env, const struct flip *where)
{
	MDB_val k = where->from, v, key = { 0 }, value = { 0 };
	MDB_cursor *cur;
	MDB_txn *txn;
	MDB_dbi dbi;
	bool done;
	int rc;

	if (mdb_txn_begin(env, NULL, MDB_RDONLY, &txn))
		return false;
	if (!mdb_dbi_open(txn, where->table, 0, &dbi) && !mdb_cursor_open(txn, dbi, &cur)) {
		rc = mdb_cursor_get(cur, &k, &v, k.mv_size ? MDB_SET_RANGE : MDB_FIRST);
		for (size_t n = 1; !rc && (!where->count || n <= where->count); n++) {
			if (!(random() % n)) {
				key = k;
				value = v;
			}
			rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT);
		}
		mdb_cursor_close(cur);
	}
	done = key.mv_size && flip_in(env, where, &key, &value);
	mdb_txn_abort(txn);
	return done;
}
