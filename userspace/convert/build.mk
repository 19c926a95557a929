# SPDX-License-Identifier: GPL-2.0
# pbft-convert is the only program with the rules below cluster version 6. The code that has such
# rules is compiled for it a second time, and $(old-rules) takes precedence over $(internal).

old-rules-src := $(filter-out %/main.c,$(call c-files, \
	$(addprefix userspace/,apply convert lib/membership pbftd/votes services/mvcc services/redis)))
$(eval $(call archive,$(B)/lib/old-rules.a,$(patsubst %.c,$(B)/obj/old-rules/%.o,$(old-rules-src))))
# Without --whole-archive, a call from $(internal) would get the function that lacks the old rules.
old-rules := -Wl,--whole-archive $(B)/lib/old-rules.a -Wl,--no-whole-archive

$(B)/obj/old-rules/%.o: %.c | $(B)/recipe
	$(call compile,-DPBFT_CLUSTER_VERSION_MIN=0)

progs += pbft-convert
installed-progs += pbft-convert
pbft-convert-src = userspace/convert/main.c
pbft-convert-lib = $(old-rules) $(internal)
