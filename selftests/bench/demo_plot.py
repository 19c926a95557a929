# SPDX-License-Identifier: GPL-2.0
"""Draws the table with which the demo ends, as a pair of bars for each row."""
import re

from local import Failed
from pbft_compare import svg

LEFT, LONGEST, BAR, ROW = 220, 400, 16, 48


def draw(table: list[str]) -> str:
    """Take the lines of machines.summary(), or under KVM those of benchlib.demo.summary()."""
    text = "\n".join(table)
    if rows := re.findall(r"^(.+?) +([\d.]+) +([\d.]+) +[\d.]+$", text, re.M):
        title = "Thousands of instructions that a client waits for (lower is better)"
        method = "They are counted, not timed, because this machine emulates its VMs."
    elif timed := re.findall(r"^(.+?) +(\d+) +([\d.]+)x +[\d.]+x$", text, re.M):
        rows = [(f"{name}, {clients} at a time", ratio, "1.00") for name, clients, ratio in timed]
        title = "Median latency, relative to userspace (lower is better)"
        method = "All replicas share one VM, in which network and disk take no time."
    else:
        raise Failed(f"there are no figures to draw in:\n{text}")
    scale = LONGEST / max(float(value) for row in rows for value in row[1:])
    parts = []
    for i, (name, *values) in enumerate(rows):
        top = svg.HEAD + BAR + i * ROW
        parts.append(svg.text(LEFT - 10, top + 12, name, "end"))
        for y, value, colour in zip((top, top + BAR), values, svg.COLOURS.values()):
            end = LEFT + float(value) * scale
            parts += [svg.line([(LEFT, y), (end, y)], colour, BAR - 2),
                      svg.text(end + 6, y + 4, value)]
    return svg.picture(LEFT + LONGEST + 60, svg.HEAD + BAR + len(rows) * ROW, title, method, parts)
