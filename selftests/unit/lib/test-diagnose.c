// SPDX-License-Identifier: GPL-2.0
/*
 * Tests how a replica or client explains a stall from the replicas' health reports. What a single,
 * possibly Byzantine, replica reports about others must not count as evidence.
 */
#include "lib/health/diagnose.h"
#include "../tap.h"

static struct pbft_health_query s;

static void all_well(void)
{
	s = (struct pbft_health_query){ .n = 4 };
	for (u32 i = 0; i < s.n; i++) {
		struct pbft_report *m = &s.seen[i].report;

		s.seen[i].is.authentic = true;
		m->flags = cpu_to_le16(PBFT_RPF_VOTES | PBFT_RPF_BOUND);
		m->setting[PBFT_SET_FAULTS] = cpu_to_le64(1);
		m->setting[PBFT_SET_CLOCK_SKEW] = cpu_to_le64(NSEC_PER_SEC);
	}
}

static bool has(const char *text, const char *words)
{
	return words ? !!strstr(text, words) : !text[0];
}

/*
 * Does the replica's diagnosis contain @reason, and its list of mismatches @differs? NULL means
 * that the text must be empty.
 */
static bool replica_reports(const char *reason, const char *differs)
{
	struct pbft_diagnosis why;

	pbft_diagnosis(&s, &(struct pbft_start){ 0 }, &why);
	return has(why.text, reason) && has(why.differs, differs);
}

static bool client_reports(const char *words)
{
	char text[1024] = "";
	FILE *f = fmemopen(text, sizeof(text), "w");

	pbft_diagnose_cluster(&s, f);
	fclose(f);
	return has(text, words);
}

static bool own_file_differs(const struct pbft_cluster *c, const char *words)
{
	char text[1024] = "";
	FILE *f = fmemopen(text, sizeof(text), "w");

	pbft_diagnose_client(&s, c, f);
	fclose(f);
	return has(text, words);
}

static void test_own_file(void)
{
	static struct pbft_cluster c = { .n_replicas = 4, .cfg.f = 1 };

	all_well();
	for (u32 i = 0; i < s.n; i++) {
		s.seen[i].report.setting[PBFT_SET_REPLICAS] = cpu_to_le64(4);
		s.seen[i].report.own_key = cpu_to_le64(1);
	}
	ok(own_file_differs(&c, NULL), "a client with the same cluster file reports nothing");
	c.mtu = 9000;
	ok(own_file_differs(&c, "this client has Mtu = 9000, replica 0 has 0"),
	   "a client reports that its Mtu differs from the replicas'");
	c.replicas[2].public_key[0] = 1;
	ok(own_file_differs(&c, "another PublicKey"),
	   "a client reports that it has a different public key for a replica");
	c.cfg.crash_only = 1;
	ok(own_file_differs(&c, "another FaultModel"),
	   "a client reports that its fault model differs from the replicas'");
}

static bool votes_count(void)
{
	struct pbft_diagnosis why;

	pbft_diagnosis(&s, &(struct pbft_start){ 0 }, &why);
	return why.counts;
}

static void test_behind(void)
{
	all_well();
	s.seen[1].report.h = cpu_to_le64(128);
	ok(votes_count(), "one peer that claims to be ahead does not make a replica unready");
	s.seen[2].report.h = cpu_to_le64(128);
	ok(!votes_count(), "a replica behind its peers' checkpoint is not ready, before it knows that");
	s.seen[0].report.executed = cpu_to_le64(128);
	ok(votes_count(), "it is ready when it has reached that checkpoint");
}

/* Is replica 0 ready if it reports these times? pbftctl cluster must agree. */
static bool is_ready(u64 flush_ms, u64 flushing_ms, u64 waits_ms)
{
	static const struct pbft_cluster c = { .n_replicas = 4, .cfg = { .n = 4, .f = 1 } };
	struct pbft_report *m = &s.seen[0].report;
	struct pbft_health h;

	all_well();
	m->setting[PBFT_SET_TIMEOUT] = cpu_to_le64(5 * NSEC_PER_SEC);
	m->flush = cpu_to_le64(flush_ms * NSEC_PER_MSEC);
	m->flushing = cpu_to_le64(flushing_ms * NSEC_PER_MSEC);
	m->waits = cpu_to_le64(waits_ms * NSEC_PER_MSEC);
	pbft_health_summarize(&s, &c, &h);
	ok(votes_count() == (h.member[0].state != PBFT_MEMBER_STUCK), "the cluster's table agrees");
	return votes_count();
}

static void test_stalled(void)
{
	ok(is_ready(1, 2000, 2000), "a short pause leaves a replica ready");
	ok(!is_ready(1, 4000, 0) && replica_reports("disk of its journal", NULL) &&
	   client_reports("stalled at replica 0"), "a replica whose journal has stalled is not ready");
	ok(!is_ready(1, 0, 4000) && replica_reports("disk of its database", NULL),
	   "nor is one whose database has stalled");
	ok(is_ready(4000, 4500, 0), "a disk that is always slow is ready");
	ok(!is_ready(4000, 8000, 0), "but not when it stalls");
	ok(!is_ready(9000, 0, 0), "nor when each of its votes comes long after Timeout");
}

static void test_remove_journals(void)
{
	const char *const advice = "remove their journals";

	all_well();
	for (u32 i = 0; i < s.n; i++)
		s.seen[i].report.flags = cpu_to_le16(PBFT_RPF_BOUND);
	ok(replica_reports(advice, NULL) && client_reports(advice),
	   "a cluster that has never run is told how to begin");
	s.seen[3].report.executed = cpu_to_le64(1);
	ok(!replica_reports(advice, NULL) && !client_reports(advice),
	   "nobody is told to remove journals if a replica has executed a batch");
	s.seen[3].is.age = U64_MAX;
	ok(replica_reports("report from replica 3", NULL) && !client_reports(advice),
	   "nor if a replica has not reported");
}

int main(void)
{
	test_remove_journals();
	test_stalled();
	test_behind();
	test_own_file();
	all_well();
	ok(replica_reports(NULL, NULL) && client_reports(NULL),
	   "nothing is reported for a healthy cluster");
	s.seen[1].report.refused = cpu_to_le64(1);
	s.seen[1].is.clock_ahead = INT64_MIN;
	ok(replica_reports(NULL, NULL),
	   "one peer's report does not prove that a replica's keys or clock are wrong");
	s.weight[1] = 2;
	s.seen[1].report.refused = 0;
	ok(replica_reports("its clock", NULL),
	   "a peer whose weight exceeds Faults can show that a replica's clock is wrong");
	s.weight[1] = 0;
	s.seen[1].report.refused = cpu_to_le64(1);
	s.seen[2].report.refused = cpu_to_le64(1);
	ok(replica_reports("rejected by replicas 1 and 2", NULL) && client_reports("other replicas reject the messages of replica 0"),
	   "a replica that two peers reject is diagnosed as rejected");

	all_well();
	s.seen[3].is.refused = PBFT_DROP_KEY;
	ok(replica_reports(NULL, NULL),
	   "a forgery in the name of a reachable replica is not a diagnosis");
	s.seen[0].report.heard[3] = cpu_to_le32(60000);
	ok(replica_reports(NULL, "old generation"),
	   "a replica that is rejected for its old keys is named");

	all_well();
	s.seen[2].report.setting[PBFT_SET_WINDOW] = cpu_to_le64(32);
	ok(client_reports("replica 2 has Window = 32"),
	   "a client names a setting that differs between replicas");
	s.seen[2].is.age = 60 * NSEC_PER_SEC;
	ok(replica_reports(NULL, NULL), "an outdated report is ignored in the diagnosis");

	all_well();
	s.seen[1].report.flags = cpu_to_le16(PBFT_RPF_STOPPED);
	s.seen[2].report.flags = cpu_to_le16(PBFT_RPF_VOTES);
	ok(client_reports("stopped replica 1") && client_reports("no daemon serves replica 2"),
	   "a client names the stopped replica, and the one without a daemon");
	return done_testing();
}
