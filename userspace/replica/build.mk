# SPDX-License-Identifier: GPL-2.0

# The sources of the userspace replica, including the whole core. Link them with libpbft's.
replica-src = $(wildcard userspace/replica/*.c) $(call lib-src,journal log) $(core-src)
replica-lib = -lblkid
