# SPDX-License-Identifier: GPL-2.0
progs += byzantine-pbftd mvcc-bench
byzantine-pbftd-src = selftests/mvcc/byzantine-pbftd.c
mvcc-bench-src = selftests/mvcc/bench.c
mvcc-bench-lib = $(public)

.PHONY: bench-deletion bench-mvcc
## bench-deletion: measure small requests beside the deletion of a million keys (15 minutes)
bench-deletion: $(addprefix $(B)/bin/,pbftd pbftctl mvcc-bench)
	PBFT_BIN=$(B)/bin sh selftests/mvcc/bench-deletion.sh

## bench-mvcc: measure the cost of revisions and watches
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
