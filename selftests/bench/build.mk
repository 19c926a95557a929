# SPDX-License-Identifier: GPL-2.0
# bench-insn counts the instructions of the core's hot path, for `make bench-insn`.

bench := selftests/bench

progs += $(addprefix bench-,insn mac norep spin checkpoint fill)
bench-insn-src = $(bench)/insn.c $(bench)/insn-count.c
bench-mac-src = $(bench)/mac.c
bench-norep-src = $(bench)/norep.c $(bench)/result.c userspace/tools/bench/hist.c
bench-spin-src = $(bench)/spin.c $(bench)/result.c userspace/tools/bench/hist.c
bench-checkpoint-src = $(bench)/checkpoint.c
bench-fill-src = $(bench)/fill.c

# Measure how the cost of a put depends on the number of keys. ARGS holds options for keys.py.
.PHONY: bench-keys
bench-keys: $(addprefix $(B)/bin/,pbftctl pbftd pbft-bench bench-fill)
	B=$(B) $(bench)/keys.py $(ARGS)

# With UPDATE=1, this rewrites the reference instruction counts that are stored in the repository.
.PHONY: bench-insn
bench-insn: $(B)/bin/bench-insn
	B=$(B) CC="$(CC)" OPT="$(OPT)" $(bench)/insn.py $(if $(UPDATE),--update)

# Build pbft_floor.ko, which measures the bare cost of datagrams and MACs, next to pbft.ko.
.PHONY: bench-module
bench-module: modules
	@mkdir -p $(B)/kmod/$(KVER)/floor
	cp -asuf $(CURDIR)/$(bench)/floor/. $(B)/kmod/$(KVER)/floor/
	$(MAKE) -C $(KDIR) M=$(CURDIR)/$(B)/kmod/$(KVER)/floor $(KFLAGS) modules

# `make bench` prints the headline figures first, and then measures for about 40 minutes more.
# BENCH_QUICK=1 is a smoke test of that second part.
bench-progs := pbftctl pbftd pbft-kv pbft-bench bench-norep bench-spin bench-mac bench-insn

.PHONY: bench-targets
bench-targets:
	scripts/deps.sh build vm bench peers
	$(MAKE) -s -j$(shell nproc) $(addprefix $(B)/bin/,$(bench-progs) bench-fill) bench-module
	B=$(B) CC="$(CC)" OPT="$(OPT)" $(bench)/targets.sh

bench: $(if $(BENCH_QUICK),,bench-targets)

.PHONY: bench bench-journal bench-transfer bench-store bench-kernel bench-peers bench-crash \
	bench-encrypt
bench-peers: bench-crash
bench bench-journal bench-transfer bench-store bench-kernel bench-peers bench-crash bench-encrypt:
	scripts/deps.sh build vm bench $(if $(filter bench-peers bench-crash,$@),peers)
	$(MAKE) -s $(bench-progs:%=$(B)/bin/%)
	$(MAKE) -s bench-module
	B=$(B) CC="$(CC)" OPT="$(OPT)" $(bench)/run.py $(patsubst bench-%,--%,$(filter bench-%,$@))

# `make bench-profile` shows where a cluster under load spends its processor time, by program and
# function. guest.sh explains the names of clusters, such as k0.
CLUSTER ?= k0
CLIENTS ?= 256
DELAY ?= 1ms
WORK ?= 0/0
.PHONY: bench-profile
bench-profile:
	scripts/deps.sh build vm profile
	$(MAKE) -s -j$(shell nproc) userspace bench-module
	B=$(B) $(bench)/run.py --profile $(CLUSTER) $(CLIENTS) $(DELAY) $(WORK)

.PHONY: bench-snapshot
bench-snapshot: $(addprefix $(B)/bin/,pbftctl pbftd pbft-kv pbft-bench bench-fill)
	PBFT_BIN=$(B)/bin $(bench)/snapshot.py
	PBFT_BIN=$(B)/bin $(bench)/snapshot-load.sh
