#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Wireshark's dissector must know every type, and flag as malformed exactly what a replica drops
# as such.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

skip_without tshark
"${CC:-cc}" -shared -fPIC -D_GNU_SOURCE -I"$USER_TEST/userspace/include" -I"$USER_TEST/uapi" \
	-I"$USER_TEST/kmod" \
	-o wire.so "$USER_TEST/kmod/core/base/wire.c" || bail "wire.c cannot be built"
python3 -B "$USER_TEST/selftests/wireshark/made_up.py"
