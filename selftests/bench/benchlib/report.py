# SPDX-License-Identifier: GPL-2.0
"""The results for people: Markdown pages."""
import os

from .common import OUT, save

NOISY = 0.15        # of the median


def pm(f, unit=""):
    """Median and spread; a star where the spread is large. One repetition has none."""
    star = " *" if f["spread"] > NOISY * abs(f["median"]) else ""
    digits = 0 if f["median"] >= 1000 else 1 if f["median"] >= 100 else 2
    if f["repetitions"] == 1:
        return f"{f['median']:.{digits}f}{unit}"
    return f"{f['median']:.{digits}f} ± {f['spread']:.{digits}f}{unit}{star}"


def table(head, rows):
    lines = ["| " + " | ".join(head) + " |", "|" + "---|" * len(head)]
    return lines + ["| " + " | ".join(str(c) for c in row) + " |" for row in rows] + [""]


def heading(title, r):
    return [f"# {title}", "", f"Made by `{r['command']}` on {r['date']}; {r['machine']}.", "",
            "Ratios of one run on one machine, round by round; ± is the distance between the",
            "quartiles of the rounds, a star marks one of more than 15 % of its median.", ""]


def publish(name, results, lines):
    """NAME.json and NAME.md."""
    save(f"{name}.json", results)
    with open(os.path.join(OUT, f"{name}.md"), "w", encoding="utf-8") as f:
        f.write("\n".join(lines))
