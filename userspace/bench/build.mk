# SPDX-License-Identifier: GPL-2.0
progs += pbft-bench
# Of libpbft only what it exports, as programs elsewhere have it.
pbft-bench-src = $(wildcard userspace/bench/*.c) $(words-src) $(base-src) $(tool-src)
pbft-bench-lib = -ljson-c -lm $(libpbft-client-lib)
$(B)/bin/pbft-bench: $(B)/lib/libpbft.a
