# SPDX-License-Identifier: GPL-2.0
progs += pbft-redis
installed-progs += pbft-redis
# Of libpbft only what it exports, as programs elsewhere have it.
pbft-redis-src = $(wildcard userspace/redis/*.c) $(words-src) $(base-src) $(tool-src)
pbft-redis-lib = -ljson-c $(libpbft-client-lib)
$(B)/bin/pbft-redis: $(B)/lib/libpbft.a
