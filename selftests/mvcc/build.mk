# SPDX-License-Identifier: GPL-2.0
# Tests of the service mvcc and its client, in one process and in virtual time.

mvcc-tests := model limits leases polls
mvcc-direct-src = selftests/mvcc/direct.c selftests/unit/fake-clock.c selftests/unit/kvstore.c \
	userspace/pbftd/app/ticker.c $(pbftd-store-src) $(libpbft-client-src)
mvcc-direct-lib = $(pbftd-store-lib) $(libpbft-client-lib) -Wl,--wrap=clock_gettime \
	-Wl,--wrap=pbft_client_submit,--wrap=pbft_client_read,--wrap=pbft_client_long_poll \
	-Wl,--wrap=pbft_client_poll,--wrap=pbft_client_deadline

define mvcc-test
progs += unit-mvcc-$(1)
unit-mvcc-$(1)-src = selftests/mvcc/test-$(1).c $(if $(filter model,$(1)),selftests/mvcc/model.c) \
	$$(mvcc-direct-src)
unit-mvcc-$(1)-lib = $$(mvcc-direct-lib)
endef
$(foreach t,$(mvcc-tests),$(eval $(call mvcc-test,$(t))))

progs += byzantine-pbftd
byzantine-pbftd-src = selftests/mvcc/byzantine-pbftd.c $(pbftd-src)
byzantine-pbftd-lib = $(pbftd-lib) -Wl,--wrap=pbft_store_apply,--wrap=pbft_store_apply_tentative \
	-Wl,--wrap=pbft_store_read,--wrap=pbft_waiters_add,--wrap=pbft_ticker_send

progs += mvcc-bench
mvcc-bench-src = selftests/mvcc/bench.c
mvcc-bench-lib = $(libpbft-client-lib)
$(B)/bin/mvcc-bench: $(B)/lib/libpbft.a

.PHONY: bench-mvcc
bench-mvcc:
	scripts/deps.sh build vm etcd peers
	$(MAKE) -s -j$(shell nproc) modules \
		$(addprefix $(B)/bin/,pbftd pbftctl pbft-kv pbft-bench mvcc-bench)
	PBFT_BIN=$(B)/bin sh selftests/mvcc/bench.sh userspace
	PBFT_BIN=$(B)/bin sh selftests/mvcc/bench.sh etcd
	VM_BUILD=$(B) scripts/vm/vm run --smp 2 --mem 2048 --timeout 1800 \
		--file selftests/mvcc/bench.sh:/bench/mvcc/bench.sh \
		--file selftests/user/lib.sh:/bench/user/lib.sh -- sh -c 'load-pbft && \
		ip link set lo up && USER_TEST=/ PBFT_BIN=/usr/bin sh /bench/mvcc/bench.sh kernel'
