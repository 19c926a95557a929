#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Draw the README's chart from the page that `make bench-machines` writes, or the published one.

usage: chart.py machines.md machines.svg
"""
import re
import subprocess
import sys
from pathlib import Path

# The rows of the page's first table, with their labels in the chart.
ROWS = {"`put`": "write", "`put`, with a flush in ext4": "write with a flush",
        "`get`, repeated": "repeated read", "`get` of a new key": "first read"}


def paths(page: str, row: str) -> tuple[str, str]:
    """Return the path of a row: the module's figure, and that of userspace."""
    found = re.search(rf"^\| {re.escape(row)} \| ([\d.]+) \| ([\d.]+) \|", page, re.M)
    if not found:
        sys.exit(f"chart.py: the page has no row {row}")
    return found[1], found[2]


def draw(page: str, svg: Path) -> None:
    data = "\n".join(f'"{label}" {" ".join(paths(page, row))}' for row, label in ROWS.items())
    bars = [f"$data using ($0 + {shift}):{column} with boxes linecolor '{colour}' "
            f"title '{name}', $data using ($0 + {shift}):{column}:(stringcolumn({column})) "
            "with labels offset 0,0.6 notitle"
            for column, shift, colour, name in ((2, -0.17, "#1f5fa8", "kernel replicas"),
                                                (3, 0.17, "#a8b0b8", "userspace replicas"))]
    subprocess.run(["gnuplot"], text=True, check=True, input=f"""
set terminal svg size 620,280 font 'sans-serif,13' background 'white'
set output '{svg}'
set title 'Thousands of instructions that a client waits for (lower is better)'
set style fill solid noborder
set boxwidth 0.32
set border 1
unset ytics
set xtics nomirror scale 0 ({", ".join(f'"{x}" {i}' for i, x in enumerate(ROWS.values()))})
set xrange [-0.6:{len(ROWS) - 0.4}]
set yrange [0:*]
set offsets 0, 0, graph 0.1, 0
$data << END
{data}
END
plot {", ".join(bars)}
""")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    draw(Path(sys.argv[1]).read_text("utf-8"), Path(sys.argv[2]))
