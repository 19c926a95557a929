# SPDX-License-Identifier: GPL-2.0
# The collection pbft, for the kernel's lib.mk. `make -C selftests install` comes here through the
# kernel's Makefile, with the kernel's files in LINUX and our build directory in O.

ifeq ($(LINUX),)
$(error Use make -C selftests)
endif
top := ../..
include programs.mk
helpers := $(kst-progs) $(kst-borrowed)

# The kernel's runner wants all tests in one directory, so each gets a launcher there.
TEST_GEN_PROGS := $(sort $(notdir $(wildcard */*.sh)))
TEST_GEN_FILES := $(helpers) selftests Documentation
TEST_FILES := README $(LINUX)/tools/net/ynl

# The helpers are linked with the project's libraries, so build.mk has their rules.
OVERRIDE_TARGETS := 1
include $(LINUX)/tools/testing/selftests/lib.mk

$(TEST_GEN_PROGS): launcher
	install $< $@

$(addprefix $(OUTPUT)/,$(helpers)): $(OUTPUT)/%: $(O)/bin/%
	$(CROSS_COMPILE)objcopy --strip-debug $< $@

# The files that the tests read keep their paths from the source tree.
.PHONY: $(OUTPUT)/selftests $(OUTPUT)/Documentation
$(OUTPUT)/selftests:
	$(RM) -r $@
	cd .. && rsync -aR *.sh kselftest/*/*.sh kselftest/*/*.py kselftest/failsites $@

$(OUTPUT)/Documentation:
	cd $(top)/Documentation && rsync -aR operate/by-hand.rst netlink/specs $@
	rsync -a $(LINUX)/Documentation/netlink $@
