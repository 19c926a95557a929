#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# build-clean.sh [TARGET...]: build these targets or everything, and fail on any compiler warning.
# This does not run sparse; static.sh does.
set -eu
cd "$(dirname "$0")/.."
B=${B:-build}
log=$B/check/build-output.log
mkdir -p "$B/check"
export WERROR=1
make -s strict B="$B"
# Make modpost run, and repeat its warnings.
rm -f "$B"/kmod/*/Module.symvers
make -j"$(nproc)" "${@:-all}" B="$B" >"$log" 2>&1 || { tail -n 40 "$log"; exit 1; }
# Ignore the warning about pahole: only BTF needs it, and the module works without BTF.
if grep -E 'warning:|WARNING: modpost|\.(c|h):[0-9]+:[0-9]+: error' "$log"; then
	echo "the build has warnings"
	exit 1
fi
echo "built without warnings"
