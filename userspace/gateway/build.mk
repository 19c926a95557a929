# SPDX-License-Identifier: GPL-2.0
# A gateway uses only what libpbft exports, like the programs of its users.

progs += pbft-redis
installed-progs += pbft-redis
pbft-redis-src = $(wildcard userspace/gateway/common/*.c userspace/gateway/redis/*.c) $(cli-src) \
	$(base-src)
pbft-redis-lib = -ljson-c $(libpbft-client-lib)
$(B)/bin/pbft-redis: $(B)/lib/libpbft.a
