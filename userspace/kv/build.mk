# SPDX-License-Identifier: GPL-2.0
progs += pbft-kv
# Of libpbft only what it exports, as programs elsewhere have it.
pbft-kv-src = $(wildcard userspace/kv/*.c) $(words-src) $(base-src) $(tool-src)
pbft-kv-lib = -ljson-c $(libpbft-client-lib)
$(B)/bin/pbft-kv: $(B)/lib/libpbft.a
