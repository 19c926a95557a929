#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The cluster file parser must not use libinih features that only some distributions enable.
# Prints TAP.

cd "$(dirname "$0")/../.." || exit 1
used=$(nm -u "${B:-build}/obj/userspace/lib/config/parse.o" | sed -n 's/^ *U \(ini_.*\)/\1/p')
. selftests/tap.sh
check_is "the parser needs no libinih function but ini_parse_stream" "$used" ini_parse_stream
done_testing
