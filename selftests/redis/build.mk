# SPDX-License-Identifier: GPL-2.0

progs += unit-redis-service
unit-redis-service-src = selftests/redis/test-service.c selftests/redis/execute.c \
	selftests/unit/kvstore.c $(pbftd-store-src) $(libpbft-client-src)
unit-redis-service-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-redis-limits
unit-redis-limits-src = selftests/redis/test-limits.c selftests/redis/execute.c \
	selftests/unit/kvstore.c $(pbftd-store-src) $(libpbft-client-src)
unit-redis-limits-lib = $(pbftd-store-lib) $(libpbft-client-lib)

progs += unit-redis-resp
unit-redis-resp-src = selftests/redis/test-resp.c userspace/gateway/redis/resp.c userspace/gateway/common/buf.c
unit-redis-resp-lib = $(libpbft-client-lib)
$(B)/bin/unit-redis-resp: $(B)/lib/libpbft.a

progs += unit-redis-random
unit-redis-random-src = selftests/redis/test-random.c selftests/redis/execute.c \
	selftests/unit/kvstore.c $(pbftd-store-src) $(libpbft-client-src)
unit-redis-random-lib = $(pbftd-store-lib) $(libpbft-client-lib)
