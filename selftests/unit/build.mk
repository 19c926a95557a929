# SPDX-License-Identifier: GPL-2.0

progs += unit-crypto unit-kv unit-client

unit-crypto-src = selftests/unit/lib/test-crypto.c $(libpbft-client-src)
unit-crypto-lib = $(libpbft-client-lib)

unit-kv-src = selftests/unit/lib/test-kv.c userspace/lib/ops/kv.c

unit-client-src = selftests/unit/client/test-client.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-lib = $(libpbft-client-lib)

progs += unit-link
unit-link-src = selftests/unit/lib/test-link.c $(libpbft-client-src)
unit-link-lib = $(libpbft-client-lib) -Wl,--wrap=pbft_aead_set_key

progs += unit-interval-tree
unit-interval-tree-src = selftests/unit/daemon/test-interval-tree.c userspace/apply/interval_tree.c

progs += unit-spin
unit-spin-src = selftests/unit/lib/test-spin.c userspace/lib/util/spin.c

progs += unit-diagnose
unit-diagnose-src = selftests/unit/lib/test-diagnose.c $(libpbft-client-src)
unit-diagnose-lib = $(libpbft-client-lib)

progs += unit-text
unit-text-src = selftests/unit/lib/test-text.c $(libpbft-client-src)
unit-text-lib = $(libpbft-client-lib)

progs += unit-client-close
unit-client-close-src = selftests/unit/client/test-client-close.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-close-lib = $(libpbft-client-lib)

# unit-library is linked against libpbft.a, like an external program.
progs += unit-library
unit-library-src = selftests/unit/client/test-library.c
unit-library-lib = $(libpbft-client-lib)
$(B)/bin/unit-library: $(B)/lib/libpbft.a

progs += unit-client-stale
unit-client-stale-src = selftests/unit/client/test-client-stale.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-stale-lib = $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-client-first
unit-client-first-src = selftests/unit/client/test-client-first.c selftests/unit/fake-cluster.c \
	selftests/unit/fake-clock.c userspace/lib/cli/output.c $(libpbft-client-src)
unit-client-first-lib = $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-client-loss
unit-client-loss-src = selftests/unit/client/test-client-loss.c selftests/unit/fake-cluster.c \
	selftests/unit/fake-clock.c $(libpbft-client-src)
unit-client-loss-lib = $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-client-read
unit-client-read-src = selftests/unit/client/test-client-read.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-read-lib = $(libpbft-client-lib)

progs += unit-client-logged
unit-client-logged-src = selftests/unit/client/test-client-logged.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-logged-lib = $(libpbft-client-lib)

progs += unit-kvstore unit-xfer

unit-kvstore-src = selftests/unit/store/test-kvstore.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-kvstore-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-savepoint
unit-savepoint-src = selftests/unit/store/test-savepoint.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-savepoint-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-summed
unit-summed-src = selftests/unit/store/test-summed.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c $(pbftd-store-src) $(libpbft-client-src)
unit-summed-lib = $(pbftd-store-lib) $(libpbft-client-lib) \
	-Wl,--wrap=clock_gettime,--wrap=pbft_lthash_update

progs += unit-write-cache
unit-write-cache-src = selftests/unit/store/test-write-cache.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-write-cache-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-app
unit-app-src = selftests/unit/daemon/test-app.c selftests/unit/kvstore.c $(pbftd-app-src) \
	$(pbftd-store-src) $(libpbft-client-src)
unit-app-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-cache
unit-cache-src = selftests/unit/daemon/test-cache.c selftests/unit/kvstore.c $(pbftd-app-src) kmod/shared/read_cache.c \
	selftests/redis/execute.c $(pbftd-store-src) $(sort $(core-src) $(libpbft-client-src))
unit-cache-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-service
unit-service-src = selftests/unit/services/test-service.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-service-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-service-limits
unit-service-limits-src = selftests/unit/services/test-service-limits.c userspace/services/exec/seccomp.c
unit-service-limits-lib = -lseccomp

progs += unit-service-differ
unit-service-differ-src = selftests/unit/services/test-service-differ.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-service-differ-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-service-trace
unit-service-trace-src = selftests/unit/services/test-service-trace.c $(pbftd-store-src) $(libpbft-client-src)
unit-service-trace-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-snapshots
unit-snapshots-src = selftests/unit/store/test-snapshots.c selftests/unit/snapshots.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-snapshots-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=mdb_txn_commit

unit-xfer-src = selftests/unit/daemon/test-xfer.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-xfer-large
unit-xfer-large-src = selftests/unit/daemon/test-xfer-large.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c $(pbftd-store-src) $(libpbft-client-src)
unit-xfer-large-lib = $(pbftd-store-lib) $(libpbft-client-lib) \
	-Wl,--wrap=clock_gettime,--wrap=mdb_txn_commit

progs += unit-xfer-peers
unit-xfer-peers-src = selftests/unit/daemon/test-xfer-peers.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-peers-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-precheck
unit-precheck-src = selftests/unit/store/test-precheck.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-precheck-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=getppid

progs += unit-quota unit-limit
unit-limit-src = selftests/unit/daemon/test-limit.c selftests/unit/kvstore.c $(pbftd-store-src) \
	$(addprefix userspace/pbftd/app/,backend.c upgrade.c limit_voter.c ticker.c ticker_file.c) $(libpbft-src)
unit-limit-lib = $(pbftd-store-lib) $(libpbft-lib)
unit-quota-src = selftests/unit/store/test-quota.c selftests/unit/kvstore.c $(pbftd-store-src) \
	$(libpbft-client-src)
unit-quota-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-packed
unit-packed-src = selftests/unit/daemon/test-packed.c selftests/unit/kvstore.c $(pbftd-store-src) \
	$(libpbft-client-src)
unit-packed-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-xfer-damage
unit-xfer-damage-src = selftests/unit/daemon/test-xfer-damage.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-damage-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-xfer-serve
unit-xfer-serve-src = selftests/unit/daemon/test-xfer-serve.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-serve-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-recovery
unit-recovery-src = selftests/unit/daemon/test-recovery.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-recovery-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-cluster
unit-cluster-src = selftests/unit/lib/test-cluster.c $(libpbft-client-src)
unit-cluster-lib = $(libpbft-client-lib)

progs += unit-replica

unit-replica-src = selftests/unit/replica/test-replica.c selftests/unit/replicas.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-replica-lib = $(replica-lib) $(libpbft-client-lib) -Wl,--wrap=pbft_request_digest

progs += unit-crypto-memory
unit-crypto-memory-src = selftests/unit/replica/test-crypto-memory.c selftests/unit/replicas.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-crypto-memory-lib = $(replica-lib) $(libpbft-client-lib)

progs += unit-readiness
unit-readiness-src = selftests/unit/daemon/test-readiness.c selftests/unit/replicas.c \
	userspace/pbftd/membership/readiness.c $(libpbft-client-src)
unit-readiness-lib = $(libpbft-client-lib) \
	-Wl,--wrap=clock_gettime,--wrap=pbft_cert_fetch_from,--wrap=pbft_cert_fetch_next

progs += unit-transport

unit-transport-src = selftests/unit/replica/test-transport.c selftests/unit/replicas.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-transport-lib = $(replica-lib) $(libpbft-client-lib) -Wl,--wrap=setsockopt,--wrap=sendmmsg,--wrap=clock_gettime

progs += unit-durable

unit-durable-src = selftests/unit/replica/test-durable.c selftests/unit/replicas.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-durable-lib = $(replica-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-journal-file

unit-journal-file-src = selftests/unit/journal/test-journal-file.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-journal-file-lib = $(replica-lib) $(libpbft-client-lib)

# unit-pbftd tests the program build/bin/pbftd, or the one that its argument names.
progs += unit-pbftd

unit-pbftd-src = selftests/unit/daemon/test-pbftd.c selftests/unit/replicas.c \
	$(libpbft-client-src)
unit-pbftd-lib = -ljson-c $(libpbft-client-lib)

progs += unit-gso

unit-gso-src = selftests/unit/daemon/test-gso.c userspace/pbftd/backend/gso.c

progs += unit-rebind

unit-rebind-src = selftests/unit/daemon/test-rebind.c \
	$(filter-out userspace/pbftd/backend/kernel.c,$(pbftd-src))
unit-rebind-lib = $(pbftd-lib) -Wl,--wrap=main

progs += unit-ctl

unit-ctl-src = selftests/unit/tools/test-ctl.c \
	$(filter-out $(filter-out %/control_socket.c,$(call lib-src,netlink)),$(pbftctl-src))
unit-ctl-lib = $(pbftctl-lib) -Wl,--wrap=main

progs += unit-nl
unit-nl-src = selftests/unit/lib/test-nl.c $(libpbft-src)
unit-nl-lib = $(libpbft-lib) -Wl,--wrap=pbft_nl_transact
selftests/unit/lib/test-nl-cflags := $(libnl-cflags)

progs += unit-wire unit-frag unit-decide
unit-wire-src = selftests/unit/base/test-wire.c userspace/lib/crypto/hash.c $(libpbft-core-src)
unit-wire-lib = -lcrypto
unit-frag-src = selftests/unit/base/test-frag.c userspace/lib/crypto/hash.c $(libpbft-core-src)
unit-frag-lib = -lcrypto
unit-decide-src = selftests/unit/core/test-decide.c userspace/lib/crypto/hash.c \
	kmod/core/base/newview_decide.c $(libpbft-core-src)
unit-decide-lib = -lcrypto

# Linker flags that send malloc() and calloc() through alloc.c, for the programs that link it.
unit-alloc-wrap := -Wl,--wrap=malloc,--wrap=calloc
# The sources of a test that runs the protocol core against scripted peers.
core-test-src = selftests/unit/core-peers.c selftests/unit/alloc.c userspace/lib/crypto/hash.c \
	$(core-src)

progs += unit-journal unit-journal-io unit-journal-capacity unit-journal-use
unit-journal-src = selftests/unit/journal/test-journal.c selftests/unit/journals.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-journal-lib = -lcrypto $(unit-alloc-wrap)
unit-journal-io-src = selftests/unit/journal/test-journal-io.c selftests/unit/journals.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-journal-io-lib = -lcrypto $(unit-alloc-wrap)
unit-journal-capacity-src = selftests/unit/journal/test-journal-capacity.c $(core-test-src)
unit-journal-capacity-lib = -lcrypto $(unit-alloc-wrap)
unit-journal-use-src = selftests/unit/journal/test-journal-use.c $(core-test-src)
unit-journal-use-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-journal-brief
unit-journal-brief-src = selftests/unit/journal/test-journal-brief.c selftests/unit/journals.c \
	userspace/lib/crypto/hash.c $(core-src)
unit-journal-brief-lib = -lcrypto -Wl,--wrap=pbft_hash

progs += unit-quorum
unit-quorum-src = selftests/unit/base/test-quorum.c kmod/core/base/config.c kmod/core/base/quorum.c

progs += unit-epoch
unit-epoch-src = selftests/unit/core/test-epoch.c selftests/unit/journals.c $(core-test-src)
unit-epoch-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-monitor
unit-monitor-src = selftests/unit/core/test-monitor.c $(core-test-src)
unit-monitor-lib = -lcrypto $(unit-alloc-wrap)

# Print the unit tests that exercise only the protocol core, for the mutant and coverage runners.
.PHONY: core-units
core-units:
	@echo unit-wire unit-frag unit-decide unit-core unit-core-views unit-core-memory \
		unit-core-app unit-core-batches \
		unit-output-commit unit-client-auth unit-vote-expiry unit-ratelimit unit-settings unit-read unit-tentative unit-restore unit-rollback-check unit-timers unit-early \
		unit-burst unit-logged unit-journal unit-journal-io unit-journal-capacity unit-journal-use \
		unit-journal-brief unit-subclients unit-packed-count \
		unit-monitor unit-epoch unit-quorum unit-agreed-time unit-torn-compaction

progs += unit-core unit-core-views unit-core-memory unit-output-commit unit-client-auth unit-vote-expiry unit-ratelimit unit-settings unit-read \
	unit-tentative unit-restore unit-rollback-check unit-timers unit-early unit-core-app unit-core-batches
unit-core-src = selftests/unit/core/test-core.c $(core-test-src)
unit-core-lib = -lcrypto $(unit-alloc-wrap)
unit-core-app-src = selftests/unit/core/test-core-app.c $(core-test-src)
unit-core-app-lib = -lcrypto $(unit-alloc-wrap)
unit-core-batches-src = selftests/unit/core/test-core-batches.c $(core-test-src)
unit-core-batches-lib = -lcrypto $(unit-alloc-wrap)
unit-core-views-src = selftests/unit/core/test-core-views.c $(core-test-src)
unit-core-views-lib = -lcrypto $(unit-alloc-wrap)
unit-core-memory-src = selftests/unit/core/test-core-memory.c $(core-test-src)
unit-core-memory-lib = -lcrypto $(unit-alloc-wrap)
unit-client-auth-src = selftests/unit/core/test-client-auth.c $(core-test-src)
unit-client-auth-lib = -lcrypto $(unit-alloc-wrap)
unit-vote-expiry-src = selftests/unit/core/test-vote-expiry.c $(core-test-src)
unit-vote-expiry-lib = -lcrypto $(unit-alloc-wrap)
unit-ratelimit-src = selftests/unit/core/test-ratelimit.c $(core-test-src)
unit-ratelimit-lib = -lcrypto $(unit-alloc-wrap)
unit-settings-src = selftests/unit/core/test-settings.c $(core-test-src)
unit-settings-lib = -lcrypto $(unit-alloc-wrap)
unit-read-src = selftests/unit/core/test-read.c $(core-test-src)
unit-read-lib = -lcrypto $(unit-alloc-wrap)
progs += unit-burst
unit-burst-src = selftests/unit/core/test-burst.c $(core-test-src)
unit-burst-lib = -lcrypto $(unit-alloc-wrap)
progs += unit-logged
unit-logged-src = selftests/unit/core/test-logged.c $(core-test-src)
unit-logged-lib = -lcrypto $(unit-alloc-wrap)
unit-tentative-src = selftests/unit/core/test-tentative.c $(core-test-src)
unit-tentative-lib = -lcrypto $(unit-alloc-wrap)
unit-output-commit-src = selftests/unit/core/test-output-commit.c $(core-test-src)
unit-output-commit-lib = -lcrypto $(unit-alloc-wrap)
unit-restore-src = selftests/unit/core/test-restore.c selftests/unit/tapes.c $(core-test-src)
unit-restore-lib = -lcrypto $(unit-alloc-wrap)
unit-rollback-check-src = selftests/unit/core/test-rollback-check.c selftests/unit/tapes.c $(core-test-src)
unit-rollback-check-lib = -lcrypto $(unit-alloc-wrap)
unit-timers-src = selftests/unit/core/test-timers.c selftests/unit/tapes.c $(core-test-src)
unit-timers-lib = -lcrypto $(unit-alloc-wrap)
unit-early-src = selftests/unit/core/test-early.c selftests/unit/tapes.c $(core-test-src)
unit-early-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-agreed-time unit-torn-compaction
unit-agreed-time-src = selftests/unit/core/test-agreed-time.c $(core-test-src)
unit-agreed-time-lib = -lcrypto $(unit-alloc-wrap)
unit-torn-compaction-src = selftests/unit/journal/test-torn-compaction.c selftests/unit/tapes.c $(core-test-src)
unit-torn-compaction-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-packed-count
unit-packed-count-src = selftests/unit/core/test-packed-count.c $(core-test-src)
unit-packed-count-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-subclients
unit-subclients-src = selftests/unit/core/test-subclients.c $(core-test-src)
unit-subclients-lib = -lcrypto $(unit-alloc-wrap)
