#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Check that each source directory includes and calls only itself and the layers below it.

usage: layers.py [TREE]     another copy of the source tree

scripts/layers.txt lists the directories from the bottom layer up. The check also limits the number
of source files in a directory, so that it stays one layer. It prints TAP.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

TOP = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[1]
INCLUDE_PATH = "userspace", "kmod"
C_FILES_MAX = 25
NOT_CODE = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\'', re.S)
FUNCTION = re.compile(r"^(?!static\b)\w[\w \t*]*?\b(\w+)\([^;{]*?\)\n\{", re.M)
VARIABLE = re.compile(r"^(?!static\b|extern\b|typedef\b)\w[\w \t*]*?\b(\w+)(?:\[\w*\])? = ", re.M)
STATIC = re.compile(r"^static [\w \t*]*?\b(\w+) ?[(\[=;]", re.M)


def code(path: Path) -> str:
    """The file with its comments and literals blanked out, so that line numbers stay."""
    return NOT_CODE.sub(lambda found: re.sub(r"[^\n]", " ", found[0]), path.read_text("utf-8"))


def read_layers() -> dict[Path, int]:
    """The rank of each directory. Directories on one line do not use each other."""
    rows = [line.split("#")[0].split()
            for line in (TOP / "scripts/layers.txt").read_text("utf-8").splitlines()]
    return {TOP / name: rank for rank, row in enumerate(rows) for name in row}


def includes(path: Path) -> Iterator[tuple[int, str, Path]]:
    for number, line in enumerate(path.read_text("utf-8").splitlines(), 1):
        if found := re.match(r'#include "(.*)"', line):
            for base in path.parent, *(TOP / name for name in INCLUDE_PATH):
                if (base / found[1]).exists():
                    yield number, f"includes {found[1]}", (base / found[1]).resolve().parent
                    break


def references(path: Path, homes: dict[str, set[Path]]) -> Iterator[tuple[int, str, set[Path]]]:
    text = code(path)
    own = set(STATIC.findall(text))
    for number, line in enumerate(text.splitlines(), 1):
        for name in re.findall(r"(?<![.>\w])pbft_\w+(?=\()|(?<=&)pbft_\w+", line):
            if name in homes and name not in own:
                yield number, f"uses {name}", homes[name]


def violations(rank: dict[Path, int], sources: list[Path]) -> Iterator[str]:
    homes: dict[str, set[Path]] = {}
    for path in sources:
        if path.suffix == ".c":
            for name in FUNCTION.findall(code(path)) + VARIABLE.findall(code(path)):
                homes.setdefault(name, set()).add(path.parent)
    for path in sources:
        here = path.parent
        used = [(number, what, {where}) for number, what, where in includes(path)]
        if path.suffix == ".c":
            used += references(path, homes)
        for number, what, places in used:
            if all(there != here and rank.get(there, -1) >= rank[here] for there in places):
                yield (f"{path.relative_to(TOP)}:{number}: {what} of "
                       f"{min(places).relative_to(TOP)}, which is not a lower layer")


def main() -> int:
    rank = read_layers()
    sources = sorted(path for path in (TOP / "userspace").rglob("*.[ch]")
                     if TOP / "userspace/include" not in path.parents)
    directories = {path.parent for path in sources}
    results = {
        "scripts/layers.txt lists every source directory":
            [str(path.relative_to(TOP)) for path in sorted(directories ^ set(rank))],
        f"no directory has more than {C_FILES_MAX} C files":
            [str(path.relative_to(TOP)) for path in sorted(directories)
             if len(list(path.glob("*.c"))) > C_FILES_MAX],
        "each layer uses only those below it":
            list(violations(rank, [path for path in sources if path.parent in rank])),
    }
    for number, (name, problems) in enumerate(results.items(), 1):
        print("".join(f"# {problem}\n" for problem in problems), end="")
        print(f"{'not ok' if problems else 'ok'} {number} - {name}")
    print(f"1..{len(results)}")
    return int(any(results.values()))


if __name__ == "__main__":
    sys.exit(main())
