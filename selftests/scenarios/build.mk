# SPDX-License-Identifier: GPL-2.0
# pbft-scenario runs scripted scenarios on the simulator, one packet at a time.

scenario-own := $(addprefix selftests/scenarios/,commands.c faults.c forge.c members.c runner.c \
	simulate.c traffic.c until.c world.c)

progs += pbft-scenario
pbft-scenario-src = $(core-src) $(sim-world) $(scenario-own)
pbft-scenario-lib = $(sim-wrap)
$(foreach f,$(scenario-own),$(eval $(f:.c=)-cflags := -Ikmod/core))

# Build pbft-scenario with one mutant (a deliberate bug) in its source, for prove.sh.
scenario-objs = $(patsubst %.c,$(B)/obj/%.o,$(pbft-scenario-src))

$(B)/prove/%/pbft-scenario: $(B)/bin/pbft-scenario FORCE
	@file=$$(selftests/scenarios/mutate.py $* $(@D)) && \
	$(CC) $(CFLAGS_ALL) -Wno-error -w -Ikmod/core -I$${file%/*} -c -o $(@D)/mutant.o $(@D)/mutant.c && \
	$(CC) $(CFLAGS_ALL) $(LDFLAGS) -o $@ $(@D)/mutant.o \
		$$(printf '%s\n' $(scenario-objs) | grep -v "/$${file%.c}.o$$") \
		$(pbft-scenario-lib)

.PHONY: scenarios-prove
scenarios-prove: $(B)/bin/pbft-scenario
	selftests/scenarios/prove.sh
