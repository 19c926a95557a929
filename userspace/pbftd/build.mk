# SPDX-License-Identifier: GPL-2.0

# The daemon's store, services and state transfer, without the code that connects them to a kernel
# or userspace replica. Tests link these sources too.
pbftd-store-src = $(members-src) $(call lib-src,log) userspace/lib/util/bytes.c \
	$(wildcard $(addprefix userspace/,store/*.c store/*/*.c snapshot/attest.c apply/*.c services/*.c services/*/*.c)) \
	$(wildcard userspace/pbftd/transfer/*.c) $(addprefix userspace/pbftd/app/, \
		checkpoint_delay.c divergence.c key_rotation.c limit_announce.c origin_check.c recovery.c)
pbftd-app-src = $(addprefix userspace/pbftd/app/,app.c batches.c reads.c usage_log.c)
pbftd-store-lib = -llmdb -lseccomp -lpthread

progs += pbftd
pbftd-src = $(sort $(wildcard userspace/pbftd/*.c userspace/pbftd/*/*.c) $(call lib-src,util) \
	$(pbftd-store-src) $(cli-src) $(status-src) $(replica-src) $(libpbft-src))
pbftd-lib = $(pbftd-store-lib) -ljson-c $(libpbft-lib)
userspace/pbftd/backend/control-cflags = $(libnl-cflags)
