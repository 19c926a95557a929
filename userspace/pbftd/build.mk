# SPDX-License-Identifier: GPL-2.0

# The state machine, apart from who drives it: tests link it too.
pbftd-store-src = $(members-src) $(wildcard $(addprefix userspace/pbftd/,store*.c service*.c xfer*.c)) \
	$(addprefix userspace/pbftd/,bytes.c tree.c scrub.c scrub_repair.c recovery.c room.c generation.c trace.c log.c)
pbftd-store-lib = -llmdb -lseccomp -lpthread

progs += pbftd
pbftd-src = $(filter-out $(pbftd-store-src),$(wildcard userspace/pbftd/*.c)) \
	$(pbftd-store-src) $(words-src) $(status-src) $(tool-src) $(sort $(replica-src) $(libpbft-src))
pbftd-lib = $(pbftd-store-lib) -ljson-c $(libpbft-lib)
userspace/pbftd/control-cflags = $(libnl-cflags)
