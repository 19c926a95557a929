# SPDX-License-Identifier: GPL-2.0
progs += unit-members unit-epoch-end unit-no-memory unit-join-lists cut-pbftd

unit-members-src = $(addprefix selftests/members/,test-members.c fixture.c) $(members-src) \
	$(libpbft-client-src)
unit-members-lib = $(libpbft-client-lib)

unit-epoch-end-src = $(addprefix selftests/members/,test-epoch-end.c fixture.c) \
	selftests/unit/kvstore.c $(pbftd-app-src) $(pbftd-store-src) $(libpbft-client-src)
unit-epoch-end-lib = $(pbftd-store-lib) $(libpbft-client-lib)

unit-no-memory-src = $(addprefix selftests/members/,test-no-memory.c fixture.c) $(members-src) \
	$(libpbft-client-src)
unit-no-memory-lib = $(libpbft-client-lib)

unit-join-lists-src = $(addprefix selftests/members/,test-join-lists.c fixture.c) \
	userspace/pbftd/membership/join_lists.c $(members-src) $(libpbft-client-src)
unit-join-lists-lib = $(libpbft-client-lib)

cut-pbftd-src = selftests/members/cut.c $(pbftd-src)
cut-pbftd-lib = $(pbftd-lib) -Wl,--wrap=fsync,--wrap=pbft_node_rotate_key

.PHONY: check-upgrade
check-upgrade:
	scripts/deps.sh build vm
	$(MAKE) -s -j$(shell nproc) userspace modules
	scripts/upgrade
