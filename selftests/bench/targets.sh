#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# Measure the headline figures, for `make bench-targets`. Writes figures.md and latency.svg to
# $B/bench. Documentation/performance contains copies of both. Standard output also compares the
# figures with their targets, which the manual leaves out.
set -euo pipefail
here=$(dirname "$0") out=${B:-build}/bench
mkdir -p "$out"
{
	cat <<END
# Figures

Made by \`make bench-targets\` on $(date +%F), at revision $(git rev-parse --short HEAD || echo unknown), on
$("$here/processors.sh"). These are userspace replicas; [kernel replicas are compared with them](machines.md)
on a page of their own. [The method](method.md) says what each figure means.

END
	"$here/targets.py"
	printf '## By the size of the state\n\n'
	"$here/keys.py"
} | tee "$out/targets.md"
sed -E 's/ \((misses|meets) [0-9.]+\)//g' "$out/targets.md" | cat -s >"$out/figures.md"
