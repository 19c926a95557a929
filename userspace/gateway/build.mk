# SPDX-License-Identifier: GPL-2.0
# The gateways use only the public API of libpbft, as any application would.

progs += pbft-redis
installed-progs += pbft-redis
pbft-redis-src = $(wildcard userspace/gateway/common/*.c userspace/gateway/redis/*.c) $(cli-src) \
	$(base-src)
pbft-redis-lib = -ljson-c $(libpbft-client-lib)
$(B)/bin/pbft-redis: $(B)/lib/libpbft.a

progs += pbft-etcd
installed-progs += pbft-etcd
PROTOC_C ?= protoc-c
etcd-api := $(B)/gen/api.pb-c
etcd-own-src := $(wildcard userspace/gateway/etcd/*.c)
pbft-etcd-src = $(wildcard userspace/gateway/common/*.c) $(etcd-own-src) $(etcd-api).c $(cli-src) \
	$(base-src)
pbft-etcd-lib = -lnghttp2 -lprotobuf-c -lhttp_parser -lssl -ljson-c $(libpbft-client-lib)
$(B)/bin/pbft-etcd: $(B)/lib/libpbft.a
$(foreach f,$(etcd-own-src),$(eval $(f:.c=)-cflags := -isystem $(B)/gen))
$(etcd-own-src:%.c=$(B)/obj/%.o): $(etcd-api).h

$(B)/gen/%.pb-c.c $(B)/gen/%.pb-c.h: userspace/gateway/etcd/%.proto
	@mkdir -p $(@D)
	$(PROTOC_C) --proto_path=$(<D) --c_out=$(@D) $(<F)
.SECONDARY: $(etcd-api).c
