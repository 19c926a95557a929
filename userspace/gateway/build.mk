# SPDX-License-Identifier: GPL-2.0
# The gateways use only the public API of libpbft, as any application would.

progs += pbft-redis
installed-progs += pbft-redis
pbft-redis-src = $(call c-files,userspace/gateway/common userspace/gateway/redis)
pbft-redis-lib = $(public)

progs += pbft-etcd
installed-progs += pbft-etcd
PROTOC_C ?= protoc-c
etcd-api := $(B)/gen/api.pb-c
etcd-own-src := $(call c-files,userspace/gateway/etcd)
etcd-libs := -lnghttp2 -lprotobuf-c -lhttp_parser -lssl
pbft-etcd-src = $(call c-files,userspace/gateway/common) $(etcd-own-src) $(etcd-api).c
pbft-etcd-lib = $(etcd-libs) $(public)
$(foreach f,$(etcd-own-src),$(eval $(f:.c=)-cflags := -isystem $(B)/gen))
$(etcd-own-src:%.c=$(B)/obj/%.o): $(etcd-api).h

$(B)/gen/%.pb-c.c $(B)/gen/%.pb-c.h: userspace/gateway/etcd/%.proto
	@mkdir -p $(@D)
	$(PROTOC_C) --proto_path=$(<D) --c_out=$(@D) $(<F)
.SECONDARY: $(etcd-api).c
