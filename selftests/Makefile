# SPDX-License-Identifier: GPL-2.0
# Runs the functional tests, with the same interface as the kernel's kselftests:
#
#	make -C selftests run_tests			all, in a VM
#	make -C selftests run_tests TESTS="basic ipv6"	some of them
#	make -C selftests run_tests HERE=1		on this machine, as root, with the built module
#	make -C selftests list
#	make -C selftests long				many more iterations: hours without KVM
#	make -C selftests install INSTALL_PATH=DIR	a tree with the kernel's run_kselftest.sh
#	make -C selftests gen_tar FORMAT=.xz		that tree, and an archive of it
#
# TAP goes to standard output, and the exit status is that of the worst test. kselftest/ holds
# the tests, the kernel options that they need (config) and their timeout (settings).

TESTS ?=
B ?= build
build := $(abspath $(if $(filter /%,$(B)),,../)$(B))
INSTALL_PATH ?= $(build)/kselftest/kselftest_install
timeout := $(shell sed -n 's/^timeout=//p' kselftest/settings)
ifeq ($(HERE),)
runner := ../scripts/kselftest.sh
else
kernel := KVER=$(shell uname -r)
PBFT_MODULE ?= $(build)/kmod/$(shell uname -r)/pbft.ko
# Unlike our VMs, this machine may lack anything, and a test then says why it skips.
ALLOW_SKIP ?= SKIP
runner := PATH="$(build)/bin:$$PATH" PBFT_MODULE="$(PBFT_MODULE)" ALLOW_SKIP='$(ALLOW_SKIP)' \
	./run.sh -t $(timeout)
endif

.PHONY: all run_tests list long install gen_tar

all:
	$(MAKE) -C .. userspace modules test-modules $(kernel)

run_tests: all
	$(runner) $(TESTS)

# The kernel's own Makefile does the work, with kselftest/ linked into its tree as the target pbft.
install gen_tar:
	$(MAKE) -C .. kselftest-programs
	tools=$$(realpath "$$(B=$(build) ../scripts/kernels/fetch-tools)") && \
	ksft=$$tools/tools/testing/selftests && ln -sfn $(CURDIR)/kselftest $$ksft/pbft && \
	MAKEFLAGS= $(MAKE) -s -C $$ksft $@ TARGETS=pbft FORCE_TARGETS=1 O=$(build) LINUX=$$tools \
		KSFT_INSTALL_PATH=$(abspath $(INSTALL_PATH))

list:
	@./run.sh -l

# The guest does not inherit the environment, so the test sizes are passed on the command line.
long: all
	../scripts/vm/vm run --smp 2 --mem 1024 --timeout 14400 -- \
		env ALLOW_SKIP="no KCOV" TEARDOWNS=1000 FUZZ_COUNT=60000 ROUNDS=60 OPS=1500 \
		/selftests/run.sh -t 7200 $(or $(TESTS),teardown_load nl_fuzz udp_fuzz \
			daemon_abuse malicious)
