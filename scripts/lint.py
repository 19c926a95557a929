#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Run a linter on those of the files named on standard input that have not passed it before.

COMMAND is a shell command, to which file names are appended. A pass is remembered by the command,
the file's name and contents, and TOOL, a text that describes the linter's version and
configuration. With ALL=1 in the environment, every file is linted.
"""
import argparse
import concurrent.futures
import os
import re
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True

from checklib import memory     # noqa: E402

# A line by which a C, Python or shell file reads another, with its continuation in parentheses.
INCLUDE = re.compile(r"#\s*include\b.*|\bsource[= ].*|\s\. .*|"
                     r"^[ \t]*(?:from .* import \([^)]*|from |import ).*", re.M)


class Includes:
    """Finds the files that a file reads. It goes by their names without directory and suffix, so it
    may find too many, but not too few.
    """

    def __init__(self, suffix: str) -> None:
        self.named: dict[str, list[str]] = {}
        self.direct: dict[str, set[str]] = {}
        for name in memory.tree_files():
            path = Path(name)
            if path.suffix == suffix:
                stem = path.parent.name if path.stem == "__init__" else path.stem
                self.named.setdefault(stem, []).append(name)

    def _read_by(self, name: str) -> set[str]:
        if name not in self.direct:
            lines = " ".join(INCLUDE.findall(Path(name).read_text("utf-8", "replace")))
            self.direct[name] = {other for word in re.findall(r"\w[\w-]*", lines)
                                 for other in self.named.get(word, [])}
        return self.direct[name]

    def of(self, name: str) -> set[str]:
        found, todo = {name}, [name]
        while todo:
            new = self._read_by(todo.pop()) - found
            found |= new
            todo += new
        return found


def options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tool", metavar="TOOL")
    parser.add_argument("command", metavar="COMMAND")
    parser.add_argument("--follow", metavar="SUFFIX",
                        help="a result also depends on the included files with this suffix")
    parser.add_argument("--together", action="store_true",
                        help="there is one result for all files, and COMMAND gets no names")
    parser.add_argument("--batch", type=int, default=8, metavar="N",
                        help="files for one COMMAND, of which each processor runs one (8); 0: all")
    parser.add_argument("--prepare", metavar="COMMAND", help="run first, if any file is linted")
    return parser.parse_args()


def shell(command: str, files: list[str]) -> bool:
    """Run the command, and print its output in one piece. Return whether it succeeded."""
    done = subprocess.run(["bash", "-c", command + ' "$@"', "lint", *files], check=False,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    sys.stdout.buffer.write(done.stdout)
    return not done.returncode


def main() -> int:
    args = options()
    files = sys.stdin.read().splitlines()
    includes = Includes(args.follow) if args.follow else None

    def key(name: str) -> str:
        inputs = files if args.together else includes.of(name) if includes else {name}
        return memory.digest([args.tool, args.command, name], inputs)

    def lint(batch: list[str]) -> bool:
        passed = shell(args.command, [] if args.together else batch)
        for name in batch:
            # A file that was edited meanwhile may have been linted in either version.
            if passed and key(name) == keys[name]:
                memory.remember(keys[name], "")
        return passed

    keys = {name: key(name) for name in ([""] if args.together else files)}
    due = [name for name in keys if os.environ.get("ALL") or memory.recall(keys[name]) is None]
    if due and args.prepare and not shell(args.prepare, []):
        return 1
    size = args.batch or len(due) or 1
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lint, (due[at:at + size] for at in range(0, len(due), size))))
    print(f"linted {len(files) if args.together and due else len(due)} of {len(files)} files")
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
