# SPDX-License-Identifier: GPL-2.0
# `make coverage` measures which lines of kmod/core the tests reach. run.py calls make again with
# COVERAGE set, which compiles the core for gcov without optimisation in $(B)/coverage. It passes
# the names of the unit tests to build in COVERAGE_UNITS.

COVERAGE_SEEDS ?= 80

.PHONY: coverage
## coverage: report which lines of kmod/core the tests reach
coverage:
	scripts/deps.sh build fuzz
	B=$(B) selftests/coverage/run.py --seeds $(COVERAGE_SEEDS)

ifdef COVERAGE
coverage-replays := wire frag step
coverage-own := selftests/coverage/replay.c
coverage-progs := pbft-sim pbft-sim-excuses pbft-scenario $(COVERAGE_UNITS) $(coverage-replays:%=cover-%)
progs += $(coverage-replays:%=cover-%)
$(foreach t,$(coverage-replays),$(eval cover-$(t)-src = $(coverage-own) $$(call fuzz-src,$(t))) \
	$(eval cover-$(t)-lib = -fsanitize=address $$(fuzz-$(t)-lib) $(internal)))

$(foreach f,$(core-src),$(eval $(f:.c=)-cflags += --coverage))
LDFLAGS += --coverage

.PHONY: coverage-build
coverage-build: $(coverage-progs:%=$(B)/bin/%)
endif
