# SPDX-License-Identifier: GPL-2.0
progs += unit-open open-flood pbft-sim-open

unit-open-src = selftests/open/test-open.c selftests/unit/kvstore.c userspace/pbftd/open/frontend.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-open-lib = $(pbftd-store-lib) $(libpbft-client-lib)

open-flood-src = selftests/open/flood.c $(libpbft-client-src)
open-flood-lib = $(libpbft-client-lib) -lpthread

pbft-sim-open-src = $(core-src) $(sim-world) selftests/sim/open.c \
	$(filter-out %/wire.c %/encrypted.c,$(call lib-src,open))
pbft-sim-open-lib = $(sim-wrap)
selftests/sim/open-cflags := -Ikmod/core -fno-builtin-malloc

progs += open-slow.so
open-slow.so-src = selftests/open/slow.c
open-slow.so-lib = -shared
selftests/open/slow-cflags = -fPIC

progs += unit-open-relay-quota
unit-open-relay-quota-src = selftests/open/test-relay-quota.c $(libpbft-client-src)
unit-open-relay-quota-lib = $(libpbft-client-lib)

progs += open-byzantine
open-byzantine-src = selftests/open/byzantine-relay.c $(libpbft-client-src)
open-byzantine-lib = $(libpbft-client-lib)

progs += open-request-table
open-request-table-src = selftests/open/request-table.c $(pbftd-store-src) $(libpbft-client-src)
open-request-table-lib = $(pbftd-store-lib) $(libpbft-client-lib)
