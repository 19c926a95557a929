# SPDX-License-Identifier: GPL-2.0

progs += pbftctl pbft-kv pbft-bench pbft-service pbft-service-check
installed-progs += pbft-service pbft-service-check

pbftctl-src = $(call c-files,userspace/tools/pbftctl)
pbftctl-lib = $(internal)

pbft-kv-src = $(call c-files,userspace/tools/kv)
pbft-kv-lib = $(public)

pbft-bench-src = $(call c-files,userspace/tools/bench)
pbft-bench-lib = $(public)

pbft-service-src = $(filter-out $(pbft-service-check-src),$(call c-files,userspace/tools/service))
pbft-service-lib = $(B)/lib/cli.a -ldl

pbft-service-check-src = $(wildcard userspace/tools/service/check*.c)
pbft-service-check-lib = $(internal)
