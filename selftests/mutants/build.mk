# SPDX-License-Identifier: GPL-2.0
MUTANT_SEEDS ?= 20000

.PHONY: mutants scenarios-prove
## mutants: check that the tests find bugs planted in the core: MUTANT_SEEDS=N
mutants:
	B=$(B) selftests/mutants/run.py --seeds $(MUTANT_SEEDS)

## scenarios-prove: check that each scenario notices the mutants that it names
scenarios-prove:
	B=$(B) selftests/mutants/run.py --prove scenarios
