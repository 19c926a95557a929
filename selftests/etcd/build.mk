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

bench-etcd-scripts = $(or $(addprefix bench-,$(PARTS)),bench-requests bench-perf bench-puts bench-kubernetes)
## bench-etcd: compare pbft-etcd with etcd; PARTS names some of requests, perf, puts, kubernetes
bench-etcd: bench-rival
	$(foreach part,$(filter-out requests perf puts kubernetes,$(PARTS)),\
		$(error bench-etcd has no part $(part), only requests, perf, puts and kubernetes))
	scripts/deps.sh build etcd peers
	$(if $(filter bench-kubernetes,$(bench-etcd-scripts)),B=$(B) scripts/fetch-kubernetes)
	$(MAKE) -s -j$(shell nproc) $(etcd-test-progs)
	for script in $(bench-etcd-scripts); do \
		$(with-rival) PBFT_BIN=$(B)/bin selftests/etcd/$$script.sh || exit; \
	done

## bench-import: compare the import of 1 GB from etcd with a restore; ARGS goes to bench-import.sh
bench-import: $(B)/bin/pbftctl
	scripts/deps.sh build etcd
	PBFT_BIN=$(B)/bin selftests/etcd/bench-import.sh $(ARGS)
