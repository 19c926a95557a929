#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Run clusters of real daemons and clients through random faults, and print TAP.

selftests/torture/README describes the features, faults and checks. PBFT_BIN names
another directory with the programs under test than build/bin.
"""
import argparse
import concurrent.futures
import functools
import hashlib
import importlib
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path
from types import ModuleType
from typing import Optional

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "userspace/python"))

from torturelib import plan, sandbox            # noqa: E402
from torturelib.common import (BUILD, HELPERS, LIBRARY, PROGRAMS, RESULTS,  # noqa: E402
                               TOP, previous_release)

UNDER_TEST = "pbftd", "pbftctl", "pbft-kv", "pbft-etcd", "pbft-redis", "pbft-service"
FAULTY = "evil-replica", "byzantine-pbftd", "stale-pbftd", "lying-pbftd", "faulty-client"
REPEATED = "it passes only when repeated, and counts as failed until the code changes"


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=positive, metavar="N",
                        help="how many seeds to run (30; with --kernel 2)")
    parser.add_argument("--start", type=int, default=random.randrange(10**9), metavar="SEED",
                        help="the first seed (random)")
    parser.add_argument("--jobs", type=positive, metavar="N",
                        help="seeds that run side by side (three for each processor)")
    parser.add_argument("--kernel", action="store_true", help="kernel replicas, in a VM")
    parser.add_argument("--old", type=Path, default=os.environ.get("PBFT_OLD_BIN"), metavar="DIR",
                        help="the programs of the previous release ($PBFT_OLD_BIN, or built "
                             "from the git history)")
    parser.add_argument("--all-pairs", action="store_true",
                        help="fail unless every pair of compatible features was exercised")
    parser.add_argument("--patience", type=positive, metavar="SECONDS",
                        help="how long a cluster may stall (120; with --kernel 600)")
    parser.add_argument("--list", action="store_true", help="only print the plans")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    processors = len(os.sched_getaffinity(0))
    options.seeds = options.seeds or (2 if options.kernel else 30)
    options.jobs = options.jobs or processors * (1 if options.kernel else 3)
    options.patience = options.patience or (600 if options.kernel else 120)
    return options


def build_release() -> Optional[Path]:
    """Build the previous release. Return the directory of its programs, or None if git lacks it."""
    commit = previous_release()
    programs = BUILD / f"release-{commit}/build/bin"
    if subprocess.run(["sh", "-c", f"git -c 'safe.directory=*' cat-file -e {commit}"],
                      cwd=TOP, capture_output=True, check=False).returncode:
        return None
    subprocess.run(["env", f"RELEASE={commit}", str(TOP / "scripts/build-release"),
                    str(programs.parents[1]), "OPT=-O0",
                    *(f"build/bin/{name}" for name in ("pbftd", "pbftctl", "pbft-service"))],
                   stdout=sys.stderr, check=True)
    return programs


def memory() -> ModuleType:
    """Return the module that remembers results. It is imported late, because a VM lacks it."""
    sys.path.append(str(TOP / "scripts"))
    return importlib.import_module("checklib.memory")


@functools.cache
def digest_of_code(kernel: bool) -> str:
    """Return a digest of what a seed runs: the programs, the module if it is used, and the test."""
    modules = BUILD.glob("kmod/*/pbft.ko") if kernel else []
    total = hashlib.sha256()
    for path in sorted([*(PROGRAMS / name for name in UNDER_TEST), LIBRARY, *modules,
                        *(HELPERS / name for name in FAULTY),
                        *TOP.glob("userspace/python/pbft/*.py"),
                        *TOP.glob("selftests/torture/**/*.py"),
                        *TOP.glob("selftests/torture/*.c")]):
        total.update(path.read_bytes() if path.is_file() else b"")
    return total.hexdigest()


def judge_repetition(seed: int, result: sandbox.Result, kernel: bool,
                     arguments: list[str]) -> sandbox.Result:
    """Fail a seed that has failed with the same code and arguments. The timing of its processes
    differs from run to run, so a later pass shows only that the fault is rare.
    """
    key = f"torture-{seed}-{memory().digest([digest_of_code(kernel), *arguments], [])}"
    # A sandbox that did not start or was killed has used no time, and says nothing about the code.
    if result.failure and result.cpu_seconds:
        memory().remember(key, result.failure)
    elif not result.failure and (earlier := memory().recall(key)):
        return result._replace(failure=f"{REPEATED}\nIt has failed with: {earlier}\n"
                               f"If this machine was at fault, delete {memory().DIRECTORY / key}.")
    return result


def report(number: int, seed: int, result: sandbox.Result, kernel: bool) -> None:
    print(f"{'not ok' if result.failure else 'ok'} {number} - seed {seed}: {plan.make(seed)}")
    if result.failure:
        directory = RESULTS / f"seed-{seed}"
        if not result.failure.startswith(REPEATED):
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir(parents=True)
            (directory / "failure").write_text(result.failure + "\n")
        if result.archive:
            subprocess.run(["tar", "-xzmC", directory], input=result.archive, check=True)
        for line in result.failure.splitlines():
            print(f"#   {line}")
        print(f"#   logs: {directory}")
        print(f"#   repeat: make torture{'-kernel' if kernel else ''} START={seed} SEEDS=1")
    sys.stdout.flush()


def report_coverage(results: list[sandbox.Result], skipped: list[str], required: bool) -> bool:
    """Print how many pairs of features were exercised. Return False if required ones were not."""
    missing, total = plan.uncovered_pairs((result.features for result in results), skipped)
    text = f"{total - len(missing)} of {total} pairs of compatible features were exercised"
    print(f"{'not ok' if missing else 'ok'} {len(results) + 1} - {text}" if required
          else f"# {text}")
    if missing and (required or len(missing) <= 20):
        print("# missing:", ", ".join(map("+".join, missing)))
    return not (required and missing)


def run_seeds(options: argparse.Namespace, seeds: range) -> bool:
    arguments = [f"--patience={options.patience}"]
    skipped = ["old-release", "upgrade"]
    if any("old-release" in made or "upgrade" in made or "upgrade" in made.events
           for made in map(plan.make, seeds)):
        if not options.kernel and (old := options.old or build_release()):
            arguments.append(f"--old={old.resolve()}")
            skipped = []
        else:
            print("# the previous release is not available here: its seeds use current replicas")
    if options.kernel or not shutil.which("etcd"):
        print("# etcd is not available here: the events import and upgrade are left out")
        skipped.append("import")
    print(f"1..{len(seeds) + options.all_pairs}", flush=True)
    digest_of_code(options.kernel)      # before a build can replace the programs
    run = sandbox.in_vm if options.kernel else sandbox.in_namespaces
    results = []
    pool = concurrent.futures.ThreadPoolExecutor(options.jobs)
    try:
        running = {pool.submit(run, seed, arguments): seed for seed in seeds}
        for done in concurrent.futures.as_completed(running):
            seed = running[done]
            results.append(judge_repetition(seed, done.result(), options.kernel, arguments))
            report(len(results), seed, results[-1], options.kernel)
    finally:
        pool.shutdown(cancel_futures=True)
    covered = report_coverage(results, skipped, options.all_pairs)
    failed = sum(bool(result.failure) for result in results)
    print(f"# {failed} of {len(results)} seeds failed; a seed took "
          f"{sum(result.cpu_seconds for result in results) / len(results):.1f} s of processor time")
    return covered and not failed


def main() -> int:
    options = parse_arguments()
    seeds = range(options.start, options.start + options.seeds)
    if options.inside:
        sandbox.serve(options.start, options.inside, options.old, options.kernel, options.patience)
    elif options.list:
        for seed in seeds:
            print(f"seed {seed}: {plan.make(seed)}")
    elif not options.kernel and not sandbox.namespaces_available():
        print("1..0 # SKIP this user cannot create user, network, mount and PID namespaces")
    elif not run_seeds(options, seeds):
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
