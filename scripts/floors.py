#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Do the files of the core call only what stands above them?

kmod/core/internal.h begins with a list of the files, from formats up to the calls of shells.
This names each line that calls a function of a file further down, and each file that the list
lacks. So no two files call each other, not even by way of others. Prints TAP.

usage: floors.py [DIRECTORY]    another copy of kmod/core
"""
import glob
import os
import re
import sys

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
CORE = sys.argv[1] if len(sys.argv) > 1 else os.path.join(TOP, "kmod/core")
DEFINED = re.compile(r"^(?!static\b)\w[\w \t*]*?\b(\w+)\([^;]*?\)\n\{", re.M)
INLINE = re.compile(r"^static inline [\w \t*]*?\b(\w+)\([^;]*?\)\n\{\n(.*?)^\}", re.M | re.S)


def blank(found: re.Match[str]) -> str:
    """What is no code goes, its lines stay."""
    return re.sub(r"[^\n]", " ", found.group(0))


def source(name: str) -> str:
    with open(os.path.join(CORE, name), encoding="utf-8") as text:
        return re.sub(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"', blank, text.read(), flags=re.S)


def listed() -> list[str]:
    with open(os.path.join(CORE, "internal.h"), encoding="utf-8") as text:
        return re.findall(r"^ \*\t(\w+\.c)\t", text.read().split("*/")[1], re.M)


def main() -> int:
    order = listed()
    files = sorted(os.path.basename(path) for path in glob.glob(f"{CORE}/*.c"))
    wrong = [f"kmod/core/internal.h:1: {name} is not in the list" for name in files
             if name not in order]
    wrong += [f"kmod/core/internal.h:1: there is no {name}" for name in order
              if name not in files]
    text = {name: source(name) for name in files}
    floor = {name: order.index(name) for name in files if name in order}
    lives: dict[str, int] = {}
    for name in floor:
        lives.update(dict.fromkeys(DEFINED.findall(text[name]), floor[name]))
    # A function in a header lives where the last of those lives that it calls.
    for path in glob.glob(f"{CORE}/*.h"):
        for function, body in INLINE.findall(source(os.path.basename(path))):
            called = [lives[word] for word in re.findall(r"\b(\w+)\(", body) if word in lives]
            if called:
                lives[function] = max(called)
    for name in floor:
        for number, line in enumerate(text[name].splitlines(), 1):
            for word in re.findall(r"\b(\w+)\(", line):
                if lives.get(word, 0) > floor[name]:
                    wrong.append(f"kmod/core/{name}:{number}: {word}() is in "
                                 f"{order[lives[word]]}, further down")
    print("\n".join(f"# {line}" for line in wrong) + "\n" * bool(wrong), end="")
    print(f"{'not ' * bool(wrong)}ok 1 - each file of the core calls only those above it "
          f"({len(lives)} functions in {len(files)} files)\n1..1")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
