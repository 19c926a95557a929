#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Run the tests, in parallel where possible.

usage: scripts/check.py             the steps that a change usually breaks
       scripts/check.py all         every step
       scripts/check.py STEP...     only these; `list` prints their names
       scripts/check.py quick       what a developer runs before each commit

After the build there are two queues. One runs the tests that need virtual machines, one at a time.
The other keeps the processors busy with the rest, at a lower priority except for the short tests.
Each test's output goes to build/check/TEST.log. TAP lines in it are counted; any other test counts
as one. A slow step is skipped if it has passed in this build directory with the same inputs
(scripts/once.py). ALL=1 runs it in any case.

Ends with "N passed, N failed, N skipped".
"""
import concurrent.futures
import dataclasses
import glob
import os
import re
import signal
import subprocess
import sys
import threading
import time

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
B = os.environ.get("B", "build")
LOGS = os.path.join(B, "check")
CPUS = os.cpu_count() or 1
SHOWN = 25              # when a test fails, print this many lines from the end of its log
GRACE = 20              # seconds between SIGTERM and SIGKILL for a test that has timed out
# A slow step at low priority gets a fifth of a processor beside the VMs, and can then take hours.
SLOW_LIMIT = 6 * 3600
STATIC = "scripts/static.sh"
MUTANTS = "selftests/mutants/run.py"
CHEAP_STATIC = "kerneldoc", "lua", "layers", "netlink", "mutants"
LINTERS = "w1", "style_kernel", "style_programs", "style_tests", "shell", "python"
# `check.py quick` omits these tests because they use much processor time.
EXPENSIVE = ("unit-journal-io", "user-released-cluster", "user-rolling-upgrade",
             "user-cluster-version", "user-members-cuts", "user-members-epochs",
             "user-members-slow", "user-same-results", "user-released-clients", "sim-drag")
# These kselftests take two thirds of the total time, so they form the step kselftest-long.
LONG_KSELFTESTS = ("fail_sites", "blackout", "doctor", "journal_crash", "members", "sizes",
                   "journal_fault", "recover_schedule", "journal_device", "journal_rot", "journal",
                   "teardown_load", "tentative", "malicious", "partition", "recover",
                   "journal_away")
# Steps that a run without arguments leaves out. Each value names the part of the project after
# whose change the step should be run by hand.
SLOW = {
    "static-module": "the module",
    "coverage": "the core",
    "scenarios-prove": "the core, the scenarios or the mutants",
    "mvcc-mutants": "the service mvcc or its client",
    "fault-mutants": "the defences against slow proposers and faulty clients",
    "prove": "the wire decoders",
    "model": "the view change",
    "etcd": "pbft-etcd or the service mvcc",
    "demo-plaintext": "encryption",
    "fuzz": "a parser or the core",
    "kselftest-long": "the module or the journal",
    "torture-kernel": "the module or the daemon",
    "upgrade": "a format, netlink or membership changes",
    "tracing": "the tracepoints",
    "vms": "the VM runner",
    "installed": "installation or DKMS",
    "packages": "packaging or the systemd units",
    "other-kernels": "the module",
    "arm64": "the build or code that depends on the architecture",
    "debian13": "the build or the module's use of kernel interfaces",
    "debug-kernel": "the module or the core",
}
# Each of these steps needs the package group of the same name (scripts/deps.sh). The build step
# installs them, because steps that run in parallel would compete for apt's lock.
OWN_PACKAGES = {"tracing", "arm64", "debian13"}


@dataclasses.dataclass
class Test:
    """A program to run. It passes or fails as a whole unless it prints TAP."""
    name: str
    command: list[str]
    tap: bool = True
    limit: int = 3600       # seconds after which the test counts as hung, and is killed
    nice: int = 5


def units() -> list[Test]:
    """Return the unit and integration tests, which take a few seconds each."""
    found = {os.path.basename(path): [path] for path in sorted(glob.glob(f"{B}/bin/unit-*"))}
    for where, kind in ("unit/*.sh", "unit"), ("user/*/*.sh", "user"):
        for path in sorted(glob.glob("selftests/" + where), key=os.path.basename):
            with open(path, encoding="utf-8") as text:
                shell = text.readline().lstrip("#!").split()
            found[f"{kind}-{os.path.basename(path)[:-3]}"] = [*shell, path]
    return [Test(name, command, limit=1800, nice=0) for name, command in found.items()]


def sim() -> list[Test]:
    """Return the simulator runs: some with fixed seeds, and one with fresh seeds."""
    seeds = int(os.environ.get("SIM_SEEDS", "600"))
    start = os.environ.get("SIM_START", str(int(time.time())))
    run = [f"{B}/bin/pbft-sim", "--jobs", str(CPUS), "--seeds"]
    return [Test("sim-fixed", [*run, str(seeds), "--start", "1"], tap=False),
            Test("sim-twice", [*run, str(seeds // 4), "--twice"], tap=False),
            Test("sim-modes", ["selftests/sim/modes.sh", run[0], str(seeds // 4 + 1)]),
            Test("sim-drag", [f"{B}/bin/pbft-sim-drag"]),
            Test("sim-open", [f"{B}/bin/pbft-sim-open", "1", str(seeds // 6 + 1)], tap=False),
            Test("sim-open-byzantine", [f"{B}/bin/pbft-sim-open", "1", "8", "--too-many"],
                 tap=False),
            Test("sim-fresh", [*run, str(seeds // 2), "--start", start], tap=False)]


def once(name: str, *command: str, nice: int = Test.nice) -> Test:
    return Test(name, ["scripts/once.py", name, *command], nice=nice)


def make(name: str, *words: str) -> Test:
    return Test(name, ["make", "-s", name, *words, f"B={B}"])


def cpu_tests() -> dict[str, list[Test]]:
    seconds = os.environ.get("FUZZ_TIME", "20")
    return {
        # The linters come first, because they fail most often.
        "static": [Test("static", [STATIC, *CHEAP_STATIC], nice=0),
                   *(Test(f"static-{check}".replace("_", "-"), [STATIC, check], nice=0)
                     for check in LINTERS)],
        "units": units(),
        "scenarios": [Test("scenarios", [f"{B}/bin/pbft-scenario", "selftests/scenarios"], nice=0)],
        "bench-insn": [make("bench-insn")],
        "docs": [Test("docs", ["make", "-s", "htmldocs", f"B={B}"], tap=False)],
        "torture": [Test("torture", ["selftests/torture/torture.py", "--start", "1",
                                     "--seeds", "6"], nice=0)],
        "static-module": [once("static-module", STATIC, "clang", "coccinelle")],
        # Do not lower this step's priority, because some of its unit tests depend on real time.
        "coverage": [once("coverage", "selftests/coverage/check.sh", nice=0)],
        "fuzz": [make("fuzz", f"FUZZ_TIME={seconds}")],
        "sim": sim(),
        "scenarios-prove": [once("scenarios-prove", MUTANTS, "--prove", "scenarios")],
        "mvcc-mutants": [Test("mvcc-mutants", [MUTANTS, "--prove", "mvcc"])],
        "fault-mutants": [Test("fault-mutants", [MUTANTS, "--prove", "faults"])],
        "prove": [once("prove", "selftests/fuzz/prove.sh", "-q")],
        "model": [once("model", "selftests/model/run.sh")],
        "etcd": [Test("etcd", ["selftests/etcd/run.sh"], nice=0)],
    }


def kselftests(name: str, long: bool) -> list[Test]:
    listed = subprocess.check_output(["selftests/run.sh", "-l"], text=True).split()
    chosen = [test for test in listed if (test in LONG_KSELFTESTS) == long]
    return [Test(name, ["scripts/kselftest.sh", "-j", *chosen], limit=7200, nice=0)]


def debug_kernel() -> Test:
    """Return the test on a debug kernel. KASAN takes hours under emulation, so the test uses User
    Mode Linux unless the VMs have KVM.
    """
    # Booting a VM makes the runner probe for KVM and record the result.
    script = f"""scripts/vm/vm run -- true || exit
        case ${{ACCEL:-$(cat {B}/vm/accel)}} in kvm*) flavour=debug ;; *) flavour=uml ;; esac
        exec make -s check-debug B={B} FLAVOUR=$flavour"""
    return Test("debug-kernel", ["sh", "-c", script], nice=0)


def vm_target(name: str, target: str, *words: str) -> list[Test]:
    """Return a step that runs a make target. Clear STEPS, which some targets use for their own."""
    return [Test(name, ["make", "-s", target, *words, "STEPS=", f"B={B}"], nice=0)]


def vm_tests() -> dict[str, list[Test]]:
    capture = os.path.join(LOGS, "demo.pcap")
    return {
        "kselftest": kselftests("kselftest", long=False),
        "kselftest-long": kselftests("kselftest-long", long=True),
        "torture-kernel": vm_target("torture-kernel", "torture-kernel", "START=1"),
        "upgrade": vm_target("upgrade", "check-upgrade"),
        "tracing": vm_target("tracing", "check-tracing"),
        "vms": [once("vm-runner", "scripts/vm/test.sh", nice=0)],
        "installed": [once("installed", "scripts/install-test.sh", nice=0)],
        "demo": [Test("demo-short", ["scripts/demo", "--short", "--capture", capture],
                      tap=False, nice=0),
                 Test("demo-wire", ["python3", "-B", "selftests/wireshark/captured.py", capture,
                                    "7000"], tap=False, nice=0)],
        "demo-plaintext": [
            Test("demo-plaintext", ["scripts/demo", "--short", "--no-compare", "--plaintext",
                                    "--capture", capture + ".plain"], tap=False, nice=0),
            Test("demo-plaintext-wire", ["python3", "-B", "selftests/wireshark/captured.py",
                                         capture + ".plain", "7000"], tap=False, nice=0)],
        "packages": [once("packages", "scripts/packaging/test.sh", nice=0)],
        "other-kernels": [once("other-kernels", "scripts/check-kernels.sh", nice=0)],
        "arm64": vm_target("arm64", "check-arm64"),
        "debian13": vm_target("debian13", "check-debian13"),
        "debug-kernel": [debug_kernel()],
    }


def set_autogroup_nice(pid: int, nice: int) -> None:
    """Set the nice value of the process's autogroup. With autogroup scheduling, a process's own
    nice value counts only within its session. The kernel accepts ten such changes a second, so
    retry.
    """
    for _ in range(20 if nice else 0):
        try:
            with open(f"/proc/{pid}/autogroup", "wb", buffering=0) as group:
                group.write(b"%d" % nice)
            return
        except BlockingIOError:
            time.sleep(0.1)
        except OSError:
            return


class Check:
    """The running tests, and the totals of the finished ones."""

    def __init__(self) -> None:
        self.passed = self.failed = self.skipped = 0
        self.wrong: list[str] = []      # failure messages, repeated in the final summary
        self.lock = threading.Lock()
        self.running: set[int] = set()
        self.ended = False

    def stop(self, pid: int, sig: int = signal.SIGTERM) -> None:
        """Signal a test and all processes that it has started."""
        if pid in self.running:
            os.killpg(pid, sig)

    def end(self, *_: object) -> None:
        """Handle a signal: stop the running tests and start no more."""
        self.ended = True
        for pid in list(self.running):
            self.stop(pid)

    def run(self, test: Test) -> bool:
        if self.ended:
            return False
        path = os.path.join(LOGS, test.name + ".log")
        began = time.monotonic()
        with open(path, "wb") as log:
            # pylint: disable=consider-using-with
            proc = subprocess.Popen(["nice", "-n", str(test.nice), *test.command], stdout=log,
                                    stdin=subprocess.DEVNULL, stderr=log, start_new_session=True)
        self.running.add(proc.pid)
        set_autogroup_nice(proc.pid, test.nice)
        guards = [threading.Timer(test.limit, self.stop, (proc.pid,)),
                  threading.Timer(test.limit + GRACE, self.stop, (proc.pid, signal.SIGKILL))]
        for guard in guards:
            guard.start()
        # wait4() also returns the processor time of the test and its children.
        _, status, usage = os.wait4(proc.pid, 0)
        self.running.discard(proc.pid)
        for guard in guards:
            guard.cancel()
        proc.returncode = os.waitstatus_to_exitcode(status)
        took = time.monotonic() - began
        with open(path, encoding="utf-8", errors="replace") as text:
            lines = text.read().splitlines()
        if took >= test.limit:
            lines.append(f"not ended after {test.limit} s")
        times = f"{took:.0f} s, {usage.ru_utime + usage.ru_stime:.0f} s of a processor"
        with self.lock:
            return self.report(test, proc.returncode, lines, times)

    def report(self, test: Test, status: int, lines: list[str], times: str) -> bool:
        """Count and print the outcome of a test."""
        wrong = []
        good = bad = skipped = 0
        if test.tap:
            skips = [t for t in lines if re.match(r"(ok|1\.\.0)\b.*# *skip", t, re.I)]
            fails = [t for t in lines if t.startswith("not ok ")]
            ran = sum(t.startswith("ok ") for t in lines) + len(fails)
            plans = [int(m[1]) for m in (re.match(r"1\.\.(\d+)", t) for t in lines) if m]
            good, bad, skipped = ran - len(fails) - len(skips), len(fails), len(skips)
            good += sum(t.startswith("1..0") for t in skips)
            wrong += fails
            if sum(plans) != ran:
                wrong.append(f"{sum(plans)} tests planned, {ran} ran")
            elif not plans:
                wrong.append("it ran no test")
            for line in skips:
                times += "\n     " + line
        else:
            good = int(status == 0)
            times += ": " + (lines or [""])[-1]
        if status and not wrong:
            wrong.append(f"exit status {status}")
        if wrong and not bad:
            bad = 1
        self.passed, self.failed = self.passed + good, self.failed + bad
        self.skipped += skipped
        print(f"{'not ok' if wrong else 'ok'} {test.name}: {good} passed, {bad} failed, "
              f"{skipped} skipped; {times}", flush=True)
        if wrong:
            print("\n".join("   | " + line for line in lines[-SHOWN:]))
            print("\n".join("     " + line for line in wrong), flush=True)
            print(f"     see {LOGS}/{test.name}.log", flush=True)
        self.wrong += [f"{test.name}: {line}" for line in wrong]
        return not wrong


def quick_tests() -> list[Test]:
    """Return the short tests, and limit the per-file static checks to the changed files."""
    os.environ.update(SIM_SEEDS="80", CHANGED="1")
    tests = cpu_tests()
    # Start the tests of selftests/user first, because they mostly wait for timers, and other tests
    # can use the processors meanwhile.
    short = [test for test in reversed(tests["units"]) if test.name not in EXPENSIVE]
    return [Test("static", [STATIC, "checkpatch", "shell", "python", *CHEAP_STATIC], nice=0),
            *short, *tests["scenarios"], *tests["bench-insn"],
            *(test for test in tests["sim"] if test.name not in EXPENSIVE)]


def build(check: Check, *packages: str) -> bool:
    """Install these package groups and build everything. Return whether both succeeded."""
    return (check.run(Test("deps", ["scripts/deps.sh", *packages], tap=False)) and
            check.run(Test("build", ["scripts/build-clean.sh"], tap=False, nice=0)))


def main() -> int:
    os.chdir(TOP)
    os.makedirs(LOGS, exist_ok=True)
    began = time.monotonic()
    steps = ["build", *cpu_tests(), *vm_tests()]
    wanted = sys.argv[1:] or [name for name in steps if name not in SLOW]
    if wanted == ["all"]:
        wanted = steps
    if wanted == ["list"]:
        print("\n".join(steps))
        return 0
    for name in wanted:
        if name not in steps and wanted != ["quick"]:
            print(f"check: no such step: {name}; there are {' '.join(steps)}", file=sys.stderr)
            return 2
    check = Check()
    for sig in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(sig, check.end)
    if wanted == ["quick"]:
        if build(check, "build", "static"):
            with concurrent.futures.ThreadPoolExecutor(3 * CPUS) as cpus:
                list(cpus.map(check.run, quick_tests()))
    elif "build" not in wanted or build(check, "check", *OWN_PACKAGES.intersection(wanted)):
        with concurrent.futures.ThreadPoolExecutor(CPUS) as cpus, \
                concurrent.futures.ThreadPoolExecutor(1) as vms:
            # Collect the tests again, because the list of test programs is known only after the
            # build.
            for pool, tests in (vms, vm_tests()), (cpus, cpu_tests()):
                for name in tests:
                    for test in tests[name] if name in wanted else []:
                        if name in SLOW:
                            test.limit = SLOW_LIMIT
                        pool.submit(check.run, test)
    if not sys.argv[1:]:
        print("Left out, and run by `make check-all`:")
        for name, when in SLOW.items():
            print(f"  {name:16} run it after a change of {when}")
    print("".join(f"{line}\n" for line in check.wrong), end="")
    print(f"took {time.monotonic() - began:.0f} s")
    print(f"{check.passed} passed, {check.failed} failed, {check.skipped} skipped")
    return 1 if check.failed or check.ended else 0


if __name__ == "__main__":
    sys.exit(main())
