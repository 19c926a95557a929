# SPDX-License-Identifier: GPL-2.0
"""The tables that faults.py prints, and their places in Documentation/performance/faults.md."""
import re
from collections.abc import Sequence
from enum import Enum
from pathlib import Path
from typing import NamedTuple

from local import Failed


class Table(Enum):
    """Each value is a table's headings, by which it is also found in the page."""
    TENANTS = ("the heavy application keeps outstanding", "etcd", "kpbft", "with a share",
               "median with a share ÷ idle median")
    EXPENSIVE = ("the hostile client sends", "wait", "with a share", "throughput left, %",
                 "with a share, %", "view changes", "memory, MiB")
    SPOILED = ("the hostile client sends", "wait", "control", "throughput left, %", "control, %",
               "view changes", "memory, MiB")
    GREEDY = ("the backup has asked for", "part of each daemon's time, %", "wait", "view changes")
    SLOW = ("fault", "replaced after, ms", "throughput left, %", "of that with one replica down, %")
    ADAPTIVE = ("network hop, ms", "outstanding requests", "throughput left, %", "mean wait, ms",
                "without the fault, ms")
    OTHER = ("case", "measured")

    @property
    def heading(self) -> str:
        return line(self.value)


class Row(NamedTuple):
    table: Table
    cells: Sequence[object]
    # Whether each target is met, by the words that name it.
    targets: "dict[str, bool] | None" = None

    def __str__(self) -> str:
        return line(self.cells)

    def missed(self) -> str:
        """The targets are for developers, so only the log has them, and the page does not."""
        return "".join(f"      misses the target: {name}\n"
                       for name, met in (self.targets or {}).items() if not met)


def line(cells: Sequence[object]) -> str:
    return f"| {' | '.join(map(str, cells))} |\n"


def figure(value: float) -> str:
    return f"{value:.{0 if value >= 9.95 else 1}f}"


def tables(rows: Sequence[Row]) -> dict[Table, str]:
    """Return the text of each table that has rows."""
    return {table: table.heading + "|---" * (table.heading.count("|") - 1) + "|\n" + body
            for table in Table
            if (body := "".join(str(row) for row in rows if row.table is table))}


def update_page(page: Path, texts: dict[Table, str]) -> None:
    """Replace the tables of the @page that have the same headings."""
    content = page.read_text()
    for table, text in texts.items():
        found = re.search(rf"^{re.escape(table.heading)}(\|.*\n)*", content, re.M)
        if not found:
            raise Failed(f"{page} has no table with the headings {table.heading}")
        content = content[:found.start()] + text + content[found.end():]
    page.write_text(content)
