// SPDX-License-Identifier: GPL-2.0
/*
 * Tests how a standby compares its clock with the clock readings that the voters publish in
 * certificates. The clock and the fetching of certificates are mocked, so that the test controls
 * each reading and its age.
 */
#include <stdlib.h>

#include "apply/service.h"
#include "lib/certificate/requirements.h"
#include "pbftd/membership/readiness.h"
#include "../replicas.h"
#include "../tap.h"

#define VOTERS	4
#define MINUTE	60
#define START	1000000		/* the voters' initial clock, in seconds */

const struct pbft_service_ops pbft_service_kv;

static struct test_cluster tc;
static struct pbft_readiness readiness;
static struct pbft_node_config node = { .cluster = &tc.cluster };
static struct pbft_store store = { .opts.dir = "." };
static u64 own_clock, voters_clock;	/* in seconds */
static u32 next_voter;

/* The linker (--wrap) substitutes these for the functions without the __wrap_ prefix. */
int __wrap_clock_gettime(clockid_t clock, struct timespec *ts);
void __wrap_pbft_cert_fetch_from(struct pbft_cert_fetch *a, const struct pbft_cluster *c, u64 who,
				 struct pbft_cert_id cert_id, u64 now);
struct pbft_cert *__wrap_pbft_cert_fetch_next(struct pbft_cert_fetch *a, u64 now);

int __wrap_clock_gettime(clockid_t clock, struct timespec *ts)
{
	*ts = (struct timespec){ .tv_sec = own_clock };
	return 0;
}

void __wrap_pbft_cert_fetch_from(struct pbft_cert_fetch *a, const struct pbft_cluster *c, u64 who,
				 struct pbft_cert_id cert_id, u64 now)
{
	a->reached = who;
	next_voter = 0;
}

struct pbft_cert *__wrap_pbft_cert_fetch_next(struct pbft_cert_fetch *a, u64 now)
{
	const struct pbft_log_head head = { .time = voters_clock * NSEC_PER_SEC };
	const union pbft_requirements more = { 0 };
	struct pbft_cert *s;

	if (a != &readiness.requirements || next_voter == VOTERS)
		return NULL;
	s = pbft_cert_new(pbft_cert_id(&tc.cluster, PBFT_REQUIREMENTS), &head, &more.digest, "kv");
	if (!s || pbft_cert_sign(s, next_voter, tc.keys[next_voter]))
		abort();
	next_voter++;
	return s;
}

int pbft_instance_probe(struct pbft_node_config *p, const struct pbft_cluster *next)
{
	return 0;
}

int pbft_node_publish(struct pbft_node_config *p, const struct pbft_cert *s)
{
	return 0;
}

/*
 * Run the readiness checks with our clock at @own and the voters' clocks at @theirs. Return why the
 * checks fail, or "ready".
 */
static const char *verdict(u64 own, u64 theirs)
{
	static u64 now;

	own_clock = own;
	voters_clock = theirs;
	now += NSEC_PER_SEC;
	return pbft_readiness_check(&readiness, &node, &store, &tc.cluster, now) ? node.err : "ready";
}

int main(void)
{
	const u64 later = START + 10 * MINUTE;

	if (!test_cluster_make(&tc, VOTERS, "ClockSkew = 60s"))
		return 1;
	for (u32 i = 0; i < VOTERS; i++)
		pbft_sign_key(tc.cluster.replicas[i].sign_key, tc.keys[i]);

	ok(strstr(verdict(later, START), "too few voters have reported their current time"),
	   "an old reading is no evidence of a wrong clock");
	ok(!strcmp(verdict(later + 1, later + 1), "ready"),
	   "a standby is ready if a current reading of the voters' clocks matches its own");
	ok(!strcmp(verdict(later + 10 * MINUTE, later + 1), "ready"),
	   "a reading that the voters no longer update does not turn into a clock difference");

	pbft_readiness_end(&readiness);
	verdict(later, START);
	ok(strstr(verdict(later + 1, START + 1), "clock differs from the voters' by 600 s"),
	   "readings that advance and differ show a wrong clock");
	ok(!strcmp(verdict(START + 2, START + 2), "ready"),
	   "a standby is ready once its wrong clock has been corrected");
	pbft_readiness_end(&readiness);
	pbft_cluster_free(&tc.cluster);
	return done_testing();
}
