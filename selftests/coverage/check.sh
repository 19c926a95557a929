#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Run make coverage as a test that prints TAP. With -i, print its inputs (scripts/once.py).
cd "$(dirname "$0")/../.." || exit 1
if [ "${1-}" = -i ]; then
	find Makefile kmod/core uapi userspace selftests/coverage selftests/fuzz selftests/scenarios \
		selftests/sim selftests/unit -type f ! -name '*.pyc'
	exec gcc --version
fi
. selftests/tap.sh
check 'each line of the core is reached, or justified' make -s coverage B="${B:-build}"
done_testing
