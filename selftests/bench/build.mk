# SPDX-License-Identifier: GPL-2.0
# bench-insn counts the instructions of the hot paths of the core and of libpbft, for `make bench-insn`.

bench := selftests/bench

progs += $(addprefix bench-,insn insn-client checkpoint)
bench-insn-src = $(bench)/insn.c $(bench)/insn-count.c
bench-insn-client-src = $(bench)/insn-client.c
bench-checkpoint-src = $(bench)/checkpoint.c
progs += wan-link
wan-link-src = $(bench)/wan-link.c

# The benchmarks compare with etcd 3.5, or with the program that ETCD names.
with-rival = ETCD=$(if $(findstring /,$(ETCD)),$(abspath $(ETCD)),$(or $(ETCD),$(abspath $(B))/etcd-3.5/etcd))
.PHONY: bench-rival
## bench-rival: fetch the etcd that the benchmarks compare with, unless ETCD names one
bench-rival:
	$(if $(ETCD),,B=$(B) scripts/fetch-etcd)

.PHONY: bench-distance
## bench-distance: compare lists and watches with etcd's over a long link; ARGS goes to distance.py
bench-distance: bench-rival
	scripts/deps.sh build etcd peers
	$(MAKE) -s -j$(shell nproc) $(addprefix $(B)/bin/,pbftctl pbftd pbft-etcd wan-link)
	$(with-rival) B=$(B) $(bench)/distance.py $(ARGS)

.PHONY: bench-keys
## bench-keys: measure a put with a thousand to four million keys; ARGS goes to keys.py
bench-keys: $(addprefix $(B)/bin/,pbftctl pbftd pbft-bench)
	B=$(B) $(bench)/keys.py $(ARGS)

.PHONY: bench-faults
## bench-faults: measure what a faulty replica or client costs (6 minutes); ARGS goes to faults.py
bench-faults: bench-rival
	scripts/deps.sh torture peers
	$(MAKE) -s -j$(shell nproc) $(addprefix $(B)/bin/,pbftctl pbftd pbft-bench pbft-etcd \
		pbft-sim-drag pbft-sim-keys faulty-client faulty-backup torture-inject.so)
	$(with-rival) B=$(B) $(bench)/faults.py $(ARGS)

.PHONY: bench-insn
## bench-insn: compare the instruction counts with insn.txt; UPDATE=1 rewrites that
bench-insn: $(B)/bin/bench-insn $(B)/bin/bench-insn-client
	B=$(B) CC="$(CC)" OPT="$(OPT)" $(bench)/insn.py $(if $(UPDATE),--update)

.PHONY: bench-module
## bench-module: build the module that the benchmarks measure with
bench-module: modules
	@mkdir -p $(B)/kmod/$(KVER)/floor
	cp -asuf $(CURDIR)/$(bench)/floor/. $(B)/kmod/$(KVER)/floor/
	$(MAKE) -C $(KDIR) M=$(CURDIR)/$(B)/kmod/$(KVER)/floor $(KFLAGS) modules

bench-progs := pbftctl pbftd pbft-kv pbft-bench

.PHONY: bench-machines
## bench-machines: count each machine's instructions in the cluster of init; ARGS goes to machines.py
bench-machines:
	scripts/deps.sh build vm bench
	$(MAKE) -s -j$(shell nproc) $(addprefix $(B)/bin/,$(bench-progs)) bench-module
	B=$(B) $(bench)/machines.py $(ARGS)
	$(if $(ARGS),,$(bench)/chart.py $(B)/bench/machines.md $(B)/bench/machines.svg)

.PHONY: bench-targets
## bench-targets: measure the manual's figures (30 minutes); PARTS names some of targets.py
bench-targets: bench-rival
	scripts/deps.sh build bench peers etcd
	$(MAKE) -s -j$(shell nproc) $(addprefix $(B)/bin/,pbftctl pbftd pbft-bench pbft-etcd wan-link)
	$(with-rival) B=$(B) $(if $(PARTS),$(bench)/targets.py $(PARTS),$(bench)/targets.sh)

.PHONY: bench-peers bench-crash bench-encrypt
bench-peers: bench-crash
## bench-peers: compare the store with etcd and the systems in BENCH_PEERS
## bench-crash: compare FaultModel = crash with etcd
## bench-encrypt: measure the cost of encryption (five minutes)
bench-peers bench-crash bench-encrypt:
	scripts/deps.sh build vm bench $(if $(filter bench-peers bench-crash,$@),peers)
	$(MAKE) -s $(bench-progs:%=$(B)/bin/%)
	$(MAKE) -s modules
	B=$(B) $(bench)/run.py $(@:bench-%=--%)

# `make bench-profile` shows where a cluster under load spends its processor time, by program and
# function. guest.sh explains the names of clusters, such as k0.
CLUSTER ?= k0
CLIENTS ?= 256
DELAY ?= 1ms
WORK ?= 0/0
.PHONY: bench-profile
## bench-profile: profile a cluster under load: CLUSTER=k0 CLIENTS=256 DELAY=1ms
bench-profile:
	scripts/deps.sh build vm profile
	$(MAKE) -s -j$(shell nproc) userspace modules
	B=$(B) $(bench)/run.py --profile $(CLUSTER) $(CLIENTS) $(DELAY) $(WORK)

.PHONY: bench-ledger
## bench-ledger: measure receipts, archives and signed backups, with up to a million entries
bench-ledger: $(addprefix $(B)/bin/,pbftctl pbftd pbft-kv pbft-bench)
	scripts/deps.sh bench
	PBFT_BIN=$(B)/bin $(bench)/ledger.sh

.PHONY: bench-snapshot
## bench-snapshot: measure saving and restoring 1 GB, and how saving affects clients
bench-snapshot: $(addprefix $(B)/bin/,pbftctl pbftd pbft-kv pbft-bench)
	scripts/deps.sh bench
	PBFT_BIN=$(B)/bin $(bench)/snapshot.py
	PBFT_BIN=$(B)/bin $(bench)/snapshot-load.sh
