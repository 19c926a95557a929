# SPDX-License-Identifier: GPL-2.0
progs += open-flood open-byzantine open-request-table pbft-sim-open open-slow.so
open-flood-src = selftests/open/flood.c
open-byzantine-src = selftests/open/byzantine-relay.c
open-request-table-src = selftests/open/request-table.c

pbft-sim-open-src = $(core-src) $(sim-world) selftests/sim/open.c \
	$(filter-out %/wire.c %/encrypted.c,$(call c-files,userspace/lib/open))
pbft-sim-open-lib = $(sim-wrap)
selftests/sim/open-cflags := -Ikmod/core -fno-builtin-malloc

open-slow.so-src = selftests/open/slow.c
open-slow.so-lib = -shared
selftests/open/slow-cflags = -fPIC
