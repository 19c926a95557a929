# SPDX-License-Identifier: GPL-2.0
progs += pbft-service pbft-service-check
installed-progs += pbft-service pbft-service-check
pbft-service-src = $(addprefix userspace/service/,main.c frames.c) \
	$(addprefix userspace/tool/,output.c version.c)
pbft-service-lib = -ldl

pbft-service-check-src = $(wildcard userspace/service/check*.c) \
	$(filter-out %/log.c,$(pbftd-store-src)) $(words-src) $(tool-src) $(libpbft-client-src)
pbft-service-check-lib = -ljson-c $(pbftd-store-lib) $(libpbft-client-lib)
