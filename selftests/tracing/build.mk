# SPDX-License-Identifier: GPL-2.0
# This is not part of `make check`, because bpftrace's compiler is slow in an emulated machine.
.PHONY: check-tracing
## check-tracing: test the perf and bpftrace examples in a VM
check-tracing: modules $(addprefix $(B)/bin/,pbftctl pbftd pbft-kv pbft-bench)
	scripts/deps.sh vm tracing
	VM_ONE_THREAD=yes scripts/vm/vm run --smp 2 --mem 3000 --timeout 1800 \
		--file /usr/bin/perf:/usr/bin/perf --file /usr/bin/bpftrace:/usr/bin/bpftrace \
		--file Documentation/operate/tracing.rst:/Documentation/operate/tracing.rst -- \
		sh /selftests/tracing/examples.sh
