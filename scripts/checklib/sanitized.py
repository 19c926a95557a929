# SPDX-License-Identifier: GPL-2.0
"""Which unit and user tests run under a sanitizer (selftests/sanitizers)."""

# These tests never do. A test that skips only some of its checks reads $SANITIZER itself.
NEVER = {
    "unit-no-memory": "it replaces malloc(), as AddressSanitizer does",
    "unit-test-check": "it runs none of the programs",
    "unit-test-inih": "it runs none of the programs",
    "unit-test-tools": "it runs none of the programs",
    "user-core-files": "a sanitizer turns core files off, so the test could not fail",
    "user-costs": "it loads libpbft into Python, and a sanitizer changes no count",
    "user-headers-together": "it runs none of the programs",
    "user-torture-checkers": "it takes its programs from the ordinary build",
}

# Continuous integration runs these user tests under AddressSanitizer, beside the unit tests. None
# of them may call make, or take a program from the ordinary build that sanitize-address omits.
ADDRESS_IN_CI = {f"user-{name}" for name in """
    foreign-client put-logged silent-replicas tentative-default
    control-socket entry-point flush-fails metrics-page nodes-differ signals-limits
    etcd-bad-input etcd-etcdctl etcd-libraries etcd-software etcd-tls
    redis-bad-input redis-clients redis-pipeline redis-roles
    fault-models members-changes members-files roles
    host-names reply-source
    mvcc-commands mvcc-retention mvcc-snapshot service-c service-differ
    background-scrub catch-up damaged-database snapshot-header snapshots store-limit
    cluster-tables doctor-disaster failed-output find-files first-steps init-join json-output
    named-causes options saved-files tool-conventions
    archives founding signed-backups
    next-version""".split()}

# These run under ThreadSanitizer. Each is here for a thread, or for what interrupts one. The
# thread that commits checkpoints runs in all of them.
THREADS = {
    "user-slow-disk": "the journal's flush",
    "user-step-down": "the journal's flush and the checkpoint, when a loaded daemon stops",
    "user-catch-up": "a checkpoint beside a state transfer",
    "user-compact-database": "a checkpoint and the scrub, when the database is replaced",
    "user-members-slow-database": "a commit between two checkpoints",
    "user-background-scrub": "the scrub",
    "user-members-directory": "the TCP listener, when it serves certificates across epochs",
    "user-archives": "the TCP listener, when it signs",
    "user-open-clients": "the TCP listener, when it passes requests to the event loop",
    "user-host-names": "the resolver",
    "user-service-c": "the reader of a service's standard error",
}
