#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
# mypy: allow-untyped-defs, allow-untyped-calls
"""Plant each bug of mutants.txt, and check that its test then fails. Prints TAP.

usage: mutants.py [NAME...]
       mutants.py --apply      only check that all bugs can still be planted
"""
import os
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
B = os.environ.get("B", "build")
HANG = 120      # seconds after which a test counts as failed


def mutants():
    pattern = r"^== (\S+) (\S+) (\S+)\n(.*?)\n<<<<\n(.*?)\n====\n(.*?)\n>>>>$"
    return re.findall(pattern, (HERE / "mutants.txt").read_text(), flags=re.M | re.S)


def commands(tests):
    """Return the commands with which make builds these programs, indexed by their output file."""
    targets = [f"{B}/bin/{test}" for test in tests]
    subprocess.run(["make", "-s", f"B={B}", *targets], check=True)
    plan = subprocess.check_output(["make", "-n", "-B", f"B={B}", *targets], text=True)
    lines = [shlex.split(line) for line in plan.splitlines() if " -o " in line]
    return {words[words.index("-o") + 1]: words for words in lines}


def passes(program):
    try:
        return not subprocess.run([program], capture_output=True, timeout=HANG).returncode
    except subprocess.TimeoutExpired:
        return False


def build(plan, source, text, test, where):
    obj, program = f"{B}/obj/{source[:-2]}.o", f"{B}/bin/{test}"
    instead = {source: f"{where}/mutant.c", obj: f"{where}/mutant.o", program: f"{where}/{test}"}
    Path(instead[source]).write_text(text)
    for command in [*plan[obj], "-w", "-iquote", os.path.dirname(source)], plan[program]:
        subprocess.run([instead.get(word, word) for word in command], check=True)
    return instead[program]


def main():
    os.chdir(HERE.parent.parent)
    only_apply = sys.argv[1:] == ["--apply"]
    chosen = [m for m in mutants() if only_apply or not sys.argv[1:] or m[0] in sys.argv[1:]]
    tests = [] if only_apply else sorted({m[2] for m in chosen})
    plan = commands(tests) if tests else {}
    for test in tests:
        if not passes(f"{B}/bin/{test}"):
            sys.exit(f"Bail out! {test} fails without a mutant")
    failed = 0
    for number, (name, source, test, what, old, new) in enumerate(chosen, 1):
        text = Path(source).read_text()
        problem = "" if text.count(old) == 1 else f"its text occurs {text.count(old)} times"
        if not problem and not only_apply:
            with tempfile.TemporaryDirectory() as where:
                if passes(build(plan, source, text.replace(old, new), test, where)):
                    problem = f"{test} passes with it"
        failed += bool(problem)
        print(f"{'not ok' if problem else 'ok'} {number} - {name}: {problem or what}", flush=True)
    print(f"1..{len(chosen)}")
    return 1 if failed or not chosen else 0


if __name__ == "__main__":
    sys.exit(main())
