#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Mutants: put one named bug into the core and see what notices.

list.txt holds the bugs as replacements of texts that must occur exactly once (bugs.py says
whether they do). For each,
the changed file is compiled and linked with everything else as it is. The simulator then
runs seeds until one violates an invariant; the scenarios and the unit tests of the core
run too. A mutant that survives all seeds and all of those is a hole, to be closed there.

usage: run.py [--seeds N] [--jobs N] [--only NAME,...] [--replicas N,...]
       run.py --prove scenarios|mvcc|faults [--jobs N] [--only NAME,...]

Prints a table; the last line is `mutants: C caught, S survived`. What does not build is
neither, and fails the run. So does a test that fails without any mutant.

--prove prints TAP, and checks that particular tests notice particular mutants: each scenario those
of its line "# breaks with: NAME...", or each mutant of mvcc.txt or faults/ by the test that it names.
"""
import argparse
import concurrent.futures
import glob
import os
import re
import shlex
import shutil
import subprocess
import sys

from bugs import FAULTS, TOP, bugs, path_of, plant

os.chdir(TOP)
# as make has it: objects are known by their path
B = os.path.relpath(os.environ.get("B", "build"))
CHUNKS = (250, 750, 4000)   # seeds at one size of cluster before the next size's turn
ENOUGH = 100                # seeds for a mutant that another test has caught already
SHOWN = 4                   # tests named in the table
LIMIT = 1800                # seconds for one run of the simulator
TEST_CPU = 120              # seconds of processor time for any other test
SLOW = "unit-journal-io",   # only if no other test fails
TESTS = tuple(subprocess.check_output(("make", "-s", "core-units"), cwd=TOP,
                                      text=True).split()) + ("pbft-scenario",)


class Build:
    """How make builds the programs, so that one of them can be built with another core."""

    def __init__(self, names):
        self.link = {}
        self.compile = {}
        made = subprocess.run(["make", "-s", "-C", TOP, "B=" + B] +
                              [os.path.join(B, "bin", n) for n in names],
                              capture_output=True, text=True, timeout=LIMIT, check=False)
        if made.returncode:
            sys.exit("mutants: the programs do not build:\n" + made.stderr)
        plan = subprocess.run(["make", "-n", "-B", "-C", TOP, "B=" + B] +
                              [os.path.join(B, "bin", n) for n in names],
                              capture_output=True, text=True, timeout=LIMIT, check=True)
        for line in plan.stdout.splitlines():
            words = shlex.split(line.partition(" 2>")[0]) if " -o " in line else []
            if "-c" in words:
                # A source with old rules is compiled a second time, for pbft-convert.
                self.compile.setdefault(words[-1], []).append(words)
            elif words:
                self.link[os.path.basename(words[words.index("-o") + 1])] = words

    def run(self, words):
        return subprocess.run(words, cwd=TOP, capture_output=True, text=True,
                              timeout=LIMIT, check=False)

    def objects(self, where, name):
        """Compile what the changed file goes into. Return a reason why not, or None."""
        sources = [name]
        if name.endswith(".h"):
            sources = [s for s in self.compile
                       if s.startswith(("kmod/core/", "selftests/"))]
        for source, words in ((s, list(w)) for s in sources for w in self.compile[s]):
            if os.path.exists(os.path.join(where, source)):
                words[-1] = os.path.join(where, source)
            at = words.index("-o") + 1
            words[at] = os.path.join(where, os.path.relpath(words[at], os.path.join(B, "obj")))
            os.makedirs(os.path.dirname(words[at]), exist_ok=True)
            at = words.index("-MT")
            del words[at:at + 2]
            words = [w for w in words if w not in ("-Werror", "-MMD", "-MP")]
            # the copies come before the originals
            words[1:1] = ["-I" + os.path.join(where, "kmod/core"),
                          "-I" + os.path.join(where, "kmod"), "-Ikmod/core",
                          "-iquote", os.path.dirname(source)]
            made = self.run(words)
            if made.returncode:
                return "does not build: " + made.stderr.strip().split("\n")[-1]
        return None

    def mutated(self, where, word):
        """Return what a link command takes in place of this word: the mutant's object or archive."""
        mine = os.path.join(where, os.path.relpath(word, os.path.join(B, "obj")))
        if word.endswith(".o") and os.path.exists(mine):
            return mine
        if not word.endswith(".a"):
            return word
        archive = os.path.join(where, os.path.basename(word))
        if not os.path.exists(archive):
            with open(word + ".list", encoding="utf-8") as f:
                self.run(["ar", "qcsT", archive] + [self.mutated(where, m) for m in f.read().split()])
        return archive

    def program(self, where, name):
        """Return its path; None: it does not link."""
        words = [self.mutated(where, w) for w in self.link[name]]
        words[words.index("-o") + 1] = os.path.join(where, name)
        made = self.run(words)
        return None if made.returncode else os.path.join(where, name)


def tests(where, programs):
    """What of the scenarios and unit tests fails: a list of names."""
    failed = []
    for name, program in sorted(programs.items(), key=lambda p: p[0] in SLOW):
        if failed and name in SLOW:
            continue
        words = [program]
        if name == "pbft-scenario":
            words.append("selftests/scenarios")
        status, out = outcome_of(words, LIMIT if name in SLOW else TEST_CPU)
        if status is None:
            failed.append(name + " (no end)")
            continue
        bad = re.findall(r"^not ok \d+ (?:- )?(\S+)", out, flags=re.M)
        if bad and name == "pbft-scenario":
            failed += [os.path.basename(b).replace(".txt", "") for b in bad]
        elif status or bad:
            failed.append(name)
    return failed


def make_mutant(build, where, path, hunks, names):
    """The programs with this bug; None and a reason if it cannot be made."""
    shutil.rmtree(where, ignore_errors=True)
    text, why = plant(path, hunks)
    if why:
        return None, why
    path = path_of(path)
    if path.endswith(".h"):
        shutil.copytree(os.path.join(TOP, "kmod/core"), os.path.join(where, "kmod/core"))
    os.makedirs(os.path.dirname(os.path.join(where, path)), exist_ok=True)
    with open(os.path.join(where, path), "w", encoding="utf-8") as f:
        f.write(text)
    why = build.objects(where, path)
    if why:
        return None, why
    programs = {}
    for name in names:
        programs[name] = build.program(where, name)
        if programs[name] is None:
            return None, name + " does not link"
    return programs, None


def seeds(sim, sizes, args, most):
    """Run seeds until one is violated, at most so many. Return what caught it, or None."""
    done = {n: 0 for n in sizes}
    turn = 0
    while min(done.values()) < most:
        for n in sizes:
            count = min(CHUNKS[min(turn, len(CHUNKS) - 1)], most - done[n])
            if count <= 0:
                continue
            try:
                r = subprocess.run([sim, "--start", str(args.start + done[n]), "--seeds",
                                    str(count), "--replicas", str(n), "--jobs", "1",
                                    "--stop", "1", "--tail", "0"], capture_output=True,
                                   text=True, timeout=LIMIT, check=False)
            except subprocess.TimeoutExpired:
                return "n=%d: a run of %d seeds has no end" % (n, count)
            bad = re.search(r"(VIOLATION|CRASH), seed (\d+): (?:at [0-9.]+s: )?(.*)", r.stdout)
            if bad:
                return "n=%d, %d seeds: %s%s" % (
                    n, int(bad.group(2)) - args.start + 1,
                    "crash, " if bad.group(1) == "CRASH" else "", bad.group(3)[:90])
            if r.returncode:
                return "n=%d: status %d without a violation" % (n, r.returncode)
            done[n] += count
        turn += 1
    return None


def hunt(job):
    """Return name, outcome, detail."""
    (name, path, hunks, sizes), args, build = job
    where = os.path.join(B, "mutants", name)
    try:
        programs, why = make_mutant(build, where, path, hunks, ("pbft-sim",) + TESTS)
        if not programs:
            return name, "BROKEN", [why]
        sim = programs.pop("pbft-sim")
        failed = tests(where, programs)
        most = min(args.seeds, ENOUGH) if failed else args.seeds
        by = seeds(sim, sizes or args.replicas, args, most)
        detail = [by] if by else ["no seed of %d" % most]
        if failed:
            more = ", %d more" % (len(failed) - SHOWN) if len(failed) > SHOWN else ""
            detail.append(("also: " if by else "but: ") + " ".join(failed[:SHOWN]) + more)
        return name, "caught" if by or failed else "SURVIVED", detail
    finally:
        shutil.rmtree(where, ignore_errors=True)


def claims(kind):
    """Yield the name of a mutant, and the program and arguments that must notice it."""
    if kind != "scenarios":
        for name, _, _, test in bugs(*(FAULTS if kind == "faults" else ["mvcc.txt"])):
            yield name, tuple(test.split(maxsplit=1))
        return
    for scenario in sorted(glob.glob("selftests/scenarios/*.txt")):
        with open(scenario, encoding="utf-8") as f:
            names = " ".join(re.findall(r"^# breaks with: (.*)", f.read(), flags=re.M)).split()
        yield from ((name, ("pbft-scenario", scenario)) for name in names)


def outcome_of(words, cpu=TEST_CPU):
    """Return the exit status of a test, or None if it does not end, and its output.

    A test that loops is ended by its processor time, so that load cannot make one fail.
    """
    try:
        r = subprocess.run(["prlimit", "--cpu=%d" % cpu, *words], capture_output=True, text=True,
                           errors="replace", timeout=LIMIT, check=False)
    except subprocess.TimeoutExpired:
        return None, ""
    return r.returncode, r.stdout


def unnoticed(build, where, bug, test):
    """Return why the test does not count as noticing this bug, or None."""
    try:
        programs, why = make_mutant(build, where, bug[1], bug[2], test[:1])
        if why:
            return why
        status, out = outcome_of([programs[test[0]], *test[1:]])
        # A scenario must show a different transcript; a crash would not prove its rule.
        if test[0] == "pbft-scenario" and (status != 1 or "\n# happened:" not in out):
            return "it ends with status %s, but shows no other transcript" % status
        return "it passes" if status == 0 else None
    finally:
        shutil.rmtree(where, ignore_errors=True)


def prove(args):
    known = {bug[0]: bug for bug in bugs()}
    chosen = [c for c in claims(args.prove) if not args.only or c[0] in args.only.split(",")]
    build = Build(sorted({test[0] for _, test in chosen}))
    for test in sorted({test for _, test in chosen}):
        if outcome_of([os.path.join(B, "bin", test[0]), *test[1:]])[0] != 0:
            sys.exit("Bail out! %s fails without a mutant" % " ".join(test))

    def one(number):
        name, test = chosen[number]
        if name not in known:
            return "there is no such mutant"
        return unnoticed(build, os.path.join(B, "mutants", args.prove + str(number)), known[name], test)

    failed = False
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        for number, why in enumerate(pool.map(one, range(len(chosen)))):
            name, test = chosen[number]
            failed = failed or bool(why)
            print("%sok %d - %s breaks with %s%s" % ("not " if why else "", number + 1, test[-1], name,
                                                     ": " + why if why else ""), flush=True)
    print("1..%d" % len(chosen))
    return 1 if failed or not chosen else 0


def main():
    p = argparse.ArgumentParser()
    p.add_argument("--seeds", type=int, default=20000)
    p.add_argument("--start", type=int, default=1)
    p.add_argument("--jobs", type=int, default=os.cpu_count())
    p.add_argument("--only", default="")
    p.add_argument("--replicas", default="4,7")
    p.add_argument("--prove", choices=("scenarios", "mvcc", "faults"))
    args = p.parse_args()
    if args.prove:
        return prove(args)
    args.replicas = [int(n) for n in args.replicas.split(",")]
    chosen = [m for m in bugs("list.txt") if not args.only or m[0] in args.only.split(",")]
    build = Build(("pbft-sim",) + TESTS)
    failed = tests(TOP, {n: os.path.join(B, "bin", n) for n in TESTS})
    if failed:
        sys.exit("mutants: these fail without any: " + " ".join(failed))
    counts = {"caught": 0, "SURVIVED": 0, "BROKEN": 0}
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        for name, outcome, detail in pool.map(hunt, [(m, args, build) for m in chosen]):
            counts[outcome] += 1
            print("%-28s %-9s %s" % (name, outcome, "; ".join(detail)), flush=True)
    if counts["BROKEN"]:
        print("%d could not be made" % counts["BROKEN"])
    print("mutants: %d caught, %d survived" % (counts["caught"], counts["SURVIVED"]))
    return 1 if counts["SURVIVED"] or counts["BROKEN"] else 0


if __name__ == "__main__":
    sys.exit(main())
