# SPDX-License-Identifier: GPL-2.0
# The simulator, which runs the protocol core on a virtual network. The sources in sim-world are
# also linked into pbft-scenario.

sim-world := $(addprefix selftests/sim/,event.c modes.c plan.c run.c trace.c) \
	$(sort $(wildcard selftests/sim/*/*.c))
sim-own := $(addprefix selftests/sim/,main.c shrink.c)
$(foreach f,$(sim-world) $(sim-own),$(eval $(f:.c=)-cflags := -Ikmod/core))
sim-world += kmod/shared/read_cache.c kmod/shared/siphash.c
# malloc() and its relatives go through host/alloc.c, which counts bytes and injects failures.
sim-wrap := -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free

progs += pbft-sim
pbft-sim-src := $(core-src) $(sim-world) $(sim-own)
pbft-sim-lib := $(sim-wrap)

progs += pbft-sim-drag pbft-sim-keys pbft-sim-disks pbft-sim-excuses
sim-drag := selftests/sim/drag-load.c selftests/sim/drag-run.c
pbft-sim-drag-src := $(core-src) $(sim-world) $(sim-drag) selftests/sim/drag.c
pbft-sim-drag-lib := $(sim-wrap)
pbft-sim-keys-src := $(core-src) $(sim-world) $(sim-drag) selftests/sim/keys.c
pbft-sim-keys-lib := $(sim-wrap)
pbft-sim-disks-src := $(core-src) $(sim-world) $(sim-drag) selftests/sim/disks.c
pbft-sim-disks-lib := $(sim-wrap)
pbft-sim-excuses-src := $(core-src) $(sim-world) $(sim-drag) selftests/sim/excuses.c
pbft-sim-excuses-lib := $(sim-wrap)
$(foreach f,drag drag-load drag-run keys disks excuses,$(eval selftests/sim/$(f)-cflags := -Ikmod/core))

# The same simulator for long runs, built by gcc with whole-program, native and profile-guided
# optimization.
sim-fast = $(MAKE) B=$(B)/fast OPT="-O2 -w -march=native -flto=auto -fprofile-$(1)" $(B)/fast/bin/pbft-sim

$(B)/bin/pbft-sim-fast: $(B)/bin/pbft-sim
	rm -rf $(B)/fast
	+$(call sim-fast,generate)
	$(B)/fast/bin/pbft-sim --seeds 60 --jobs 1 >$(B)/fast/training.log
	find $(B)/fast -name '*.o' -delete
	+$(call sim-fast,use)
	cp $(B)/fast/bin/pbft-sim $@
