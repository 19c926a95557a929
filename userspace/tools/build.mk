# SPDX-License-Identifier: GPL-2.0

progs += pbftctl
pbftctl-src = $(wildcard userspace/tools/pbftctl/*.c userspace/tools/pbftctl/*/*.c) $(members-src) \
	$(wildcard $(addprefix userspace/,store/*.c store/*/*.c snapshot/*.c)) $(cli-src) $(status-src) \
	$(sort $(libpbft-src) $(core-src) $(call lib-src,log) userspace/lib/util/bytes.c)
pbftctl-lib = -ljson-c -llmdb $(libpbft-lib)

# pbft-kv and pbft-bench use only what libpbft exports, as programs outside this tree do.
progs += pbft-kv
pbft-kv-src = $(wildcard userspace/tools/kv/*.c) $(cli-src) $(base-src)
pbft-kv-lib = -ljson-c $(libpbft-client-lib)
$(B)/bin/pbft-kv: $(B)/lib/libpbft.a

progs += pbft-bench
pbft-bench-src = $(wildcard userspace/tools/bench/*.c) $(cli-src) $(base-src)
pbft-bench-lib = -ljson-c -lm $(libpbft-client-lib)
$(B)/bin/pbft-bench: $(B)/lib/libpbft.a

progs += pbft-service pbft-service-check
installed-progs += pbft-service pbft-service-check
pbft-service-src = $(addprefix userspace/tools/service/,main.c frames.c) \
	$(addprefix userspace/lib/cli/,output.c version.c)
pbft-service-lib = -ldl
# Leave out log.c, because pbft-service-check defines its own pbft_log().
pbft-service-check-src = $(wildcard userspace/tools/service/check*.c) \
	$(filter-out %/log.c,$(pbftd-store-src)) $(cli-src) $(libpbft-client-src)
pbft-service-check-lib = -ljson-c $(pbftd-store-lib) $(libpbft-client-lib)
