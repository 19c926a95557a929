#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Run a test only if something it depends on has changed since it passed last.

usage: once.py NAME SCRIPT [ARGUMENT...]

`SCRIPT -i ARGUMENT...` prints the test's inputs, one per line: file names, or other text such as
tool versions. These lines and the contents of the named files are hashed. When the test has passed
and has skipped nothing, that digest is cached in build/passed.txt. Output is TAP. With ALL=1 in the
environment the test runs in any case.
"""
import fcntl
import hashlib
import os
import subprocess
import sys

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PASSED = os.environ.get("PASSED") or os.path.join(TOP, os.environ.get("B", "build"), "passed.txt")
HEAD = "# Written by scripts/once.py, when a test has passed: its name, a digest of its inputs.\n"


def digest(command: list[str]) -> str:
    """Return the digest of the command and all its inputs."""
    output = subprocess.run([command[0], "-i", *command[1:]], cwd=TOP, stdout=subprocess.PIPE,
                            text=True, check=True).stdout
    total = hashlib.sha256(repr(command).encode())
    for line in sorted(set(output.splitlines())):
        total.update(line.encode() + b"\0")
        path = os.path.join(TOP, line)
        if os.path.isfile(path):
            with open(path, "rb") as data:
                total.update(hashlib.sha256(data.read()).digest())
    return total.hexdigest()


def record(name: str, value: str) -> None:
    """Record that the test has passed with this digest of its inputs. The file is locked, because
    several processes may update it concurrently.
    """
    os.makedirs(os.path.dirname(PASSED), exist_ok=True)
    with open(PASSED, "a+", encoding="ascii") as text:
        fcntl.flock(text, fcntl.LOCK_EX)
        text.seek(0)
        lines = {line.split()[0]: line for line in text if not line.startswith("#")}
        lines[name] = f"{name} {value}\n"
        text.truncate(0)
        text.write(HEAD + "".join(lines[n] for n in sorted(lines)))


def recorded(name: str, value: str) -> bool:
    try:
        with open(PASSED, encoding="ascii") as text:
            return f"{name} {value}\n" in text
    except FileNotFoundError:
        return False


def main() -> int:
    if len(sys.argv) < 3:
        print(__doc__, file=sys.stderr)
        return 2
    name, command = sys.argv[1], sys.argv[2:]
    value = digest(command)
    if recorded(name, value) and not os.environ.get("ALL"):
        print(f"ok 1 - {name} # SKIP passed before with the same inputs; ALL=1 repeats it")
        print("1..1")
        return 0
    skipped = False
    with subprocess.Popen(command, cwd=TOP, stdout=subprocess.PIPE, text=True) as test:
        assert test.stdout
        for line in test.stdout:
            print(line, end="", flush=True)
            skipped = skipped or line.startswith("ok ") and "# skip" in line.lower()
    if test.returncode == 0 and not skipped:
        record(name, value)
    return test.returncode


if __name__ == "__main__":
    sys.exit(main())
