// SPDX-License-Identifier: GPL-2.0
/* The rules of membership changes, batch by batch, with Byzantine members and clients. */
#include "../unit/tap.h"
#include "lib/crypto/crypto.h"
#include "fixture.h"

static struct pbft_members m;
static struct pbft_log_head head;
static struct pbft_members_op result;
static int result_len;

static bool same_clients(const struct pbft_cluster *a, const struct pbft_cluster *b)
{
	if (!a || !b)
		return a == b;
	return a->n_clients == b->n_clients &&
	       !memcmp(a->clients, b->clients, a->n_clients * sizeof(*a->clients));
}

/*
 * Encode the membership state if it has changed, and check that decoding it, as after a restart,
 * gives the same clients.
 */
static void store(void)
{
	struct pbft_members restarted = { 0 };

	if (!m.changed)
		return;
	if (pbft_members_encode(&m) || pbft_members_decode(&restarted, m.bytes, m.len))
		abort();
	if (!same_clients(m.now, restarted.now) || !same_clients(m.next, restarted.next))
		ok(false, "the members equal the decoding of their encoding");
	pbft_members_free(&restarted);
}

static void pass(u64 seconds)
{
	head.seq++;
	head.time += seconds * NSEC_PER_SEC + 1;
	pbft_members_batch(&m, &head);
	store();
}

/* Execute the operation in @next_op in a new batch, as from @client. Return: true if accepted. */
static bool taken(u32 client)
{
	pass(0);
	result_len = pbft_members_execute(&m, first_file(), client, &head, &next_op, next_op_len,
					  &result);
	if (result.code && m.changed)
		ok(false, "a refusal changes nothing");
	store();
	return !result.code;
}

static bool change(const char *steps)
{
	make_change(m.now, steps, "13");
	return taken(100);
}

static void begin(const char *steps)
{
	pbft_members_free(&m);
	head = (struct pbft_log_head){ .time = 1000000 * NSEC_PER_SEC };
	make_bootstrap(first_file(), 0xf);
	if (!taken(100) || (steps && !change(steps)))
		abort();
}

/*
 * Let each member whose id is a digit of @ids report that it is ready for the next epoch. Return:
 * true if the membership change is then irrevocable.
 */
static bool ready(const char *ids)
{
	for (; *ids; ids++) {
		make_ready(&m, *ids - '0', 1000 * m.now->cfg.epoch + *ids, NULL);
		taken(MEMBER_CLIENT(*ids - '0'));
	}
	return m.is.next.end;
}

static void miss(const char *ids, u64 voters)
{
	make_missing(m.now->cfg.epoch, voters);
	pass(1);
	for (; *ids; ids++)
		taken(MEMBER_CLIENT(*ids - '0'));
}

static bool final_after(u64 seconds)
{
	pass(seconds);
	return m.is.next.end;
}

static void end_epoch(void)
{
	while (m.is.next.end)
		pass(0);
}

static void bootstrap(void)
{
	struct pbft_cluster other = *first_file();

	make_bootstrap(first_file(), 0x3);
	ok(!taken(100), "a bootstrap certificate from f + 1 voters is refused");
	make_bootstrap(first_file(), 0x33);
	ok(!taken(100), "signatures of standbys do not complete a bootstrap certificate");
	other.approvals = 1;
	make_bootstrap(&other, 0xf);
	ok(!taken(100), "a bootstrap certificate for another cluster file is refused");
	make_bootstrap(first_file(), 0xb);
	ok(taken(100) && !taken(100),
	   "a bootstrap certificate from a quorum is accepted, but only once");
}

static void refused(const char *message)
{
	char why[PBFT_REFUSAL_MAX] = "";
	struct pbft_change ch;

	if (!pbft_change_parse(&ch, (char *)next_op.body, next_op_len - PBFT_MEMBERS_HEAD, why))
		pbft_members_change(&m, &ch, &head, why);
	if (!ok(strstr(why, message) && !taken(100),
		"a membership change is refused with: %s", message))
		diag("%s", why);
	pbft_change_free(&ch);
}

static void wrong_changes(void)
{
	static const char *const wrong[][3] = {
		{ "rekey", "", "0 of the 2" }, { "rekey", "2", "1 of the 2" },
		{ "rekey", "22", "signed twice" }, { "rekey", "14", "no such administrator" },
		{ "", "12", "no step" }, { "dance", "12", "dance is not a step" },
		{ "replace 1", "12", "takes VOTER STANDBY" }, { "replace 1 2", "12", "2 is not a standby" },
		{ "remove 4", "12", "4 is not a voter" }, { "add 6", "12", "no replica 6" },
		{ "remove 3", "12", "at least 4 voters" }, { "forget 0", "12", "0 is not a standby" },
		{ "replace 0 4 replace 1 5", "12", "at most 1 of 4" }, { "set Faults=2", "12", "3 * faults + 1" },
		{ "set Epoch=9", "12", "cannot be set" }, { "set Colour=red", "12", "unknown key" },
		{ "set Mac=cmac(aes)", "12", "daemons act as clients" }, { "dismiss 1 dismiss 2", "12", "Approvals" },
		{ "move 1 127.0.0.1:7005", "12", "same Endpoint" }, { "move 1 [::1]:7", "12", "address family" },
		{ "revoke 102", "12", "no client 102" }, { "drop", "12", "none to drop" },
		{ "revoke 2147418113", "12", "no client 2147418113" }, { "set ReplaceAfter=1s", "12", "four times" },
		{ "revoke 100 revoke 101", "12", "no client would be left" },
		{ "client 102 AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=", "12", "not a usable PublicKey" },
	};
	struct pbft_cluster other;

	begin(NULL);
	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
		make_change(m.now, wrong[i][0], wrong[i][1]);
		refused(wrong[i][2]);
	}
	other = *m.now;
	other.cfg.epoch++;
	make_change(&other, "rekey", "12");
	refused("is for epoch 2");
	other.cfg.cluster++;
	make_change(&other, "rekey", "12");
	refused("another cluster");
	ok(change("dismiss 3"), "an administrator is dismissed");
	refused("number 1 is already used");
	ok(!change("rekey"), "a dismissed administrator's signature no longer counts");
}

static void readiness(void)
{
	begin("replace 0 4");
	ok(!ready("0123") && !final_after(30), "a change waits for its new voter");
	pass(31);
	ok(!ready("4") && !final_after(10), "a READY expires after a minute");
	ok(!ready("12") && !final_after(10),
	   "READYs from a quorum of the new epoch alone do not make a change final");
	ok(!ready("3") && final_after(5),
	   "READYs from quorums of both epochs make a change final after a grace period");
	ok(!change("drop"), "a final change cannot be dropped");
	make_ready(&m, 0, 1000, NULL);
	ok(!taken(MEMBER_CLIENT(0)), "a READY is refused once the change is final");
	end_epoch();
	ok(m.now->cfg.epoch == 2 && m.now->replicas[0].serial == 5,
	   "the next epoch begins with the new voter after the end of the old one");

	begin("move 3 127.0.0.9:7");
	ok(!ready("012") && !final_after(30) && ready("3"), "a change waits for a voter that moves");

	begin("rekey");
	pass(601);
	ok(!m.next, "a change lapses after ten minutes");
	ok(change("rekey") && ready("0123"), "a change is final at once when all voters are ready");
}

static void false_keys(void)
{
	struct pbft_members_ready *r = (void *)next_op.body;
	static const u8 low_order[32] = { 1 };
	u8 victim[32];

	begin("add 4");
	make_ready(&m, 1, 1001, NULL);
	ok(!taken(100) && !taken(MEMBER_CLIENT(2)), "a READY in another member's name is refused");
	pbft_sign_key(r->sign_key, private_key(1000 + '4'));
	ok(!taken(MEMBER_CLIENT(1)),
	   "a READY with a SignKey that its sender does not hold is refused");
	make_ready(&m, 1, 1001, low_order);
	ok(!taken(MEMBER_CLIENT(1)), "a READY with a public key of low order is refused");
	make_ready(&m, 1, 1001, m.now->clients[0].public_key);
	ok(!taken(MEMBER_CLIENT(1)), "a READY with a client's public key is refused");
	make_ready(&(struct pbft_members){ .is.next.since = 1 }, 1, 1001, NULL);
	ok(!taken(MEMBER_CLIENT(1)), "a READY for an earlier change is refused");
	pbft_pubkey(victim, private_key(1000 + '4'));
	make_ready(&m, 1, 1001, victim);
	ok(taken(MEMBER_CLIENT(1)) && ready("0234"),
	   "a member that copies a new voter's key does not block the change");
}

static void missing(void)
{
	begin(NULL);
	miss("012", 0x8);
	ok(!m.next, "without ReplaceAfter nobody is replaced");
	ok(!taken(MEMBER_CLIENT(0)), "a member may vote once a second");
	begin("set ReplaceAfter=10min");
	miss("0045", U64_MAX);
	miss("1", 0x4);
	ok(!m.next, "a Byzantine voter, standbys and one mistaken voter vote nobody out");
	pass(61);
	miss("12", 0x8);
	ok(!m.next, "a vote that a voter is missing expires after a minute");
	miss("0", 0x8);
	ok(m.next && !ready("012"), "a quorum begins the replacement, which waits for a standby");
	miss("1", 0);
	ok(!m.next, "a replacement is canceled when the missing voter is back");
	miss("1", 0x8);
	ok(ready("0125") && m.next->replicas[3].serial == 6,
	   "the standby that is ready replaces the missing voter");
	end_epoch();
	miss("012", 0x8);
	ok(!m.next, "there is one replacement in each ReplaceAfter");
	pass(600);
	miss("012", 0x8);
	ok(m.next && change("rekey") && !m.is.next.replaces,
	   "an administrators' change overrides a pending automatic replacement");
}

static void relays_after_replacement(void)
{
	begin("set ReplaceAfter=10min set OpenClients=yes");
	ready("0123");
	end_epoch();
	miss("012", 0x8);
	ready("0124");
	end_epoch();
	ok(m.now->cfg.epoch == 3 && pbft_members_serves(&m, PBFT_RELAYS + 5) &&
	   !pbft_members_serves(&m, PBFT_RELAYS + 4),
	   "after an automatic replacement the new voter has a relay, and the old one has none");
}

static void many_clients(void)
{
	struct pbft_members_fetch fetch = { 0 };
	struct pbft_members copy = { 0 };
	char steps[60000], *at = steps;
	u32 pieces = 0;
	int rc;

	for (u32 id = 1000; id < 2000; id++)
		at += sprintf(at, "client %u %s ", id, public_text(id));
	begin(steps);
	do {
		if (++pieces == 2)
			change("revoke 1500");
		next_op_len = pbft_members_fetch_op(&fetch, &copy, &next_op);
		taken(100);
		rc = pbft_members_fetch_result(&fetch, &copy, &result, result_len);
	} while (rc == -EAGAIN);
	ok(!rc && pieces == 4 && pbft_members_match(&copy, m.bytes),
	   "a member list with 1000 clients is fetched consistently in pieces");
	ok(!pbft_members_serves(&m, 1500) && pbft_cluster_client(m.now, 1500),
	   "a revoked client is not served, but its key is kept at first");
	for (u32 i = 0; i < 2 * m.now->cfg.l; i++)
		pass(0);
	ok(!pbft_members_serves(&m, 1500) && !pbft_cluster_client(m.now, 1500),
	   "a revoked client's key is removed after two windows");
	pbft_members_free(&copy);
	free(fetch.bytes);
}

static struct pbft_cert *epoch_cert(u64 seq, u64 voters)
{
	char *text = pbft_cluster_text(m.next);
	struct pbft_cert *s = pbft_cert_new(pbft_cert_id(m.now, PBFT_CERT_EPOCH),
					    &(struct pbft_log_head){ .seq = seq }, &head.chain, text);

	sign_all(s, voters);
	free(text);
	return s;
}

static void epoch_certs(void)
{
	struct pbft_cert *ours, *other, *third;
	struct pbft_cluster *next = NULL;
	char text[PBFT_KEY_TEXT_LEN + 1];

	begin("replace 2 5 revoke 101 set Window=64");
	ready("01235");
	pbft_key_to_text(text, m.bytes);
	if (!ok(!strcmp(text, "0rEmYBp1mJN62qFsTXvEottQ0THBg7D7G/PKozRn8cI="),
		"the encoding of the membership state is the same as in all releases"))
		diag("%s", text);
	ours = epoch_cert(8, 0x3);
	other = epoch_cert(16, 0x4);
	third = epoch_cert(8, 0x8);
	sign_all(ours, 0x3);
	ok(pbft_cert_next_epoch(ours, m.now, &next) == -EBADMSG,
	   "f + 1 signatures do not make an epoch certificate, even if repeated");
	ok(pbft_cert_merge(ours, other, m.now) == 0x3,
	   "a signature for a different end of the epoch does not count");
	ok(pbft_cert_merge(ours, third, m.now) == 0xb && !pbft_cert_next_epoch(ours, m.now, &next) &&
	   next->cfg.l == 64, "an epoch certificate from a quorum yields the next cluster file");
	ok(!pbft_cert_verify(ours, m.next),
	   "an epoch certificate does not verify under the next epoch's keys");
	ours->text[20] ^= 1;
	ok(!pbft_cert_verify(ours, m.now),
	   "an epoch certificate with an altered cluster file does not verify");
	pbft_cluster_close(next);
	free(ours);
	free(other);
	free(third);
}

/* Return the time that the step sets at @version, or 0 if the step is refused with exactly @why. */
static u64 time_set(u32 version, const char *steps, const char *why)
{
	char said[PBFT_REFUSAL_MAX] = "";
	struct pbft_change ch;

	begin(NULL);
	m.version = version;
	if (change(steps))
		return m.next ? m.next->cfg.t_max : m.now->retain;
	/* The result has no text, so find the reason as pbftctl does. */
	if (!pbft_change_parse(&ch, (char *)next_op.body, next_op_len - PBFT_MEMBERS_HEAD, said))
		pbft_members_change(&m, &ch, &head, said);
	pbft_change_free(&ch);
	return strcmp(said, why) ? U64_MAX : 0;
}

static void times_in_steps(void)
{
	static const struct {
		const char *key, *value;
		u64 seconds[2];		/* at versions 6 and 7; 0 if it is refused */
	} rows[] = {
		{ "TimeoutMax", "1.5min", { 90, 90 } },
		{ "TimeoutMax", "1h", { 0, 3600 } },
		{ "TimeoutMax", "5m", { 0, 300 } },
		{ "TimeoutMax", "1min30s", { 0, 90 } },
		{ "TimeoutMax", ".5min", { 0, 30 } },
		{ "TimeoutMax", "30.s", { 0, 30 } },
		{ "TimeoutMax", "30.00000000001s", { 30, 0 } },
		{ "TimeoutMax", "30", { 0, 0 } },
		{ "Retain", "1d1h30m1.0s", { 91801, 91801 } },
		{ "Retain", "1.5h", { 0, 5400 } },
		{ "Retain", "30m1h", { 0, 5400 } },
		{ "Retain", "100000m", { 0, 6000000 } },
		{ "Retain", "500ms", { 0, 0 } },
	};
	char step[64], why[PBFT_REFUSAL_MAX];

	for (u32 i = 0; i < 2 * ARRAY_SIZE(rows); i++) {
		const typeof(*rows) *r = &rows[i / 2];

		sprintf(step, "set %s=%s", r->key, r->value);
		sprintf(why, "set: %s = %s: %s", r->key, r->value, !strcmp(r->key, "Retain") ?
			"neither a time such as 90min, 24h or 30d, nor forever or unset" :
			i % 2 ? "not a time such as 500ms (ns, us, ms, s, min, h, d)" :
				"not a time such as 500ms (ns, us, ms, s, min)");
		ok(time_set(6 + i % 2, step, why) == r->seconds[i % 2] * NSEC_PER_SEC,
		   "version %u %s %s", 6 + i % 2, r->seconds[i % 2] ? "takes" : "refuses", step);
	}
}

int main(void)
{
	bootstrap();
	wrong_changes();
	times_in_steps();
	readiness();
	false_keys();
	missing();
	relays_after_replacement();
	many_clients();
	epoch_certs();
	return done_testing();
}
