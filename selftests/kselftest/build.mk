# SPDX-License-Identifier: GPL-2.0
kst := selftests/kselftest
kst-progs := nl-refusals nl-events check-history evil-replica nl-fuzz udp-fuzz \
	nl-daemon nl-userns nl-failnth nl-answers mod-failnth disk-log journal-crash \
	alloc-sites no-memlock
progs += $(kst-progs)

.PHONY: kselftest-programs
kselftest-programs: $(addprefix $(B)/bin/,$(kst-progs))

nl-refusals-src = $(wildcard $(kst)/netlink/nl-refusals*.c) $(B)/gen/extack-texts.c \
	$(libpbft-src)
nl-refusals-lib = $(libpbft-lib)

nl-events-src = $(kst)/netlink/nl-events.c $(libpbft-src)
nl-events-lib = $(libpbft-lib)

nl-daemon-src = $(kst)/daemon/nl-daemon.c $(libpbft-src)
nl-daemon-lib = $(libpbft-lib)

nl-userns-src = $(kst)/netlink/nl-userns.c $(libpbft-src)
nl-userns-lib = $(libpbft-lib)

nl-failnth-src = $(kst)/memory/nl-failnth.c $(kst)/lib/failnth.c $(libpbft-src)
nl-failnth-lib = $(libpbft-lib)

nl-answers-src = $(kst)/daemon/nl-answers.c $(kst)/lib/failnth.c $(libpbft-src)
nl-answers-lib = $(libpbft-lib)

mod-failnth-src = $(kst)/memory/mod-failnth.c $(kst)/lib/failnth.c

alloc-sites-src = $(kst)/memory/alloc-sites.c

no-memlock-src = $(kst)/daemon/no-memlock.c

check-history-src = $(kst)/lib/check-history.c

disk-log-src = $(kst)/journal/disk-log.c $(kst)/journal/disklog.c

journal-crash-src = $(kst)/journal/journal-crash.c $(kst)/journal/disklog.c \
	userspace/lib/crypto/hash.c $(core-src)
kst-comma := ,
journal-crash-lib = -lcrypto -Wl$(kst-comma)--wrap=pbft_hash

evil-replica-src = $(kst)/byzantine/evil-replica.c $(kst)/byzantine/evil-falsify.c \
	$(kst)/byzantine/sender.c $(sort $(replica-src) $(libpbft-client-src))
evil-replica-lib = $(replica-lib) $(libpbft-client-lib)

# udp-fuzz generates messages with the fuzz targets' code, but uses the real hash instead of their
# fast one.
udp-fuzz-src = $(kst)/byzantine/udp-fuzz.c $(kst)/byzantine/sender.c \
	kmod/core/base/newview_decide.c \
	$(addprefix selftests/fuzz/lib/,world.c message.c message-batch.c message-vc.c) \
	$(libpbft-src)
udp-fuzz-lib = $(libpbft-lib)

# Generate the tests' tables of netlink attributes and of error messages, from the specification and
# from the module's source.
$(B)/gen/nl-spec.c: $(kst)/netlink/nl-spec.awk Documentation/netlink/specs/pbft.yaml
	@mkdir -p $(@D)
	awk -f $^ > $@.tmp && mv $@.tmp $@
$(B)/gen/extack-texts.c: $(kst)/netlink/extack-texts.awk $(module-src) \
		$(addprefix kmod/core/,base/config.c journal/writer.c base/quorum.c)
	@mkdir -p $(@D)
	awk -f $^ > $@.tmp && mv $@.tmp $@
$(B)/gen/nl-spec-cflags := -I$(kst)/netlink
$(B)/gen/extack-texts-cflags := -I$(kst)/netlink $(libnl-cflags)

nl-fuzz-src = $(addprefix $(kst)/netlink/,nl-fuzz.c nl-fuzz-make.c nl-fuzz-cover.c) \
	$(B)/gen/nl-spec.c $(libpbft-src)
nl-fuzz-lib = $(libpbft-lib)

$(foreach f,nl-refusals nl-refusals-set nl-refusals-cmd \
	nl-refusals-more nl-refusals-journal nl-refusals-texts nl-fuzz nl-fuzz-make \
	nl-fuzz-cover nl-userns nl-refusals-ring,\
	$(eval $(kst)/netlink/$(f)-cflags := $(libnl-cflags)))
$(kst)/daemon/nl-answers-cflags := $(libnl-cflags)

# Build failsites.ko, which makes allocations of pbft.ko fail, next to pbft.ko.
.PHONY: test-modules
test-modules:
	@mkdir -p $(B)/kmod/$(KVER)/failsites
	cp -asuf $(CURDIR)/$(kst)/failsites/. $(B)/kmod/$(KVER)/failsites/
	$(MAKE) -C $(KDIR) M=$(CURDIR)/$(B)/kmod/$(KVER)/failsites $(KFLAGS) modules

# `make blackouts` cuts the power of all replicas LOOPS times. With VMS=1 each replica has its own
# VM.
LOOPS ?= 50
.PHONY: blackouts
blackouts:
	scripts/deps.sh build vm
	$(MAKE) -s -j$(shell nproc) userspace modules
	scripts/blackouts --loops $(LOOPS) $(if $(VMS),--vms) $(if $(SEED),--seed $(SEED))
