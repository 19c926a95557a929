# SPDX-License-Identifier: GPL-2.0
# The demonstration and the benchmark of pbft-etcd. scripts/check.py runs its long tests.

etcd-test-progs = $(addprefix $(B)/bin/,pbftctl pbftd byzantine-pbftd pbft-etcd)

.PHONY: demo-kubernetes bench-etcd bench-import
## demo-kubernetes: run kube-apiserver on four replicas, one of which forges data
demo-kubernetes:
	scripts/deps.sh build etcd $(if $(VMS),vm)
	B=$(B) scripts/fetch-kubernetes
	$(MAKE) -s -j$(shell nproc) $(etcd-test-progs) $(if $(VMS),modules)
	PBFT_BIN=$(B)/bin selftests/etcd/kubernetes.sh $(if $(VMS),--vms)

## bench-etcd: compare the pbft-etcd gateway with etcd, using the same client
bench-etcd:
	scripts/deps.sh build etcd peers
	$(MAKE) -s -j$(shell nproc) $(etcd-test-progs)
	PBFT_BIN=$(B)/bin selftests/etcd/bench.sh
	PBFT_BIN=$(B)/bin selftests/etcd/bench-perf.sh

## bench-import: compare the import of 1 GB from etcd with a restore; ARGS goes to bench-import.sh
bench-import: $(B)/bin/pbftctl
	scripts/deps.sh build etcd
	PBFT_BIN=$(B)/bin selftests/etcd/bench-import.sh $(ARGS)
