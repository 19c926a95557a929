# SPDX-License-Identifier: GPL-2.0
progs += pbft-kv
# Of libpbft only what it exports, as programs elsewhere have it.
pbft-kv-src = $(wildcard userspace/kv/*.c) $(words-src) \
	$(addprefix userspace/libpbft/,number.c output.c places.c secret.c text.c version.c)
pbft-kv-lib = -ljson-c $(libpbft-client-lib)
$(B)/bin/pbft-kv: $(B)/lib/libpbft.a
