/* SPDX-License-Identifier: GPL-2.0 */
/*
 * All cluster versions, and the rules that begin with each. Code asks pbft_has_rule() whether to
 * follow a rule. Documentation/internals/versions.rst describes the rules.
 */
#ifndef PBFT_LIB_OPS_CLUSTER_VERSIONS_H
#define PBFT_LIB_OPS_CLUSTER_VERSIONS_H

enum {
	PBFT_SINCE_PACKED = 1,		/* a request may carry several operations */

	PBFT_SINCE_SUMMED = 2,		/* the state digest has homomorphic hashes (state format 2) */

	PBFT_SINCE_UNANIMOUS = 3,	/* a version needs all voters, and has a database format */
	PBFT_SINCE_BUDGETS = 3,		/* each client key has a budget; stored results are bounded */
	PBFT_SINCE_ROLES = 3,
	PBFT_SINCE_RETENTION = 3,	/* the voters compact the history */
	PBFT_SINCE_LONG_KEYS = 3,
	PBFT_SINCE_LARGE_DELETIONS = 3,
	PBFT_SINCE_FAIR_EXPIRY = 3,	/* overdue leases are revoked by turns among their deadlines */
	PBFT_SINCE_FULL_STORE = 3,	/* STATUS reports a full store, and a compaction frees it */
	PBFT_SINCE_SHORT_REVISIONS = 3,	/* a restore gives revisions of 14 digits */

	PBFT_SINCE_EVENT_SEQUENCE = 4,	/* consecutive events share a page, and are purged by count */
	PBFT_SINCE_SLEEPING_CLOCK = 4,	/* the lease clock needs no ticks while no lease is due */
	PBFT_SINCE_DELETION_QUEUE = 4,	/* nobody waits for a large deletion; polls have a witness */
	PBFT_SINCE_LONG_LISTS = 4,	/* a transaction may have longer lists */
	PBFT_SINCE_RESTORE_JUMP = 4,	/* even a read after a restore has a new revision */
	PBFT_SINCE_PROPOSED_TIME = 4,	/* an agreed time that is ahead has no effect */
	PBFT_SINCE_NAMES = 4,		/* the cluster file has Retain and the clients' names */

	PBFT_SINCE_BULK = 5,		/* sparse results; many values, leases or watches at once */
	PBFT_SINCE_STEADY_TIME = 5,	/* the voters' floor applies to every earlier proposed time */

	PBFT_SINCE_SHARES = 6,		/* a role can have a share of the time */
	PBFT_SINCE_SWEEPS = 6,		/* redis removes all dead data, and answers INFO */

	PBFT_SINCE_TIME_GRAMMAR = 7,	/* the step "set" takes every form of a time */
	PBFT_SINCE_EXACT_REDIS = 7,	/* redis counts writes, and flushes at once */
	PBFT_SINCE_GRANTED_RIGHTS = 7,	/* where roles are in use, a new client needs an assignment */
	PBFT_SINCE_RESULT_AGE = 7,	/* a stored result is dropped after a while */
	PBFT_SINCE_LEDGER = 7,		/* rosters and owners; mvcc has authors and proofs */
	PBFT_SINCE_SELECTION = 7,	/* mvcc filters and sorts a range, and skips deleted keys */
};

/* The highest version that this release knows. The tests read it from this line. */
#define PBFT_CLUSTER_VERSION_MAX 7

/* The lowest version that a program executes. Only pbft-convert is compiled with 0. */
#ifndef PBFT_CLUSTER_VERSION_MIN
#define PBFT_CLUSTER_VERSION_MIN 6
#endif

/*
 * Does the rule PBFT_SINCE_@rule apply at @version? This is a constant for a rule that every
 * executable version has, so the compiler drops the behaviour that the rule has replaced.
 */
#define pbft_has_rule(version, rule)	pbft_has_rules_of(version, PBFT_SINCE_##rule)
#define pbft_has_rules_of(version, since) \
	((since) <= PBFT_CLUSTER_VERSION_MIN || (version) >= (since))

#endif /* PBFT_LIB_OPS_CLUSTER_VERSIONS_H */
