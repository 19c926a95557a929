# SPDX-License-Identifier: GPL-2.0

# The replica as a library: sources, with the whole core, beside libpbft's for clients.
replica-src = $(wildcard userspace/replica/*.c) $(call lib-src,journal) $(core-src)
replica-lib = -lblkid
