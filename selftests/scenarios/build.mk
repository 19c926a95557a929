# SPDX-License-Identifier: GPL-2.0
# pbft-scenario runs scripted scenarios on the simulator, one packet at a time.

scenario-own := $(addprefix selftests/scenarios/,commands.c faults.c forge.c members.c runner.c \
	simulate.c traffic.c until.c world.c)

progs += pbft-scenario
pbft-scenario-src = $(core-src) $(sim-world) $(scenario-own)
pbft-scenario-lib = $(sim-wrap)
$(foreach f,$(scenario-own),$(eval $(f:.c=)-cflags := -Ikmod/core))
