# SPDX-License-Identifier: GPL-2.0
progs += torture-inject.so torture-service.so
torture-inject.so-src = selftests/torture/inject.c selftests/torture/delay.c
torture-inject.so-lib = -shared -lcrypto -ldl -lpthread
selftests/torture/inject-cflags = -fPIC
selftests/torture/delay-cflags = -fPIC -U_FORTIFY_SOURCE
torture-service.so-src = selftests/torture/service.c
torture-service.so-lib = -shared
selftests/torture/service-cflags = -fPIC

progs += stale-pbftd
stale-pbftd-src = selftests/torture/stale-pbftd.c

progs += lying-pbftd
lying-pbftd-src = selftests/torture/lying-pbftd.c

progs += flip-bits
flip-bits-src = selftests/torture/flip-bits.c

progs += faulty-backup
faulty-backup-src = selftests/torture/faulty-backup.c

progs += faulty-client
faulty-client-src = selftests/torture/faulty-client.c selftests/torture/faulty-ops.c

torture-progs := pbftd pbftctl pbft-redis pbft-service check-history evil-replica byzantine-pbftd \
	stale-pbftd lying-pbftd torture-inject.so torture-service.so pbft-kv fake-hosts.so \
	faulty-client flip-bits pbft-etcd

.PHONY: torture torture-programs torture-kernel
## torture-programs: build the programs of the torture test
torture-programs: $(addprefix $(B)/bin/,$(torture-progs)) $(B)/lib/libpbft.so.0

# Pass a variable on as an option only if it was set on make's command line, because the defaults of
# SEEDS and START are meant for the simulator.
torture-option = $(if $(filter command line,$(origin $(1))),$(2) $($(1)))
torture-run = B=$(B) selftests/torture/torture.py $(call torture-option,SEEDS,--seeds) \
	$(call torture-option,START,--start) $(call torture-option,JOBS,--jobs)

## torture: run real daemons and clients under random faults: SEEDS=N START=S JOBS=J
torture:
	scripts/deps.sh torture
	$(MAKE) -s -j$(shell nproc) torture-programs
	$(torture-run)

## torture-kernel: run the torture test with kernel replicas, in a VM
torture-kernel:
	scripts/deps.sh torture vm
	$(MAKE) -s -j$(shell nproc) torture-programs modules
	$(torture-run) --kernel
