# SPDX-License-Identifier: GPL-2.0
# The helper programs of the kselftests, which build.mk links and Makefile installs.
kst-progs := nl-refusals nl-events check-history evil-replica nl-fuzz udp-fuzz \
	nl-daemon nl-userns nl-failnth nl-answers mod-failnth disk-log journal-crash \
	alloc-sites no-memlock mvcc-crowd
# These belong to other suites.
kst-borrowed := faulty-client two-faced-pbftd fake-hosts.so wrong-clock.so
