# SPDX-License-Identifier: GPL-2.0
progs += cut-pbftd
cut-pbftd-src = selftests/members/cut.c

.PHONY: check-upgrade
## check-upgrade: upgrade four VMs under load from the previous release
check-upgrade:
	scripts/deps.sh build vm
	$(MAKE) -s -j$(shell nproc) userspace modules
	selftests/system/upgrade
