# SPDX-License-Identifier: GPL-2.0
progs += unit-open open-flood pbft-sim-open

unit-open-src = selftests/open/test-open.c selftests/unit/kvstore.c userspace/pbftd/open/frontend.c \
	$(pbftd-store-src) $(libpbft-client-src)
unit-open-lib = $(pbftd-store-lib) $(libpbft-client-lib)

open-flood-src = selftests/open/flood.c $(libpbft-client-src)
open-flood-lib = $(libpbft-client-lib) -lpthread

pbft-sim-open-src = $(core-src) $(sim-world) selftests/sim/open.c $(filter-out %/wire.c,$(call lib-src,open))
pbft-sim-open-lib = $(sim-wrap)
selftests/sim/open-cflags := -Ikmod/core -fno-builtin-malloc

progs += open-slow.so
open-slow.so-src = selftests/open/slow.c
open-slow.so-lib = -shared
selftests/open/slow-cflags = -fPIC

progs += unit-open-allowance
unit-open-allowance-src = selftests/open/test-allowance.c $(libpbft-client-src)
unit-open-allowance-lib = $(libpbft-client-lib)

progs += open-liar
open-liar-src = selftests/open/liar.c $(libpbft-client-src)
open-liar-lib = $(libpbft-client-lib)

progs += open-book
open-book-src = selftests/open/book.c $(pbftd-store-src) $(libpbft-client-src)
open-book-lib = $(pbftd-store-lib) $(libpbft-client-lib)
