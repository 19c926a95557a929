#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Check that each source directory includes and calls only itself and the layers below it.

usage: layers.py [TREE]     another copy of the source tree

scripts/layers.txt lists the directories from the bottom layer up. In the module, the core and
libpbft, files must not call each other in a cycle either. The check also limits the number of
source files in a directory, so that it stays one layer or one group of tests. It prints TAP.
"""
import graphlib
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

TOP = Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else Path(__file__).resolve().parents[1]
INCLUDE_PATH = "userspace", "kmod"
FILES_MAX = 25      # the maximum number of source files of each language in one directory
# Any layer may include these headers, because all of them need the structures defined there.
COMMON_HEADERS = "kmod/instance.h", "kmod/core/core.h", "kmod/core/internal.h"
# Any layer may use these symbols. Lower layers name the netlink family in their messages, and the
# program that embeds the core supplies the hash and allocation functions.
COMMON_NAMES = "pbft_genl_family", "pbft_hash", "pbft_alloc", "pbft_free"
NOT_CODE = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\'', re.S)
FUNCTION = re.compile(r"^(?!static\b)\w[\w \t*]*?\b(\w+)\([^;{]*?\)\n(?:\t__.*\n)?\{", re.M)
VARIABLE = re.compile(r"^(?!static\b|extern\b|typedef\b)\w[\w \t*]*?\b(\w+)(?:\[\w*\])? = ", re.M)
INLINE = re.compile(r"^static inline [\w \t*]*?\b(\w+)\([^;{]*?\)\n\{\n(.*?)^\}", re.M | re.S)
NAME = re.compile(r"(?<![.>\w])(?<!struct )(?<!enum )pbft_\w+")
STATIC = re.compile(r"^static [\w \t*]*?\b(\w+) ?[(\[=;]", re.M)

# One dependency of a file: its line number, a description, and the files that could satisfy it.
Use = tuple[int, str, set[Path]]


def code(path: Path) -> str:
    """Return the file with comments and literals blanked out, preserving line numbers."""
    return NOT_CODE.sub(lambda found: re.sub(r"[^\n]", " ", found[0]), path.read_text("utf-8"))


def read_layers() -> dict[Path, int]:
    """Return the rank of each directory in layers.txt. Directories on the same line have the same
    rank, and must not use each other.
    """
    rows = [line.split("#")[0].split()
            for line in (TOP / "scripts/layers.txt").read_text("utf-8").splitlines()]
    return {TOP / name: rank for rank, row in enumerate(rows) for name in row}


def includes(path: Path) -> Iterator[Use]:
    for number, line in enumerate(path.read_text("utf-8").splitlines(), 1):
        if found := re.match(r'#include "(.*)"', line):
            for base in path.parent, *(TOP / name for name in INCLUDE_PATH):
                header = (base / found[1]).resolve()
                if header.exists():
                    if not any(TOP / name in (header, path) for name in COMMON_HEADERS):
                        yield number, f"includes {found[1]}", {header}
                    break


def definitions(texts: dict[Path, str]) -> dict[str, set[Path]]:
    """The C files that define each name. Separate programs may define the same one."""
    homes: dict[str, set[Path]] = {}
    for path, text in texts.items():
        if path.suffix == ".c":
            for name in FUNCTION.findall(text) + VARIABLE.findall(text):
                homes.setdefault(name, set()).add(path)
    return {name: files for name, files in homes.items() if name not in COMMON_NAMES}


def calls(texts: dict[Path, str]) -> dict[Path, list[Use]]:
    """Find what each C file uses from others, directly or through an inline function."""
    homes = definitions(texts)
    inline = {name: NAME.findall(body) for path, text in texts.items() if path.suffix == ".h"
              for name, body in INLINE.findall(text)}
    found: dict[Path, list[Use]] = {}
    for path, text in texts.items():
        own = set(STATIC.findall(text))
        found[path] = [(number, f"uses {name}", homes[name])
                       for number, line in enumerate(text.splitlines(), 1) if path.suffix == ".c"
                       for used in NAME.findall(line) if used not in own
                       for name in inline.get(used, [used])
                       if name in homes and path not in homes[name]]
    return found


def upward(rank: dict[Path, int], uses: dict[Path, list[Use]]) -> Iterator[str]:
    for path, used in uses.items():
        for number, what, files in [*includes(path), *used]:
            places = {file.parent for file in files}
            if path.parent not in places and all(rank.get(there, -1) >= rank.get(path.parent, 0)
                                                 for there in places):
                yield (f"{path.relative_to(TOP)}:{number}: {what} of "
                       f"{min(places).relative_to(TOP)}, which is not a lower layer")


def cycle(uses: dict[Path, list[Use]]) -> list[str]:
    graph = {path: {file for _, _, files in used for file in files} for path, used in uses.items()}
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return [" is called by ".join(str(path.relative_to(TOP)) for path in error.args[1])]
    return []


def read_tree(name: str) -> dict[Path, str]:
    return {path: code(path) for path in sorted((TOP / name).rglob("*.[ch]"))
            if TOP / "userspace/include" not in path.parents}


def crowded(files: list[Path], suffix: str) -> list[str]:
    """Return the directories that have too many files with this suffix."""
    counts = Counter(str(path.parent.relative_to(TOP)) for path in files if path.suffix == suffix)
    return [name for name in sorted(counts) if counts[name] > FILES_MAX]


def namesakes(suite: str) -> list[str]:
    """Return the tests that share a name. The runners identify a test without its directory."""
    tests = sorted((TOP / "selftests" / suite).glob("*/*.sh"))
    counts = Counter(path.name for path in tests)
    return [str(path.relative_to(TOP)) for path in tests if counts[path.name] > 1]


def misplaced(suite: str) -> list[str]:
    """Return the tests that the runners would miss, because they search only one level of
    subdirectories. A script counts as a test, and not as a library, if it begins with "#!".
    """
    top = TOP / "selftests" / suite
    return [str(path.relative_to(TOP)) for path in sorted(top.rglob("*.sh"))
            if path.parent.parent != top and path.read_bytes().startswith(b"#!")]


def report(results: dict[str, list[str]]) -> int:
    """Print a TAP result for each check, which passes if it has no problems."""
    for number, (name, problems) in enumerate(results.items(), 1):
        print("".join(f"# {problem}\n" for problem in problems), end="")
        print(f"{'not ok' if problems else 'ok'} {number} - {name}")
    print(f"1..{len(results)}")
    return int(any(results.values()))


def main() -> int:
    rank = read_layers()
    module, programs = calls(read_tree("kmod")), calls(read_tree("userspace"))
    directories = {path.parent for path in (*module, *programs)}
    tests = list((TOP / "selftests").rglob("*"))
    return report({
        "scripts/layers.txt lists every source directory":
            [str(path.relative_to(TOP)) for path in sorted(directories ^ set(rank))],
        f"no directory has more than {FILES_MAX} C files":
            crowded([*module, *programs, *tests], ".c"),
        f"no directory has more than {FILES_MAX} shell tests": crowded(tests, ".sh"),
        "the tests of a suite have different names": [*namesakes("kselftest"), *namesakes("user")],
        "each test is in a group of its suite": [*misplaced("kselftest"), *misplaced("user")],
        "each layer uses only those below it": list(upward(rank, module | programs)),
        "the module and the core have no call cycle": cycle(module),
        "nor has libpbft": cycle({path: used for path, used in programs.items()
                                  if TOP / "userspace/libpbft" in path.parents}),
    })


if __name__ == "__main__":
    sys.exit(main())
