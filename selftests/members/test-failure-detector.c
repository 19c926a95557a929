// SPDX-License-Identifier: GPL-2.0
/* Which voters a daemon reports as missing, if the cluster has ReplaceAfter. */
#include "../unit/tap.h"
#include "pbftd/membership/manager.h"

#define REPLACE_AFTER	10	/* seconds */

static struct pbft_health_query reports;

struct pbft_health_query *__wrap_pbft_backend_query_health(struct pbft_backend *b);
struct pbft_health_query *__wrap_pbft_backend_query_health(struct pbft_backend *b)
{
	struct pbft_health_query *copy = malloc(sizeof(*copy));

	if (copy)
		*copy = reports;
	return copy;
}

/*
 * For three times ReplaceAfter, replica 3 executes nothing and reports these @flags. Its daemon
 * answers once in @answers_every seconds. Return the voters that replica 0 has found missing.
 */
static u64 missing(u16 flags, u32 answers_every)
{
	static struct pbft_cluster cluster = { .replace_after = REPLACE_AFTER * NSEC_PER_SEC };
	static struct pbft_backend backend;
	static struct pbft_manager manager;
	static struct pbft_store store;
	u64 found = 0;

	manager = (struct pbft_manager){ .config.cluster = &cluster, .st = &store, .backend = &backend };
	reports.n = 4;
	for (u64 second = 1; second <= 3 * REPLACE_AFTER; second++) {
		store.head.seq++;
		for (u32 id = 0; id < reports.n; id++) {
			reports.seen[id].is.authentic = true;
			reports.seen[id].report = (struct pbft_report){
				.flags = cpu_to_le16(id == 3 ? flags : PBFT_RPF_BOUND),
				.clock = cpu_to_le64(second * NSEC_PER_SEC),
				.executed = cpu_to_le64(id == 3 ? 1 : store.head.seq),
				.waits = cpu_to_le64(id == 3 ? second % answers_every * NSEC_PER_SEC : 0),
			};
		}
		pbft_detect_failures(&manager, second * NSEC_PER_SEC);
		found |= manager.detector.missing;
	}
	return found;
}

int main(void)
{
	const u16 fetches = PBFT_RPF_BOUND | PBFT_RPF_FETCHING;

	ok(missing(PBFT_RPF_BOUND, 1) == BIT_ULL(3), "a voter that executes nothing is missing");
	ok(!missing(fetches, 1), "one that fetches a state is not");
	ok(!missing(fetches, REPLACE_AFTER), "even if its daemon is busy for seconds at a time");
	ok(missing(PBFT_RPF_FETCHING, 1) == BIT_ULL(3), "a kernel replica cannot fetch without a daemon");
	ok(missing(fetches, 1000) == BIT_ULL(3), "nor with one that hangs");
	return done_testing();
}
