// SPDX-License-Identifier: GPL-2.0
/* The rules of access control: their steps and limits, ranges of keys, and restores. */
#include "../unit/tap.h"
#include "fixture.h"
#include "lib/crypto/crypto.h"
#include "snapshot/snapshot.h"

static struct pbft_members m;
static u32 warnings;

static bool accepted(void)
{
	static const struct pbft_log_head head = { .seq = 1, .time = 1 };
	static struct pbft_members_op result;

	if (pbft_members_execute(&m, first_file(), 100, &head, &next_op, next_op_len, &result) < 0 ||
	    pbft_members_encode(&m))
		abort();
	return !result.code;
}

static bool change(const char *steps)
{
	make_change(m.now, steps, "12");
	return accepted();
}

static bool rules_are(const char *text)
{
	return !strcmp(pbft_rules_text(m.rules), text);
}

static void test_steps(void)
{
	static const char *const bad[] = {
		"allow all read a", "allow a/b read a", "allow r rw a", "allow r read a*",
		"allow r read %4", "assign 102 r", "assign 101 -", "allow r read c disallow r d",
	};
	const char *rules = "allow r read %00%2A\nallow r write b\nassign 101 r\n";
	u32 len;

	make_change(m.now, "allow r read a", "1");
	ok(!accepted(), "the steps need enough signatures");
	change("assign 101 all");
	len = m.len;
	ok(change("assign 101 r allow r read b allow r write %62 allow r read %00%2a") &&
	   rules_are(rules), "the stored rules are sorted, and have one spelling");
	for (u32 i = 0; i < ARRAY_SIZE(bad); i++)
		ok(!change(bad[i]) && rules_are(rules), "\"%s\" changes nothing", bad[i]);
	ok(change("disallow r b disallow r %00%2A") &&
	   !pbft_role_allows_key(pbft_members_role(&m, 101), PBFT_ACCESS_READ, "b", 1),
	   "a role that has lost its last rule allows nothing");
	ok(change("assign 101 all") && m.len == len, "without rules the encoding has no third text");
}

static void test_limits(void)
{
	char step[2 * PBFT_ROLE_PREFIX_MAX];
	u32 n = 0;

	do
		sprintf(step, "allow many read %u", n++);
	while (n < 100 && change(step));
	ok(n == PBFT_ROLE_PREFIXES_MAX + 1, "a role has a limited number of prefixes");
	sprintf(step, "allow long read %0*d", PBFT_ROLE_PREFIX_MAX + 1, 0);
	ok(!change(step), "a prefix has a limited length");
	do
		sprintf(step, "allow r%u read %0*d", n++, PBFT_ROLE_PREFIX_MAX, 0);
	while (n < 1000 && change(step));
	ok(PBFT_RULES_MAX - strlen(m.rules->text) <= strlen(step), "all rules have a limited size");
}

static void test_ranges(void)
{
	static const struct {
		const char *low, *high;
		bool read, write;
	} cases[] = {
		{ "a", "b", true, true }, { "a", "b\1", true, false }, { "a1", "c", true, false },
		{ "a", "c\1", false, false }, { "", "b", false, false }, { "a", NULL, false, false },
		{ "d\xff", "e", true, true }, { "d\xff", "e\1", false, false },
		{ "d", "e", false, false }, { "\xff", NULL, true, false }, { "b1", "b2", true, true },
	};
	char why[PBFT_REFUSAL_MAX], text[PBFT_ROLE_REFUSAL_MAX];
	struct pbft_rules *r;

	pbft_rules_parse(&r, "allow r write a\nallow r read b\nallow r write b1\nallow r write d%FF\n"
			 "allow r read %FF\nallow s read *\n", why);
	for (u32 i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *low = cases[i].low, *high = cases[i].high;
		const u32 llen = strlen(low), hlen = high ? strlen(high) : 0;

		ok(pbft_role_allows_range(r->role, PBFT_ACCESS_READ, low, llen, high, hlen) == cases[i].read &&
		   pbft_role_allows_range(r->role, PBFT_ACCESS_WRITE, low, llen, high, hlen) == cases[i].write &&
		   pbft_role_allows_range(r->role + 1, PBFT_ACCESS_READ, low, llen, high, hlen),
		   "range %u is allowed only if the prefixes cover all of it", i);
	}
	pbft_role_refusal(text, r->role, PBFT_ACCESS_WRITE, "the key", "a\n\"", 3);
	ok(!strcmp(text, "permission denied: the role r has no write permission for the key \"a\\x0a\\x22\""),
	   "a refusal has its released wording");
	ok(pbft_role_refusal(text, r->role, PBFT_ACCESS_READ, "the key", m.bytes, m.len) < sizeof(text) &&
	   strstr(text, "\"..."), "it shortens a long key");
	pbft_rules_put(r);
}

static void count_warning(const char *text)
{
	warnings++;
}

static bool kept_r;	/* the last restore has given its client the role "r" */

/* Restore with the key number @key as the only client @id. Does that client get a role? */
static bool restores_role(u32 id, u32 key)
{
	struct pbft_cluster file = *first_file();
	const struct pbft_restore_opts o = {
		.cluster = &file, .new_clients = &id, .n_new_clients = 1, .warn = count_warning,
	};
	const struct pbft_snap_info info = { .members = m };
	struct pbft_members restored = { 0 };
	struct pbft_node client = { .id = id };
	char err[PBFT_ERR_MAX];
	bool has_role;

	pbft_pubkey(client.public_key, private_key(key));
	file.clients = &client;
	file.n_clients = 1;
	warnings = 0;
	if (pbft_restored_members(&restored, &info, &o, err))
		abort();
	has_role = pbft_members_role(&restored, id);
	kept_r = has_role && !strcmp(pbft_members_role(&restored, id)->name, "r");
	pbft_members_free(&restored);
	return has_role;
}

static bool restores_without_admins(void)
{
	const struct pbft_snap_info info = { .members = m };
	struct pbft_cluster file = *first_file();
	struct pbft_members restored = { 0 };
	char err[PBFT_ERR_MAX];

	file.n_admins = 0;
	file.n_standbys = 0;
	file.n_clients = 2;
	file.approvals = 0;
	file.serials = 0;
	return !pbft_restored_members(&restored, &info, &(struct pbft_restore_opts){ .cluster = &file }, err) ||
	       !strstr(err, "has roles");
}

static void test_clients(void)
{
	char step[128];

	change("allow r write a assign 101 r rekey");
	ok(m.next && restores_role(101, 101) && !warnings, "a restore keeps a role, also amid a change");
	ok(restores_role(100, 101) && !restores_role(101, 100), "the role follows the key to another id");
	ok(restores_role(101, 500) && kept_r && warnings,
	   "a new key gets the role of its id, with a warning");
	ok(restores_role(500, 500) && warnings, "a new client is restricted, with a warning");
	ok(restores_role(100, 500), "so is a new key for an unrestricted id");
	ok(!restores_without_admins(), "a cluster that cannot keep the roles is refused");
	sprintf(step, "drop rotate 101 %s", public_text(501));
	ok(change(step) && pbft_members_role(&m, 101), "a role outlasts the steps drop and rotate");
	ok(change("revoke 101") && rules_are("allow r write a\n"), "a revocation ends the assignment");
	ok(restores_role(101, 501) && warnings, "a restore that admits that key again restricts it");
}

static bool registers(u32 id, const char *more)
{
	char steps[256];

	sprintf(steps, "client %u %s %s", id, public_text(id), more);
	return change(steps);
}

static void test_new_clients(void)
{
	const u32 version = m.version;

	m.version = PBFT_SINCE_GRANTED_RIGHTS;
	ok(!registers(600, ""), "where roles are in use, a new client needs an assignment");
	ok(!registers(600, "assign 100 all"), "that of another client does not count");
	ok(registers(600, "assign 600 r") && pbft_members_role(&m, 600), "it may get a role");
	ok(registers(601, "assign 601 all") && !pbft_members_role(&m, 601), "or all rights");
	ok(change("revoke 600 disallow r a") && registers(602, ""), "without roles it needs none");
	ok(!registers(603, "allow r write a"), "unless its change defines the first role");
	m.version = PBFT_SINCE_GRANTED_RIGHTS - 1;
	ok(registers(603, "allow r write a"), "the previous cluster version accepts that");
	m.version = version;
}

int main(void)
{
	make_bootstrap(first_file(), 0xf);
	accepted();
	test_steps();
	test_ranges();
	test_clients();
	test_new_clients();
	test_limits();
	pbft_members_free(&m);
	return done_testing();
}
