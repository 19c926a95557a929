#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Each check of `make soak` fails on the fault that it is for, and passes a healthy cluster's noise.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

python3 -B "$USER_TEST/selftests/soak/test_checks.py"
