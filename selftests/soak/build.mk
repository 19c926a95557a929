# SPDX-License-Identifier: GPL-2.0

progs += heap.so
heap.so-src = selftests/soak/heap.c
# A sanitizer would replace the allocator that this library counts.
heap.so-lib = -shared -fno-sanitize=all
selftests/soak/heap-cflags = -fPIC -fno-sanitize=all

soak-progs = $(addprefix $(B)/bin/,pbftctl pbftd pbft-etcd heap.so wan-link)
SOAK_MB ?= 1000

.PHONY: soak soak-kernel
## soak: restarts and lost disks under Kubernetes' load, with SOAK_MB=1000 DELAY_MS=0 (10 minutes)
soak:
	scripts/deps.sh build etcd archives
	$(MAKE) -s -j$(shell nproc) $(soak-progs)
	B=$(B) selftests/soak/soak.py --size $(SOAK_MB) $(DELAY_MS:%=--delay %) $(ARGS)

## soak-kernel: a small form of make soak with kernel replicas, in a VM
soak-kernel:
	scripts/deps.sh build etcd archives vm
	$(MAKE) -s -j$(shell nproc) $(soak-progs) modules
	B=$(B) selftests/soak/soak.py --kernel --size 2 --rate 5 $(ARGS)
