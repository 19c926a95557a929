# SPDX-License-Identifier: GPL-2.0
progs += pbft-bench
# Of libpbft only what it exports, as programs elsewhere have it.
pbft-bench-src = $(wildcard userspace/bench/*.c) $(words-src) \
	$(addprefix userspace/libpbft/,number.c output.c places.c secret.c version.c)
pbft-bench-lib = -ljson-c -lm $(libpbft-client-lib)
$(B)/bin/pbft-bench: $(B)/lib/libpbft.a
