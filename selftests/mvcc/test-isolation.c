// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the service mvcc with raw operations of a client that has a role. No foreign key or value
 * may appear in a result, or change. The same operations also run on a second store, whose foreign
 * data differs but has the same size, and must get the same results. STEPS sets their number.
 */
#include "../unit/roles.h"
#include "../unit/tap.h"
#include "direct.h"
#include "store/format.h"

#define APP	101
#define SECRET	"SECRET"
#define RULES	"allow app write a/\nallow app write z/\nallow app read r/\nassign 101 app\n"

static u8 op[PBFT_OP_MAX];
static struct pbft_kv_writer w = { op, sizeof(op), 0 };
static u64 digest;
static s64 revision;

struct outcome {
	u64 sum;		/* a checksum of all results */
	u32 leaks, denied;
	u32 done[256];		/* successful operations by their opcode */
};

static bool one_in(u32 n)
{
	return !random_below(n);
}

/* ---- random operations ------------------------------------------------------------------ */

static void put_key(void)
{
	static const char *const names[] = {
		"a/", "a/0", "a/1", "a/2", "z/", "z/1", "r/", "r/1", "a0", "z0", "r0",
		"", "a", "a1", "m/", "m/0", "m/1", "m/2", "m0", "zz", "\xff",
	};
	const char *name = names[random_below(one_in(3) ? ARRAY_SIZE(names) : one_in(2) ? 11 : 4)];
	char key[600] = "";

	strcpy(key, name);
	mvcc_put_string(&w, (struct pbft_slice){
		key, one_in(12) ? (op[0] == MVCC_MAGIC ? 501 : sizeof(key)) : strlen(name) ?: 1,
	});
}

static void put_range(void)
{
	put_key();
	if (one_in(2))
		put_key();
	else
		mvcc_put(&w, 0, 4);
}

static void put_revision(void)
{
	mvcc_put(&w, random_below(one_in(2) ? 16 : revision + 2), 8);
}

static void put_lease(void)
{
	mvcc_put(&w, random_below(6), 8);
}

static void put_comparison(u32 depth)
{
	const u32 field = 1 + random_below(PBFT_MVCC_LEASE_ID);

	mvcc_put(&w, field, 1);
	mvcc_put(&w, random_below(4), 1);
	put_range();
	if (field == PBFT_MVCC_VALUE)
		mvcc_put_string(&w, TEXT("1"));
	else
		put_lease();
}

static void put_list(void (*put)(u32 depth), u32 depth)
{
	u32 count = random_below(3);

	for (mvcc_put(&w, count, 1); count; count--)
		put(depth + 1);
}

static void put_request(u32 depth)
{
	const u32 type = 1 + random_below(depth < 3 ? PBFT_MVCC_TXN : PBFT_MVCC_DELETE);
	static const u8 flags[] = {
		0, MVCC_RANGE_FLAGS, PBFT_MVCC_PREV_KV | PBFT_MVCC_IGNORE_VALUE | PBFT_MVCC_IGNORE_LEASE,
		PBFT_MVCC_PREV_KV, 0,
	};

	mvcc_put(&w, type, 1);
	mvcc_put(&w, one_in(2) ? random_below(256) & flags[type] : 0, 1);
	if (type == PBFT_MVCC_TXN) {
		put_list(put_comparison, depth);
		put_list(put_request, depth);
		put_list(put_request, depth);
	} else if (type == PBFT_MVCC_PUT) {
		put_key();
		mvcc_put_string(&w, TEXT("own"));
		put_lease();
	} else {
		put_range();
	}
	if (type == PBFT_MVCC_RANGE) {
		put_revision();
		mvcc_put(&w, random_below(3), 4);
	}
}

static void put_upload(bool commit)
{
	static u32 len;

	mvcc_put(&w, 0, 1);
	mvcc_put(&w, commit ? len : 0, 4);
	if (commit)
		return;
	w.len += 4;
	put_request(0);
	len = w.len - 11;
	mvcc_patch(&w, 7, len, 4);
}

static void put_cursor(void)
{
	mvcc_put(&w, 1 + random_below(4), 4);
	put_range();
}

/* The fields of each operation. A digit is that many zeros, and those after '?' are optional. */
static const char *const layouts[MVCC_OPCODES] = {
	[PBFT_MVCC_COMPACT] = "v", [PBFT_MVCC_GRANT] = "l8", [PBFT_MVCC_RENEW] = "l",
	[PBFT_MVCC_REVOKE] = "l", [PBFT_MVCC_LEASE] = "lK4", [PBFT_MVCC_LEASES] = "4",
	[PBFT_MVCC_STATUS] = "v?r", [MVCC_OP_REQUESTS] = "q?qq", [MVCC_OP_UPLOAD] = "u",
	[MVCC_OP_COMMIT] = "c", [MVCC_OP_PAGE] = "vb314r", [MVCC_OP_VALUE] = "vb3b",
	[MVCC_OP_EVENTS] = "Pv4v8r?d?e", [MVCC_OP_VALUES] = "b3svb3?vb3", [MVCC_OP_WATCH] = "vr",
	[MVCC_OP_MANY] = "m?m?m", [MVCC_OP_LOG] = "bv4v4", [MVCC_OP_SEAL] = "8888",
	[MVCC_OP_ENTRIES] = "8b7", [MVCC_OP_RECEIPT] = "k8888",
};

static void put_field(char field);

static void put_fields(u8 opcode)
{
	for (const char *f = layouts[opcode]; *f && (*f != '?' || one_in(2)); f++)
		put_field(*f);
}

static void put_part(void)
{
	const size_t start = w.len;
	u8 opcode;

	do {
		opcode = random_below(MVCC_OPCODES);
	} while (!mvcc_is_brief(opcode));
	w.len += 4;
	mvcc_put(&w, opcode, 1);
	put_fields(opcode);
	mvcc_patch(&w, start, w.len - start - 4, 4);
}

static void put_field(char field)
{
	if (field == 'm')
		put_part();
	else if (field == 's')
		mvcc_put(&w, MVCC_PIECE, 4);
	else if (field == 'v')
		put_revision();
	else if (field == 'l')
		put_lease();
	else if (field == 'k')
		put_key();
	else if (field == 'r')
		put_range();
	else if (field == 'q')
		put_request(0);
	else if (field == 'u' || field == 'c')
		put_upload(field == 'c');
	else if (field == 'd')
		mvcc_put(&w, digest, 8);
	else if (field == 'b')
		mvcc_put(&w, one_in(3), 1);
	else if (field == 'K')
		mvcc_put(&w, PBFT_MVCC_KEYS_ONLY, 1);
	else if (field == 'P')
		mvcc_put(&w, PBFT_MVCC_PREV_KV | (one_in(4) ? 0 : MVCC_LIST_DELETED), 1);
	else if (field == 'e')
		put_cursor();
	else if (field != '?')
		mvcc_put(&w, 0, field - '0');
}

static void random_operation(void)
{
	u8 opcode = random_below(MVCC_OPCODES);

	if (!layouts[opcode])
		opcode = random_below(MVCC_OPCODES);
	op[0] = one_in(3) ? MVCC_MAGIC_LONG : MVCC_MAGIC;
	op[1] = layouts[opcode] ? opcode : MVCC_OP_REQUESTS;
	w.len = 2;
	put_fields(op[1]);
	op[1] |= one_in(3) ? MVCC_SPARSE : 0;
	while (one_in(8)) {
		const u8 bit = 1 << random_below(8);

		op[random_below(w.len)] ^= bit;
	}
}

/* ---- the two stores ---------------------------------------------------------------------- */

static void observe(struct outcome *o, const u8 *result, size_t len)
{
	o->leaks += len > PBFT_OP_MAX || memmem(result, len, SECRET, strlen(SECRET));
	o->denied += !!memmem(result, len, PBFT_DENIED_TEXT, strlen(PBFT_DENIED_TEXT));
	o->done[op[1]] += len >= 2 && !result[1];
	for (size_t i = 0; i < len; i++)
		o->sum = o->sum * 1000003 + result[i];
}

/* The operator has the lease 1, and has attached a foreign key to the role's lease 2. */
static void fill(u32 world)
{
	static char value[MVCC_PIECE + 100], key[600];

	direct_open(1u << 30);
	direct.ticking = false;
	test_set_rules(direct.st, RULES);
	CALL(PBFT_MVCC_GRANT, .lease = 1, .ttl = 1000 + world);
	direct_execute(APP, (u8[18]) { MVCC_MAGIC, PBFT_MVCC_GRANT, 2 }, 18);
	memcpy(&digest, direct_execute(APP, (u8[10]) { MVCC_MAGIC, PBFT_MVCC_STATUS }, 10).p + 35, 8);
	digest = le64_to_cpu(digest);
	sprintf(value, "%u" SECRET, world);
	strcpy(value + MVCC_PIECE, SECRET);
	sprintf(key, "m/%u", world);
	PUT("r/1", "shared");
	PUT(key, value, .lease = 1);
	PUT("m/2", value);
	PUT("a", value);
	PUT("a0", value);
	PUT("a0" SECRET, value, .lease = 1);
	PUT("zz" SECRET, value, .lease = 2);
	CALL(PBFT_MVCC_PUT, .key = TEXT("m/2"), .value = { value, sizeof(value) });
	CALL(PBFT_MVCC_PUT, .key = { key, sizeof(key) }, .value = TEXT(value));
	PUT("m/" SECRET, value);
	CALL(PBFT_MVCC_DELETE, .key = TEXT("m/" SECRET));
	revision = direct_revision();
}

static void count_foreign(void *arg, int err, const struct pbft_mvcc_update *u)
{
	*(u32 *)arg += !!err;
	for (const struct pbft_mvcc_event *e = u->events; e < u->events + u->n_events; e++)
		*(u32 *)arg += e->kv.lease == 1 ||
			       (strncmp(e->kv.key.data, "a/", 2) && strncmp(e->kv.key.data, "z/", 2));
}

static void run(struct outcome *o, u32 world, u32 steps)
{
	struct pbft_mvcc_watch *watch;
	struct pbft_result res;
	struct mvcc_reader r;
	u32 changes = 0;
	u64 since;
	s64 first;

	fill(world);
	first = revision + 1;
	put_upload(false);
	while (steps--) {
		random_operation();
		if (pbft_apply_read(direct.st, &(struct pbft_read){ APP, false, 1, 1, op, w.len }, &res,
				    &since) > 0)
			observe(o, res.data, res.len);
		r = direct_execute(APP, op, w.len);
		observe(o, r.p, r.left);
		revision = direct_revision();
	}
	pbft_mvcc_watch_open(&watch, direct.m, TEXT(""), (struct pbft_slice){ "", 1 }, first, 0,
			     count_foreign, &changes);
	direct_run(10 * NSEC_PER_SEC);
	ok(!o->leaks && o->denied, "no foreign key or value has appeared; %u refusals", o->denied);
	ok(!changes && revision > first && pbft_mvcc_watch_revision(watch) == revision &&
	   !GET("a", .revision = 1), "none of %lld revisions has changed a foreign key, or was compacted",
	   (long long)revision);
	direct_close();
}

int main(void)
{
	const u32 steps = atoi(getenv("STEPS") ?: "0") ?: 30000;
	struct outcome o[2] = { 0 };
	bool all = true;
	u32 unknown = 0;
	u64 seed;

	for (u32 opcode = 0; opcode < MVCC_OPCODES; opcode++)
		unknown = mvcc_operations[opcode].run && !layouts[opcode] ? opcode : unknown;
	ok(!unknown, "every operation of the service has a layout here (missing: %u)", unknown);
	seed_random();
	seed = random_state;
	for (u32 world = 0; world < 2; world++) {
		random_state = seed;
		op[0] = MVCC_MAGIC;
		w.len = 2;
		run(&o[world], world, steps);
	}
	ok(o[0].sum == o[1].sum, "no result depends on the foreign data");
	for (u32 opcode = PBFT_MVCC_GRANT; opcode < ARRAY_SIZE(layouts); opcode++)
		all &= !layouts[opcode] ||
		       !o->done[opcode] == (opcode == MVCC_OP_SEAL || opcode == MVCC_OP_ENTRIES);
	ok(all, "every kind of operation but COMPACT, SEAL and ENTRIES has also succeeded");
	return done_testing();
}
