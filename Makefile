# SPDX-License-Identifier: GPL-2.0
# The top-level Makefile of kpbft. `make help` lists the targets.

MAKEFLAGS += --no-builtin-rules
B ?= build
# make has a built-in default for CC, which `?=` would not override.
ifeq ($(origin CC),default)
CC := gcc
endif
# The kernel the module is built for, and that the test machines boot.
KVER ?= $(shell scripts/vm/kernel-version 2>/dev/null || uname -r)
KDIR ?= $(firstword $(wildcard $(B)/vm/kernels/$(KVER)/lib/modules/$(KVER)/build) \
	/lib/modules/$(KVER)/build)

# The tests build with WERROR=1. It is off by default because newer compilers add warnings.
WARN := -Wall -Wextra -Wshadow -Wmissing-prototypes -Wstrict-prototypes \
	-Wno-unused-parameter -Wno-address-of-packed-member $(if $(WERROR),-Werror)
OPT ?= -O2 -g
CFLAGS_ALL = -std=gnu11 $(OPT) $(WARN) -D_GNU_SOURCE -fno-strict-aliasing \
	-Iuserspace/include -Iuapi -Ikmod -Iuserspace $(CFLAGS)

# To add a program: progs += NAME, NAME-src := sources, NAME-lib := libraries. Each directory
# has its own build.mk next to its sources.
PREFIX ?= /usr/local
LIBDIR ?= $(PREFIX)/lib
progs :=
# The programs that `make install` copies. A build.mk adds its own with installed-progs += NAME.
installed-progs := pbftctl pbftd pbft-kv pbft-bench
core-src := $(wildcard kmod/core/*.c kmod/core/*/*.c)
module-src := $(filter-out $(core-src),$(wildcard kmod/*.c kmod/*/*.c))
include $(wildcard userspace/*/build.mk selftests/*/build.mk scripts/*/build.mk)
include scripts/packaging/install.mk

.PHONY: all userspace modules check check-all quick try demo sim install uninstall modules_install \
	dkms-install deps clean help
.DEFAULT_GOAL := all

all: userspace modules test-modules

help:
	@echo 'make             userspace programs and pbft.ko, into $(B)/'
	@echo 'make demo        four VMs, one replicated log, a killed primary'
	@echo 'make demo-kubernetes   kube-apiserver on four replicas, one of which forges data'
	@echo 'make try         four replicas on this machine, and a prompt for their store'
	@echo 'make check       the tests that a change usually breaks, and the linters; installs what'
	@echo '                 it needs; STEPS="units sim": only these'
	@echo 'make check-all   also the slow steps, the debug kernel included; ALL=1 ignores cached passes'
	@echo 'make quick       the tests to run before a commit: under three minutes'
	@echo 'make sim         the simulator: SEEDS=N START=S REPLICAS=n'
	@echo 'make fuzz        the fuzzers: FUZZ_TIME=seconds each (clang, libclang-rt-14-dev)'
	@echo 'make prove       no out-of-bounds read in the wire decoders (cbmc)'
	@echo 'make coverage    the lines of kmod/core that the tests reach'
	@echo 'make model       the view change, explored by spin'
	@echo 'make mutants     bugs planted in the core, one by one: MUTANT_SEEDS=N'
	@echo 'make bench       latency and throughput, as ratios; an hour; BENCH_QUICK=1'
	@echo 'make bench-targets   only the headline figures, with which it begins; 20 minutes'
	@echo 'make bench-journal   only what journals cost; bench-transfer: a state transfer'
	@echo 'make bench-keys      the cost of a put with a thousand to ten million keys (3 minutes)'
	@echo 'make bench-store     only the key-value store, kernel beside userspace'
	@echo 'make bench-kernel    of that, only the rows that have a target; five minutes'
	@echo 'make bench-encrypt   what encryption costs; two minutes'
	@echo 'make bench-mvcc      what revisions and watches cost'
	@echo 'make bench-snapshot  saving and restoring 1 GB, and what saving costs clients'
	@echo 'make bench-peers     the store beside etcd, and what BENCH_PEERS names'
	@echo 'make bench-crash     of that, only FaultModel = crash beside etcd'
	@echo 'make bench-etcd      the gateway pbft-etcd beside etcd, with the same client'
	@echo 'make bench-profile   where instructions go: CLUSTER=k0 CLIENTS=256 DELAY=1ms'
	@echo 'make bench-insn  instructions of the core, against committed figures'
	@echo 'make static      W=1, sparse, clang, checkpatch, coccinelle, kernel-doc, shellcheck'
	@echo 'make check-debug the kselftests on a debug kernel: FLAVOUR=debug|lite|kcsan|uml'
	@echo 'make blackouts   power cuts of all replicas in mid-load: LOOPS=50, VMS=1 for four VMs'
	@echo 'make check-upgrade   four VMs go from the first release to today, and through epochs'
	@echo 'make torture     real daemons and clients under random faults: SEEDS=N START=S JOBS=J'
	@echo 'make torture-kernel  the same with kernel replicas, in a VM'
	@echo 'make check-debian13  build, demo and the newest kernel on a fresh Debian 13; needs root'
	@echo 'make check-arm64     cross-build, kselftests and a cluster of both architectures in QEMU'
	@echo 'make check-kernels   the module on the newest kernel there is'
	@echo 'make check-tracing   the examples for perf and bpftrace, in a VM'
	@echo 'make check-install   DKMS, signing, loading on demand'
	@echo 'make modules     pbft.ko for KVER=$(KVER)'
	@echo 'make install     programs, libpbft, headers, Python, man pages below PREFIX=$(PREFIX)'
	@echo 'make install-system    systemd units, completion for bash and zsh'
	@echo 'make uninstall, make uninstall-system   remove them again'
	@echo 'make modules_install   pbft.ko for the running kernel (or KVER=)'
	@echo 'make dkms-install      sources for DKMS, below $(PREFIX_SRC)'
	@echo 'make deb         Debian packages, into $(B)/deb'
	@echo 'make compile_commands.json   for clangd and other tools'
	@echo 'make htmldocs    the manual, into $(B)/html'
	@echo 'make deps        Debian packages that are missing'

deps:
	scripts/deps.sh

check:
	ALL=$(ALL) scripts/check.py $(STEPS)

check-all:
	ALL=$(ALL) scripts/check.py all

# Write the compilation database for clangd and other tools. bear records only the files that are
# compiled while it watches, so this builds from scratch.
.PHONY: compile_commands.json
compile_commands.json:
	scripts/deps.sh build kmod editor
	rm -rf $(B)/bear
	bear --output $@ -- $(MAKE) -s -j$(shell nproc) B=$(B)/bear KDIR=$(abspath $(KDIR)) userspace modules

# The tests to run before each commit. They take under three minutes.
quick:
	scripts/check.py quick

try:
	@scripts/deps.sh build
	@$(MAKE) -s -j$(shell nproc) $(addprefix $(B)/bin/,pbftctl pbftd pbft-kv pbft-service pbft-etcd)
	@PBFT_BIN=$(B)/bin scripts/try

demo:
	scripts/deps.sh
	$(MAKE) -s -j$(shell nproc) all
	scripts/demo

define prog-rules
$(B)/bin/$(1): $$(patsubst %.c,$(B)/obj/%.o,$$($(1)-src))
	@mkdir -p $$(@D)
	$$(CC) $$(CFLAGS_ALL) $$(LDFLAGS) -o $$@ $$^ $$($(1)-lib)
userspace: $(B)/bin/$(1)
endef
$(foreach p,$(progs),$(eval $(call prog-rules,$(p))))
# Read the compiler's dependency files. Programs share most sources, so $(sort) removes duplicates.
-include $(wildcard $(patsubst %.c,$(B)/obj/%.d,$(sort $(foreach p,$(progs),$($(p)-src)))))

$(B)/obj/%.o: %.c
	@mkdir -p $(@D)
	$(CC) $(CFLAGS_ALL) $($*-cflags) -MMD -MP -MT $@ -c -o $@ $<
	$(if $(WERROR),,@echo $@ >>$(B)/lenient)

# Prepare for a build with WERROR=1: delete the objects that were compiled without it, which the
# file "lenient" lists, so that make compiles them again.
.PHONY: strict
strict:
	@mkdir -p $(B) && touch $(B)/lenient && xargs rm -f <$(B)/lenient && rm $(B)/lenient

userspace:

SEEDS ?= 1000
START ?= 1
# The number of replicas in a simulated cluster. With 0, the seed of each run determines it.
REPLICAS ?= 0
sim: $(B)/bin/pbft-sim
	$< --seeds $(SEEDS) --start $(START) --replicas $(REPLICAS) --jobs $(shell nproc)

# The module is built in a tree of symbolic links, so that the sources stay clean and builds for
# several kernels can coexist. Dangling links are removed first.
modules:
	@mkdir -p $(B)/kmod/$(KVER)
	cp -asuf $(CURDIR)/kmod/. $(B)/kmod/$(KVER)/
	find $(B)/kmod/$(KVER) -xtype l -delete
	$(MAKE) -C $(KDIR) M=$(CURDIR)/$(B)/kmod/$(KVER) PBFT_TOP=$(CURDIR) $(KFLAGS) modules

VERSION := $(shell sed -n 's/.*PBFT_RELEASE "\(.*\)"/\1/p' kmod/shared/release.h)
PREFIX_SRC ?= /usr/src
RUNNING ?= $(if $(filter command line,$(origin KVER)),$(KVER),$(shell uname -r))
srcdir = $(DESTDIR)$(PREFIX_SRC)/pbft-$(VERSION)

# A FILE:DIRECTORY pair for each file that `make install` copies.
installed = $(patsubst %,$(B)/bin/%:$(PREFIX)/bin,$(installed-progs)) \
	$(foreach s,1 3 5 8,$(patsubst %,%:$(PREFIX)/share/man/man$(s),$(wildcard Documentation/man/*.$(s)))) \
	uapi/linux/pbft.h:$(PREFIX)/include/linux $(libpbft-installed) $(wireshark-installed)
pkgconfigdir = $(DESTDIR)$(LIBDIR)/pkgconfig

.PHONY: installed
installed: $(foreach i,$(installed),$(firstword $(subst :, ,$(i))))

install: installed
	@set -e; for i in $(installed); do \
		file=$${i%%:*} dir=$(DESTDIR)$${i#*:} mode=644; \
		[ ! -x $$file ] || mode=755; \
		install -D -m $$mode -t $$dir $$file; \
	done
	ln -sf libpbft.so.0 $(DESTDIR)$(LIBDIR)/libpbft.so
	install -d $(pkgconfigdir)
	sed 's|@PREFIX@|$(PREFIX)|; s|@LIBDIR@|$(LIBDIR)|; s|@VERSION@|$(VERSION)|' \
		userspace/libpbft/libpbft.pc.in >$(pkgconfigdir)/libpbft.pc

uninstall:
	@for i in $(installed); do \
		file=$${i%%:*}; rm -f $(DESTDIR)$${i#*:}/$${file##*/}; \
	done
	rm -f $(DESTDIR)$(LIBDIR)/libpbft.so $(pkgconfigdir)/libpbft.pc
	[ ! -d $(DESTDIR)$(PREFIX)/include/pbft ] || \
		rmdir --ignore-fail-on-non-empty $(DESTDIR)$(PREFIX)/include/pbft

modules_install:
	$(MAKE) modules KVER=$(RUNNING)
	$(MAKE) -C /lib/modules/$(RUNNING)/build M=$(CURDIR)/$(B)/kmod/$(RUNNING) \
		PBFT_TOP=$(CURDIR) INSTALL_MOD_DIR=updates modules_install

# Follow this with: dkms install pbft/$(VERSION)
dkms-install:
	install -d $(srcdir)/uapi/linux
	cd kmod && for f in Kbuild $$(find * -name '*.[ch]' -o -name '*.sh'); do \
		install -D -m 644 $$f $(abspath $(srcdir))/$$f || exit 1; \
	done
	install -m 644 uapi/linux/pbft.h $(srcdir)/uapi/linux
	sed 's/@VERSION@/$(VERSION)/' kmod/dkms.conf.in > $(srcdir)/dkms.conf

clean:
	rm -rf $(B)

.PHONY: htmldocs
htmldocs:
	scripts/deps.sh docs
	sphinx-build -q -W --keep-going -n -d $(B)/doctrees Documentation $(B)/html
