# SPDX-License-Identifier: GPL-2.0
MUTANT_SEEDS ?= 20000

.PHONY: mutants scenarios-prove
mutants:
	B=$(B) selftests/mutants/run.py --seeds $(MUTANT_SEEDS)

scenarios-prove:
	B=$(B) selftests/mutants/run.py --prove scenarios
