#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Distribute tests over several VMs.

usage: share.py [OPTION...] TEST... -- CMD...

Each VM takes the next test from a shared queue and runs CMD TEST. A test's output is printed
when it finishes. If a VM dies, its test fails and the VM is restarted for the next one.

The default is one VM more than there are processors, if memory allows, because tests spend
much time waiting for timeouts. The emulated CPUs of a VM share one thread: with more threads
than processors, each would spin waiting for another that is not running.

With --uml the kernel is User Mode Linux, which `vm up` does not support. Each test then boots its
own kernel, and each processor runs one test at a time.
"""
import argparse
import glob
import os
import queue
import shutil
import signal
import subprocess
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
VM = os.path.join(HERE, "vm")
VM_DIR = os.environ.get("VM_DIR") or os.path.join(HERE, "../../build/vm")
VM_FAILED = 121, 124, 125    # exit statuses of `vm` if the VM ended early, hangs, or is missing


def memory() -> int:
    """Return the host's available memory in megabytes."""
    with open("/proc/meminfo", encoding="ascii") as text:
        for line in text:
            if line.startswith("MemAvailable:"):
                return int(line.split()[1]) >> 10
    return 0


def vm(*args: str, **env: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([VM, *args], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False,
                          env={**os.environ, **env})


class Share:
    """The queue of tests, and their results."""

    def __init__(self, args: argparse.Namespace) -> None:
        self.cmd, self.timeout, self.uml = args.cmd, args.timeout, args.uml
        self.apart = args.tests if args.uml else args.apart.split()
        self.machine = ["--smp", str(args.smp), "--mem", str(args.mem), "--append", args.append]
        self.machine += [word for file in args.file for word in ("--file", file)]
        self.tests: queue.SimpleQueue[str] = queue.SimpleQueue()
        for test in args.tests:
            self.tests.put(test)
        self.count = len(args.tests)
        self.failed: list[str] = []
        self.ended = False
        self.lock = threading.Lock()

    def one(self, name: str, test: str) -> None:
        began = time.monotonic()
        what = ["--timeout", str(self.timeout), "--", *self.cmd, test]
        if test in self.apart:
            name = "a VM of its own"
            done = vm("run", *self.machine, *what, VM_ONE_THREAD="")
        else:
            done = vm("exec", name, "-n", *what)
        with self.lock:
            print(done.stdout, end="", flush=True)
            if done.returncode:
                self.failed.append(test)
                print(f"# {test}: status {done.returncode} on {name}"
                      f" after {time.monotonic() - began:.0f} s", flush=True)
        if done.returncode in VM_FAILED and test not in self.apart:
            vm("kill", name)
            print(vm("start", name).stdout, end="", flush=True)

    def work(self, index: int) -> None:
        if self.uml:
            # User Mode Linux binds itself to one processor, so give each thread a different one.
            cpus = sorted(os.sched_getaffinity(0))
            os.sched_setaffinity(0, {cpus[index % len(cpus)]})
        while not self.ended:
            try:
                test = self.tests.get_nowait()
            except queue.Empty:
                return
            self.one(f"r{index}", test)

    def run(self, count: int) -> None:
        threads = [threading.Thread(target=self.work, args=(index,), daemon=True)
                   for index in range(count)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def summarize(self, vms: int) -> bool:
        """Print the summary line, and return whether a test has failed."""
        print(f"# {self.count} tests on {vms} VMs; failed: {' '.join(self.failed) or 'none'}")
        return bool(self.failed)


def options(argv: list[str]) -> argparse.Namespace:
    cut = argv.index("--") if "--" in argv else len(argv)
    p = argparse.ArgumentParser(description=__doc__,
                                formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--vms", type=int, default=0, metavar="N")
    p.add_argument("--smp", type=int, default=1, metavar="N", help="vCPUs per VM (1)")
    p.add_argument("--mem", type=int, default=256, metavar="MB", help="memory per VM (256)")
    p.add_argument("--timeout", type=int, default=600, metavar="S",
                   help="time limit for each test (600)")
    p.add_argument("--lifetime", type=int, default=3600, metavar="S",
                   help="time limit for the shared VMs (3600)")
    p.add_argument("--append", default="", metavar="ARGS", help="extra kernel parameters")
    p.add_argument("--file", action="append", default=[], metavar="SRC:DST",
                   help="copy a file into each VM")
    p.add_argument("--apart", default="", metavar="TESTS",
                   help="run each of these tests in its own VM, with parallel vCPUs")
    p.add_argument("--uml", action="store_true", help="the kernel is User Mode Linux")
    p.add_argument("tests", nargs="+", metavar="TEST")
    args = p.parse_args(argv[:cut])
    args.cmd = argv[cut + 1:]
    if not args.cmd:
        p.error("no command: put it after --")
    wanted = len(os.sched_getaffinity(0)) + (0 if args.uml else 1)
    args.vms = args.vms or max(1, min(wanted, memory() // args.mem))
    args.vms = min(args.vms, len(args.tests))
    return args


def main() -> int:
    args = options(sys.argv[1:])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    cluster = f"share-{os.getpid()}"
    os.environ.update(VM_CLUSTER=cluster, VM_ONE_THREAD="yes")
    share = Share(args)
    if args.uml:
        share.run(args.vms)
        return int(share.summarize(args.vms))
    try:
        up = vm("up", str(args.vms), *share.machine, "--disk", "0",
                "--lifetime", str(args.lifetime))
        if up.returncode:
            print(up.stdout, end="")
            return up.returncode
        share.run(args.vms)
        splats = vm("splats")
    finally:
        share.ended = True
        vm("down")
    print(splats.stdout, end="")
    bad = share.summarize(args.vms) or bool(splats.returncode)
    # The console logs of a failed run are kept.
    where = os.path.join(VM_DIR, "cluster", cluster)
    for path in [*glob.glob(where + "/*.initrd"), where + ".lock"] + [where] * (not bad):
        if os.path.isdir(path):
            shutil.rmtree(path)
        elif os.path.exists(path):
            os.unlink(path)
    return int(bad)


if __name__ == "__main__":
    sys.exit(main())
