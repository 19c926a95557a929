# SPDX-License-Identifier: GPL-2.0
# Fuzz targets: `make fuzz`. They have their own objects, because the code under test is also
# compiled with the fuzzer's and the sanitizers' instrumentation.

FUZZ_CC ?= clang-22
FUZZ_TIME ?= 60
FUZZ_JOBS ?= $(shell nproc)
FUZZ_B := $(B)/fuzz
FUZZ_SAN := address,undefined
FUZZ_CFLAGS = $(filter-out -O2 $(zero-init),$(CFLAGS_ALL)) -O1 -fno-omit-frame-pointer \
	-Wno-gnu-variable-sized-type-not-at-end -Wno-missing-field-initializers \
	-fsanitize=fuzzer-no-link,$(FUZZ_SAN) -fno-sanitize-recover=all

fuzz-dir := selftests/fuzz
fuzz-progs := $(patsubst $(fuzz-dir)/targets/fuzz-%.c,%,$(wildcard $(fuzz-dir)/targets/fuzz-*.c))
fuzz-objects = $(patsubst %.c,$(FUZZ_B)/obj/%.o,$(1))
$(eval $(call archive,$(FUZZ_B)/internal.a,$(call fuzz-objects,$(internal-src))))

# Some files of lib/ replace functions of the product, so each target names those that it uses.
fuzz-src = $(fuzz-dir)/targets/fuzz-$(1).c $(fuzz-$(1)-src) \
	$(patsubst %,$(fuzz-dir)/lib/%.c,common $(fuzz-$(1)-mocks))
fuzz-wrap = $(foreach f,$(1),-Wl,--wrap=$(f))
fuzz-wire-mocks := hash touch world message message-batch message-vc
fuzz-frag-mocks := hash
fuzz-step-mocks := $(fuzz-wire-mocks) step-app step-check alloc
fuzz-step-lib := $(call fuzz-wrap,malloc calloc)
fuzz-client-mocks := client-env
fuzz-client-lib := $(call fuzz-wrap,recvmmsg sendmmsg clock_gettime getrandom pbft_pubkey \
	pbft_shared_secret pbft_mac pbft_mac_ok)
fuzz-members-src := selftests/members/fixture.c
$(foreach t,db xfer changes mvcc open,$(eval fuzz-$(t)-mocks := db) \
	$(eval fuzz-$(t)-lib := $(call fuzz-wrap,pbft_store_precheck)))
fuzz-open-lib += $(call fuzz-wrap,pbft_signature_verify)
fuzz-card-lib := $(call fuzz-wrap,pbft_signature_verify)
fuzz-proof-lib := $(call fuzz-wrap,pbft_verify_bytes)
fuzz-old-db-mocks := db
fuzz-journals-mocks := reports
fuzz-mark-mocks := db reports
$(foreach t,journals mark,$(eval fuzz-$(t)-lib := $(call fuzz-wrap,report_error)))
fuzz-etcd-mocks := hash
fuzz-etcd-src := $(filter-out %/main.c,$(etcd-own-src)) $(etcd-api).c \
	$(addprefix userspace/gateway/common/,admission.c metrics.c monitor.c peer.c)
fuzz-etcd-lib := $(etcd-libs)
$(fuzz-dir)/targets/fuzz-etcd-cflags := -isystem $(B)/gen
$(call fuzz-objects,$(etcd-own-src) $(fuzz-dir)/targets/fuzz-etcd.c): $(etcd-api).h
# LMDB aligns the data that it returns to two bytes only.
$(foreach f,$(filter-out userspace/pbftd/open/%,$(call c-files, \
		$(addprefix userspace/,apply lib/membership pbftd services snapshot store))), \
	$(eval $(FUZZ_B)/$(f:.c=)-cflags := -fno-sanitize=alignment))
$(FUZZ_B)/userspace/convert/database-cflags := -fno-sanitize=alignment -DPBFT_CLUSTER_VERSION_MIN=0

define fuzz-rules
$(FUZZ_B)/bin/fuzz-$(1): $(call fuzz-objects,$(call fuzz-src,$(1))) $(FUZZ_B)/internal.a
	@mkdir -p $$(@D)
	$$(FUZZ_CC) $$(FUZZ_CFLAGS) -fsanitize=fuzzer,$(FUZZ_SAN) -o $$@ $$^ $$(fuzz-$(1)-lib) $(system-libs)
-include $(patsubst %.c,$(FUZZ_B)/obj/%.d,$(call fuzz-src,$(1)))
endef
$(foreach p,$(fuzz-progs),$(eval $(call fuzz-rules,$(p))))

$(FUZZ_B)/obj/%.o: %.c
	@mkdir -p $(@D)
	$(FUZZ_CC) $(FUZZ_CFLAGS) $($*-cflags) $($(FUZZ_B)/$*-cflags) -MMD -MP -MT $@ -c -o $@ $<

.PHONY: fuzz-build fuzz prove
## fuzz-build: build the fuzzers (needs clang-22 and its run-time library)
fuzz-build: $(fuzz-progs:%=$(FUZZ_B)/bin/fuzz-%)

## fuzz: run each fuzzer for FUZZ_TIME seconds
fuzz:
	scripts/deps.sh build fuzz
	$(MAKE) -s -j$(shell nproc) fuzz-build
	B=$(B) selftests/fuzz/run.sh -t $(FUZZ_TIME) -j $(FUZZ_JOBS) $(FUZZ)

## prove: prove that the wire decoders never read out of bounds (needs cbmc)
prove:
	B=$(B) selftests/fuzz/prove.sh $(PROVE)
