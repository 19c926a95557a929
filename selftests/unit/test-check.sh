#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tests of scripts/check.py and scripts/lint.py, on a small tree of their own.
exec python3 -B "${0%/*}/check_tools.py"
