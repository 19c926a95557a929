# SPDX-License-Identifier: GPL-2.0
# Fuzz targets: `make fuzz`. They have their own objects, because the code under test is also
# compiled with the fuzzer's and the sanitizers' instrumentation.

FUZZ_CC ?= clang
FUZZ_TIME ?= 60
FUZZ_JOBS ?= $(shell nproc)
FUZZ_B := $(B)/fuzz
FUZZ_SAN := address,undefined
FUZZ_CFLAGS = $(filter-out -O2,$(CFLAGS_ALL)) -O1 -fno-omit-frame-pointer \
	-fsanitize=fuzzer-no-link,$(FUZZ_SAN) -fno-sanitize-recover=all

fuzz-comma := ,
fuzz-dir := selftests/fuzz
fuzz-common := $(addprefix $(fuzz-dir)/lib/,common.c)
fuzz-world := $(addprefix $(fuzz-dir)/lib/,hash.c touch.c world.c message.c \
	message-batch.c message-vc.c)
fuzz-progs := wire crypt frag step client config kv keys db xfer members open mvcc etcd
fuzz-wire-src := $(fuzz-common) $(fuzz-world) $(addprefix kmod/core/,base/wire.c base/digest.c base/newview_decide.c base/quorum.c)
fuzz-frag-src := $(fuzz-common) $(fuzz-dir)/lib/hash.c \
	$(addprefix kmod/core/,base/wire.c base/frag.c)
fuzz-step-src := $(fuzz-common) $(fuzz-world) $(core-src) \
	$(addprefix $(fuzz-dir)/lib/,step-app.c step-check.c alloc.c)
fuzz-step-lib := -Wl,--wrap=malloc,--wrap=calloc

fuzz-client-src := $(fuzz-common) $(fuzz-dir)/lib/client-env.c $(libpbft-client-src)
fuzz-client-lib := $(libpbft-client-lib) $(addprefix -Wl$(fuzz-comma)--wrap=,recvmmsg \
	sendmmsg clock_gettime getrandom pbft_pubkey pbft_shared_secret pbft_mac pbft_mac_ok)

fuzz-config-src := $(fuzz-common) $(libpbft-client-src)
fuzz-config-lib := $(libpbft-client-lib)
fuzz-crypt-src := $(fuzz-common) $(addprefix userspace/lib/crypto/,aead.c crypto.c hash.c link.c \
	algorithms.c provider.c) \
	userspace/lib/open/encrypted.c $(addprefix kmod/,shared/crypt.c shared/siphash.c \
	core/base/digest.c core/base/wire.c)
fuzz-crypt-lib := -lcrypto
fuzz-members-src := $(fuzz-config-src) selftests/members/fixture.c $(members-src)
fuzz-members-lib := $(libpbft-client-lib)
fuzz-kv-src := $(fuzz-common) userspace/lib/ops/kv.c kmod/core/base/session.c
fuzz-keys-src := $(fuzz-common) $(addprefix userspace/lib/crypto/,algorithms.c keytext.c crypto.c hash.c) \
	userspace/lib/util/text.c kmod/shared/siphash.c
fuzz-keys-lib := -lcrypto
fuzz-db-src := $(fuzz-common) $(fuzz-dir)/lib/db.c $(pbftd-store-src) $(libpbft-client-src)
fuzz-db-lib := $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=pbft_store_precheck
fuzz-xfer-src := $(fuzz-db-src)
fuzz-xfer-lib := $(fuzz-db-lib)
fuzz-mvcc-src := $(fuzz-db-src)
fuzz-mvcc-lib := $(fuzz-db-lib)
fuzz-open-src := $(fuzz-db-src) userspace/pbftd/open/frontend.c
fuzz-open-lib := $(fuzz-db-lib) -Wl,--wrap=pbft_signature_verify
fuzz-etcd-src := $(fuzz-common) $(fuzz-dir)/lib/hash.c $(filter-out %/main.c,$(etcd-own-src)) \
	$(etcd-api).c userspace/gateway/common/buf.c userspace/libpbft/mvcc/error.c
fuzz-etcd-lib := -lnghttp2 -lprotobuf-c -lhttp_parser -lssl -lcrypto -ljson-c
$(fuzz-dir)/targets/fuzz-etcd-cflags := -isystem $(B)/gen
$(patsubst %.c,$(FUZZ_B)/obj/%.o,$(etcd-own-src) $(fuzz-dir)/targets/fuzz-etcd.c): $(etcd-api).h
# LMDB aligns the data that it returns to two bytes only.
$(foreach f,$(pbftd-store-src),$(eval $(FUZZ_B)/$(f:.c=)-cflags := -fno-sanitize=alignment))

define fuzz-rules
$(FUZZ_B)/bin/fuzz-$(1): $$(patsubst %.c,$(FUZZ_B)/obj/%.o,$$(sort $$(fuzz-dir)/targets/fuzz-$(1).c $$(fuzz-$(1)-src)))
	@mkdir -p $$(@D)
	$$(FUZZ_CC) $$(FUZZ_CFLAGS) -fsanitize=fuzzer,$(FUZZ_SAN) -o $$@ $$^ $$(fuzz-$(1)-lib)
-include $$(patsubst %.c,$(FUZZ_B)/obj/%.d,$$(fuzz-dir)/targets/fuzz-$(1).c $$(fuzz-$(1)-src))
endef
$(foreach p,$(fuzz-progs),$(eval $(call fuzz-rules,$(p))))

$(FUZZ_B)/obj/%.o: %.c
	@mkdir -p $(@D)
	$(FUZZ_CC) $(FUZZ_CFLAGS) $($*-cflags) $($(FUZZ_B)/$*-cflags) -MMD -MP -MT $@ -c -o $@ $<

.PHONY: fuzz-build fuzz prove
fuzz-build: $(fuzz-progs:%=$(FUZZ_B)/bin/fuzz-%)

fuzz: fuzz-build
	B=$(B) selftests/fuzz/run.sh -t $(FUZZ_TIME) -j $(FUZZ_JOBS) $(FUZZ)

prove:
	B=$(B) selftests/fuzz/prove.sh $(PROVE)
