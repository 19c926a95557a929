# SPDX-License-Identifier: GPL-2.0
kst := selftests/kselftest
include $(kst)/programs.mk
progs += $(kst-progs)

.PHONY: kselftest-programs
## kselftest-programs: build the programs that the kselftests run
kselftest-programs: $(addprefix $(B)/bin/,$(kst-progs) $(kst-borrowed))

nl-refusals-src = $(wildcard $(kst)/netlink/nl-refusals*.c) $(B)/gen/extack-texts.c
nl-fuzz-src = $(wildcard $(kst)/netlink/nl-fuzz*.c) $(B)/gen/nl-spec.c
disk-log-src = $(kst)/journal/disk-log.c $(kst)/journal/disklog.c
journal-crash-src = $(kst)/journal/journal-crash.c $(kst)/journal/disklog.c
evil-replica-src = $(addprefix $(kst)/byzantine/,evil-replica.c evil-falsify.c sender.c)
# udp-fuzz generates messages with the fuzz targets' code, but uses the real hash instead of their
# fast one.
udp-fuzz-src = $(kst)/byzantine/udp-fuzz.c $(kst)/byzantine/sender.c \
	$(addprefix selftests/fuzz/lib/,world.c message.c message-batch.c message-vc.c)
# Each of the other programs has one source, which is named after it.
$(foreach p,$(kst-progs),$(eval $(p)-src ?= $(wildcard $(kst)/*/$(p).c)))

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
$(B)/gen/extack-texts-cflags := -I$(kst)/netlink

.PHONY: test-modules
## test-modules: build failsites.ko, which makes allocations of pbft.ko fail
test-modules:
	@mkdir -p $(B)/kmod/$(KVER)/failsites
	cp -asuf $(CURDIR)/$(kst)/failsites/. $(B)/kmod/$(KVER)/failsites/
	$(MAKE) -C $(KDIR) M=$(CURDIR)/$(B)/kmod/$(KVER)/failsites $(KFLAGS) modules

LOOPS ?= 50
.PHONY: blackouts
## blackouts: cut the power of all replicas under load: LOOPS=50; VMS=1 uses four VMs
blackouts:
	scripts/deps.sh build vm
	$(MAKE) -s -j$(shell nproc) userspace modules
	selftests/system/blackouts --loops $(LOOPS) $(if $(VMS),--vms) $(if $(SEED),--seed $(SEED))
