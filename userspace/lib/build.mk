# SPDX-License-Identifier: GPL-2.0
# Code that several programs share. None of it is installed as a library of its own.

lib-src = $(foreach dir,$(1),$(wildcard userspace/lib/$(dir)/*.c))

# Utility code for the programs that link libpbft.a, which does not export it.
base-src = $(addprefix userspace/lib/util/,escape.c number.c text.c)
cli-src = $(call lib-src,cli)
members-src = $(call lib-src,membership)
status-src = $(call lib-src,status)

libnl-cflags := $(shell pkg-config --cflags libnl-genl-3.0 2>/dev/null || \
	echo -I/usr/include/libnl3)
$(foreach f,$(call lib-src,netlink),$(eval $(f:.c=)-cflags := $(libnl-cflags)))
