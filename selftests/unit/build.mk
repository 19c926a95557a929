# SPDX-License-Identifier: GPL-2.0

progs += unit-crypto unit-kv unit-client

unit-crypto-src = selftests/unit/test-crypto.c $(libpbft-client-src)
unit-crypto-lib = $(libpbft-client-lib)

unit-kv-src = selftests/unit/test-kv.c userspace/lib/ops/kv.c

unit-client-src = selftests/unit/test-client.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-lib = $(libpbft-client-lib)

progs += unit-spin
unit-spin-src = selftests/unit/test-spin.c userspace/lib/util/spin.c

progs += unit-why
unit-why-src = selftests/unit/test-why.c $(libpbft-client-src)
unit-why-lib = $(libpbft-client-lib)

progs += unit-text
unit-text-src = selftests/unit/test-text.c $(libpbft-client-src)
unit-text-lib = $(libpbft-client-lib)

progs += unit-client-close
unit-client-close-src = selftests/unit/test-client-close.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-close-lib = $(libpbft-client-lib)

# With the library, as programs elsewhere are.
progs += unit-library
unit-library-src = selftests/unit/test-library.c
unit-library-lib = $(libpbft-client-lib)
$(B)/bin/unit-library: $(B)/lib/libpbft.a

progs += unit-client-past
unit-client-past-src = selftests/unit/test-client-past.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-past-lib = $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-client-first
unit-client-first-src = selftests/unit/test-client-first.c selftests/unit/fake-cluster.c \
	userspace/lib/cli/output.c $(libpbft-client-src)
unit-client-first-lib = $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-client-read
unit-client-read-src = selftests/unit/test-client-read.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-read-lib = $(libpbft-client-lib)

progs += unit-client-logged
unit-client-logged-src = selftests/unit/test-client-logged.c selftests/unit/fake-cluster.c \
	$(libpbft-client-src)
unit-client-logged-lib = $(libpbft-client-lib)

progs += unit-kvstore unit-xfer

unit-kvstore-src = selftests/unit/test-kvstore.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-kvstore-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-store-try
unit-store-try-src = selftests/unit/test-store-try.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-store-try-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-app
unit-app-src = selftests/unit/test-app.c selftests/unit/kvstore.c userspace/pbftd/app/app.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-app-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-cache
unit-cache-src = selftests/unit/test-cache.c selftests/unit/kvstore.c userspace/pbftd/app/app.c kmod/shared/read_cache.c \
	selftests/redis/execute.c $(pbftd-store-src) $(libpbft-client-src)
unit-cache-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-service
unit-service-src = selftests/unit/test-service.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-service-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-service-limits
unit-service-limits-src = selftests/unit/test-service-limits.c userspace/services/exec/seccomp.c
unit-service-limits-lib = -lseccomp

progs += unit-service-differ
unit-service-differ-src = selftests/unit/test-service-differ.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-service-differ-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-service-trace
unit-service-trace-src = selftests/unit/test-service-trace.c $(pbftd-store-src) $(libpbft-client-src)
unit-service-trace-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-copies
unit-copies-src = selftests/unit/test-copies.c selftests/unit/copies.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-copies-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=mdb_txn_commit

unit-xfer-src = selftests/unit/test-xfer.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-xfer-large
unit-xfer-large-src = selftests/unit/test-xfer-large.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c $(pbftd-store-src) $(libpbft-client-src)
unit-xfer-large-lib = $(pbftd-store-lib) $(libpbft-client-lib) \
	-Wl,--wrap=clock_gettime,--wrap=mdb_txn_commit

progs += unit-xfer-peers
unit-xfer-peers-src = selftests/unit/test-xfer-peers.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-peers-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-precheck
unit-precheck-src = selftests/unit/test-precheck.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-precheck-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=getppid

progs += unit-room unit-limit
unit-limit-src = selftests/unit/test-limit.c selftests/unit/kvstore.c $(pbftd-store-src) \
	$(addprefix userspace/pbftd/app/,backend.c limit_voter.c) $(libpbft-src)
unit-limit-lib = $(pbftd-store-lib) $(libpbft-lib)
unit-room-src = selftests/unit/test-room.c selftests/unit/kvstore.c $(pbftd-store-src) \
	$(libpbft-client-src)
unit-room-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-xfer-damage
unit-xfer-damage-src = selftests/unit/test-xfer-damage.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-damage-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-xfer-serve
unit-xfer-serve-src = selftests/unit/test-xfer-serve.c selftests/unit/xfer-net.c \
	selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-xfer-serve-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

progs += unit-recovery
unit-recovery-src = selftests/unit/test-recovery.c selftests/unit/kvstore.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-recovery-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-cluster
unit-cluster-src = selftests/unit/test-cluster.c $(libpbft-client-src)
unit-cluster-lib = $(libpbft-client-lib)

progs += unit-replica

unit-replica-src = selftests/unit/test-replica.c selftests/unit/replicas.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-replica-lib = $(replica-lib) $(libpbft-client-lib)

progs += unit-transport

unit-transport-src = selftests/unit/test-transport.c selftests/unit/replicas.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-transport-lib = $(replica-lib) $(libpbft-client-lib) -Wl,--wrap=setsockopt,--wrap=sendmmsg,--wrap=clock_gettime

progs += unit-durable

unit-durable-src = selftests/unit/test-durable.c selftests/unit/replicas.c \
	$(sort $(replica-src) $(libpbft-client-src))
unit-durable-lib = $(replica-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime

# Runs build/bin/pbftd, or the one named as its argument.
progs += unit-pbftd

unit-pbftd-src = selftests/unit/test-pbftd.c selftests/unit/replicas.c \
	$(libpbft-client-src)
unit-pbftd-lib = -ljson-c $(libpbft-client-lib)

progs += unit-train

unit-train-src = selftests/unit/test-train.c userspace/pbftd/backend/gso.c

progs += unit-rebind

unit-rebind-src = selftests/unit/test-rebind.c \
	$(filter-out userspace/pbftd/backend/kernel.c,$(pbftd-src))
unit-rebind-lib = $(pbftd-lib) -Wl,--wrap=main

progs += unit-ctl

unit-ctl-src = selftests/unit/test-ctl.c \
	$(filter-out $(filter-out %/control_socket.c,$(call lib-src,netlink)),$(pbftctl-src))
unit-ctl-lib = $(pbftctl-lib) -Wl,--wrap=main

progs += unit-nl
unit-nl-src = selftests/unit/test-nl.c $(libpbft-src)
unit-nl-lib = $(libpbft-lib) -Wl,--wrap=pbft_nl_transact
selftests/unit/test-nl-cflags := $(libnl-cflags)

progs += unit-wire unit-frag unit-decide
unit-wire-src = selftests/unit/test-wire.c userspace/lib/crypto/hash.c $(libpbft-core-src)
unit-wire-lib = -lcrypto
unit-frag-src = selftests/unit/test-frag.c userspace/lib/crypto/hash.c $(libpbft-core-src)
unit-frag-lib = -lcrypto
unit-decide-src = selftests/unit/test-decide.c userspace/lib/crypto/hash.c \
	kmod/core/base/newview_decide.c $(libpbft-core-src)
unit-decide-lib = -lcrypto

# For who links alloc.c.
unit-alloc-wrap := -Wl,--wrap=malloc,--wrap=calloc

progs += unit-journal unit-journal-io unit-journal-room unit-journal-use
unit-journal-src = selftests/unit/test-journal.c selftests/unit/journals.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-journal-lib = -lcrypto $(unit-alloc-wrap)
unit-journal-io-src = selftests/unit/test-journal-io.c selftests/unit/journals.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-journal-io-lib = -lcrypto $(unit-alloc-wrap)
unit-journal-room-src = selftests/unit/test-journal-room.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-journal-room-lib = -lcrypto $(unit-alloc-wrap)
unit-journal-use-src = selftests/unit/test-journal-use.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-journal-use-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-voters
unit-voters-src = selftests/unit/test-voters.c kmod/core/base/config.c kmod/core/base/quorum.c

progs += unit-epoch
unit-epoch-src = selftests/unit/test-epoch.c selftests/unit/journals.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-epoch-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-watch
unit-watch-src = selftests/unit/test-watch.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-watch-lib = -lcrypto $(unit-alloc-wrap)

# All that test the core alone: for mutants and coverage, which ask for them by name.
.PHONY: core-units
core-units:
	@echo unit-wire unit-frag unit-decide unit-core unit-core-views unit-core-memory \
		unit-gate unit-guard unit-words unit-answers unit-settings unit-read unit-tentative unit-restore unit-witness unit-timers unit-early \
		unit-burst unit-logged unit-journal unit-journal-io unit-journal-room unit-journal-use \
		unit-watch unit-epoch unit-voters unit-agreed-time unit-torn-copy

progs += unit-core unit-core-views unit-core-memory unit-gate unit-guard unit-words unit-answers unit-settings unit-read \
	unit-tentative unit-restore unit-witness unit-timers unit-early
unit-core-src = selftests/unit/test-core.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-core-lib = -lcrypto $(unit-alloc-wrap)
unit-core-views-src = selftests/unit/test-core-views.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-core-views-lib = -lcrypto $(unit-alloc-wrap)
unit-core-memory-src = selftests/unit/test-core-memory.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-core-memory-lib = -lcrypto $(unit-alloc-wrap)
unit-guard-src = selftests/unit/test-guard.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-guard-lib = -lcrypto $(unit-alloc-wrap)
unit-words-src = selftests/unit/test-words.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-words-lib = -lcrypto $(unit-alloc-wrap)
unit-answers-src = selftests/unit/test-answers.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-answers-lib = -lcrypto $(unit-alloc-wrap)
unit-settings-src = selftests/unit/test-settings.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-settings-lib = -lcrypto $(unit-alloc-wrap)
unit-read-src = selftests/unit/test-read.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-read-lib = -lcrypto $(unit-alloc-wrap)
progs += unit-burst
unit-burst-src = selftests/unit/test-burst.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-burst-lib = -lcrypto $(unit-alloc-wrap)
progs += unit-logged
unit-logged-src = selftests/unit/test-logged.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-logged-lib = -lcrypto $(unit-alloc-wrap)
unit-tentative-src = selftests/unit/test-tentative.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-tentative-lib = -lcrypto $(unit-alloc-wrap)
unit-gate-src = selftests/unit/test-gate.c selftests/unit/core-peers.c \
	selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-gate-lib = -lcrypto $(unit-alloc-wrap)
unit-restore-src = selftests/unit/test-restore.c selftests/unit/tapes.c \
	selftests/unit/core-peers.c selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-restore-lib = -lcrypto $(unit-alloc-wrap)
unit-witness-src = selftests/unit/test-witness.c selftests/unit/tapes.c \
	selftests/unit/core-peers.c selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-witness-lib = -lcrypto $(unit-alloc-wrap)
unit-timers-src = selftests/unit/test-timers.c selftests/unit/tapes.c \
	selftests/unit/core-peers.c selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-timers-lib = -lcrypto $(unit-alloc-wrap)
unit-early-src = selftests/unit/test-early.c selftests/unit/tapes.c \
	selftests/unit/core-peers.c selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-early-lib = -lcrypto $(unit-alloc-wrap)

progs += unit-agreed-time unit-torn-copy
unit-agreed-time-src = selftests/unit/test-agreed-time.c \
	selftests/unit/core-peers.c selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-agreed-time-lib = -lcrypto $(unit-alloc-wrap)
unit-torn-copy-src = selftests/unit/test-torn-copy.c selftests/unit/tapes.c \
	selftests/unit/core-peers.c selftests/unit/alloc.c userspace/lib/crypto/hash.c $(core-src)
unit-torn-copy-lib = -lcrypto $(unit-alloc-wrap)
