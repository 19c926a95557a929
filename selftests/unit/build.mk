# SPDX-License-Identifier: GPL-2.0
# Each DIRECTORY/test-NAME.c becomes the program unit-NAME, which scripts/check.py runs.

# $(call unit-tests,PREFIX,SOURCES) defines the program PREFIX-NAME for each source test-NAME.c.
unit-name = $(patsubst test-%.c,$(1)-%,$(notdir $(2)))
unit-tests = $(foreach f,$(2),$(eval progs += $(call unit-name,$(1),$(f))) \
	$(eval $(call unit-name,$(1),$(f))-src += $(f)))
$(call unit-tests,unit,$(wildcard selftests/unit/*/test-*.c selftests/members/test-*.c \
	selftests/open/test-open.c))
$(call unit-tests,unit-mvcc,$(wildcard selftests/mvcc/test-*.c))
$(call unit-tests,unit-open,$(wildcard selftests/open/test-relay-*.c))
$(call unit-tests,unit-redis,$(wildcard selftests/redis/test-*.c))

# The mocks and fixtures. A test gets those that it calls.
testing-src := $(wildcard selftests/unit/*.c) selftests/members/fixture.c selftests/redis/execute.c \
	selftests/mvcc/direct.c selftests/mvcc/model.c selftests/kselftest/lib/failnth.c
$(eval $(call archive,$(B)/lib/testing.a,$(call objects,$(testing-src))))

# This fixture is in no archive, because its short names would collide with those of others.
$(foreach t,recovery recovery-schedule scrub, \
	$(eval unit-$(t)-src += selftests/unit/daemon/recovery-rig.c))

# The code of tools and gateways is in no archive, so a test of it names the sources.
unit-ctl-src += $(call c-files,userspace/tools/pbftctl)
unit-redis-resp-src += userspace/gateway/redis/resp.c
unit-library-lib = $(public)

# These begin at an old cluster version, so that today's rules meet the records that it has left.
$(foreach t,results mvcc-large mvcc-storage redis-clean redis-random, \
	$(eval unit-$(t)-lib = $$(old-rules) $$(testing)))

.PHONY: unit-list core-units
## unit-list: list the unit tests, for scripts/check.py
unit-list:
	@echo $(filter unit-%,$(progs))

## core-units: list the unit tests of the core alone, for the mutant and coverage runners
core-units:
	@echo $(filter-out unit-journal-file,$(call unit-name,unit,$(call c-files, \
		$(addprefix selftests/unit/,base core journal pace))))
