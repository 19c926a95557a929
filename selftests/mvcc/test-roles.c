// SPDX-License-Identifier: GPL-2.0
/* Tests what a role allows in the service mvcc. The advisories that tests name are etcd's. */
#include "../unit/roles.h"
#include "../unit/tap.h"
#include "direct.h"

#define OPERATOR	101
#define DENIED		PBFT_MVCC_DENIED
#define RANGE(k, e)	.key = TEXT(k), .end = TEXT(e)
#define APP		"allow app write a/\nallow app write z/\nallow app read r/\nassign 100 app\n"
#define ONLY_A		"allow app write a/\nassign 100 app\n"
#define READER		"allow app read a/\nassign 100 app\n"

static const struct pbft_slice unbounded = { "", 1 };
static u8 large[3 * MVCC_PIECE];

/* A real change of the rules is part of a batch, so end one. */
static void set_rules(const char *text)
{
	test_set_rules(direct.st, text);
	direct_execute(OPERATOR, "", 1);
}

static void operator_puts(const char *key)
{
	u8 op[64];

	direct_execute(OPERATOR, op, pbft_kv_put(op, sizeof(op), key, strlen(key), "", 0));
}

/* The operator has the lease 1, another role has 2, and the role app has 3. */
static void begin(void)
{
	direct_open(1u << 30);
	set_rules("");
	CALL(PBFT_MVCC_GRANT, .lease = 1, .ttl = 1000);
	PUT("m/secret", "", .lease = 1);
	PUT("r/shared", "", .lease = 1);
	set_rules("allow other write m/\nassign 100 other\n");
	CALL(PBFT_MVCC_GRANT, .lease = 2, .ttl = 1000);
	set_rules(APP);
	CALL(PBFT_MVCC_GRANT, .lease = 3, .ttl = 1000);
	PUT("a/own", "", .lease = 3);
}

static bool says(const char *text)
{
	return strstr(pbft_mvcc_explain(direct.m, DENIED), text);
}

/* Run @rq at the greatest depth, in branches that are not taken, after a put that is allowed. */
static int nested(struct pbft_mvcc_request rq)
{
	struct pbft_mvcc_request chain[PBFT_MVCC_DEPTH_MAX] = { rq };
	u32 i;

	for (i = 1; i < ARRAY_SIZE(chain) - 1; i++)
		chain[i] = (struct pbft_mvcc_request){
			PBFT_MVCC_TXN, .failure = &chain[i - 1], .n_failure = 1,
		};
	chain[i] = (struct pbft_mvcc_request){ PBFT_MVCC_PUT, .key = TEXT("a/new") };
	return CALL(PBFT_MVCC_TXN, .success = &chain[i - 1], .n_success = 2);
}

#define NESTED(...)	nested((struct pbft_mvcc_request){ __VA_ARGS__ })

static void requests(bool order_reads)
{
	const struct pbft_mvcc_compare probe = { .field = PBFT_MVCC_VERSION, .key = TEXT("m/secret") };
	s64 before;

	begin();
	direct.order_reads = order_reads;
	before = direct_revision();
	ok(!GET("a/own") && !GET("r/", .end = TEXT("r0")) && direct_response->count == 1,
	   "a role reads what it may read or write");
	ok(GET("m/secret") == DENIED && says("role app has no read permission for the key \"m/secret\"") &&
	   GET("m/none") == DENIED && GET("m/secret", .revision = 2) == DENIED,
	   "a refusal names the role and the permission, at any revision, whether the key exists or not");
	ok(GET("a/", .end = TEXT("a1")) == DENIED && GET("a/", .end = TEXT("z0")) == DENIED &&
	   GET("z/", .end = unbounded) == DENIED, "a range must be readable as a whole");
	ok(PUT("r/shared", "") == DENIED && CALL(PBFT_MVCC_DELETE, RANGE("r/", "r0")) == DENIED &&
	   says("no write permission"), "read permission allows no write");
	ok(NESTED(PBFT_MVCC_RANGE, .key = probe.key) == DENIED &&
	   NESTED(PBFT_MVCC_DELETE, .key = probe.key) == DENIED &&
	   NESTED(PBFT_MVCC_TXN, .compares = &probe, .n_compares = 1) == DENIED,
	   "nested transactions are checked (GHSA-rfx7-8w68-q57q)");
	ok(NESTED(PBFT_MVCC_PUT, PBFT_MVCC_PREV_KV, .key = probe.key) == DENIED,
	   "a transaction returns no foreign previous value (CVE-2026-44283)");
	ok(CALL(PBFT_MVCC_PUT, .key = TEXT("m/large"), .value = { large, sizeof(large) }) == DENIED &&
	   says("m/large"), "an uploaded request is checked");
	ok(CALL(PBFT_MVCC_COMPACT, .revision = 2) == DENIED && says("compaction"),
	   "a role cannot compact the history of others (GHSA-q8m4-xhhv-38mg)");
	ok(direct_revision() == before, "the refusals have changed nothing");
	ok(!NESTED(PBFT_MVCC_RANGE, .key = TEXT("r/shared")) &&
	   !CALL(PBFT_MVCC_PUT, .key = TEXT("a/large"), .value = { large, sizeof(large) }) &&
	   !GET("a/large") && direct_response->kvs->value.len == sizeof(large),
	   "nested and large requests work within the role");
	set_rules("allow app write *\nassign 100 app\n");
	ok(!CALL(PBFT_MVCC_COMPACT, .revision = 2), "a role that may write every key can compact");
	direct_close();
}

static void many_refusals(void)
{
	static u8 op[PBFT_OP_MAX] = { MVCC_MAGIC, MVCC_OP_REQUESTS };
	struct pbft_kv_writer w = { op, sizeof(op), 2 };
	char key[16];

	begin();
	for (u32 i = 0; i < 100; i++)
		CALL(PBFT_MVCC_PUT, .key = { key, sprintf(key, "a/%u", i) }, .value = { large, 700 });
	for (u32 i = 0; i < MVCC_PACK_MAX; i++) {
		mvcc_put(&w, PBFT_MVCC_RANGE, 2);
		mvcc_put_range(&w, i ? (struct pbft_slice){ large, 400 } : TEXT("a/"), TEXT("a0"));
		mvcc_put_bytes(&w, large, 12);
	}
	w.len = direct_execute(100, op, w.len).left;
	ok(w.len > PBFT_OP_MAX / 2 && w.len <= PBFT_OP_MAX, "a full page leaves room for later refusals");
	direct_close();
}

static void truncated_bounds(void)
{
	u8 op[1024] = { MVCC_MAGIC, MVCC_OP_REQUESTS, PBFT_MVCC_DELETE };
	const struct pbft_slice foreign = { large, MVCC_SHORT_BOUND_MAX };
	struct pbft_kv_writer w = { op, sizeof(op), 4 };

	begin();
	set_rules("");
	CALL(PBFT_MVCC_PUT, .key = foreign);
	set_rules(APP);
	mvcc_put_range(&w, TEXT("a/"), foreign);
	ok(!direct_execute(100, op, w.len).p[6], "the end of an empty range reveals no foreign long key");
	direct_close();
}

static bool is_hidden(s64 id)
{
	const struct pbft_mvcc_request put = { PBFT_MVCC_PUT, .key = TEXT("a/k"), .lease = id };

	return CALL(PBFT_MVCC_RENEW, .lease = id) == PBFT_MVCC_LEASE_NOT_FOUND &&
	       CALL(PBFT_MVCC_REVOKE, .lease = id) == PBFT_MVCC_LEASE_NOT_FOUND &&
	       CALL(PBFT_MVCC_TXN, .success = &put, .n_success = 1) == PBFT_MVCC_LEASE_NOT_FOUND &&
	       !CALL(PBFT_MVCC_LEASE, PBFT_MVCC_KEYS_ONLY, .lease = id) && direct_response->ttl == -1 &&
	       !direct_response->granted_ttl && !direct_response->n_kvs &&
	       CALL(PBFT_MVCC_GRANT, .lease = id) == PBFT_MVCC_LEASE_EXISTS;
}

static void leases(void)
{
	begin();
	ok(is_hidden(1) && is_hidden(2),
	   "other leases cannot be used, seen or taken over (GHSA-q8m4-xhhv-38mg, CVE-2026-44283)");
	ok(!CALL(PBFT_MVCC_LEASES) && direct_response->n_leases == 1 && *direct_response->leases == 3 &&
	   !CALL(PBFT_MVCC_RENEW, .lease = 3), "a role lists and renews its own lease");
	direct.order_reads = true;
	ok(!CALL(PBFT_MVCC_LEASES) && direct_response->n_leases == 1, "an ordered list has the same lease");
	direct.order_reads = false;
	PUT("z/own", "", .lease = 3);
	set_rules(ONLY_A);
	ok(!CALL(PBFT_MVCC_LEASE, PBFT_MVCC_KEYS_ONLY, .lease = 3) && direct_response->n_kvs == 1,
	   "a lease lists only readable keys (CVE-2023-32082)");
	ok(CALL(PBFT_MVCC_REVOKE, .lease = 3) == DENIED && !says("z/own"),
	   "a lease with a foreign key cannot be revoked");
	set_rules(READER);
	ok(CALL(PBFT_MVCC_GRANT) == DENIED && CALL(PBFT_MVCC_RENEW, .lease = 3) == DENIED &&
	   CALL(PBFT_MVCC_PUT, .key = TEXT("a/k"), .value = { large, sizeof(large) }) == DENIED &&
	   says("any key"), "a role that only reads cannot grant, renew or upload");
	set_rules(APP);
	ok(!CALL(PBFT_MVCC_REVOKE, .lease = 3), "a role revokes a lease with keys of two prefixes");
	set_rules("");
	ok(!CALL(PBFT_MVCC_REVOKE, .lease = 2), "a client without a role revokes any lease");
	direct_close();
}

static void write_everywhere(void)
{
	for (const char *const *key = (const char *[]){ "a/1", "m/1", "r/1", "z/1", NULL }; *key; key++)
		operator_puts(*key);
	direct_run(2 * NSEC_PER_SEC);
}

static void watches(bool order_reads)
{
	struct direct_watch a, m, r, z, paused, refused;

	begin();
	direct.order_reads = order_reads;
	set_rules("");
	direct_watch(&a, TEXT("a/"), TEXT("a0"), 0);
	direct_watch(&m, TEXT("m/"), TEXT("m0"), 0);
	direct_watch(&r, TEXT("r/1"), TEXT(""), 0);
	direct_watch(&z, TEXT("z/"), TEXT("z0"), 0);
	direct_watch(&paused, TEXT("r/"), TEXT("r0"), 0);
	pbft_mvcc_watch_pause(paused.w, true);
	write_everywhere();
	set_rules(APP);
	write_everywhere();
	ok(m.err == DENIED && m.events == 1 && a.events == 2 && r.events == 2 && z.events == 2,
	   "a new role ends the running watch that it does not cover, and the others miss nothing");
	direct_watch(&refused, TEXT("z/"), unbounded, 0);
	ok(refused.err == DENIED && !refused.created,
	   "an open-ended watch is refused (GHSA-xg4h-6gfc-h4m8)");
	set_rules(ONLY_A "allow app read z/\n");
	write_everywhere();
	ok(r.err == DENIED && r.events == 2, "a lost permission ends a watch between two others");
	pbft_mvcc_watch_pause(paused.w, false);
	write_everywhere();
	ok(paused.err == DENIED && !paused.events && a.events == 4 && z.events == 4,
	   "it ends a paused watch too, and the others miss nothing");
	for (u32 i = 0; i < 200; i++)
		operator_puts(i == 100 ? "z/1" : "m/1");
	direct_run(2 * NSEC_PER_SEC);
	ok(z.events == 5, "an event among many foreign ones arrives");
	set_rules("");
	direct_watch(&m, TEXT("m/"), TEXT("m0"), 0);
	write_everywhere();
	ok(m.events == 1 && a.events == 5 && z.events == 6 && !a.err, "watches outlast the role");
	direct_close();
}

/* The rules change although no poll is refused, and only a new watch learns of it. */
static void unnoticed_change(void)
{
	struct direct_watch a, r, z;

	begin();
	direct_watch(&r, TEXT("r/"), TEXT("r0"), 0);
	pbft_mvcc_watch_pause(r.w, true);
	direct_run(NSEC_PER_SEC);
	set_rules(ONLY_A "allow app read z/\n");
	direct_watch(&a, TEXT("a/"), TEXT("a0"), 0);
	direct_watch(&z, TEXT("z/"), TEXT("z0"), 0);
	pbft_mvcc_watch_pause(r.w, false);
	write_everywhere();
	ok(r.err == DENIED && z.events == 1, "a watch is not left running without its events");
	direct_close();
}

int main(void)
{
	for (u32 order_reads = 0; order_reads < 2; order_reads++) {
		requests(order_reads);
		watches(order_reads);
	}
	many_refusals();
	truncated_bounds();
	leases();
	unnoticed_change();
	return done_testing();
}
