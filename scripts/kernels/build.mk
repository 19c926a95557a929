# SPDX-License-Identifier: GPL-2.0
# Targets that build kernels with sanitizers, and test the module on them; see build.sh.

FLAVOUR ?= debug
karch = $(if $(filter uml,$(FLAVOUR)),um,x86)
debug-version = $(shell scripts/kernels/build.sh --version $(FLAVOUR))

# Request UBSAN and KCOV for our modules explicitly. User Mode Linux does not apply UBSAN by
# default, and none of these kernels applies KCOV, which guides the netlink fuzzer.
instrumented := UBSAN_SANITIZE=y KCOV_INSTRUMENT=y
# build.sh has built the kernel with this compiler.
instrumented += CC=/usr/bin/gcc

.PHONY: debug-kernel debug-modules debug-build check-debug

## debug-kernel: build the debug kernel of FLAVOUR
debug-kernel:
	scripts/kernels/build.sh $(FLAVOUR)

## debug-modules: build pbft.ko, the tests' modules and one with deliberate bugs for that kernel
debug-modules:
	$(MAKE) modules test-modules KVER=$(debug-version) ARCH=$(karch) KFLAGS='$(instrumented)'
	@mkdir -p $(B)/kmod/$(debug-version)/plant
	cp -asuf $(CURDIR)/scripts/kernels/plant/. $(B)/kmod/$(debug-version)/plant/
	$(MAKE) -C $(B)/kernels/$(FLAVOUR) M=$(CURDIR)/$(B)/kmod/$(debug-version)/plant \
		ARCH=$(karch) $(instrumented) modules

## debug-build: build both, in the flavour that suits this machine
debug-build:
	flavour=$$(scripts/kernels/flavour) && $(MAKE) debug-kernel FLAVOUR=$$flavour && \
		$(MAKE) debug-modules FLAVOUR=$$flavour

## check-debug: run the kselftests on a debug kernel: FLAVOUR=debug|lite|kcsan|uml
check-debug:
	scripts/deps.sh kernels build vm
	$(MAKE) -s -j$(shell nproc) userspace
	scripts/kernels/check.sh $(FLAVOUR) $(TESTS)

.PHONY: static check-kernels check-install

## static: lint the files that have not passed yet; CHECKS selects linters (scripts/static.sh)
static:
	scripts/deps.sh static build
	scripts/static.sh $(CHECKS)

## check-kernels: test the module on the newest available kernel
check-kernels:
	scripts/deps.sh build vm
	$(MAKE) -s -j$(shell nproc) userspace
	selftests/system/check-kernels.sh $(TESTS)

## check-install: test DKMS, module signing and loading on demand
check-install:
	scripts/deps.sh build vm install
	$(MAKE) -s -j$(shell nproc) userspace
	selftests/system/install-test.sh

.PHONY: check-debian13 check-arm64

## check-debian13: test the build, demo, packages and newest kernel on Debian 13 (needs root)
check-debian13:
	scripts/deps.sh debian13
	selftests/system/check-debian13.sh $(TESTS)

## check-arm64: cross-build for arm64, then run kselftests and a mixed cluster in QEMU
check-arm64:
	scripts/deps.sh build vm arm64
	$(MAKE) -s -j$(shell nproc) $(addprefix $(B)/bin/,$(installed-progs)) modules
	selftests/system/check-arm64.sh $(TESTS)
