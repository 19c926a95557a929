# SPDX-License-Identifier: GPL-2.0
# The top-level Makefile of kpbft. `make help` lists the main targets.

MAKEFLAGS += --no-builtin-rules
B ?= build
# make has a built-in default for CC, which `?=` would not override.
ifeq ($(origin CC),default)
CC := gcc
# The programs need this release of GCC. The module is built by its kernel's compiler.
gcc-release := 16
endif
# The kernel the module is built for, and that the test machines boot.
KVER ?= $(shell scripts/vm/kernel-version 2>/dev/null || uname -r)
KDIR ?= $(firstword $(wildcard $(B)/vm/kernels/$(KVER)/lib/modules/$(KVER)/build) \
	/lib/modules/$(KVER)/build)

# The tests build with WERROR=1. It is off by default because newer compilers add warnings.
WARN := -Wall -Wextra -Wshadow -Wmissing-prototypes -Wstrict-prototypes \
	-Wno-unused-parameter -Wno-address-of-packed-member $(if $(WERROR),-Werror)
OPT ?= -O2 -g
libnl-cflags := $(shell pkg-config --cflags libnl-genl-3.0 2>/dev/null || \
	echo -I/usr/include/libnl3)
# Since GCC 15, an initializer no longer clears all of a union, or any padding, without this option.
# The code that protoc-c generates relies on that, and so does each structure that is hashed or sent.
zero-init := $(shell $(CC) -fzero-init-padding-bits=all -E - </dev/null >/dev/null 2>&1 && \
	echo -fzero-init-padding-bits=all)
CFLAGS_ALL = -std=gnu23 $(OPT) $(WARN) -D_GNU_SOURCE -fno-strict-aliasing $(zero-init) \
	-Iuserspace/include -Iuapi -Ikmod -Iuserspace $(libnl-cflags) $(CFLAGS)

PREFIX ?= /usr/local
LIBDIR ?= $(PREFIX)/lib
# The programs that `make install` copies. A build.mk adds its own with installed-progs += NAME.
installed-progs := pbftctl pbftd pbft-kv pbft-bench

# $(call c-files,DIRECTORIES) lists the C files in and below these directories.
c-files = $(sort $(foreach d,$(wildcard $(1:=/*)),$(filter %.c,$(d)) $(call c-files,$(d))))
core-src := $(call c-files,kmod/core)
module-src := $(filter-out $(core-src),$(call c-files,kmod))
# The only main() here must be that of pbftd, which its faulty variants in the tests link.
internal-src := $(core-src) \
	$(filter-out userspace/tools/% userspace/gateway/% userspace/convert/main.c, \
	$(call c-files,kmod/shared userspace))

# $(call archive,FILE,OBJECTS) defines a thin archive, from which the linker takes only the objects
# that a program needs. FILE.list records them, so that deleting a source rebuilds the archive.
define archive
$(1): $(2) $(if $(filter-out $(2),$(file <$(1).list))$(filter-out $(file <$(1).list),$(2)),FORCE)
	@mkdir -p $$(@D) && rm -f $$@
	@$$(AR) qcsDT $$@ $(2)
	@echo $(2) >$$@.list
-include $(wildcard $(2:.o=.d))
endef
objects = $(patsubst %.c,$(B)/obj/%.o,$(1))
$(eval $(call archive,$(B)/lib/internal.a,$(call objects,$(internal-src))))
$(eval $(call archive,$(B)/lib/cli.a,$(call objects,$(call c-files,userspace/lib/cli userspace/lib/util))))

# To add a program, write progs += NAME and NAME-src = SOURCES in the build.mk next to its sources.
# NAME-lib is what it is linked with. The default, $(testing), suits a test. Our own programs use
# $(internal), or $(public) if they may call only what libpbft exports, like any application.
progs :=
system-libs := -Wl,--as-needed -llmdb -lseccomp -ljson-c -lcrypto -linih -lblkid -lnl-genl-3 -lnl-3 \
	-lpthread -lm
internal := $(B)/lib/internal.a $(system-libs)
public := $(B)/lib/cli.a $(B)/lib/libpbft.a $(system-libs)
testing := $(B)/lib/testing.a $(internal)
include $(wildcard userspace/*/build.mk selftests/*/build.mk scripts/*/build.mk)
include scripts/packaging/install.mk

.PHONY: all userspace modules check check-all quick try demo sim install uninstall modules_install \
	dkms-install deps clean help help-all FORCE
.DEFAULT_GOAL := all

## all: build the programs, libpbft and pbft.ko in build/; this is the default
all: userspace modules test-modules

# A line "## TARGET: TEXT" describes each phony target; selftests/unit/test-tools.sh checks that.
# $(call describe,TARGETS) prints these descriptions.
describe = for t in $(1); do sed -n "s/^\#\# $$t: /$$t\t/p" $(filter-out %.d,$(MAKEFILE_LIST)); done | \
	awk -F '\t' '{ printf "  %-22s%s\n", $$1, $$2 }'
described = $(sort $(shell sed -n 's/^\#\# \([^ ]*\): .*/\1/p' $(filter-out %.d,$(MAKEFILE_LIST))))
help-try := try demo
help-build := all install modules_install deb image htmldocs clean
help-test := quick check check-all static torture bench-targets

## help: list the main targets
help:
	@echo 'Try it:'; $(call describe,$(help-try))
	@echo 'Build and install:'; $(call describe,$(help-build))
	@echo 'Test and measure:'; $(call describe,$(help-test))
	@echo 'More:'; $(call describe,help-all)

## help-all: list the other targets
help-all:
	@$(call describe,$(filter-out $(help-try) $(help-build) $(help-test) help-all,$(described)))

## deps: install missing Debian packages
deps:
	scripts/deps.sh

## check: run the main tests (15 minutes); STEPS="units sim" selects steps or tests
check:
	ALL=$(ALL) exec scripts/check.py $(STEPS)

## check-all: run all tests and linters that have not passed yet; ALL=1 repeats those too
check-all:
	ALL=$(ALL) exec scripts/check.py --resume $(or $(STEPS),all)

# bear records only the files that are compiled while it watches, so this builds from scratch.
.PHONY: compile_commands.json
## compile_commands.json: write the compilation database for clangd
compile_commands.json:
	scripts/deps.sh build kmod editor
	rm -rf $(B)/bear
	bear --output $@ -- $(MAKE) -s -j$(shell nproc) B=$(B)/bear KDIR=$(abspath $(KDIR)) userspace modules

## quick: run the tests that belong before each commit
quick:
	scripts/check.py quick

## try: start four local replicas, and open a prompt for their store
try:
	@scripts/deps.sh build
	@$(MAKE) -s -j$(shell nproc) $(B)/lib/libpbft.so.0 \
		$(addprefix $(B)/bin/,pbftctl pbftd pbft-kv pbft-service pbft-etcd byzantine-pbftd)
	@PBFT_BIN=$(B)/bin scripts/try

## demo: replicate a log across four VMs, and kill the primary
demo:
	scripts/deps.sh
	$(MAKE) -s -j$(shell nproc) all
	scripts/demo

# A test replaces the function F by defining __wrap_F. This finds all such functions in its own
# objects and in the helpers that those use, and writes the linker's options to $(wraps).
wraps = $(B)/obj/$(@F).wraps
find-wraps = $(CC) -r -nostdlib -o$(wraps).o $(filter %.o %/testing.a,$^) && \
	nm $(wraps).o | sed -n 's/.* [TW] __wrap_/-Wl,--wrap=/p' >$(wraps) && rm $(wraps).o
is-test = $(filter %/testing.a,$^)
# A change of the core relinks some 150 tests, which gold does in less than half of the time.
test-linker := $(if $(and $(filter file,$(origin CC)),$(wildcard /usr/bin/ld.gold)),-fuse-ld=gold)
test-options = $(if $(is-test),@$(wraps) $(test-linker))

define prog-rules
$(1)-lib ?= $$(testing)
$(B)/bin/$(1): $$(call objects,$$($(1)-src)) $$(filter %.a,$$($(1)-lib))
	@mkdir -p $$(@D)
	@$$(if $$(is-test),$$(find-wraps))
	$$(CC) $$(CFLAGS_ALL) $$(LDFLAGS) -o $$@ $$(filter %.o,$$^) $$($(1)-lib) $$(test-options)
userspace: $(B)/bin/$(1)
endef
$(foreach p,$(progs),$(eval $(call prog-rules,$(p))))
# Read the compiler's dependency files. Programs share most sources, so $(sort) removes duplicates.
-include $(wildcard $(patsubst %.c,$(B)/obj/%.d,$(sort $(foreach p,$(progs),$($(p)-src)))))

# make does not notice another compiler, other flags or other rules, so the file "recipe" records
# those with which the build directory was begun.
recipe := $(strip $(OPT) / $(CFLAGS) / $(LDFLAGS) / $(shell { $(CC) --version; \
	cat Makefile userspace/*/build.mk selftests/*/build.mk; } 2>&1 | sha256sum))
recorded := $(or $(file <$(B)/recipe),$(recipe))
other-recipe := $(subst $(recipe),,$(recorded))
check-gcc = $(if $(gcc-release),v=$$(gcc -dumpversion) && [ "$${v%%.*}" -ge $(gcc-release) ] || { \
	echo "kpbft needs GCC $(gcc-release) or later; gcc is release $$v. CC can name another compiler for C23." >&2; \
	exit 1; })
$(B)/recipe strict: export RECIPE = $(recipe)
$(B)/recipe:
	@$(check-gcc)
	@mkdir -p $(@D) && printf '%s\n' "$$RECIPE" >$@

# $(call compile,FLAGS) compiles an object. The file "lenient" lists those that the tests must compile
# again, because the compiler has warned or the recipe was another.
define compile
@mkdir -p $(@D)
$(CC) $(CFLAGS_ALL) $($*-cflags) $(1) -MMD -MP -MT $@ -c -o $@ $< 2>$@.err || { cat $@.err >&2; exit 1; }
@$(if $(other-recipe),,[ ! -s $@.err ] ||) { cat $@.err >&2; echo $@ >>$(B)/lenient; }
endef

$(B)/obj/%.o: %.c | $(B)/recipe
	$(call compile)

.PHONY: strict
## strict: delete the objects that were compiled with a warning, or with other flags
strict:
	@$(check-gcc)
	@mkdir -p $(B) && touch $(B)/lenient && xargs rm -f <$(B)/lenient && rm $(B)/lenient
	@$(if $(other-recipe),rm -rf $(addprefix $(B)/,obj pic fuzz/obj sanitize))
	@printf '%s\n' "$$RECIPE" >$(B)/recipe

## userspace: build all programs and tests, but no module
userspace:

SEEDS ?= 1000
START ?= 1
# The number of replicas in a simulated cluster. With 0, the seed of each run determines it.
REPLICAS ?= 0
## sim: run the simulator: SEEDS=N START=S REPLICAS=n
sim: $(B)/bin/pbft-sim
	$< --seeds $(SEEDS) --start $(START) --replicas $(REPLICAS) --jobs $(shell nproc)

# The module is built in a tree of symbolic links, so that the sources stay clean and builds for
# several kernels can coexist. Dangling links are removed first. KTARGETS selects single objects.
## modules: build pbft.ko for the kernel KVER
modules:
	@mkdir -p $(B)/kmod/$(KVER)
	cp -asuf $(CURDIR)/kmod/. $(B)/kmod/$(KVER)/
	find $(B)/kmod/$(KVER) -xtype l -delete
	$(MAKE) -C $(KDIR) M=$(CURDIR)/$(B)/kmod/$(KVER) PBFT_TOP=$(CURDIR) $(KFLAGS) $(or $(KTARGETS),modules)

VERSION := $(shell sed -n 's/.*PBFT_RELEASE "\(.*\)"/\1/p' kmod/shared/release.h)
PREFIX_SRC ?= /usr/src
RUNNING ?= $(if $(filter command line,$(origin KVER)),$(KVER),$(shell uname -r))
srcdir = $(DESTDIR)$(PREFIX_SRC)/pbft-$(VERSION)

# A FILE:DIRECTORY pair for each file that `make install` copies.
installed = $(patsubst %,$(B)/bin/%:$(PREFIX)/bin,$(installed-progs)) \
	$(foreach s,1 3 5 7 8,$(patsubst %,%:$(PREFIX)/share/man/man$(s),$(wildcard Documentation/man/*.$(s)))) \
	uapi/linux/pbft.h:$(PREFIX)/include/linux $(libpbft-installed) $(wireshark-installed) \
	$(compare-installed)
pkgconfigdir = $(DESTDIR)$(LIBDIR)/pkgconfig

.PHONY: installed
## installed: build what `make install` copies
installed: $(foreach i,$(installed),$(firstword $(subst :, ,$(i))))

## install: install programs, libpbft, the Python package and man pages below PREFIX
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

## uninstall: remove what `make install` has installed
uninstall:
	@for i in $(installed); do \
		file=$${i%%:*}; rm -f $(DESTDIR)$${i#*:}/$${file##*/}; \
	done
	rm -f $(DESTDIR)$(LIBDIR)/libpbft.so $(pkgconfigdir)/libpbft.pc
	for dir in $(addprefix $(DESTDIR)$(PREFIX)/,include/pbft $(compare-dir) share/kpbft); do \
		[ ! -d $$dir ] || rmdir --ignore-fail-on-non-empty $$dir || exit; \
	done

## modules_install: install pbft.ko for the running kernel, or for KVER
modules_install:
	$(MAKE) modules KVER=$(RUNNING)
	$(MAKE) -C /lib/modules/$(RUNNING)/build M=$(CURDIR)/$(B)/kmod/$(RUNNING) \
		PBFT_TOP=$(CURDIR) INSTALL_MOD_DIR=updates modules_install

# Follow this with: dkms install pbft/$(VERSION)
## dkms-install: install the module's sources for DKMS below PREFIX_SRC
dkms-install:
	install -d $(srcdir)/uapi/linux
	cd kmod && for f in Kbuild $$(find * -name '*.[ch]' -o -name '*.sh'); do \
		install -D -m 644 $$f $(abspath $(srcdir))/$$f || exit 1; \
	done
	install -m 644 uapi/linux/pbft.h $(srcdir)/uapi/linux
	sed 's/@VERSION@/$(VERSION)/' kmod/dkms.conf.in > $(srcdir)/dkms.conf

## clean: remove the build directory
clean:
	rm -rf $(B)

.PHONY: htmldocs
## htmldocs: build the manual in build/html
htmldocs:
	scripts/deps.sh docs
	sphinx-build -q -W --keep-going -n -d $(B)/doctrees Documentation $(B)/html
