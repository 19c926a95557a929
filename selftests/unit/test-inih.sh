#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The cluster file parser must not use libinih features that only some distributions enable.
# Prints TAP.

cd "$(dirname "$0")/../.." || exit 1
used=$(nm -u "${B:-build}/obj/userspace/lib/config/parse.o" | sed -n 's/^ *U \(ini_.*\)/\1/p')
if [ "$used" = ini_parse_stream ]; then
	echo "ok 1 - the parser needs no libinih function but ini_parse_stream"
else
	echo "not ok 1 - the parser needs no libinih function but ini_parse_stream"
	echo "# used: $used"
fi
echo 1..1
[ "$used" = ini_parse_stream ]
